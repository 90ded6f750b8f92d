#!/usr/bin/env python3
"""Measures three Cordwood brokers and three Kafka brokers in turns, each cluster under one Kafka controller.

Topics have three replicas and min.insync.replicas=2, and the brokers have Kafka's default settings otherwise. Kafka
runs with the JVM options of its start scripts, and is warmed with the same loads first. replication_load.cc describes
the loads. CPU time is the sum over the three broker processes.
"""

import argparse
import itertools
import json
import os
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from run import BUILD, JVM, PROGRAMS, ROOT
from warm_memory import warm_memory

sys.path.insert(0, os.path.join(ROOT, "tests/scenarios"))
import wire
from cluster import CORDWOOD, KAFKA, Cluster

Figures = dict[str, float]

# Deleted topics give their memory back at once.
SETTINGS = {"min.insync.replicas": 2, "log.segment.delete.delay.ms": 100, "log.initial.task.delay.ms": 0}
PARTITIONS = 6
LATENCY_SAMPLES = 1500
DELETE_TOPICS = 20
ROUND_GIB = 4  # more than the page cache of one round
# The controller rejects a new registration until the old session has expired, which takes 9 s.
SESSION_SECONDS = 10
topic_numbers = itertools.count()


def cpu_seconds(cluster: Cluster) -> tuple[float, float]:
    """Returns the user time and the system time."""
    user = system = 0
    for broker in cluster.brokers.values():
        fields = Path(f"/proc/{broker.pid}/stat").read_text().rpartition(")")[2].split()
        user, system = user + int(fields[11]), system + int(fields[12])
    return user / os.sysconf("SC_CLK_TCK"), system / os.sysconf("SC_CLK_TCK")


def new_topic(cluster: Cluster, partitions: int, replicas: tuple[int, ...] = (1, 2, 3)) -> str:
    name = f"load-{next(topic_numbers)}"
    cluster.create_topic(name, partitions, replicas=replicas)
    cluster.wait_for_full_isrs()
    return name


def delete_topic(cluster: Cluster, name: str) -> None:
    with cluster.connect() as connection:
        connection.call(DELETE_TOPICS, 1, struct.pack(">i", 1) + wire.string(name) + struct.pack(">i", 30_000))
    cluster.wait_for(lambda: not list(cluster.folder.glob(f"node-?/{name}-*")), f"the deletion of {name}")


def run_load(cluster: Cluster, topic: str, load: str, amount: int) -> Figures:
    ports = [str(cluster.leader(topic, partition).port) for partition in range(PARTITIONS)]
    command = [os.path.join(PROGRAMS, "replication_load"), topic, load, str(amount), *ports]
    result: Figures = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)
    return result


def measure_produce(cluster: Cluster, args: argparse.Namespace) -> Figures:
    topic = new_topic(cluster, PARTITIONS)
    user_before, system_before = cpu_seconds(cluster)
    written = run_load(cluster, topic, "throughput", args.megabytes)
    user, system = cpu_seconds(cluster)
    os.sync()  # or the kernel's writeback of that load would be measured
    latency = run_load(cluster, topic, "latency", LATENCY_SAMPLES)
    delete_topic(cluster, topic)
    gigabytes = written["bytes"] / 1e9
    return {
        "CPU seconds per GB": (user + system - user_before - system_before) / gigabytes,
        "  in user space": (user - user_before) / gigabytes,
        "  in the kernel": (system - system_before) / gigabytes,
        "produced MB per second": written["bytes"] / 1e6 / written["wall_s"],
        "acks=all latency, p50 (ms)": latency["p50_us"] / 1e3,
        "acks=all latency, p99 (ms)": latency["p99_us"] / 1e3,
    }


def measure_catch_up(cluster: Cluster, args: argparse.Namespace) -> Figures:
    """A running broker becomes a third replica, so no JVM is cold."""
    topic = new_topic(cluster, PARTITIONS, replicas=(1, 2))
    written = run_load(cluster, topic, "throughput", 2 * args.megabytes)
    states = cluster.metadata().partitions
    os.sync()
    began = time.monotonic()
    cluster.reassign({(topic, index): [*states[topic, index].replicas, 3] for index in range(PARTITIONS)})
    seconds = time.monotonic() - began
    delete_topic(cluster, topic)
    return {"follower catch-up, MB per second": written["bytes"] / 1e6 / seconds}


def measure_restart(cluster: Cluster, args: argparse.Namespace) -> Figures:
    broker = cluster.brokers[3]
    broker.stop()
    time.sleep(SESSION_SECONDS)
    began = time.monotonic()
    broker.launch()
    cluster.wait_for(
        lambda: all(broker.id in partition.isr for partition in cluster.metadata(1).partitions.values()),
        "the restarted broker to join every ISR",
    )
    return {f"restart until in {args.partitions:,} ISRs (s)": time.monotonic() - began}


def warm_up(cluster: Cluster, seconds: int, args: argparse.Namespace) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        measure_produce(cluster, args)
        measure_catch_up(cluster, args)


def compare(
    clusters: list[Cluster], measure: Callable[[Cluster, argparse.Namespace], Figures], args: argparse.Namespace
) -> None:
    def measure_warm(cluster: Cluster) -> Figures:
        # The JVMs' heaps use up the memory that was warmed at the start.
        with warm_memory(ROUND_GIB):
            return measure(cluster, args)

    rounds = [[measure_warm(cluster) for cluster in clusters] for _ in range(args.rounds)]
    for name in rounds[0][0]:
        sides = [[figures[side][name] for figures in rounds] for side in (0, 1)]
        cells = [f"{statistics.median(side):,.2f} ({min(side):,.2f} to {max(side):,.2f})" for side in sides]
        ratio = statistics.median(sides[0]) / statistics.median(sides[1])
        print(f"{name:40}{cells[0]:36}{cells[1]:36}{ratio:.2f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--megabytes", type=int, default=500, help="produced in a round")
    parser.add_argument("--partitions", type=int, default=1000, help="of the restarted broker; 0 skips the restarts")
    # Three JVMs share the cores, so they need longer than one.
    parser.add_argument("--warm-up", type=int, default=120, help="seconds of load before Kafka is measured")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=BUILD) as folder, warm_memory():
        ours, theirs = (
            Cluster(f"{folder}/{product}", [product] * 3, defaults={}, settings=SETTINGS)
            for product in (CORDWOOD, KAFKA)
        )
        for node in ours.nodes + theirs.nodes:
            node.java = JVM
        with ours, theirs:
            warm_up(ours, 1, args)
            warm_up(theirs, args.warm_up, args)
            print(f"{'':40}{'Cordwood':36}{'Kafka':36}ratio")
            compare([ours, theirs], measure_produce, args)
            compare([ours, theirs], measure_catch_up, args)
            if args.partitions:
                for cluster in (ours, theirs):
                    new_topic(cluster, args.partitions)
                compare([ours, theirs], measure_restart, args)


if __name__ == "__main__":
    main()
