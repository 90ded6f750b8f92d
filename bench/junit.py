#!/usr/bin/env python3
"""Measures what a broker adds to a JUnit test: `@Cordwood` beside Spring's `@EmbeddedKafka`.

A run starts a broker with one topic, describes the topic with a new Kafka client, and stops the broker. The two sides
take turns in one warmed JVM, and then in a new JVM for each run. CORDWOOD_BINARY names the binary.
"""

import argparse
import os
import statistics
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parent.parent
sys.path.append(str(ROOT / "tests/e2e"))
import harness  # noqa: E402

SOURCE = ROOT / "bench/junit/StartAndStop.java"
LIBS = Path(os.environ.get("CORDWOOD_SPRING_LIBS", ROOT / "build/tools/spring-libs"))
CORDWOOD, SPRING = "cordwood", "spring"
CORDWOOD_RUNS_PER_ROUND = 10
RATIO_AIM = 20


class Run(NamedTuple):
    side: str
    start_ms: float
    request_ms: float
    stop_ms: float


def output_of(*command: str | Path) -> str:
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        sys.exit(f"bench junit: {command[0]} exited with {done.returncode}:\n{done.stdout}{done.stderr}")
    return done.stdout


class JavaSide:
    """StartAndStop.java, compiled in `folder` against a jar with the binary under test."""

    def __init__(self, folder: Path) -> None:
        # The packages have a stripped binary, and its size decides how long the unpacking takes.
        binary = folder / "cordwood"
        output_of("strip", "-o", binary, harness.binary())
        jar = output_of(sys.executable, ROOT / "packaging/jar.py", "--binary", binary, "--out", folder).splitlines()[0]
        class_path = f"{folder}:{jar}:{LIBS}/*"
        output_of("javac", "-proc:none", "-cp", class_path, "-d", folder, SOURCE)
        self._command = ["java", f"-Djava.io.tmpdir={folder}", "-cp", class_path, "StartAndStop"]

    def run_in_new_jvm(self, sides: list[str]) -> list[Run]:
        # Kafka prints lines of its own.
        lines = [line for line in output_of(*self._command, *sides).splitlines() if line.startswith("times ")]
        times = ([int(nanoseconds) / 1e6 for nanoseconds in line.split()[1:]] for line in lines)
        return [Run(side, *three) for side, three in zip(sides, times, strict=True)]


def spread(times: list[float]) -> str:
    return f"{statistics.median(times):,.1f} ({min(times):,.1f} to {max(times):,.1f})"


def report(title: str, runs: list[Run]) -> None:
    kafka_version = next(LIBS.glob("kafka_*.jar")).stem.partition("-")[2]
    sides = [[run for run in runs if run.side == side] for side in (CORDWOOD, SPRING)]
    ours, theirs = f"Cordwood, {len(sides[0])} runs", f"embedded Kafka {kafka_version}, {len(sides[1])} runs"
    print(f"\n{f'{title}, ms':<28}{ours:<32}{theirs:<36}times better")
    rows = {
        "start": [[run.start_ms for run in side] for side in sides],
        "a client's first request": [[run.request_ms for run in side] for side in sides],
        "stop": [[run.stop_ms for run in side] for side in sides],
        "all three": [[run.start_ms + run.request_ms + run.stop_ms for run in side] for side in sides],
    }
    for label, (cordwood, spring) in rows.items():
        ratio = statistics.median(spring) / statistics.median(cordwood)
        print(f"  {label:<26}{spread(cordwood):<32}{spread(spring):<36}{ratio:,.1f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    add = parser.add_argument
    add("--rounds", type=int, default=5, help="in the warmed JVM, and new JVMs for each side (default: %(default)s)")
    add("--warm-up", type=int, default=10, metavar="ROUNDS", help="of the warmed JVM (default: %(default)s)")
    add("--smoke", action="store_true", help="check that everything runs; the figures mean nothing")
    args = parser.parse_args()
    if args.rounds < 1:
        parser.error("--rounds must be at least 1")
    if args.warm_up < 0:
        parser.error("--warm-up must not be negative")
    rounds, warm_up = (1, 0) if args.smoke else (args.rounds, args.warm_up)
    if not LIBS.is_dir():
        parser.error(f"{LIBS} does not exist; ./dev bench junit fetches the jars")
    with tempfile.TemporaryDirectory(prefix="cordwood-junit-") as folder:
        java = JavaSide(Path(folder))
        one_round = [CORDWOOD] * CORDWOOD_RUNS_PER_ROUND + [SPRING]
        warmed = java.run_in_new_jvm(one_round * (warm_up + rounds))[len(one_round) * warm_up :]
        report("in a warmed JVM", warmed)
        print(f"The aim for all three is at least {RATIO_AIM} times.")
        first = [run for side in [CORDWOOD, SPRING] * rounds for run in java.run_in_new_jvm([side])]
        report("the first in a new JVM", first)


if __name__ == "__main__":
    main()
