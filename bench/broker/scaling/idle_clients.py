"""Clients that the load generator lacks: a consumer with a fetch session, and a crowd of waiting consumers.

Python is fast enough for them, because only the broker's CPU time is measured.
"""

import contextlib
import functools
import socket
import struct
import time
from collections.abc import Iterator, Mapping

import wire
from schema_wire import decode_response

from .. import BenchmarkError
from ..peers import TIMEOUT_SECONDS, Peer
from ..results import Figures

FETCH_VERSION = 7  # the first with sessions
NO_SESSION_EPOCH = -1
MAX_FETCH_BYTES = 1 << 20


class PartitionError(BenchmarkError):
    """A partition has returned an error code, as it does while its log loads."""


def send_fetch(
    connection: wire.Connection, topic: str, offsets: Mapping[int, int], session_id: int, epoch: int, max_wait_ms: int
) -> None:
    partitions = [
        {"partition": index, "fetch_offset": offset, "partition_max_bytes": MAX_FETCH_BYTES}
        for index, offset in offsets.items()
    ]
    limits = {"max_wait_ms": max_wait_ms, "min_bytes": 1, "max_bytes": MAX_FETCH_BYTES}
    session = {"session_id": session_id, "session_epoch": epoch}
    topics = [{"topic": topic, "partitions": partitions}]
    connection.send("Fetch", FETCH_VERSION, {**limits, **session, "topics": topics})


def receive_fetch(connection: wire.Connection) -> tuple[int, dict[int, bytes]]:
    """Returns the session id and the records by partition."""
    response = connection.receive()
    if errors := wire.error_codes(response):
        raise BenchmarkError(f"a fetch failed with error codes {errors}")
    partitions = (partition for topic in response["responses"] for partition in topic["partitions"])
    return response["session_id"], {each["partition_index"]: each["records"] or b"" for each in partitions}


@functools.cache
def end_offsets_request(topic: str, partitions: int) -> bytes:
    """Cached, so that encoding thousands of partitions does not count towards a broker's start."""
    latest = [{"partition_index": index, "timestamp": -1} for index in range(partitions)]
    return bytes(
        wire.encode_request("ListOffsets", 1, {"replica_id": -1, "topics": [{"name": topic, "partitions": latest}]})
    )


def end_offsets(connection: wire.Connection, topic: str, partitions: int) -> dict[int, int]:
    connection.send_raw(end_offsets_request(topic, partitions))
    results = wire.only(decode_response("ListOffsets", 1, connection.receive_frame()), "topics")["partitions"]
    if failed := next((result for result in results if result["error_code"]), None):
        raise PartitionError(f"ListOffsets for {topic} failed: {failed}")
    return {result["partition_index"]: result["offset"] for result in results}


def tail_one_partition(peer: Peer, topic: str, partitions: int, seconds: float) -> Figures:
    """A consumer has all partitions in its session and waits at their ends. One record at a time goes to the first."""
    batch = wire.batch([(None, bytes(100))], base_timestamp=int(time.time() * 1000))
    with wire.Connection(peer.port) as consumer, wire.Connection(peer.port) as producer:
        offsets = end_offsets(consumer, topic, partitions)
        send_fetch(consumer, topic, offsets, 0, 0, 0)
        session_id, _ = receive_fetch(consumer)
        if not session_id:
            raise BenchmarkError(f"{peer.name} did not create a fetch session for {partitions} partitions")
        count = 0
        cpu_before, deadline = peer.cpu(), time.monotonic() + seconds
        while count == 0 or time.monotonic() < deadline:
            offset = offsets[0] + count
            count += 1
            send_fetch(consumer, topic, {0: offset}, session_id, count, TIMEOUT_SECONDS * 1000)
            produced = wire.produce(producer, topic, 0, batch)
            _, fetched = receive_fetch(consumer)
            if produced != (0, offset) or [base for base, _ in wire.batches(fetched.get(0, b""))] != [offset]:
                raise BenchmarkError(f"{peer.name} did not deliver the record at offset {offset} of {topic}-0")
        cpu = peer.cpu() - cpu_before
        send_fetch(consumer, topic, {}, session_id, NO_SESSION_EPOCH, 0)  # closes the session
        consumer.receive()
    return {"records": count, "cpu_us_per_batch": cpu.total / count * 1e6}


@contextlib.contextmanager
def waiting_consumers(peer: Peer, empty_topic: str, count: int) -> Iterator[None]:
    """Opens `count` connections, each with a fetch that waits for a record. All must still wait at the end."""
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(_accepted_connection(peer)) for _ in range(count)]
        for connection in connections:
            send_fetch(connection, empty_topic, {0: 0}, 0, NO_SESSION_EPOCH, TIMEOUT_SECONDS * 1000)
        peer.settle()
        yield
        for connection in connections:
            if connection.has_response():
                raise BenchmarkError(f"{peer.name} has ended a fetch from the empty topic {empty_topic}")


def _accepted_connection(peer: Peer) -> wire.Connection:
    connection = wire.Connection(peer.port)
    # Closing resets the connection, so that its port is free again at once.
    connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    connection.call("ApiVersions", 0)
    return connection
