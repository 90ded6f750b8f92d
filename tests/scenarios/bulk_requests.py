"""Builds requests with very long arrays from the schemas, much faster than encoding each entry."""

import dataclasses
import functools
import itertools
import socket
import string
import struct
import uuid
from pathlib import Path

import schema_wire
from schema_language import parse

SCHEMAS = Path(schema_wire.ROOT) / "src/protocol/schemas"

# Each entry of a `Many` with distinct=True gets four other letters in place of these, in names, numbers and ids alike.
MARK = "zzzz"
MARK_INT = int.from_bytes(MARK.encode(), "big")
MARK_ID = uuid.UUID(bytes=MARK.encode().ljust(16, b"\1"))


@dataclasses.dataclass
class Many:
    """An array of `count` copies of `entry`."""

    entry: object
    count: int
    distinct: bool = False


@functools.cache
def distinct_marks():
    letters = itertools.product(string.ascii_letters.encode(), repeat=len(MARK))
    return [bytes(mark) for mark in itertools.islice(letters, 500_000)]


@functools.cache
def messages():
    """Maps (API name, "request" or "response") to the parsed schema."""
    return {(m.name, m.kind): m for path in SCHEMAS.glob("*.schema") for m in parse(str(path))}


class BulkCoder(schema_wire.Coder):
    def write_field(self, field, value):
        if not isinstance(value, Many):
            return super().write_field(field, value)
        entry = self.write_one(field, value.entry)
        if not value.distinct:
            return self.length(value.count) + entry * value.count
        parts = entry.split(MARK.encode())
        return self.length(value.count) + b"".join([mark.join(parts) for mark in distinct_marks()[: value.count]])


def frame(api, version, values, unknown_tags=0):
    message = messages()[api, "request"]
    coder = BulkCoder(message, version)
    body = coder.write(message.body, values)
    if unknown_tags:
        body = body[:-1] + schema_wire.uvarint(unknown_tags) + b"\x63\0" * unknown_tags
    header = struct.pack(">hhih", message.number, version, 1, 0) + (b"\0" if coder.flexible else b"")
    return struct.pack(">i", len(header) + len(body)) + header + body


def decode(api, version, response):
    message = messages()[api, "response"]
    coder = schema_wire.Coder(message, version)
    data = schema_wire.Data(response)
    data.take(5 if coder.flexible and api != "ApiVersions" else 4)
    values = coder.read(message.body, data)
    assert data.at == len(response)
    return values


def error_codes(values):
    """Returns the set of error codes at every depth of a decoded response."""
    if isinstance(values, list):
        return set().union(*map(error_codes, values))
    if not isinstance(values, dict):
        return set()
    own = {values.get("error_code", 0), values.get("partition_error_code", 0)}
    return own.union(*map(error_codes, values.values())) - {0}


class BulkConnection:
    def __init__(self, port):
        self.socket = socket.create_connection(("127.0.0.1", port), 300)
        self.reader = self.socket.makefile("rb")

    def close(self):
        self.reader.close()
        self.socket.close()

    def send(self, request):
        self.socket.sendall(request)

    def receive(self):
        """Returns the next response without its length, or None if the broker has closed the connection."""
        length = self.reader.read(4)
        return self.reader.read(struct.unpack(">i", length)[0]) if length else None

    def call(self, api, version, values):
        self.send(frame(api, version, values))
        return decode(api, version, self.receive())
