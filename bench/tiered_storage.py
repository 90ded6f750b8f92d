#!/usr/bin/env python3
"""Measures tiered storage. bench/details.md has the method.

directory   uploads and remote reads per broker CPU second, beside a warmed Kafka with LocalTieredStorage
s3          one consumer on MinIO with 50 ms added to each request, beside a plain parallel download
lookups     the lookups of a remote read among 10,000 and 100,000 segments
unused      produce and fetch on an ordinary topic, with the feature on and off
"""

import argparse
import contextlib
import dataclasses
import http.client
import json
import os
import queue
import statistics
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

from broker.clients.events import Events
from broker.clients.workers import JAVA, Worker
from broker.load import run_load
from broker.peers import Cordwood, Kafka, Peer
from broker.raw import BATCHES_16K, FETCH, PARTITIONS
from broker.stats import Spread
from warm_memory import warm_memory

from broker import BUILD, PROGRAMS

# isort: split
import harness
import probes
import s3_servers
import tiered
import wire

ADDED_LATENCY_SECONDS = 0.05
# The defaults of the AWS command line for a download.
DOWNLOAD_CONNECTIONS = 10
DOWNLOAD_PART_BYTES = 8 << 20
CONSUMER_WARM_UP_PASSES = 6
# The cache then holds 128 MiB, so that no round finds the blocks of an earlier one.
MEMORY = {"cordwood.max.memory.bytes": str(2 << 30)}
INTERVALS = {"remote.log.manager.task.interval.ms": "500", "log.retention.check.interval.ms": "500"}


class Backlog(NamedTuple):
    """The records of a partition that are only in the store."""

    topic: str
    records: int
    megabytes: float
    upload_cpu_seconds: float


def broker_settings(store: Mapping[str, object]) -> dict[str, str]:
    return {key: str(value) for key, value in {**tiered.fast_settings(), **INTERVALS, **store}.items()}


def cordwood(name: str, folder: Path, settings: Mapping[str, str]) -> Peer:
    return Cordwood(name, folder / name.replace(" ", "-"), Path(harness.binary()), {**MEMORY, **settings})


def wait_for_offset(peer: Peer, topic: str, timestamp: int, at_least: int) -> None:
    with wire.Connection(peer.port) as connection:
        harness.wait_until(
            lambda: wire.list_offset(connection, topic, 0, timestamp, version=9)[2] >= at_least,
            f"offset {timestamp} of {topic} on {peer.name} to reach {at_least}",
            watch=[peer.server],
            interval=0.1,
        )


def alter_topic(peer: Peer, topic: str, settings: Mapping[str, str]) -> None:
    with wire.Connection(peer.port) as connection:
        harness.check_equal(wire.alter_configs(connection, wire.TOPIC, topic, settings)[0], 0, f"altering {topic}")


def fill_with_records(peer: Peer, topic: str, args: argparse.Namespace) -> None:
    load = dataclasses.replace(BATCHES_16K, record_bytes=1000, records_per_batch=16, megabytes=args.megabytes)
    run_load(peer, topic, load)


@contextlib.contextmanager
def remote_backlog(peer: Peer, args: argparse.Namespace) -> Iterator[Backlog]:
    """Fills a topic before it is tiered, so that the uploads can be measured alone."""
    with peer.topic(1, {"segment.bytes": str(args.segment_mib << 20)}) as topic:
        fill_with_records(peer, topic, args)
        *closed, active = sorted(peer.log_files(topic))
        records = int(active.stem)
        megabytes = sum(path.stat().st_size for path in closed) / 1e6
        os.sync()
        peer.settle()
        before = peer.cpu()
        alter_topic(peer, topic, {"remote.storage.enable": "true"})
        wait_for_offset(peer, topic, tiered.LATEST_TIERED, records - 1)
        upload_cpu_seconds = (peer.cpu() - before).total
        # This limit keeps exactly the active segment.
        alter_topic(peer, topic, {"local.retention.bytes": str(active.stat().st_size), "retention.bytes": "-1"})
        wait_for_offset(peer, topic, tiered.EARLIEST_LOCAL, records)
        yield Backlog(topic, records, megabytes, upload_cpu_seconds)


