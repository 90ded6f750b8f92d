"""A small Kafka client on top of wire.py, and a writer of transactional logs, for tests that move data around."""

import struct
import time
from pathlib import Path
from typing import NamedTuple

import wire

TRANSACTIONAL = 0x10
CONTROL = 0x20
HEADER_SIZE = 61
TOPIC_RESOURCE = 2
DYNAMIC_TOPIC_CONFIG = 1
# LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR
RETRIABLE = {5, 6, 14, 15, 16}


class Record(NamedTuple):
    offset: int
    key: bytes | None
    value: bytes | None


def now_ms():
    return int(time.time() * 1000)


class Reader:
    def __init__(self, data, at=0):
        self.data = data
        self.at = at

    def take(self, size):
        self.at += size
        return self.data[self.at - size : self.at]

    def numbers(self, layout):
        return struct.unpack(">" + layout, self.take(struct.calcsize(">" + layout)))

    def number(self, layout):
        return self.numbers(layout)[0]

    def string(self):
        size = self.number("h")
        return None if size < 0 else self.take(size).decode()

    def varint(self):
        value = shift = 0
        while True:
            byte = self.number("B")
            value |= (byte & 0x7F) << shift
            shift += 7
            if byte < 0x80:
                return (value >> 1) ^ -(value & 1)

    def field(self):
        size = self.varint()
        return None if size < 0 else self.take(size)


class Batch:
    """An uncompressed v2 batch."""

    def __init__(self, data):
        self.data = data
        data = data.ljust(HEADER_SIZE, b"\0")  # A corrupt length may cut the header short.
        self.base_offset, _, _, _, self.crc, self.attributes, delta = struct.unpack(">qiibIhi", data[:27])
        self.last_offset = self.base_offset + delta
        self.producer_id, _, _, self.count = struct.unpack(">qhii", data[43:HEADER_SIZE])

    def is_intact(self):
        return wire.crc32c(self.data[21:]) == self.crc

    def is_abort(self):
        return bool(self.attributes & CONTROL) and [r.key for r in self.records()] == [struct.pack(">hh", 0, 0)]

    def records(self):
        reader = Reader(self.data, HEADER_SIZE)
        records = []
        for _ in range(self.count):
            body = Reader(reader.field(), 1)
            body.varint()
            records.append(Record(self.base_offset + body.varint(), body.field(), body.field()))
        return records


def retry(call):
    """Repeats call(), which returns (error code, result), while the error is retriable. Returns the result."""
    deadline = time.monotonic() + 60
    while True:
        error, result = call()
        if error not in RETRIABLE or time.monotonic() > deadline:
            assert error == 0, f"error code {error}"
            return result
        time.sleep(0.02)


def one_partition(topic, partition):
    return struct.pack(">i", 1) + wire.string(topic) + struct.pack(">ii", 1, partition)


