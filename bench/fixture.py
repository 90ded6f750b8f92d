#!/usr/bin/env python3
"""Measures what a broker adds to a Python test: starting and stopping `cordwood.Broker`, beside Apache Kafka.

Each round starts on a new temporary directory and ends when that is removed. Cordwood's start includes creating a topic
with three partitions. Kafka's start includes formatting the directory, but no topic. Its JVM has the options with which
the tests start it fastest. The two take turns. CORDWOOD_BINARY names the binary.
"""

import argparse
import statistics
import sys
import tempfile
import time
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parent.parent
sys.path[:0] = [str(ROOT / "python"), str(ROOT / "tests/e2e")]
import harness  # noqa: E402

import cordwood  # noqa: E402

CORDWOOD_RUNS_PER_ROUND = 40


class Run(NamedTuple):
    start_ms: float
    stop_ms: float


def run_cordwood() -> Run:
    began = time.perf_counter()
    with cordwood.Broker(topics={"orders": 3}, binary=harness.binary()):
        ready = time.perf_counter()
    return Run((ready - began) * 1e3, (time.perf_counter() - ready) * 1e3)


def run_kafka() -> Run:
    began = time.perf_counter()
    with tempfile.TemporaryDirectory() as folder, harness.Kafka(folder) as kafka:
        kafka.format().start()
        ready = time.perf_counter()
        kafka.stop()
    return Run((ready - began) * 1e3, (time.perf_counter() - ready) * 1e3)


def report(name: str, runs: list[Run]) -> float:
    """Prints one broker's rows and returns its median for start and stop together."""
    totals = [sum(run) for run in runs]
    print(f"{f'{name}, {len(runs)} runs, ms':<28}{'median':>10}{'minimum':>10}{'p95':>10}{'maximum':>10}")
    rows = {"start": [run.start_ms for run in runs], "stop": [run.stop_ms for run in runs], "start and stop": totals}
    for label, times in rows.items():
        times = sorted(times)
        figures = (statistics.median(times), times[0], times[len(times) * 95 // 100], times[-1])
        print(f"  {label:<26}" + "".join(f"{figure:>10,.1f}" for figure in figures))
    return statistics.median(totals)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument(
        "--rounds", type=int, default=5, help=f"each has {CORDWOOD_RUNS_PER_ROUND} runs of Cordwood and one of Kafka"
    )
    parser.add_argument("--no-kafka", action="store_true", help="measure only Cordwood")
    args = parser.parse_args()
    if args.rounds < 1:
        parser.error("--rounds must be at least 1")
    ours, theirs = [], []
    for _ in range(args.rounds):
        ours += [run_cordwood() for _ in range(CORDWOOD_RUNS_PER_ROUND)]
        if not args.no_kafka:
            theirs.append(run_kafka())
    median = report("Cordwood", ours)
    if theirs:
        print(f"Kafka takes {report('Kafka', theirs) / median:,.0f} times as long.")


if __name__ == "__main__":
    main()
