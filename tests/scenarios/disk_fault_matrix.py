"""Gives many partitions of one cluster a disk fault each, and finds out what consumers and replicas are left with.

Each cell of the matrix is a topic on brokers 1, 2 and 3. A fault hits broker 1, which leads, stops last and starts
first, or broker 3, which follows, stops first and starts last. Afterwards the faulty broker is made the leader, because
only then do consumers see its log.
"""

import time
from collections.abc import Iterable
from enum import StrEnum
from pathlib import Path
from typing import Any, NamedTuple

import wire
from cluster import TOPIC_ALREADY_EXISTS, Cluster
from cluster_node import Settings
from cluster_requests import Connection, Partition
from disk_faults import FAULTS, checkpointed_high_watermarks, stored_batches
from log_client import now_ms
from record_batch import TRANSACTIONAL, read_batches

LEADER, HEALTHY, FOLLOWER = 1, 2, 3
NO_FAULT = "none"
OFFSET_OUT_OF_RANGE = 1
# Each log has these offsets.
RETRIED, ABORTED, MARKER, LOOKED_UP, END = 2, 5, 6, 8, 18
RETRYING_PRODUCER, MAIN_PRODUCER, LATE_PRODUCER = 1_000_001, 1_000_002, 1_000_003

# Five batches fill a segment, and each gets an index entry.
TOPIC_SETTINGS: Settings = {"internal.segment.bytes": 400, "index.interval.bytes": 1, "segment.index.bytes": 1024}
CLUSTER_SETTINGS: Settings = {
    "auto.leader.rebalance.enable": "false",
    "broker.session.timeout.ms": 9000,
    "replica.lag.time.max.ms": 15000,
    "replica.fetch.backoff.ms": 1000,
    "replica.high.watermark.checkpoint.interval.ms": 1000,
    "log.flush.offset.checkpoint.interval.ms": 1000,
    "log.flush.start.offset.checkpoint.interval.ms": 1000,
    "log.initial.task.delay.ms": 0,
    "transaction.state.log.num.partitions": 1,
}


class When(StrEnum):
    RUNNING = "running"
    STOPPED = "stopped"
    KILLED = "killed"


class Outcome(StrEnum):
    LOST = "the healthy replicas delete records"
    SKIPPED = "consumers skip records"
    ABORTED = "consumers get aborted records"
    WRONG_TIME = "a lookup by time is wrong"
    DUPLICATE = "a retry is written twice"
    BLOCKED = "consumers are stuck"
    OUT_OF_SYNC = "a replica stays out of sync"
    UNNOTICED = "the files stay corrupt"
    INTACT = "intact"


# A client cannot undo these by trying again.
FINAL = {Outcome.LOST, Outcome.SKIPPED, Outcome.ABORTED, Outcome.WRONG_TIME, Outcome.DUPLICATE}


class Cell(NamedTuple):
    fault: str
    broker: int

    @property
    def topic(self) -> str:
        return f"{self.fault}-{'leader' if self.broker == LEADER else 'follower'}"


def one_record(producer: int, sequence: int, attributes: int = 0, epoch: int = 0) -> bytes:
    """Returns a batch that is as large as a transaction marker."""
    fields = {"producer_id": producer, "producer_epoch": epoch, "base_sequence": sequence}
    return bytes(wire.batch([(None, b"record %03d" % sequence)], now_ms(), attributes, **fields))


