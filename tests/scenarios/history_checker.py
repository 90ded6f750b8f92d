"""Checks a history of transactions against what consumers read. It knows nothing about clients or brokers.

Every written value is unique, so a record that a consumer reads identifies its transaction. A write of an
idempotent producer counts as a transaction of its own.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from enum import Enum
from itertools import pairwise
from typing import NamedTuple


class Outcome(Enum):
    COMMITTED = "committed"  # The broker acknowledged the commit.
    UNKNOWN = "unknown"  # The client requested a commit and did not learn the result.
    ABORTED = "aborted"  # The client never requested a commit.


class Anomaly(Enum):
    LOST_WRITE = "lost write"
    DUPLICATE = "duplicate"
    ABORTED_READ = "aborted read"
    TORN_TRANSACTION = "torn transaction"
    BACKWARD_OFFSET = "backward offset"
    ALTERED_RECORD = "altered record"
    REORDERED = "reordered"


@dataclass
class Write:
    topic: str
    partition: int
    key: str
    value: str
    offset: int | None = None  # Set once the broker has acknowledged the record.
    source: str | None = None  # The value of the record that this one is a copy of.


@dataclass
class Transaction:
    name: str
    outcome: Outcome = Outcome.ABORTED
    writes: list[Write] = field(default_factory=list)
    producer: str | None = None  # A history lists the transactions of one producer in the order in which they began.


@dataclass
class History:
    """Records have the fields topic, partition, offset, key and value. All consumers use read_committed."""

    transactions: list[Transaction]
    # What a new consumer read after every transaction had ended.
    final_read: list
    # What consumers read while the transactions ran. Each one began at the start of its partitions.
    live_reads: list[list] = field(default_factory=list)
    compacted_topics: frozenset[str] = frozenset()
    # The topic that a group copied completely, and the group's offsets over time as {(topic, partition): offset}.
    copied_topic: str | None = None
    group_offsets: list[dict] = field(default_factory=list)


class Finding(NamedTuple):
    anomaly: Anomaly
    detail: str


def by_partition(records):
    partitions = defaultdict(list)
    for record in records:
        partitions[record.topic, record.partition].append(record)
    return partitions


class Checker:
    def __init__(self, history):
        self.history = history
        self.reads = [*history.live_reads, history.final_read]
        self.writes = {w.value: (t, w) for t in history.transactions for w in t.writes}
        self.read_values = {record.value for read in self.reads for record in read}
        self.final_values = {record.value for record in history.final_read}
        self.latest_of_key = {(r.topic, r.partition, r.key): r.offset for r in history.final_read}
        # A copy proves that its source was read, even if the copy was aborted.
        self.read_values |= {w.source for t in history.transactions for w in t.writes if w.source}
        # Once anybody has read one record of a transaction, all its records must be there.
        self.visible = [
            t
            for t in history.transactions
            if t.outcome == Outcome.COMMITTED
            or (t.outcome == Outcome.UNKNOWN and any(w.value in self.read_values for w in t.writes))
        ]

    def records_match_their_writes(self):
        offsets = defaultdict(set)
        for record in {record for read in self.reads for record in read}:
            if record.value not in self.writes:
                yield Finding(Anomaly.ALTERED_RECORD, f"nobody wrote {record}")
                continue
            _, write = self.writes[record.value]
            offsets[record.value].add(record.offset)
            if (record.topic, record.partition, record.key) != (write.topic, write.partition, write.key):
                yield Finding(Anomaly.ALTERED_RECORD, f"{write} was read as {record}")
        for value, found in offsets.items():
            _, write = self.writes[value]
            if len(found) > 1:
                yield Finding(Anomaly.DUPLICATE, f"{write} was read at offsets {sorted(found)}")
            elif write.offset not in (None, *found):
                yield Finding(Anomaly.ALTERED_RECORD, f"{write} was read at offset {min(found)}")

    def aborted_records_are_hidden(self):
        for value in self.read_values & self.writes.keys():
            transaction, write = self.writes[value]
            if transaction.outcome == Outcome.ABORTED:
                yield Finding(Anomaly.ABORTED_READ, f"{write} was read, but {transaction.name} never committed")

    def was_compacted(self, write):
        latest = self.latest_of_key.get((write.topic, write.partition, write.key), -1)
        return write.topic in self.history.compacted_topics and latest > (-1 if write.offset is None else write.offset)

    def transactions_are_complete(self):
        for transaction in self.visible:
            missing = [w for w in transaction.writes if w.value not in self.final_values and not self.was_compacted(w)]
            if missing and any(w.value in self.final_values for w in transaction.writes):
                yield Finding(Anomaly.TORN_TRANSACTION, f"{transaction.name} is visible without {missing}")
            elif missing:
                yield Finding(Anomaly.LOST_WRITE, f"{transaction.name} committed, but {missing} are gone")

    def consumers_read_in_order(self):
        final = by_partition(self.history.final_read)
        for read in self.reads:
            for partition, records in by_partition(read).items():
                for earlier, later in pairwise(records):
                    if later.offset <= earlier.offset:
                        yield Finding(Anomaly.BACKWARD_OFFSET, f"a consumer read {later} after {earlier}")
                offsets = {record.offset for record in records}
                for record in final[partition]:
                    if record.offset < records[-1].offset and record.offset not in offsets:
                        yield Finding(Anomaly.LOST_WRITE, f"a consumer skipped {record}")

    def acknowledged_offsets_rise(self):
        """A log that lost its tail would hand out an offset twice, even to records that no consumer may read."""
        owners = {}
        for transaction in self.history.transactions:
            last = {}
            for write in (w for w in transaction.writes if w.offset is not None):
                partition = (write.topic, write.partition)
                if (owner := owners.setdefault((partition, write.offset), write)) is not write:
                    yield Finding(Anomaly.BACKWARD_OFFSET, f"{write} got the offset of {owner}")
                elif write.offset < last.get(partition, -1):
                    yield Finding(Anomaly.BACKWARD_OFFSET, f"{write} overtook an earlier write of {transaction.name}")
                last[partition] = write.offset

    def producers_keep_their_order(self):
        offsets = {record.value: record.offset for record in self.history.final_read}
        latest = {}
        for transaction in (t for t in self.history.transactions if t.producer):
            for write in (w for w in transaction.writes if w.value in offsets):
                earlier = latest.get(key := (transaction.producer, write.topic, write.partition))
                if earlier and offsets[write.value] < offsets[earlier.value]:
                    yield Finding(Anomaly.REORDERED, f"{write} was sent after {earlier}, but precedes it in the log")
                latest[key] = write

    def records_are_copied_once(self):
        copies = defaultdict(list)
        for transaction in self.visible:
            for write in transaction.writes:
                copies[write.source].append(transaction.name)
        for record in self.history.final_read:
            if record.topic == self.history.copied_topic and not copies[record.value]:
                yield Finding(Anomaly.LOST_WRITE, f"{record} was not copied")
            elif len(copies[record.value]) > 1:
                yield Finding(Anomaly.DUPLICATE, f"{record} was copied by {copies[record.value]}")

    def group_offsets_rise(self):
        for earlier, later in pairwise(self.history.group_offsets):
            if any(later.get(partition, -1) < offset for partition, offset in earlier.items()):
                yield Finding(Anomaly.BACKWARD_OFFSET, f"the group's offsets went from {earlier} to {later}")


def check(history):
    """Returns the list of findings, which is empty for a correct history."""
    checker = Checker(history)
    return [
        *checker.records_match_their_writes(),
        *checker.aborted_records_are_hidden(),
        *checker.transactions_are_complete(),
        *checker.consumers_read_in_order(),
        *checker.acknowledged_offsets_rise(),
        *checker.producers_keep_their_order(),
        *checker.records_are_copied_once(),
        *checker.group_offsets_rise(),
    ]
