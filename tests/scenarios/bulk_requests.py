"""Builds requests with very long arrays from the schemas, much faster than encoding each entry."""

import dataclasses
import functools
import itertools
import string
import uuid

import schema_wire

# Each entry of a `Many` with distinct=True gets four other letters in place of these, in names, numbers and ids alike.
MARK = "zzzz"
MARK_INT = int.from_bytes(MARK.encode(), "big")
MARK_ID = uuid.UUID(bytes=MARK.encode().ljust(16, b"\1"))


@functools.cache
def distinct_marks():
    letters = itertools.product(string.ascii_letters.encode(), repeat=len(MARK))
    return [bytes(mark) for mark in itertools.islice(letters, 500_000)]


@dataclasses.dataclass
class Many(schema_wire.Many):
    distinct: bool = False

    def repeat(self, encoded):
        if not self.distinct:
            return super().repeat(encoded)
        parts = encoded.split(MARK.encode())
        return b"".join([mark.join(parts) for mark in distinct_marks()[: self.count]])


def with_unknown_tags(frame, count):
    """Adds tagged fields to the end of a flexible request that has none."""
    return schema_wire.framed(frame[4:-1] + schema_wire.uvarint(count) + b"\x63\0" * count)
