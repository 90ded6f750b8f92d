"""Clients that the load generator lacks: a consumer with a fetch session, and a crowd of waiting consumers.

Python is fast enough for them, because only the broker's CPU time is measured.
"""

import contextlib
import socket
import struct
import time
from collections.abc import Iterator, Mapping
from dataclasses import dataclass

import wire

from .. import BenchmarkError
from ..peers import TIMEOUT_SECONDS, Peer
from ..results import Figures

FETCH = 1
FETCH_VERSION = 7  # the first with sessions
LIST_OFFSETS = 2
API_VERSIONS = 18
NO_SESSION_EPOCH = -1
MAX_FETCH_BYTES = 1 << 20


class PartitionError(BenchmarkError):
    """A partition has returned an error code, as it does while its log loads."""


@dataclass(frozen=True)
class Fetched:
    session_id: int
    records: dict[int, bytes]  # by partition


def fetch_request(topic: str, offsets: Mapping[int, int], session_id: int, epoch: int, max_wait_ms: int) -> bytes:
    body = struct.pack(">iiiibiii", -1, max_wait_ms, 1, MAX_FETCH_BYTES, 0, session_id, epoch, 1)
    body += wire.string(topic) + struct.pack(">i", len(offsets))
    body += b"".join(struct.pack(">iqqi", index, offset, -1, MAX_FETCH_BYTES) for index, offset in offsets.items())
    return bytes(wire.request(FETCH, FETCH_VERSION, body + struct.pack(">i", 0)))


def parse_fetch_response(body: bytes, topic: str) -> Fetched:
    _, error, session_id, topics = struct.unpack_from(">ihii", body)
    records = {}
    position = 14 + len(wire.string(topic)) + 4
    while topics and not error and position < len(body):
        partition, error, _, _, _, aborted = struct.unpack_from(">ihqqqi", body, position)
        position += 34 + 16 * max(aborted, 0)
        size = max(struct.unpack_from(">i", body, position)[0], 0)
        records[partition] = body[position + 4 : position + 4 + size]
        position += 4 + size
    if error:
        raise BenchmarkError(f"a fetch from {topic} failed with error code {error}")
    return Fetched(session_id, records)


def end_offsets(connection: wire.Connection, topic: str, partitions: int) -> dict[int, int]:
    header = wire.string(topic) + struct.pack(">i", partitions)
    latest = b"".join(struct.pack(">iq", partition, -1) for partition in range(partitions))
    body = connection.call(LIST_OFFSETS, 1, struct.pack(">ii", -1, 1) + header + latest)
    offsets = {}
    for partition, error, _, offset in struct.iter_unpack(">ihqq", body[4 + len(header) :]):
        if error:
            raise PartitionError(f"ListOffsets for {topic}-{partition} failed with error code {error}")
        offsets[partition] = offset
    return offsets


def tail_one_partition(peer: Peer, topic: str, partitions: int, seconds: float) -> Figures:
    """A consumer has all partitions in its session and waits at their ends. One record at a time goes to the first."""
    batch = wire.batch([(None, bytes(100))], base_timestamp=int(time.time() * 1000))
    with wire.Connection(peer.port) as consumer, wire.Connection(peer.port) as producer:
        offsets = end_offsets(consumer, topic, partitions)
        consumer.send(fetch_request(topic, offsets, 0, 0, 0))
        session_id = parse_fetch_response(consumer.receive()[1], topic).session_id
        if not session_id:
            raise BenchmarkError(f"{peer.name} did not create a fetch session for {partitions} partitions")
        count = 0
        cpu_before, deadline = peer.cpu(), time.monotonic() + seconds
        while count == 0 or time.monotonic() < deadline:
            offset = offsets[0] + count
            count += 1
            consumer.send(fetch_request(topic, {0: offset}, session_id, count, TIMEOUT_SECONDS * 1000))
            produced = wire.produce(producer, topic, 0, batch)
            fetched = parse_fetch_response(consumer.receive()[1], topic).records
            if produced != (0, offset) or [base for base, _ in wire.batches(fetched.get(0, b""))] != [offset]:
                raise BenchmarkError(f"{peer.name} did not deliver the record at offset {offset} of {topic}-0")
        cpu = peer.cpu() - cpu_before
        consumer.send(fetch_request(topic, {}, session_id, NO_SESSION_EPOCH, 0))  # closes the session
        consumer.receive()
    return {"records": count, "cpu_us_per_batch": cpu.total / count * 1e6}


@contextlib.contextmanager
def waiting_consumers(peer: Peer, empty_topic: str, count: int) -> Iterator[None]:
    """Opens `count` connections, each with a fetch that waits for a record. All must still wait at the end."""
    request = fetch_request(empty_topic, {0: 0}, 0, NO_SESSION_EPOCH, TIMEOUT_SECONDS * 1000)
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(_accepted_connection(peer)) for _ in range(count)]
        for connection in connections:
            connection.send(request)
        peer.settle()
        yield
        for connection in connections:
            connection.socket.setblocking(False)
            with contextlib.suppress(BlockingIOError):
                connection.socket.recv(1)
                raise BenchmarkError(f"{peer.name} has ended a fetch from the empty topic {empty_topic}")


def _accepted_connection(peer: Peer) -> wire.Connection:
    connection = wire.Connection(peer.port)
    # Closing resets the connection, so that its port is free again at once.
    connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.call(API_VERSIONS, 0, b"")
    return connection
