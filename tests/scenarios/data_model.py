"""What a log directory must contain, according to the acknowledgements that its clients received."""

import enum
from dataclasses import dataclass, field


class Cleanup(enum.Enum):
    DEFAULT = "no settings of its own; the default retention is too long to remove anything during a test"
    KEPT = "restored, imported or adopted without settings; nothing may be removed under any defaults"
    EXPIRING = "own retention of one hour"
    COMPACTED = "own cleanup.policy=compact"
    TIERED = "uploads its segments, and deletes only their local copies"


class Outcome(enum.Enum):
    COMMITTED = enum.auto()  # also every record outside of a transaction
    ABORTED = enum.auto()
    OPEN = enum.auto()


@dataclass
class Entry:
    key: bytes
    value: bytes
    outcome: Outcome = Outcome.COMMITTED
    is_expired: bool = False


@dataclass
class Partition:
    entries: dict = field(default_factory=dict)  # by offset, ascending
    end_offset: int = 0

    def add(self, base_offset, records, outcome=Outcome.COMMITTED, is_expired=False):
        assert base_offset == self.end_offset, f"acknowledged at {base_offset}, but the log ended at {self.end_offset}"
        for offset, (key, value) in enumerate(records, base_offset):
            self.entries[offset] = Entry(key, value, outcome, is_expired)
        self.end_offset += len(records)

    def stable_offset(self):
        return min((o for o, entry in self.entries.items() if entry.outcome == Outcome.OPEN), default=self.end_offset)

    def may_be_removed(self, offset, cleanup, start_offset):
        entry = self.entries[offset]
        if cleanup == Cleanup.EXPIRING:
            return entry.is_expired and offset < start_offset
        if cleanup == Cleanup.COMPACTED:
            return entry.outcome == Outcome.ABORTED or any(
                offset < later < self.stable_offset() and other.key == entry.key and other.outcome == Outcome.COMMITTED
                for later, other in self.entries.items()
            )
        return False

    def check(self, client, topic, index, cleanup):
        """Compares the partition with the model, which then forgets the records that were rightly removed."""
        name = f"{topic}-{index}"
        records = client.read(topic, index)
        committed = client.read(topic, index, committed=True)
        start_offset = client.start_offset(topic, index)
        present = {record.offset for record in records}
        lost = [o for o in self.entries if o not in present and not self.may_be_removed(o, cleanup, start_offset)]
        assert not lost, f"{name} ({cleanup.name}) lost the acknowledged offsets {lost}"
        self.entries = {offset: entry for offset, entry in self.entries.items() if offset in present}

        expected = [(offset, entry.key, entry.value) for offset, entry in self.entries.items()]
        assert records == expected, f"{name} has altered, repeated or reordered records"
        stable = self.stable_offset()
        visible = [r for r in expected if r[0] < stable and self.entries[r[0]].outcome == Outcome.COMMITTED]
        assert committed == visible, f"{name}: a read_committed consumer gets the wrong records"
        assert client.end_offset(topic, index) == self.end_offset, f"{name} has the wrong end offset"


@dataclass
class Topic:
    cleanup: Cleanup
    partitions: list


@dataclass
class Model:
    topics: dict = field(default_factory=dict)
    group_offsets: dict = field(default_factory=dict)  # by (group, topic); always of partition 0

    def check(self, client):
        for name, topic in self.topics.items():
            assert client.partition_count(name) == len(topic.partitions), f"{name} has the wrong partition count"
            for index, partition in enumerate(topic.partitions):
                partition.check(client, name, index, topic.cleanup)
        for (group, topic), offset in self.group_offsets.items():
            assert client.committed(group, topic) == offset, f"group {group} lost its offset in {topic}"