def consume(worker: Worker, peer: Peer, backlog: Backlog) -> tuple[float, float]:
    """Returns the seconds by the clock and of the broker's CPU. Joining the group is not measured."""
    group = f"group-{time.monotonic_ns()}"
    settings = {"bootstrap.servers": peer.address, "group.id": group, "auto.offset.reset": "earliest"}
    worker.open_consumer(backlog.topic, settings, records=backlog.records)
    peer.settle()
    cpu_before, began = peer.cpu(), time.monotonic()
    worker.run()
    measured = time.monotonic() - began, (peer.cpu() - cpu_before).total
    worker.close_clients()
    return measured


def print_heading(title: str, *columns: str) -> None:
    print(f"\n{title:44}{''.join(f'{column:28}' for column in columns)}median ratio")


def print_row(name: str, first: Sequence[float], second: Sequence[float], aim: str = "") -> None:
    ratio = statistics.median(a / b for a, b in zip(first, second, strict=True))
    note = f" (aim: {aim})" if aim else ""
    print(f"{name:44}{Spread.of(first)!s:28}{Spread.of(second)!s:28}{ratio:.2f}{note}", flush=True)


def directory_round(worker: Worker, peer: Peer, args: argparse.Namespace) -> tuple[float, float]:
    """Returns the MB per CPU second of the uploads and of the reads."""
    with remote_backlog(peer, args) as backlog:
        read_cpu_seconds = consume(worker, peer, backlog)[1]
    return backlog.megabytes / backlog.upload_cpu_seconds, backlog.megabytes / read_cpu_seconds


def measure_directory(folder: Path, args: argparse.Namespace) -> None:
    def settings(name: str) -> dict[str, str]:
        (folder / name).mkdir()
        return broker_settings(tiered.directory_store(folder / name))

    with (
        Worker(JAVA, Events(folder / "events.tsv")) as worker,
        cordwood("Cordwood", folder, settings("ours")) as ours,
        Kafka("Kafka", folder / "kafka", 2, settings("theirs")) as kafka,
    ):
        warm_until = time.monotonic() + args.warm_up
        while time.monotonic() < warm_until:
            directory_round(worker, kafka, args)
        rounds: dict[str, list[tuple[float, float]]] = {ours.name: [], kafka.name: []}
        for turn in range(args.rounds):
            for peer in (ours, kafka)[:: 1 if turn % 2 else -1]:
                rounds[peer.name].append(directory_round(worker, peer, args))
    print_heading("directory store, MB per broker CPU second", *rounds)
    for index, name in enumerate(("uploads", "remote reads")):
        first, second = ([each[index] for each in own] for own in rounds.values())
        print_row(name, first, second, "2 or more")


def download(server: s3_servers.S3Server, proxy: s3_servers.Proxy) -> float:
    """Downloads every log in parts, and returns the MB per second. Signing the requests is not measured."""
    parts: queue.SimpleQueue[tuple[str, dict[str, str]]] = queue.SimpleQueue()
    sizes = {key: size for key, size in server.objects().items() if key.endswith(".log")}
    for key, size in sizes.items():
        target = f"/{server.bucket}/{quote(key)}"
        headers = server.signed_headers("GET", target, through=proxy)
        for start in range(0, size, DOWNLOAD_PART_BYTES):
            parts.put((target, {**headers, "Range": f"bytes={start}-{min(size, start + DOWNLOAD_PART_BYTES) - 1}"}))

    def work(buffer: bytearray) -> int:
        received = 0
        connection = http.client.HTTPConnection("127.0.0.1", proxy.port)
        with contextlib.closing(connection), contextlib.suppress(queue.Empty):
            while True:
                target, headers = parts.get_nowait()
                connection.request("GET", target, headers=headers)
                received += connection.getresponse().readinto(buffer)
        return received

    buffers = [bytearray(DOWNLOAD_PART_BYTES) for _ in range(DOWNLOAD_CONNECTIONS)]
    began = time.monotonic()
    with ThreadPoolExecutor(DOWNLOAD_CONNECTIONS) as pool:
        total = sum(pool.map(work, buffers))
    seconds = time.monotonic() - began
    harness.check_equal(total, sum(sizes.values()), "the downloaded bytes")
    return total / 1e6 / seconds


