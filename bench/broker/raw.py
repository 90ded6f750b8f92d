"""The raw rows: the load generator against each peer, with no client library in between."""

import dataclasses
import functools
import os
from pathlib import Path

from .cpu import run_first, run_last
from .load import Load, connected, run_load
from .peers import BARE, CORDWOOD, KAFKA, KFAKE, Bare, Kfake, Peer
from .raw_report import report as report
from .results import Figures
from .session import Row, Session

ALL = (CORDWOOD, KAFKA, BARE, KFAKE)

PARTITIONS = 10
BATCHES_16K = Load("produce", connections=10, records_per_batch=110)  # about batch.size
# The batches of Java's producer in the clients' row with 100 partitions.
WIDE = Load("produce", partitions_per_request=100, record_bytes=500, records_per_batch=29)
ONE_RECORD = Load("produce", connections=100)
# Receiving copies the bytes and sendfile does not, so the generator needs more threads for a fetch.
FETCH = Load("fetch", connections=10, threads=min(10, len(os.sched_getaffinity(0))))
# Kafka handles one request of a connection at a time. With a single producer, a slow moment would build up a queue of
# requests that a real client would have merged into one batch.
TAILING = Load("latency", connections=PARTITIONS)
TAILING_BESIDE_READERS = dataclasses.replace(TAILING, rate=1000)
READERS = 4
LATENCY_ROUNDS = 5


def topic_files(peer: Peer, topic: str) -> list[Path]:
    named = peer.data.rglob(f"{topic}-*")
    return [path for entry in named for path in (entry, *entry.rglob("*")) if path.is_file()]


def write_back(peer: Peer, topic: str, evict: bool) -> None:
    """Writes the topic's files to the disk. With `evict` they also leave the page cache."""
    for path in topic_files(peer, topic):
        with path.open("rb") as file:
            os.fdatasync(file)
            if evict:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def disk_bytes_read(peer: Peer) -> int:
    counters = dict(line.split(": ") for line in Path(f"/proc/{peer.pid}/io").read_text().splitlines())
    return int(counters["read_bytes"])


class RawRows:
    """Each public method measures one round."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._seconds = session.seconds
        # One round writes no more than this, so that the kernel does not start to write it back.
        self._megabytes = 50 if session.smoke else 1000

    def produce_batches(self, peer: Peer) -> Figures:
        with peer.topic(PARTITIONS) as topic:
            load = dataclasses.replace(BATCHES_16K, seconds=self._seconds, megabytes=self._megabytes)
            return run_load(peer, topic, load)

    def produce_wide(self, peer: Peer) -> Figures:
        with peer.topic(WIDE.partitions_per_request) as topic:
            return run_load(peer, topic, dataclasses.replace(WIDE, seconds=self._seconds, megabytes=self._megabytes))

    def produce_records(self, peer: Peer) -> Figures:
        load = dataclasses.replace(ONE_RECORD, seconds=self._seconds)
        with peer.topic(PARTITIONS) as topic:
            return run_load(peer, topic, load)

    def fetch(self, peer: Peer) -> Figures:
        topic = self._filled_topic(peer, PARTITIONS, self._megabytes // 5)
        return run_load(peer, topic, dataclasses.replace(FETCH, seconds=self._seconds))

    def flush(self, peer: Peer) -> Figures:
        peer = self._syncing_kfake if peer.kind == KFAKE else peer
        topic = peer.kept_topic("flush", PARTITIONS, None if peer.kind == KFAKE else {"flush.messages": "1"})
        return run_load(peer, topic, dataclasses.replace(ONE_RECORD, seconds=self._seconds))

    def latency(self, peer: Peer) -> Figures:
        load = dataclasses.replace(TAILING, rate=2000, seconds=2 * self._seconds)
        return run_load(peer, peer.kept_topic("latency", PARTITIONS), load)

    def busy_latency(self, peer: Peer) -> Figures:
        """For the warm-up: 2,000 records per second would take minutes to get a waiting fetch's code compiled."""
        load = dataclasses.replace(TAILING, rate=10_000, seconds=self._seconds)
        return run_load(peer, peer.kept_topic("latency", PARTITIONS), load)

    def latency_beside_readers(self, is_cold: bool, peer: Peer) -> Figures:
        """Measures for as long as other consumers read a topic as fast as they can: once if it is cold."""
        # The bare server reads on its event loops, so a second one serves the readers.
        source = self._second_bare if peer.kind == BARE else peer
        old = self._filled_topic(source, READERS, self._megabytes)
        write_back(source, old, evict=is_cold)
        limit = Load("fetch", megabytes=self._megabytes) if is_cold else Load("fetch", seconds=self._seconds)
        with (
            connected(peer, peer.kept_topic("latency", PARTITIONS), TAILING_BESIDE_READERS) as tail,
            connected(source, old, dataclasses.replace(limit, connections=READERS)) as readers,
        ):
            # Clients on machines of their own would neither wait for a core nor keep the server waiting.
            run_first(tail.pid)
            run_last(readers.pid)
            disk_before = disk_bytes_read(source)
            tail.start()
            readers.start()
            read = readers.finish()
            tail.stop()
            disk_share = (disk_bytes_read(source) - disk_before) / read["bytes"]
            return tail.finish() | {"readers_mb_per_s": read["mb_per_s"], "disk_share": disk_share}

    def _filled_topic(self, peer: Peer, partitions: int, megabytes: int) -> str:
        def fill(topic: str) -> None:
            run_load(peer, topic, dataclasses.replace(BATCHES_16K, connections=partitions, megabytes=megabytes))
            write_back(peer, topic, evict=False)

        return peer.kept_topic(f"{megabytes} MB", partitions, fill=fill)

    @functools.cached_property
    def _second_bare(self) -> Peer:
        return self._session.enter_context(Bare(BARE, self._session.folder / "second-bare"))

    @functools.cached_property
    def _syncing_kfake(self) -> Peer:
        return self._session.enter_context(Kfake(KFAKE, self._session.folder / "syncing-kfake", sync_writes=True))


def run(session: Session) -> None:
    rows = RawRows(session)
    throughput = [
        Row("raw/produce-record", rows.produce_records, "cpu_us_per_request", ALL),
        Row("raw/produce-16k", rows.produce_batches, "cpu_s_per_gb", ALL),
        Row("raw/produce-wide", rows.produce_wide, "cpu_s_per_gb", ALL),
        Row("raw/fetch", rows.fetch, "cpu_s_per_gb", ALL),
        Row("raw/flush", rows.flush, "cpu_us_per_request", (CORDWOOD, KAFKA, KFAKE)),
    ]
    latency = [
        Row("raw/latency", rows.latency, "p50_us", ALL),
        Row("raw/latency-cached", functools.partial(rows.latency_beside_readers, False), "p99_us", ALL),
        Row("raw/latency-cold", functools.partial(rows.latency_beside_readers, True), "p99_us", ALL),
    ]
    selected = [row.key for row in latency if session.selects(row.key)]
    busy = [Row(key, rows.busy_latency, "cpu_us_per_request") for key in selected[:1]]
    session.warm_up("raw", throughput + busy)
    for row in throughput:
        session.compare(row)
    for row in latency:
        session.compare(row, LATENCY_ROUNDS)
