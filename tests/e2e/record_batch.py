"""Writes and reads record batches (magic 2) for tests and benchmarks. Compression is left to the caller."""

import contextlib
import struct
import time
from typing import NamedTuple

from schema_wire import Data, varint

# The default timestamp. It is recent, so that default retention keeps the records, and constant, so that equal calls
# return equal bytes. A test that passes a fixed date to a broker must turn retention off.
STARTED_AT_MS = int(time.time() * 1000)
NOVEMBER_2023_MS = 1_700_000_000_000
TRANSACTIONAL = 0x10
CONTROL = 0x20
HEADER = struct.Struct(">qiibIhiqqqhii")
HEADER_SIZE = HEADER.size
LENGTH_END = 12  # The length field counts the bytes from here on.
CRC_END = 21  # The checksum covers the bytes from here on.
ABORT, COMMIT = 0, 1


def _crc_of_byte(crc):
    for _ in range(8):
        crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc


_CRC_TABLE = [_crc_of_byte(byte) for byte in range(256)]


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc = (crc >> 8) ^ _CRC_TABLE[(crc ^ byte) & 0xFF]
    return crc ^ 0xFFFFFFFF


# The clients' environment has a much faster one. Scripts that run with the system Python do without.
with contextlib.suppress(ImportError):
    from crc32c import crc32c  # noqa: F811


def _varbytes(data):
    return varint(-1) if data is None else varint(len(data)) + data


def record(delta, key, value, ts_delta=0, headers=()):
    body = b"\0" + varint(ts_delta) + varint(delta) + _varbytes(key) + _varbytes(value) + varint(len(headers))
    return _varbytes(body + b"".join(_varbytes(name) + _varbytes(content) for name, content in headers))


def marker(kind, coordinator_epoch=0):
    """Returns the key and the value of the control record that ends a transaction with ABORT or COMMIT."""
    return struct.pack(">hh", 0, kind), struct.pack(">hi", 0, coordinator_epoch)


def batch(
    records,
    base_timestamp=STARTED_AT_MS,
    attributes=0,
    producer_id=-1,
    producer_epoch=-1,
    base_sequence=-1,
    base_offset=0,
    count=None,
    last_delta=None,
    max_timestamp=None,
    payload=None,
    magic=2,
    crc=None,
    leader_epoch=-1,
):
    """Encodes (key, value[, timestamp delta[, headers]]) tuples, or `payload` instead. Any field can be made wrong."""
    largest_delta = 0
    if payload is None:
        payload = b"".join([record(delta, *item) for delta, item in enumerate(records)])
        largest_delta = max([0, *(item[2] for item in records if len(item) > 2)])
    count = len(records) if count is None else count
    last_delta = count - 1 if last_delta is None else last_delta
    max_timestamp = base_timestamp + largest_delta if max_timestamp is None else max_timestamp
    front = (base_offset, HEADER_SIZE - LENGTH_END + len(payload), leader_epoch, magic, crc or 0, attributes)
    producer = (producer_id, producer_epoch, base_sequence)
    data = HEADER.pack(*front, last_delta, base_timestamp, max_timestamp, *producer, count) + payload
    return with_valid_crc(data) if crc is None else data


def with_valid_crc(data):
    return data[: CRC_END - 4] + struct.pack(">I", crc32c(data[CRC_END:])) + data[CRC_END:]


def next_batch(log, records):
    """Returns a batch that continues the bytes of a segment, in the same leader epoch."""
    last = read_batches(log)[-1]
    return batch(records, base_offset=last.last_offset + 1, leader_epoch=last.leader_epoch)


def batches(data):
    """Yields the base offset and the bytes of every whole batch, up to the first length that cannot be right."""
    at = 0
    while at + LENGTH_END <= len(data):
        base_offset, length = struct.unpack_from(">qi", data, at)
        if not 0 <= length <= len(data) - at - LENGTH_END:
            break
        yield base_offset, data[at : at + LENGTH_END + length]
        at += LENGTH_END + length


def read_batches(data):
    return [Batch(raw) for _, raw in batches(data)]


class Record(NamedTuple):
    offset: int
    key: bytes | None
    value: bytes | None


class Batch:
    """The header of the batch at the start of `data`. Its records can be read unless they are compressed."""

    def __init__(self, data):
        self.data = data
        # A corrupt length may cut the header short.
        fields = HEADER.unpack(data[:HEADER_SIZE].ljust(HEADER_SIZE, b"\0"))
        self.base_offset, length, self.leader_epoch, self.magic, self.crc, self.attributes, last_delta = fields[:7]
        self.base_timestamp, self.max_timestamp = fields[7:9]
        self.producer_id, self.producer_epoch, self.base_sequence, self.count = fields[9:]
        self.size = LENGTH_END + length
        self.last_offset = self.base_offset + last_delta

    def is_intact(self):
        return crc32c(self.data[CRC_END:]) == self.crc

    def marker(self):
        """Returns the type and the coordinator epoch of a transaction marker."""
        [(_, key, value)] = self.records()
        return struct.unpack(">hh", key)[1], struct.unpack(">hi", value)[1]

    def is_abort(self):
        return bool(self.attributes & CONTROL) and [each.key for each in self.records()] == [marker(ABORT)[0]]

    def records(self):
        return [each for each, _, _ in self.records_in_full()]

    def records_in_full(self):
        """Yields each Record with its timestamp and its headers, a list of (name, value) in bytes."""
        data = Data(self.data, HEADER_SIZE)
        for _ in range(self.count):
            body = Data(data.varbytes(), 1)
            timestamp = self.base_timestamp + body.varint()
            each = Record(self.base_offset + body.varint(), body.varbytes(), body.varbytes())
            yield each, timestamp, [(body.varbytes(), body.varbytes()) for _ in range(body.varint())]