def measure_s3(folder: Path, args: argparse.Namespace) -> None:
    if reason := probes.why_no_programs("minio"):
        print(f"\ns3 is skipped: {reason}")
        return
    with (
        Worker(JAVA, Events(folder / "events.tsv")) as worker,
        s3_servers.Minio(folder).start() as server,
        s3_servers.Proxy(server) as proxy,
        cordwood("s3", folder, broker_settings(server.settings(through=proxy))) as peer,
        remote_backlog(peer, args) as backlog,
    ):
        proxy.latency = ADDED_LATENCY_SECONDS
        local = backlog._replace(
            topic=peer.kept_topic("local", 1, fill=lambda name: fill_with_records(peer, name, args))
        )
        for _ in range(CONSUMER_WARM_UP_PASSES):
            consume(worker, peer, local)
        consumed, downloaded, consumed_locally = [], [], []
        for _ in range(args.rounds):
            # A restart empties the cache.
            peer.server.stop()
            peer.start()
            wait_for_offset(peer, backlog.topic, tiered.LATEST_TIERED, backlog.records - 1)
            consumed.append(backlog.megabytes / consume(worker, peer, backlog)[0])
            downloaded.append(download(server, proxy))
            consumed_locally.append(local.megabytes / consume(worker, peer, local)[0])
    print_heading("MinIO with 50 ms per request, MB per second", "one consumer", "comparison")
    print_row("beside a parallel download", consumed, downloaded, "0.7 or more")
    print_row("beside the same consumer on local records", consumed, consumed_locally)


def measure_lookups(_: Path, args: argparse.Namespace) -> None:
    sizes = (10 * args.segments, args.segments)
    medians: dict[str, dict[int, list[float]]] = {}
    for size in sizes * args.rounds:
        command = [str(PROGRAMS / "remote_lookup_bench"), str(size), str(args.segments)]
        for row in map(json.loads, subprocess.check_output(command, text=True).splitlines()):
            medians.setdefault(row["bench"], {}).setdefault(size, []).append(row["p50_us"])
    print_heading("lookups, microseconds", *(f"{size:,} segments" for size in sizes))
    for name, by_size in medians.items():
        print_row(name, by_size[sizes[0]], by_size[sizes[1]], "about 1")


def measure_unused(folder: Path, args: argparse.Namespace) -> None:
    def produce(peer: Peer) -> float:
        with peer.topic(PARTITIONS) as topic:
            return run_load(peer, topic, dataclasses.replace(BATCHES_16K, megabytes=args.megabytes))["cpu_s_per_gb"]

    def fetch(peer: Peer) -> float:
        fill = dataclasses.replace(BATCHES_16K, megabytes=min(200, args.megabytes))
        topic = peer.kept_topic("fetch", PARTITIONS, fill=lambda name: run_load(peer, name, fill))
        return run_load(peer, topic, dataclasses.replace(FETCH, megabytes=4 * args.megabytes))["cpu_s_per_gb"]

    switched_on = {"cordwood.remote.storage": (folder / "unused").as_uri()}
    with cordwood("feature on", folder, switched_on) as on, cordwood("feature off", folder, {}) as off:
        print_heading("an ordinary topic, CPU seconds per GB", on.name, off.name)
        for measure in (produce, fetch):
            costs: dict[str, list[float]] = {on.name: [], off.name: []}
            for turn in range(2 * args.rounds):
                for peer in (on, off)[:: 1 if turn % 2 else -1]:
                    costs[peer.name].append(measure(peer))
            print_row(measure.__name__, costs[on.name], costs[off.name], "1")


STEPS: dict[str, Callable[[Path, argparse.Namespace], None]] = {
    "directory": measure_directory,
    "s3": measure_s3,
    "lookups": measure_lookups,
    "unused": measure_unused,
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("steps", nargs="*", metavar="STEP", help="all by default")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--megabytes", type=int, default=600, help="of records in each round")
    parser.add_argument("--segment-mib", type=int, default=64)
    parser.add_argument("--segments", type=int, default=10_000, help="in the smaller catalog of the lookups")
    parser.add_argument("--warm-up", type=int, default=60, help="seconds of rounds before Kafka is measured")
    parser.add_argument("--smoke", action="store_true", help="only check that everything runs")
    args = parser.parse_args()
    if unknown := set(args.steps) - set(STEPS):
        parser.error(f"unknown step {min(unknown)}; the steps are {', '.join(STEPS)}")
    if args.smoke:
        vars(args).update(rounds=1, megabytes=20, segment_mib=4, segments=100, warm_up=0)
    os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
    with warm_memory(0 if args.smoke else 4):
        for step in args.steps or STEPS:
            with tempfile.TemporaryDirectory(dir=BUILD) as folder:
                STEPS[step](Path(folder), args)


if __name__ == "__main__":
    main()
