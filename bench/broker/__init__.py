"""Measures brokers over the network. bench/README.md explains how to run it.

A suite is a module with two functions: `run(session)` measures its rows, and `report(results, page)` turns them into
tables and charts. session.py is the place to start reading.
"""

import os
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
BUILD = Path(os.environ.get("CORDWOOD_BENCH_BUILD", ROOT / "build/bench")).resolve()
PROGRAMS = BUILD / "bench"

# The benchmark starts brokers and makes certificates with the code of the tests.
sys.path += [str(ROOT / "tests/e2e"), str(ROOT / "tests/scenarios")]


class BenchmarkError(Exception):
    """Ends the run with a message and no traceback."""
