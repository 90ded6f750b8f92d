#!/usr/bin/env python3
"""Measures what the scrubber costs a busy broker, and how many bytes the repair of one batch transfers.

A broker is frozen while another is measured, so that its scrubber cannot slow that one down.
"""

import argparse
import contextlib
import dataclasses
import os
import signal
import statistics
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from broker.clusters import ClusterPeer
from broker.load import run_load
from broker.peers import CORDWOOD, Cordwood, Kafka, Peer
from broker.raw import BATCHES_16K, FETCH, PARTITIONS, disk_bytes_read, write_back
from broker.stats import Spread
from run import JVM
from warm_memory import warm_memory

from broker import BUILD

# isort: split
import harness
import wire

SEGMENT_BYTES = 32 << 20
SEGMENTS = {"segment.bytes": str(SEGMENT_BYTES)}
COLD_MEGABYTES = 2000  # The scrubber needs eight minutes for them.
LOOPBACK_BYTES = Path("/sys/class/net/lo/statistics/rx_bytes")


def fill(peer: Peer, topic: str, megabytes: int) -> None:
    run_load(peer, topic, dataclasses.replace(BATCHES_16K, megabytes=megabytes))


def produce(peer: Peer) -> float:
    with peer.topic(PARTITIONS) as topic:
        return run_load(peer, topic, dataclasses.replace(BATCHES_16K, seconds=1, megabytes=1000))["mb_per_s"]


def fetch(peer: Peer) -> float:
    topic = peer.kept_topic("fetch", PARTITIONS, fill=lambda name: fill(peer, name, 200))
    return run_load(peer, topic, dataclasses.replace(FETCH, seconds=1))["mb_per_s"]


@contextlib.contextmanager
def thawed(peer: Peer) -> Iterator[None]:
    if peer.kind == CORDWOOD:
        os.kill(peer.pid, signal.SIGCONT)
    yield
    if peer.kind == CORDWOOD:
        os.kill(peer.pid, signal.SIGSTOP)


def prepare(peer: Peer, warm_up_seconds: int) -> None:
    """Gives the peer closed segments that are not in the page cache. A restart makes the scrubber begin with them."""
    cold = peer.create_topic(1, SEGMENTS)
    fill(peer, cold, COLD_MEGABYTES)
    if peer.kind == CORDWOOD:
        peer.server.stop()
        peer.start()
    write_back(peer, cold, evict=True)
    end = time.monotonic() + warm_up_seconds
    with thawed(peer):
        while time.monotonic() < end:
            produce(peer)
            fetch(peer)


def compare(peers: list[Peer], measure: Callable[[Peer], float], turns: int) -> None:
    rates: list[list[float]] = [[] for _ in peers]
    for turn in range(turns):
        for peer, own in list(zip(peers, rates, strict=True))[:: 1 if turn % 2 else -1]:
            with thawed(peer):
                own.append(measure(peer))
    ratios = [statistics.median(a / b for a, b in zip(rates[0], other, strict=True)) for other in rates[1:]]
    cells = "".join(f"{Spread.of(own)!s:28}" for own in rates)
    print(f"{measure.__name__:16}{cells}{ratios[0]:<16.3f}{ratios[1]:.2f}", flush=True)


def measure_scrubbing(folder: Path, args: argparse.Namespace) -> None:
    program = Path(harness.binary())
    peers = [
        Cordwood("scrubbing", folder / "on", program, {}),
        Cordwood("not scrubbing", folder / "off", program, {"cordwood.scrub.bytes.per.second": "0"}),
        Kafka("Kafka", folder / "kafka", 2, {}),
    ]
    with contextlib.ExitStack() as stack, warm_memory(4):
        for peer in peers:
            prepare(stack.enter_context(peer), 1 if peer.kind == CORDWOOD else args.warm_up)
        read_before = disk_bytes_read(peers[0])
        print(f"{'MB per second':16}{''.join(f'{peer.name:28}' for peer in peers)}{'ratio to off':16}ratio to Kafka")
        for measure in (produce, fetch):
            compare(peers, measure, args.turns)
        print(f"The scrubber read {(disk_bytes_read(peers[0]) - read_before) / 1e6:.0f} MB from the disk meanwhile.")


def measure_repair(peer: ClusterPeer, megabytes: int) -> None:
    """Flips a byte in the leader's first batch. Kafka's remedy is to copy the whole partition."""
    topic = peer.create_topic(1, SEGMENTS)
    leader = peer.cluster.leader(topic)
    peer.port = leader.port
    fill(peer, topic, megabytes)
    peer.cluster.wait_for_full_isrs()
    time.sleep(3)  # The newest batches are served unchecked.
    segments = sorted((leader.data / f"{topic}-0").glob("*.log"))
    size = sum(path.stat().st_size for path in segments)
    with segments[0].open("r+b") as file:
        flipped = bytes([os.pread(file.fileno(), 1, 1000)[0] ^ 1])
        os.pwrite(file.fileno(), flipped, 1000)
    bytes_before, began = int(LOOPBACK_BYTES.read_text()), time.monotonic()
    with peer.cluster.connect(leader.id) as connection:
        wire.fetch(connection, topic, 0, 0)
    peer.cluster.wait_for(lambda: f"{topic}-0: this replica is intact again" in leader.output(), "the repair")
    moved, seconds = int(LOOPBACK_BYTES.read_text()) - bytes_before, time.monotonic() - began
    print(f"{size / 1e6:<20.0f}{moved / 1e6:<20.2f}{moved / SEGMENT_BYTES:<20.3f}{moved / size:<24.4f}{seconds:.1f}")
    peer.delete_topic(topic)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--turns", type=int, default=20, help="of a second for each broker; 0 skips the scrubber")
    parser.add_argument("--warm-up", type=int, default=60, help="seconds of load before Kafka is measured")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=BUILD) as folder:
        if args.turns:
            measure_scrubbing(Path(folder), args)
        print(
            f"\n{'partition, MB':20}{'transferred, MB':20}{'ratio to a segment':20}{'ratio to the partition':24}seconds"
        )
        cluster = ClusterPeer(CORDWOOD, Path(folder) / "cluster", JVM)
        with cluster:
            for megabytes in (100, 1000):
                measure_repair(cluster, megabytes)


if __name__ == "__main__":
    main()
