"""Clients that make a broker hold memory and descriptors, and a view of what its process uses."""

import contextlib
import re
import socket
import struct
import urllib.request
from pathlib import Path

import wire
import zstandard
from schema_wire import encode_request

MIB = 1 << 20
BUDGET = "cordwood.max.memory.bytes"
INSPECTOR = {"cordwood.inspector.listener": "127.0.0.1:0"}
ZSTD = 4


def own_memory(broker):
    """Returns the resident bytes that are not pages of files, which the kernel could drop."""
    return int(re.search(r"RssAnon:\s+(\d+)", Path(f"/proc/{broker.pid}/status").read_text())[1]) * 1024


def http_get(port, path):
    with urllib.request.urlopen(f"http://127.0.0.1:{port}{path}", timeout=120) as response:
        return response.read().decode()


def memory_used(broker):
    """Maps each share of the budget to the bytes in use."""
    found = re.findall(
        r'cordwood_memory_used_bytes\{use="(\w+)"\} (\d+)', http_get(broker.inspector_port(), "/metrics")
    )
    return {use: int(count) for use, count in found}


class UnfinishedRequest:
    """Sends all of a request except its last byte, as far as the broker reads it."""

    ZEROS = bytes(MIB)

    def __init__(self, port, size):
        self.socket = socket.create_connection(("127.0.0.1", port), 120)
        self.socket.sendall(struct.pack(">i", size))
        self.socket.setblocking(False)
        self.missing = size - 1
        self.is_closed = False

    def push(self):
        try:
            while self.missing:
                self.missing -= self.socket.send(memoryview(self.ZEROS)[: self.missing])
            self.is_closed = not self.socket.recv(1)
        except BlockingIOError:
            pass
        except ConnectionError:
            self.is_closed = True

    def close(self):
        self.socket.close()


def wide_fetch(topic, partitions, offset=0, max_wait_ms=0, **fields):
    positions = [{"partition": p, "fetch_offset": offset, "partition_max_bytes": MIB} for p in range(partitions)]
    topics = [{"topic": topic, "partitions": positions}]
    return {"max_wait_ms": max_wait_ms, "min_bytes": 1, "max_bytes": 50 * MIB, "topics": topics, **fields}


def stalled_reader(port, request, times=1):
    """Returns a socket that has sent an encoded request, as often as it could, and reads nothing."""
    reader = socket.socket()
    reader.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
    reader.settimeout(120)
    reader.connect(("127.0.0.1", port))
    reader.sendall(request)
    reader.setblocking(False)
    with contextlib.suppress(BlockingIOError, ConnectionError):
        reader.send(request * (times - 1))
    return reader


def describe_broker_request(times):
    """A small request whose response has about 30 KB for each of `times`."""
    resource = {"resource_type": 4, "resource_name": "1", "configuration_keys": None}
    return encode_request("DescribeConfigs", 4, {"resources": [resource] * times, "include_synonyms": True})


def batch_of_zeros(records):
    """Returns a zstd batch of a few kilobytes, whose records have 1 MiB each."""
    compressor = zstandard.ZstdCompressor().compressobj()
    pieces = [compressor.compress(wire.record(delta, b"%d" % delta, bytes(MIB))) for delta in range(records)]
    return wire.batch([], attributes=ZSTD, count=records, payload=b"".join(pieces) + compressor.flush())
