"""Chooses the seeds of a randomized test. tests/seeds.h does the same for C++.

By default a test runs its fixed seeds. With CORDWOOD_SEED=N it runs only that seed. With CORDWOOD_SEED_BUDGET=F too,
it runs the seeds that once failed, and then N, N + 1 and so on for F times its seconds in tests/seeds.txt.
"""

import itertools
import os
import shlex
import time
from pathlib import Path

TABLE = Path(__file__).resolve().parent.parent / "seeds.txt"


def choose(name, fixed):
    """Yields the seeds of a row of the table. The budget includes the time that the caller spends on each new seed."""
    rows = {words[0]: words[1:] for words in map(str.split, TABLE.read_text().splitlines()) if words}
    seconds, *failed = map(int, rows[name])
    if "CORDWOOD_SEED" not in os.environ:
        yield from fixed
        return
    budget = seconds * float(os.environ.get("CORDWOOD_SEED_BUDGET", "0"))
    if budget > 0:
        yield from failed
    deadline = time.monotonic() + budget
    for seed in itertools.count(int(os.environ["CORDWOOD_SEED"])):
        yield seed
        if time.monotonic() >= deadline:
            return


def for_scenario(name, fixed):
    """As choose(), for a pytest case. The last seed in the output of a failed case has the command that repeats it."""
    case = shlex.quote(os.environ["PYTEST_CURRENT_TEST"].rpartition(" ")[0])
    for seed in choose(name, fixed):
        print(f"To repeat this seed: CORDWOOD_SEED={seed} ./dev scenario -m '' {case}", flush=True)
        yield seed
