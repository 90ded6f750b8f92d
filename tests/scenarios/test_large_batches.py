"""A batch that decompresses to 250 MiB costs a broker only a few MiB, whatever the broker does with it."""

import gzip
import os
import re
import time
from pathlib import Path

import cramjam
import harness
import live_files
import lz4.frame
import pytest
import record_batch
import wire
import zstandard
from schema_wire import error_codes

MIB = 1 << 20
MESSAGE_TOO_LARGE = 10
GZIP, SNAPPY, LZ4, ZSTD = 1, 2, 3, 4
# The first attempt at a batch takes 4 MiB and a window, on the event loop and again on each other thread that reads it.
MAX_GROWTH = 48 * MIB


def records(count, key_mib=0, value_mib=1):
    """Yields records of zeros. Each has the key of the record two places before it."""
    for delta in range(count):
        yield record_batch.record(delta, bytes(key_mib * MIB) + bytes([delta % 2]), bytes(value_mib * MIB))


def zstd(pieces, window_log=21):
    parameters = zstandard.ZstdCompressionParameters.from_level(1, window_log=window_log)
    compressor = zstandard.ZstdCompressor(compression_params=parameters).compressobj()
    return b"".join(compressor.compress(piece) for piece in pieces) + compressor.flush()


def xerial_snappy(pieces):
    blocks = [bytes(cramjam.snappy.compress_raw(piece)) for piece in pieces]
    return b"\x82SNAPPY\0\0\0\0\1\0\0\0\1" + b"".join(len(block).to_bytes(4, "big") + block for block in blocks)


COMPRESSORS = {
    GZIP: lambda pieces: b"".join(gzip.compress(piece, 1) for piece in pieces),
    SNAPPY: xerial_snappy,
    LZ4: lambda pieces: lz4.frame.compress(b"".join(pieces), block_linked=False),
    ZSTD: zstd,
}


class SmallBroker:
    """A broker with a memory budget of 256 MiB, and the topic `t`."""

    def __init__(self, broker, configs):
        self.broker = broker
        self.connection = wire.Connection(broker.port, 300)
        configs = {"max.message.bytes": str(20 * MIB), **configs}
        assert not error_codes(self.connection.call("CreateTopics", 7, wire.create_topics_request(["t"], 1, configs)))
        assert self.produce(1, ZSTD, zstd(records(1, value_mib=0)))["error_code"] == 0
        self.first_peak = self.peak()

    def produce(self, count, codec, payload):
        now_ms = int(time.time() * 1000)
        batch = record_batch.batch([], now_ms, attributes=codec, count=count, payload=payload)
        request = {"acks": 1, "topic_data": [{"name": "t", "partition_data": [{"index": 0, "records": batch}]}]}
        return self.connection.call("Produce", 9, request)["responses"][0]["partition_responses"][0]

    def peak(self):
        return int(re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{self.broker.pid}/status").read_text())[1]) * 1024

    def growth(self):
        return self.peak() - self.first_peak


@pytest.fixture
def start_small(release_binary, start_broker, monkeypatch):
    command = harness.Cordwood.command
    monkeypatch.setattr(harness.Cordwood, "command", lambda self: ["prlimit", f"--as={512 * MIB}", *command(self)])
    started = []

    def start(configs=None):
        settings = {"num.network.threads": 1, "log.cleaner.backoff.ms": 50, "cordwood.max.memory.bytes": 256 * MIB}
        started.append(SmallBroker(start_broker(settings=settings), configs or {}))
        return started[-1]

    yield start
    for small in started:
        small.connection.close()


@pytest.mark.parametrize("codec", [*(pytest.param(each, marks=pytest.mark.long) for each in (GZIP, SNAPPY, LZ4)), ZSTD])
def test_a_large_batch_is_validated_and_searched(start_small, codec):
    small = start_small()
    assert small.produce(250, codec, COMPRESSORS[codec](records(250)))["error_code"] == 0
    assert wire.list_offset(small.connection, "t", 0, -1)[2] == 251
    found = small.connection.call("ListOffsets", 7, {"topics": [{"name": "t", "partitions": [{"timestamp": -3}]}]})
    assert found["topics"][0]["partitions"][0]["offset"] == 1
    assert small.growth() < MAX_GROWTH


def test_a_frame_that_states_its_size_is_streamed_at_once(start_small):
    small = start_small()
    assert small.produce(250, ZSTD, zstandard.compress(b"".join(records(250))))["error_code"] == 0
    assert small.growth() < 10 * MIB


@pytest.mark.long
@pytest.mark.parametrize(("count", "key_mib", "value_mib"), [(250, 0, 1), (3, 0, 80), (3, 80, 0)])
def test_a_large_batch_is_compacted(start_small, wait_until, count, key_mib, value_mib):
    small = start_small({"cleanup.policy": "compact", "segment.ms": "1", "min.cleanable.dirty.ratio": "0"})
    assert small.produce(count, ZSTD, zstd(records(count, key_mib, value_mib)))["error_code"] == 0
    time.sleep(0.01)  # The next batch must be later than segment.ms.
    assert small.produce(1, ZSTD, zstd(records(1, value_mib=0)))["error_code"] == 0
    wait_until(lambda: f" to {count + 1} in " in small.broker.output(), "the compaction")
    assert small.growth() < MAX_GROWTH

    directory = Path(small.broker.dirs[0], "t-0")
    stored = record_batch.read_batches(live_files.joined(directory, "*.log"))
    [batch] = [each for each in stored if each.base_offset == 1]
    plain = zstandard.ZstdDecompressor().stream_reader(batch.data[record_batch.HEADER_SIZE :]).readall()
    assert batch.count == 2
    assert bool(plain == b"".join(list(records(count, key_mib, value_mib))[-2:]))


def test_a_large_batch_is_recompressed(start_small):
    small = start_small({"compression.type": "lz4"})
    assert small.produce(1, ZSTD, zstd(records(1, value_mib=60)))["error_code"] == 0
    assert small.growth() < MAX_GROWTH


def test_a_window_counts_only_as_far_as_the_batch_fills_it(start_small):
    small = start_small()
    assert small.produce(1, ZSTD, zstd([record_batch.record(0, None, os.urandom(1000))], 27))["error_code"] == 0
    rejected = small.produce(120, ZSTD, zstd(records(120), 27))
    assert rejected["error_code"] == MESSAGE_TOO_LARGE
    assert "cordwood.max.memory.bytes" in rejected["error_message"]
    assert small.growth() < MAX_GROWTH
