#!/usr/bin/env python3
"""Measures three Cordwood brokers and three Kafka brokers in turns, each cluster under one Kafka controller.

broker/clusters.py describes the clusters, and replication_load.cc the loads. Kafka runs with the JVM options of its
start scripts, and is warmed with the same loads first. `./dev bench broker clients` measures the CPU time.
"""

import argparse
import json
import os
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from broker.clusters import ClusterPeer
from broker.peers import CORDWOOD, KAFKA
from broker.results import Figures
from run import JVM
from warm_memory import warm_memory

from broker import BUILD, PROGRAMS

PARTITIONS = 6
LATENCY_SAMPLES = 1500
ROUND_GIB = 4  # more than the page cache of one round
# The controller rejects a new registration until the old session has expired, which takes 9 s.
SESSION_SECONDS = 10


def run_load(peer: ClusterPeer, topic: str, load: str, amount: int) -> Figures:
    ports = [str(peer.cluster.leader(topic, partition).port) for partition in range(PARTITIONS)]
    command = [os.path.join(PROGRAMS, "replication_load"), topic, load, str(amount), *ports]
    result: Figures = json.loads(subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout)
    return result


def measure_produce(peer: ClusterPeer, args: argparse.Namespace) -> Figures:
    topic = peer.create_topic(PARTITIONS)
    written = run_load(peer, topic, "throughput", args.megabytes)
    os.sync()  # or the kernel's writeback of that load would be measured
    latency = run_load(peer, topic, "latency", LATENCY_SAMPLES)
    peer.delete_topic(topic)
    return {
        "produced MB per second": written["bytes"] / 1e6 / written["wall_s"],
        "acks=all latency, p50 (ms)": latency["p50_us"] / 1e3,
        "acks=all latency, p99 (ms)": latency["p99_us"] / 1e3,
    }


def measure_catch_up(peer: ClusterPeer, args: argparse.Namespace) -> Figures:
    """A running broker becomes a third replica, so no JVM is cold."""
    topic = peer.create_topic(PARTITIONS, replicas=(1, 2))
    written = run_load(peer, topic, "throughput", 2 * args.megabytes)
    states = peer.cluster.metadata().partitions
    os.sync()
    began = time.monotonic()
    peer.cluster.reassign({(topic, index): [*states[topic, index].replicas, 3] for index in range(PARTITIONS)})
    seconds = time.monotonic() - began
    peer.delete_topic(topic)
    return {"follower catch-up, MB per second": written["bytes"] / 1e6 / seconds}


def measure_restart(peer: ClusterPeer, args: argparse.Namespace) -> Figures:
    broker = peer.cluster.brokers[3]
    broker.stop()
    time.sleep(SESSION_SECONDS)
    began = time.monotonic()
    broker.launch()
    peer.cluster.wait_for(
        lambda: all(broker.id in partition.isr for partition in peer.cluster.metadata(1).partitions.values()),
        "the restarted broker to join every ISR",
    )
    return {f"restart until in {args.partitions:,} ISRs (s)": time.monotonic() - began}


def warm_up(peer: ClusterPeer, seconds: int, args: argparse.Namespace) -> None:
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        measure_produce(peer, args)
        measure_catch_up(peer, args)


def compare(
    peers: list[ClusterPeer], measure: Callable[[ClusterPeer, argparse.Namespace], Figures], args: argparse.Namespace
) -> None:
    def measure_warm(peer: ClusterPeer) -> Figures:
        # The JVMs' heaps use up the memory that was warmed at the start.
        with warm_memory(ROUND_GIB):
            return measure(peer, args)

    rounds = [[measure_warm(peer) for peer in peers] for _ in range(args.rounds)]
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
        ours, theirs = (ClusterPeer(kind, Path(folder) / kind, JVM) for kind in (CORDWOOD, KAFKA))
        with ours, theirs:
            warm_up(ours, 1, args)
            warm_up(theirs, args.warm_up, args)
            print(f"{'':40}{'Cordwood':36}{'Kafka':36}ratio")
            compare([ours, theirs], measure_produce, args)
            compare([ours, theirs], measure_catch_up, args)
            if args.partitions:
                for peer in (ours, theirs):
                    peer.create_topic(args.partitions)
                compare([ours, theirs], measure_restart, args)


if __name__ == "__main__":
    main()