class Matrix:
    def __init__(self, cluster: Cluster, cells: Iterable[Cell]) -> None:
        self.cluster = cluster
        self.cells = list(cells)
        self.topics = [cell.topic for cell in self.cells]
        self.retried_batch = b""
        self.committed: dict[Cell, list[bytes]] = {}

    def directory(self, cell: Cell, broker: int) -> Path:
        return self.cluster.brokers[broker].data / f"{cell.topic}-0"

    def fill(self) -> None:
        """Creates the topics and writes their logs."""
        assignment = [{"partition_index": 0, "broker_ids": [LEADER, HEALTHY, FOLLOWER]}]
        fields = {"replication_factor": -1, "assignments": assignment}
        request = wire.create_topics_request([*self.topics, "clock"], -1, TOPIC_SETTINGS, **fields)
        self.call_until_accepted("CreateTopics", 2, request, accepted={TOPIC_ALREADY_EXISTS})
        self.cluster.wait_for_metadata(lambda view: ("clock", 0) in view.partitions, "the topics")
        for sequence, offset in enumerate(offset for offset in range(END) if offset not in (RETRIED, ABORTED, MARKER)):
            if offset == RETRIED + 1:
                self.retried_batch = one_record(RETRYING_PRODUCER, 0)
                self.append(self.topics, self.retried_batch)
            if offset == MARKER + 1:
                self.abort_a_transaction()
            self.append(self.topics, one_record(MAIN_PRODUCER, sequence))
        self.let_the_logs_age()
        self.cluster.wait_for_full_isrs()
        self.cluster.elect_preferred_leaders()
        self.committed = {cell: stored_batches(self.directory(cell, HEALTHY)) for cell in self.cells}
        assert {len(batches) for batches in self.committed.values()} == {END}

    def call_until_accepted(
        self, api: str, version: int, request: dict[str, Any], accepted: Iterable[int] = (), broker: int = LEADER
    ) -> dict[str, Any]:
        responses: list[dict[str, Any]] = []

        def is_accepted() -> bool:
            with self.cluster.connect(broker) as connection:
                responses[:] = [connection.call(api, version, request)]
                if errors := wire.error_codes(responses[0]) - set(accepted):
                    connection.elect_preferred_leaders()  # A busy machine may have moved them.
            return not errors

        self.cluster.wait_for(is_accepted, lambda: f"{api}, which failed with {wire.error_codes(responses)}")
        return responses[0]

    def append(self, topics: list[str], batch: bytes, transactional_id: str | None = None) -> None:
        request = wire.produce_request("", 0, batch, -1, transactional_id)
        request["topic_data"] = [{**request["topic_data"][0], "name": topic} for topic in topics]
        self.call_until_accepted("Produce", 7, request)

    def abort_a_transaction(self) -> None:
        coordinator = self.call_until_accepted("FindCoordinator", 1, {"key": "t", "key_type": 1})["node_id"]
        request = {"transactional_id": "t", "transaction_timeout_ms": 600_000}
        producer = self.call_until_accepted("InitProducerId", 0, request, broker=coordinator)
        ids = {"transactional_id": "t", **{key: producer[key] for key in ("producer_id", "producer_epoch")}}
        request = {**ids, "topics": [{"name": topic, "partitions": [0]} for topic in self.topics]}
        request = {f"v3_and_below_{key}": value for key, value in request.items()}
        self.call_until_accepted("AddPartitionsToTxn", 0, request, broker=coordinator)
        self.append(self.topics, one_record(ids["producer_id"], 0, TRANSACTIONAL, ids["producer_epoch"]), "t")
        self.call_until_accepted("EndTxn", 0, {**ids, "committed": False}, broker=coordinator)
        self.wait_for_checkpoints(self.topics, MARKER + 1)

    def wait_for_checkpoints(self, topics: list[str], offset: int) -> None:
        def are_written() -> bool:
            saved = [checkpointed_high_watermarks(node.data) for node in self.cluster.brokers.values()]
            return all(offsets.get(topic) == offset for offsets in saved for topic in topics)

        self.cluster.wait_for(are_written, f"the high watermark {offset} in all checkpoints")

    def let_the_logs_age(self) -> None:
        """Cordwood does not verify what it wrote in the last two seconds. Each checkpoint takes the brokers one."""
        self.wait_for_checkpoints(self.topics, END)
        for sequence in range(4):
            self.append(["clock"], one_record(MAIN_PRODUCER, sequence))
            self.wait_for_checkpoints(["clock"], sequence + 1)

    def strike(self, when: When) -> None:
        """Applies the faults. Unless the brokers keep running, all three are down meanwhile."""
        brokers = self.cluster.brokers
        if when == When.STOPPED:
            for broker in (FOLLOWER, HEALTHY, LEADER):
                brokers[broker].stop()
        elif when == When.KILLED:
            brokers[FOLLOWER].kill()
            brokers[HEALTHY].kill()
            self.cluster.wait_for_full_isrs()
            brokers[LEADER].kill()
        for cell in self.cells:
            if cell.fault != NO_FAULT:
                FAULTS[cell.fault](self.directory(cell, cell.broker))
        if when != When.RUNNING:
            brokers[LEADER].start()
            self.start(HEALTHY, FOLLOWER)

    def start(self, *brokers: int) -> None:
        for broker in brokers:
            self.cluster.brokers[broker].launch()
        for broker in brokers:
            self.cluster.brokers[broker].wait_until_ready()

    def observe(self, quiet_seconds: float) -> dict[str, Outcome]:
        """Returns each topic's outcome, once all are intact or final, or none has changed for `quiet_seconds`."""
        order = [FOLLOWER, LEADER, HEALTHY]
        if targets := {(cell.topic, 0): order for cell in self.cells if cell.broker == FOLLOWER}:
            self.cluster.start_reassignment(targets)
        outcomes = dict.fromkeys(self.cells, Outcome.BLOCKED)
        seen: set[tuple[Cell, Outcome]] = set()
        changed_at = time.monotonic()
        while pending := [cell for cell, outcome in outcomes.items() if outcome not in {*FINAL, Outcome.INTACT}]:
            if time.monotonic() - changed_at > quiet_seconds:
                break
            self.cluster.check_running()
            with self.cluster.connect(HEALTHY) as connection:
                connection.elect_preferred_leaders()
                partitions = connection.metadata().partitions
            outcomes |= {cell: self.examine(cell, partitions[cell.topic, 0]) for cell in pending}
            if not seen.issuperset(outcomes.items()):
                seen.update(outcomes.items())
                changed_at = time.monotonic()
            time.sleep(1)
        # The followers truncate some time after consumers have missed the records.
        return {cell.topic: Outcome.LOST if self.has_spread(cell) else outcome for cell, outcome in outcomes.items()}

    def has_spread(self, cell: Cell) -> bool:
        """Retention deletes the segments below a log start much later, so the checkpoint counts too."""
        starts = self.cluster.brokers[HEALTHY].data / "log-start-offset-checkpoint"
        rows = [line.split() for line in starts.read_text().splitlines()[2:]] if starts.exists() else []
        has_moved = any(topic == cell.topic and offset != "0" for topic, _, offset in rows)
        return has_moved or stored_batches(self.directory(cell, HEALTHY))[:END] != self.committed[cell]

    def examine(self, cell: Cell, state: Partition) -> Outcome:
        if self.has_spread(cell):
            return Outcome.LOST
        if state.leader < 0:
            return Outcome.BLOCKED
        try:
            with self.cluster.connect(state.leader) as connection:
                symptom = self.consume(connection, cell) or self.look_up_and_write(connection, cell)
        except (ConnectionError, TimeoutError):
            symptom = Outcome.BLOCKED
        if symptom:
            return symptom
        if state.leader != cell.broker or len(state.isr) < len(state.replicas):
            return Outcome.OUT_OF_SYNC
        first, *others = (stored_batches(self.directory(cell, broker)) for broker in state.replicas)
        return Outcome.INTACT if len(first) == END + 1 and others == [first, first] else Outcome.UNNOTICED

    def consume(self, connection: Connection, cell: Cell) -> Outcome | None:
        """Reads committed records one batch at a time, so that each read uses the offset index."""
        for offset, expected in enumerate(self.committed[cell]):
            request = wire.fetch_request(cell.topic, 0, offset, min_bytes=0, max_bytes=1, isolation_level=1)
            result = wire.only(connection.call("Fetch", 4, request), "responses", "partitions")
            batches = read_batches(result["records"] or b"")
            if result["error_code"] == OFFSET_OUT_OF_RANGE:
                return Outcome.SKIPPED
            if not batches or not batches[0].is_intact():
                return Outcome.BLOCKED
            if batches[0].data != expected:
                return Outcome.SKIPPED
            if offset == ABORTED and [each["first_offset"] for each in result["aborted_transactions"]] != [ABORTED]:
                return Outcome.ABORTED
        return None

    def look_up_and_write(self, connection: Connection, cell: Cell) -> Outcome | None:
        times = [batch.max_timestamp for batch in read_batches(b"".join(self.committed[cell]))]
        error, _, offset = wire.list_offset(connection, cell.topic, 0, times[LOOKED_UP])
        if not error and offset != next(index for index, each in enumerate(times) if each >= times[LOOKED_UP]):
            return Outcome.WRONG_TIME
        error, offset = (error, -1) if error else wire.produce(connection, cell.topic, 0, self.retried_batch)
        if not error and offset != RETRIED:
            return Outcome.DUPLICATE
        error = error or wire.produce(connection, cell.topic, 0, one_record(LATE_PRODUCER, 0))[0]
        return Outcome.BLOCKED if error else None
