"""One round of a workload on one peer.

The clients connect and join their groups before the measurement, and close after it. Every round checks that all
records were acknowledged or received, and that the log holds as many as were sent.
"""

import itertools
import json
import subprocess
import time

from .. import PROGRAMS, BenchmarkError
from ..peers import Peer, Settings
from ..results import Figures
from ..session import Session
from .events import Events
from .workers import JAVA, LIBRDKAFKA, Worker
from .workloads import Workload

# The brokers would otherwise agree on different suites with the client.
CIPHER_SUITE = "TLS_AES_128_GCM_SHA256"
# When its queue is full, librdkafka stops fetching for a second. That would only add idle time to the round.
CONSUMER_SETTINGS: dict[str, Settings] = {JAVA: {}, LIBRDKAFKA: {"fetch.queue.backoff.ms": "10"}}


def describe_log(peer: Peer, topic: str) -> Figures:
    command = [PROGRAMS / "count_batches", *peer.log_files(topic)]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise BenchmarkError(f"{peer.name}: {done.stderr.strip()}")
    figures: Figures = json.loads(done.stdout)
    return figures


def expect(peer: Peer, what: str, actual: float, expected: int) -> None:
    if actual != expected:
        raise BenchmarkError(f"{peer.name}: {what} is {actual:,} instead of {expected:,}")


class Rounds:
    """Starts each worker when it is first needed. The session ends them."""

    def __init__(self, session: Session) -> None:
        self._session = session
        self._events = Events(session.folder / "events.tsv")
        self._workers: dict[str, Worker] = {}
        self._ids = itertools.count()

    def measure(self, workload: Workload, peer: Peer, scale: float = 1) -> Figures:
        """A record counts once when it is acknowledged, and once for each consumer that receives it."""
        records = max(1, round(workload.records * self._session.seconds * scale))
        if workload.producers:
            with peer.topic(workload.partitions) as topic:
                return self._measure_on(workload, peer, topic, records)
        backlog = peer.kept_topic(
            f"backlog of {records} in {workload.partitions}",
            workload.partitions,
            fill=lambda topic: self._fill(peer, topic, workload.partitions, records),
        )
        return self._measure_on(workload, peer, backlog, records)

    def _measure_on(self, workload: Workload, peer: Peer, topic: str, records: int) -> Figures:
        # Reading a backlog first also brings back any pages that the kernel has evicted.
        backlog = None if workload.producers else describe_log(peer, topic)
        worker = self._worker(workload.library)
        self._open_clients(workload, peer, topic, records)
        requests_before = worker.requests()
        peer.settle()
        cpu_before, began = peer.cpu(), time.monotonic()
        value_bytes = worker.run()
        cpu, seconds = peer.cpu() - cpu_before, time.monotonic() - began
        requests = worker.requests() - requests_before
        worker.close_clients()

        writers = max(1, workload.producers)  # The backlog had one.
        copies = workload.producers + workload.consumers * writers
        expect(peer, "the size of the values", value_bytes, copies * self._events.value_bytes(records))
        log = backlog or describe_log(peer, topic)
        empty_records = writers * workload.partitions  # each in a batch of its own
        expect(peer, "the number of records in the log", log["records"] - empty_records, writers * records)
        transferred_bytes = int(log["bytes"]) * copies // writers
        us_per_record = 1e6 / (copies * records)
        return {
            "cpu_us_per_record": cpu.total * us_per_record,
            "kernel_us_per_record": cpu.kernel * us_per_record,
            "cpu_us_per_request": cpu.total / requests * 1e6,
            "kb_per_batch": log["bytes"] / (log["batches"] - empty_records) / 1e3,
            "kb_per_request": transferred_bytes / requests / 1e3,
            "compression_ratio": writers * self._events.value_bytes(records) / log["bytes"],
            "records_per_s": copies * records / seconds,
            "seconds": seconds,
        }

    def _open_clients(self, workload: Workload, peer: Peer, topic: str, records: int) -> None:
        worker = self._worker(workload.library)
        connection = self._connection_settings(workload, peer)
        for _ in range(workload.producers):
            settings = {**connection, **workload.producer_settings}
            if workload.records_per_transaction:
                settings["transactional.id"] = f"producer-{next(self._ids)}"
            worker.open_producer(
                topic,
                settings,
                partitions=workload.partitions,
                records=records,
                records_per_second=workload.records if workload.is_paced else 0,
                records_per_transaction=workload.records_per_transaction,
            )
        for _ in range(workload.consumers):
            settings = {**connection, **CONSUMER_SETTINGS[workload.library], "group.id": f"group-{next(self._ids)}"}
            if not workload.producers:
                settings["auto.offset.reset"] = "earliest"
            worker.open_consumer(topic, settings, records=records * max(1, workload.producers))

    def _connection_settings(self, workload: Workload, peer: Peer) -> Settings:
        if not workload.uses_tls:
            return {"bootstrap.servers": peer.address}
        return {
            "bootstrap.servers": f"127.0.0.1:{peer.tls_port}",
            "security.protocol": "SSL",
            "ssl.cipher.suites": CIPHER_SUITE,
            "ssl.truststore.type": "PEM",
            "ssl.truststore.location": str(self._session.authority.certificate),
        }

    def _fill(self, peer: Peer, topic: str, partitions: int, records: int) -> None:
        """The long linger.ms fills every batch, so that all peers serve the same bytes."""
        worker = self._worker(JAVA)
        settings = {"bootstrap.servers": peer.address, "linger.ms": "1000"}
        worker.open_producer(topic, settings, partitions=partitions, records=records)
        worker.run()
        worker.close_clients()

    def _worker(self, library: str) -> Worker:
        if library not in self._workers:
            self._workers[library] = self._session.enter_context(Worker(library, self._events))
        return self._workers[library]
