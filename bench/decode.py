#!/usr/bin/env python3
"""Measures `find` with a field filter on Avro records, beside a Java consumer that decodes them with Apache Avro.

Java's producer writes orders to a Cordwood broker. Both sides then count the orders of one customer, in turns. The
field comes last in the record. Java's time is that of the warmed consumer's process while it polls, without the
broker's. The time of `find` is that of its whole process.
"""

import argparse
import contextlib
import json
import os
import re
import resource
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parent / "tests/e2e"))
import harness  # noqa: E402
import wire  # noqa: E402

SCHEMA = HERE / "avro/order.avsc"
SCHEMA_ID = 1
CUSTOMER = 17
JVM = ["java", "-Xmx1G", "-Xms1G", "-server", "-XX:+UseG1GC"]


@contextlib.contextmanager
def java_side(address: str, classes: str) -> Iterator[Callable[[str], list[str]]]:
    """Yields a function that sends a command to Orders.java and returns the words of the result."""
    jars = f"{harness.kafka_libs()}/*:{harness.avro_libs()}/*"
    subprocess.run(["javac", "-proc:none", "-cp", jars, "-d", classes, HERE / "avro/Orders.java"], check=True)
    command = [*JVM, *harness.QUIET, "-cp", f"{jars}:{classes}", "Orders", address, str(SCHEMA), str(SCHEMA_ID)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as process:

        def call(line: str) -> list[str]:
            assert process.stdin and process.stdout
            print(line, file=process.stdin, flush=True)
            return process.stdout.readline().split() or sys.exit(f"Orders.java failed at: {line}")

        yield call


def register_schema(port: int) -> None:
    name = {"subject": "orders-value", "version": 1}
    key = {"keytype": "SCHEMA", **name, "magic": 1}
    value = {**name, "id": SCHEMA_ID, "schema": SCHEMA.read_text(), "deleted": False}
    with wire.Connection(port) as connection:
        wire.create_topic(connection, "_schemas", configs={"cleanup.policy": "compact"})
        wire.produce(connection, "_schemas", 0, wire.batch([(json.dumps(key).encode(), json.dumps(value).encode())]))


def find_arguments(directory: str, topic: str) -> list[str]:
    return ["find", directory, topic, "--decode", "--field", f"customer.id={CUSTOMER}", "--count"]


def children_cpu_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def count_with_find(directory: str, topic: str) -> tuple[int, float]:
    """Returns the number of matches and the CPU seconds."""
    before = children_cpu_seconds()
    output = harness.tool(*find_arguments(directory, topic))
    return int(output), children_cpu_seconds() - before


def peak_memory_mb(directory: str, topic: str) -> float:
    """Polls the peak of `find`, because ru_maxrss would also cover the copy of Python that executes it."""
    peak_kib = 0
    command = [harness.binary(), *find_arguments(directory, topic)]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        while process.poll() is None:
            if found := re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{process.pid}/status").read_text()):
                peak_kib = int(found[1])
            time.sleep(0.001)
    return peak_kib * 1024 / 1e6


def measure(java: Callable[[str], list[str]], directory: str, megabytes: int, rounds: int) -> None:
    sizes = {"orders": megabytes * 10**6, "few-orders": megabytes * 10**5}
    records = {topic: int(java(f"produce {topic} {size}")[0]) for topic, size in sizes.items()}
    os.sync()
    seconds: dict[str, list[float]] = {"find": [], "Java": []}
    for _ in range(1 + rounds):
        theirs, their_seconds = java(f"count orders {CUSTOMER}")
        ours, our_seconds = count_with_find(directory, "orders")
        if ours != int(theirs) or ours == 0:
            sys.exit(f"find counted {ours} orders of customer {CUSTOMER}, and Java {theirs}")
        seconds["find"].append(our_seconds)
        seconds["Java"].append(float(their_seconds))

    print(f"{records['orders']:,} records with {megabytes:,} MB of values; both sides found {ours:,}")
    warmed = {side: times[1:] for side, times in seconds.items()}
    for side, times in warmed.items():
        median = statistics.median(times)
        rates = (
            f"{records['orders'] / median / 1e6:.2f} million records and {megabytes / median:,.0f} MB per CPU second"
        )
        print(f"{side}: {median:.2f} CPU seconds ({min(times):.2f} to {max(times):.2f}), {rates}")
    ratios = [theirs / ours for ours, theirs in zip(warmed["find"], warmed["Java"], strict=True)]
    print(f"work per CPU second: {statistics.median(ratios):.1f} times Java's ({min(ratios):.1f} to {max(ratios):.1f})")
    for topic, size in sizes.items():
        print(f"peak memory of find on {size / 1e6:,.0f} MB: {peak_memory_mb(directory, topic):.1f} MB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--megabytes", type=int, default=1000, help="the size of all values together")
    parser.add_argument("--rounds", type=int, default=3, help="measured rounds, after one that warms up")
    parser.add_argument("--folder", help="where the broker's data goes")
    parser.add_argument("--smoke", action="store_true", help="check that everything runs; the figures mean nothing")
    args = parser.parse_args()
    megabytes, rounds = (20, 1) if args.smoke else (args.megabytes, args.rounds)
    with (
        tempfile.TemporaryDirectory(dir=args.folder) as folder,
        harness.Cordwood(folder, overrides={"cordwood.inspector.listener": ""}) as broker,
    ):
        register_schema(broker.start().port)
        with java_side(broker.address(), folder) as java:
            measure(java, broker.dirs[0], megabytes, rounds)


if __name__ == "__main__":
    main()
