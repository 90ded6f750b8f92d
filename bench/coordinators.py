#!/usr/bin/env python3
"""Measures transactions and offset commits over the network, on Cordwood and on Apache Kafka in turns.

Kafka runs with the JVM options of its start scripts, and both brokers are warmed with the same loads first.
coordinator_load.cc describes the loads. CPU time is that of the whole broker process.
"""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile

from broker.cpu import process_cpu
from run import BUILD, JVM, PROGRAMS, ROOT, resident_kib

sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))
import harness
import wire

# The members of the load send no heartbeats.
SETTINGS = {"group.consumer.session.timeout.ms": "3600000", "group.consumer.max.session.timeout.ms": "3600000"}
POPULATION = 10_000
LATENCY_SAMPLES = 1000


def run_load(broker: harness.Process, load: str, amount: int) -> dict[str, float]:
    command = [os.path.join(PROGRAMS, "coordinator_load"), str(broker.port), load, str(amount)]
    before = process_cpu(broker.process.pid)
    result = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)
    return {**result, "cpu_s": (process_cpu(broker.process.pid) - before).total}


def start(broker: harness.Cordwood | harness.Kafka) -> None:
    broker.start()
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "load", 8)


def measure_round(broker: harness.Process, seconds: int) -> dict[str, float]:
    figures = {}
    for load in ("transactions", "commits"):
        result = run_load(broker, load, seconds)
        figures[f"{load} per CPU second"] = result["operations"] / result["cpu_s"]
        figures[f"{load} per second"] = result["operations"] / seconds
    latency = run_load(broker, "latency", LATENCY_SAMPLES)
    figures["commit to visible, p50 (us)"] = latency["p50_us"]
    figures["commit to visible, p99 (us)"] = latency["p99_us"]
    return figures


def print_row(name: str, cordwood: list[float], kafka: list[float]) -> None:
    cells = [f"{statistics.median(side):,.0f} ({min(side):,.0f} to {max(side):,.0f})" for side in (cordwood, kafka)]
    ratio = statistics.median(cordwood) / statistics.median(kafka)
    print(f"{name:44}{cells[0]:32}{cells[1]:32}{ratio:.2f}", flush=True)


def compare(cordwood: harness.Process, kafka: harness.Process, args: argparse.Namespace) -> None:
    brokers = (cordwood, kafka)
    for broker, warm_up in zip(brokers, (4, args.warm_up), strict=True):
        for _ in range(2):
            measure_round(broker, max(1, warm_up // 4))
    rounds = [[measure_round(broker, args.seconds) for broker in brokers] for _ in range(args.rounds)]
    print(f"{'':44}{'Cordwood':32}{'Kafka':32}ratio")
    for name in rounds[0][0]:
        print_row(name, [ours[name] for ours, _ in rounds], [theirs[name] for _, theirs in rounds])
    resident_mb = []
    for broker in brokers:
        run_load(broker, "populate", POPULATION)
        resident_mb.append([resident_kib(broker.process.pid) * 1024 / 1e6])
    print_row(f"MB with {POPULATION:,} groups and transactional ids", *resident_mb)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=int, default=3, help="of each load in a round")
    parser.add_argument("--warm-up", type=int, default=80, help="seconds of load before Kafka is measured")
    args = parser.parse_args()
    harness.JAVA[:] = JVM
    with (
        tempfile.TemporaryDirectory(dir=BUILD) as folder,
        harness.Cordwood(folder, [f"{folder}/cordwood"], {**SETTINGS, "cordwood.inspector.listener": ""}) as cordwood,
        harness.Kafka(folder, [f"{folder}/kafka"], SETTINGS) as kafka,
    ):
        start(cordwood)
        start(kafka.format(release="4.4"))
        compare(cordwood, kafka, args)


if __name__ == "__main__":
    main()