class Client(wire.Connection):
    def __init__(self, broker):
        super().__init__(broker.port)

    def new_producer(self):
        def init():
            _, error, producer_id = struct.unpack(">ihq", self.call(22, 0, wire.string(None) + b"\0" * 4)[:14])
            return error, producer_id

        return Producer(retry(init))

    def append(self, topic, batch, partition=0):
        return retry(lambda: wire.produce(self, topic, partition, batch, acks=-1))

    def offset(self, topic, timestamp, partition=0):
        def ask():
            error, _, offset = wire.list_offset(self, topic, partition, timestamp)
            return error, offset

        return retry(ask)

    def start_offset(self, topic, partition=0):
        return self.offset(topic, -2, partition)

    def end_offset(self, topic, partition=0):
        return self.offset(topic, -1, partition)

    def fetch(self, topic, partition, offset, committed):
        """Returns the error code, the offset to read up to, the aborted transactions and the batches."""
        body = struct.pack(">iiiib", -1, 0, 0, 1 << 20, committed) + one_partition(topic, partition)
        reader = Reader(self.call(1, 4, body + struct.pack(">qi", offset, 1 << 20)), 8)
        reader.string()
        _, _, error, high_watermark, stable, count = reader.numbers("iihqqi")
        aborted = [reader.numbers("qq") for _ in range(count)]
        batches = [Batch(data) for _, data in wire.batches(reader.take(max(reader.number("i"), 0)))]
        return error, stable if committed else high_watermark, aborted, batches

    def read(self, topic, partition=0, committed=False, salvage=False):
        """Reads a partition as a consumer does. With salvage, skips corrupt batches and stops at an error."""
        offset = self.start_offset(topic, partition)
        records = []
        while True:
            error, end, aborted, batches = self.fetch(topic, partition, offset, committed)
            assert salvage or error == 0, f"fetching {topic}-{partition} at {offset}: error code {error}"
            if error or offset >= end:
                return records
            before = offset
            aborting = set()
            for batch in batches:
                if not batch.is_intact():
                    assert salvage, f"{topic}-{partition}: the batch at {batch.base_offset} is corrupt"
                    offset += 1
                    continue
                aborting |= {producer for producer, first in aborted if first <= batch.last_offset}
                aborted = [(producer, first) for producer, first in aborted if first > batch.last_offset]
                if batch.is_abort():
                    aborting.discard(batch.producer_id)
                is_hidden = batch.attributes & TRANSACTIONAL and batch.producer_id in aborting
                if not is_hidden and not batch.attributes & CONTROL:
                    records += [record for record in batch.records() if record.offset >= before]
                offset = max(offset, batch.last_offset + 1)
            if offset == before:
                assert salvage, f"a reader of {topic}-{partition} is stuck at offset {offset}, before the end {end}"
                return records

    def values(self, topic, partition=0, committed=False):
        return [record.value for record in self.read(topic, partition, committed)]

    def commit(self, group, topic, offset, partition=0):
        retry(lambda: (wire.find_coordinator(self, group), None))
        body = wire.string(group) + struct.pack(">i", -1) + wire.string("") + struct.pack(">q", -1)
        body += one_partition(topic, partition) + struct.pack(">q", offset) + wire.string("")
        retry(lambda: (struct.unpack(">h", self.call(8, 2, body)[-2:])[0], None))

    def committed(self, group, topic, partition=0):
        def ask():
            reader = Reader(self.call(9, 1, wire.string(group) + one_partition(topic, partition)), 4)
            reader.string()
            offset = reader.numbers("iiq")[2]
            reader.string()
            return reader.number("h"), offset

        retry(lambda: (wire.find_coordinator(self, group), None))
        return retry(ask)

    def partition_count(self, topic):
        reader = Reader(self.call(3, 4, struct.pack(">i", 1) + wire.string(topic) + b"\0"), 4)
        for _ in range(reader.number("i")):
            _ = reader.number("i"), reader.string(), reader.number("i"), reader.string()
        _ = reader.string(), reader.numbers("ii")
        assert reader.number("h") == 0, f"there is no topic {topic}"
        reader.string()
        return reader.numbers("bi")[1]

    def own_configs(self, topic):
        body = struct.pack(">ib", 1, TOPIC_RESOURCE) + wire.string(topic) + struct.pack(">ib", -1, 0)
        reader = Reader(self.call(32, 1, body), 8)
        assert reader.number("h") == 0
        _ = reader.string(), reader.number("b"), reader.string()
        entries = [(reader.string(), reader.string(), reader.numbers("bbbi")[1]) for _ in range(reader.number("i"))]
        return {name: value for name, value, source in entries if source == DYNAMIC_TOPIC_CONFIG}

    def set_configs(self, topic, configs):
        body = struct.pack(">ib", 1, TOPIC_RESOURCE) + wire.string(topic) + struct.pack(">i", len(configs))
        body += b"".join(wire.string(name) + b"\0" + wire.string(value) for name, value in configs.items())
        assert Reader(self.call(44, 0, body + b"\0"), 8).number("h") == 0


class Producer:
    """An idempotent producer. It outlives connections and restarts of the broker, as a real one does."""

    def __init__(self, producer_id):
        self.id = producer_id
        self.sequences = {}
        self.last_batch = None

    def send(self, client, topic, records, partition=0, timestamp=None):
        """Sends (key, value) pairs as one batch and returns the acknowledged base offset."""
        sequence = self.sequences.get((topic, partition), 0)
        self.last_batch = wire.batch(
            records, timestamp or now_ms(), producer_id=self.id, producer_epoch=0, base_sequence=sequence
        )
        self.sequences[topic, partition] = sequence + len(records)
        return client.append(topic, self.last_batch, partition)


class LogWriter:
    """Writes a partition directory as another cluster would have left it."""

    def __init__(self, directory):
        self.directory = Path(directory)
        self.directory.mkdir(parents=True)
        self.end_offset = 0
        self.sequences = {}
        self.roll()

    def roll(self):
        self.segment = self.directory / f"{self.end_offset:020}.log"

    def write(self, records, timestamp=None, **fields):
        batch = wire.batch(
            records, timestamp or now_ms(), base_offset=self.end_offset, leader_epoch=0, producer_epoch=0, **fields
        )
        with self.segment.open("ab") as file:
            file.write(batch)
        self.end_offset += len(records)
        return self.end_offset - len(records)

    def append(self, producer_id, records, transactional=False, timestamp=None):
        """Returns the base offset."""
        sequence = self.sequences.get(producer_id, 0)
        self.sequences[producer_id] = sequence + len(records)
        attributes = TRANSACTIONAL if transactional else 0
        return self.write(records, timestamp, attributes=attributes, producer_id=producer_id, base_sequence=sequence)

    def end_transaction(self, producer_id, commit):
        marker = (struct.pack(">hh", 0, commit), struct.pack(">hi", 0, 0))
        self.write([marker], attributes=TRANSACTIONAL | CONTROL, producer_id=producer_id)
