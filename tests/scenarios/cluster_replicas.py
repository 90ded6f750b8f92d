"""Compares the replicas of a partition by reading their segment files."""

from collections import defaultdict
from collections.abc import Mapping
from itertools import zip_longest
from pathlib import Path

from record_batch import CONTROL, TRANSACTIONAL, Batch, Record, read_batches

DELETE_HORIZON = 0x40


def segments_of(directory: Path) -> list[Path]:
    if segments := sorted(directory.glob("*.log")):
        return segments
    raise FileNotFoundError(f"{directory} has no segment")


def batches_of(segment: Path) -> list[Batch]:
    return read_batches(segment.read_bytes())


def log_end_offset(directory: Path) -> int:
    segment = segments_of(directory)[-1]
    batches = batches_of(segment)
    return int(batches[-1].last_offset + 1 if batches else segment.stem)


class Replica:
    def __init__(self, directory: Path) -> None:
        segments = segments_of(directory)
        self.batches = [batch for segment in segments for batch in batches_of(segment)]
        self.last_segment_offset = int(segments[-1].stem)

    def whole_batches(self) -> dict[int, Batch]:
        """Returns the batches that the cleaner has not changed, by base offset."""
        return {
            batch.base_offset: batch
            for batch in self.batches
            if batch.count == batch.last_offset - batch.base_offset + 1 and not batch.attributes & DELETE_HORIZON
        }

    def committed_state(self) -> dict[bytes | None, Record]:
        """Returns the latest committed record of each key, which compaction must not change."""
        committed: list[Record] = []
        pending: dict[int, list[Record]] = defaultdict(list)
        for batch in self.batches:
            if batch.attributes & CONTROL:
                records = pending.pop(batch.producer_id, [])
                committed += [] if batch.is_abort() else records
            elif batch.attributes & TRANSACTIONAL:
                pending[batch.producer_id] += batch.records()
            else:
                committed += batch.records()
        return {record.key: record for record in sorted(committed, key=lambda record: record.offset)}


def describe(batch: Batch | None) -> str:
    if batch is None:
        return "the end of the log"
    return (
        f"offsets {batch.base_offset}-{batch.last_offset} of leader epoch {batch.leader_epoch} with CRC {batch.crc:08x}"
    )


def first_difference(directories: Mapping[int, Path], *, is_compacted: bool = False) -> str | None:
    """Returns None if the partition directories, given by broker id, hold the same batches byte for byte.

    Segment boundaries may differ. Each replica of a compacted topic is cleaned at its own pace, so such replicas must
    have the same committed state, the same batches in the part that no cleaner can have reached, and the same bytes
    wherever both still have a whole batch.
    """
    try:
        replicas = {broker: Replica(directory) for broker, directory in directories.items()}
    except FileNotFoundError as error:
        return str(error)
    start = max(replica.last_segment_offset for replica in replicas.values()) if is_compacted else 0
    (first_id, first), *others = replicas.items()
    for other_id, other in others:
        ours, theirs = ([batch for batch in r.batches if batch.base_offset >= start] for r in (first, other))
        whole = other.whole_batches()
        in_both = [(batch, whole[offset]) for offset, batch in first.whole_batches().items() if offset in whole]
        for one, another in [*in_both, *zip_longest(ours, theirs)]:
            if one is None or another is None or one.data != another.data:
                return f"broker {first_id} has {describe(one)} where broker {other_id} has {describe(another)}"
        if is_compacted and first.committed_state() != other.committed_state():
            return f"brokers {first_id} and {other_id} have different latest values"
    return None
