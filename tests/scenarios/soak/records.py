"""The records that the soak test writes, and the checks of what it reads back.

A record follows from its partition and its number, and the number is the offset that it must get. The test therefore
checks millions of records without storing them.
"""

import random
from dataclasses import dataclass

_NOISE = random.Random(0).randbytes(1 << 16).hex().encode()
KEYS = 997
# A generous bound for the bytes that a record and its batch add to a value.
MAX_OVERHEAD_BYTES = 100


@dataclass(frozen=True)
class Stream:
    """A topic to which one idempotent producer writes at a fixed rate per partition."""

    topic: str
    partitions: int
    records_per_second: int
    value_bytes: int
    codec: str
    configs: dict
    start_ms: int

    @property
    def is_compacted(self):
        return self.configs.get("cleanup.policy") == "compact"

    def record(self, partition, number):
        """Returns (key, value, timestamp). Every tenth record of a compacted topic is a tombstone."""
        start = (number * 7919 + partition * 101) % (len(_NOISE) - self.value_bytes)
        value = (b"%d:" % number + _NOISE[start : start + self.value_bytes])[: self.value_bytes]
        is_tombstone = self.is_compacted and number % 10 == 0
        return b"%d" % (number % KEYS), None if is_tombstone else value, self.timestamp(number)

    def timestamp(self, number):
        return self.start_ms + number * 1000 // self.records_per_second

    def may_be_deleted(self, partition, number, sent, now_ms):
        """Whether the topic's policy lets the broker delete the record, once `sent` records have been produced."""
        if self.is_compacted:
            return number + KEYS < sent or self.record(partition, number)[1] is None
        if "retention.bytes" in self.configs:
            return (sent - number) * (self.value_bytes + MAX_OVERHEAD_BYTES) >= self.configs["retention.bytes"]
        return self.timestamp(number) + self.configs["retention.ms"] <= now_ms


def check_partition(stream, partition, found, acknowledged, sent, now_ms):
    """Checks a whole partition. `found` has its (offset, (key, value, timestamp)) in the order of the log.

    `acknowledged` counts records before the reading began. `sent` and `now_ms` are from after it ended.
    """
    where = f"{stream.topic}-{partition}"
    offsets = [offset for offset, _ in found]
    assert offsets == sorted(set(offsets)), f"{where}: offsets are repeated or out of order"
    for offset, record in found:
        assert offset < sent and record == stream.record(partition, offset), f"{where}: offset {offset} is altered"
    present = set(offsets)
    # Older records of a compacted topic have all been replaced. Retention deletes the oldest records first.
    first = acknowledged - KEYS if stream.is_compacted else min([*offsets[:1], acknowledged]) - 1
    for offset in range(max(first, 0), acknowledged):
        if offset in present:
            continue
        assert stream.may_be_deleted(partition, offset, sent, now_ms), f"{where}: offset {offset} is lost"
        if stream.is_compacted and offset + KEYS >= sent:
            older = set(range(offset - KEYS, -1, -KEYS)) & present
            assert not older, f"{where}: the tombstone at {offset} is gone, but the key is still at {older}"


RECORDS_PER_TRANSACTION = 3


def transaction_values(number):
    return [b"%d:%d:%s" % (number, index, _NOISE[index : index + 100]) for index in range(RECORDS_PER_TRANSACTION)]


def check_transactions(where, found, committed, required):
    """`found`, the values that read_committed returns, must be a stretch of the `committed` transactions' values.

    The stretch must include the transactions in `required`. Both lists hold transaction numbers in order.
    """
    expected = [value for number in committed for value in transaction_values(number)]
    assert not found or found[0] in expected, f"{where}: {found[0][:20]} was not committed"
    start = expected.index(found[0]) if found else 0
    assert found == expected[start : start + len(found)], f"{where}: records are lost, altered or not committed"
    missing = {value for number in required for value in transaction_values(number)} - set(found)
    assert not missing, f"{where}: {len(missing)} committed records are lost, such as {min(missing)[:20]}"
