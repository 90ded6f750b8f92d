"""What a bad disk or a careless operator does to a partition directory. Files change in place, also under a broker."""

import os
import shutil
from collections.abc import Callable
from pathlib import Path

import live_files
from record_batch import HEADER_SIZE, read_batches

# Positions in a batch. No checksum covers the first two.
OFFSET_BYTE, LENGTH_BYTE, RECORD_BYTE = 6, 9, HEADER_SIZE + 6


def locate(directory: Path, offset: int) -> tuple[Path, int]:
    """Returns the segment and the position of the batch that ends at `offset`."""
    for segment, content in live_files.contents(directory, "*.log").items():
        position = 0
        for batch in read_batches(content):
            if batch.last_offset == offset:
                return segment, position
            position += batch.size
    raise LookupError(f"{directory} has no offset {offset}")


def stored_batches(directory: Path) -> list[bytes]:
    return [batch.data for log in live_files.contents(directory, "*.log").values() for batch in read_batches(log)]


def overwrite(path: Path, position: int, data: bytes) -> None:
    with path.open("r+b") as file:
        file.seek(position)
        file.write(data)


def flip(directory: Path, offset: int, byte: int = RECORD_BYTE) -> None:
    segment, position = locate(directory, offset)
    overwrite(segment, position + byte, bytes([segment.read_bytes()[position + byte] ^ 1]))


def zero(directory: Path, offset: int, size: int) -> None:
    """Zeroes `size` bytes, from the middle of a batch's header on."""
    segment, position = locate(directory, offset)
    overwrite(segment, position + HEADER_SIZE // 2, bytes(size))


def shorten(directory: Path, offset: int) -> None:
    """Removes the batch at `offset` and the rest of its segment."""
    os.truncate(*locate(directory, offset))


def remove_segment(directory: Path, offset: int) -> None:
    """Removes the segment that has `offset`, with its indexes."""
    remove(directory, f"{locate(directory, offset)[0].stem}.*")


def matching(directory: Path, pattern: str) -> list[Path]:
    paths = [path for path, size in live_files.sizes(directory, pattern).items() if size > 0 or pattern.endswith("*")]
    assert paths, f"{directory} has no {pattern}"
    return paths


def remove(directory: Path, pattern: str) -> None:
    for path in matching(directory, pattern):
        path.unlink()


def garble(directory: Path, pattern: str) -> None:
    """Overwrites the start of each matching file."""
    for path in matching(directory, pattern):
        overwrite(path, 0, b"\x01" * min(path.stat().st_size, 24))


# These expect a log whose segments start at the offsets 0, 5, 10 and 15, and which ends at 18.
FAULTS: dict[str, Callable[[Path], None]] = {
    "closed-flipped": lambda directory: flip(directory, 7),
    "closed-length": lambda directory: flip(directory, 7, LENGTH_BYTE),
    "closed-offset": lambda directory: flip(directory, 7, OFFSET_BYTE),
    "closed-zeroed": lambda directory: zero(directory, 5, 200),
    "closed-shortened": lambda directory: shorten(directory, 8),
    "closed-removed": lambda directory: remove_segment(directory, 7),
    "first-removed": lambda directory: remove_segment(directory, 0),
    "active-flipped": lambda directory: flip(directory, 16),
    "active-shortened": lambda directory: shorten(directory, 16),
    "active-removed": lambda directory: remove_segment(directory, 16),
    "segments-removed": lambda directory: remove(directory, "*.log"),
    "directory-removed": shutil.rmtree,
    "index-garbled": lambda directory: garble(directory, "*05.index"),
    "index-removed": lambda directory: remove(directory, "*05.index"),
    "timeindex-garbled": lambda directory: garble(directory, "*05.timeindex"),
    "timeindex-removed": lambda directory: remove(directory, "*05.timeindex"),
    "txnindex-garbled": lambda directory: garble(directory, "*.txnindex"),
    "txnindex-removed": lambda directory: remove(directory, "*.txnindex"),
    "snapshot-garbled": lambda directory: garble(directory, "*.snapshot"),
    "snapshot-removed": lambda directory: remove(directory, "*.snapshot"),
    "epochs-garbled": lambda directory: garble(directory, "leader-epoch-checkpoint"),
    "epochs-removed": lambda directory: remove(directory, "leader-epoch-checkpoint"),
    "topicid-garbled": lambda directory: garble(directory, "partition.metadata"),
    "topicid-removed": lambda directory: remove(directory, "partition.metadata"),
}


def checkpointed_high_watermarks(log_directory: Path) -> dict[str, int]:
    """Returns the entries for partition 0, by topic."""
    path = log_directory / "replication-offset-checkpoint"
    rows = [line.split() for line in path.read_text().splitlines()[2:]] if path.exists() else []
    return {topic: int(offset) for topic, partition, offset in rows if partition == "0"}
