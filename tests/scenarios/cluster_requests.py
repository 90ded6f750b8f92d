"""The requests with which tests inspect and administer a cluster. They need neither a JVM nor a client library."""

import socket
import struct
from collections.abc import Mapping, Sequence
from enum import IntEnum
from typing import NamedTuple

import log_client
import wire
from cluster_node import Settings
from log_client import Reader

TopicPartition = tuple[str, int]
TOPIC, BROKER = 2, 4  # Resource types.
REQUEST_TIMEOUT_MS = 30000


class Api(IntEnum):
    METADATA = 3
    OFFSET_FETCH = 9
    FIND_COORDINATOR = 10
    CREATE_TOPICS = 19
    ELECT_LEADERS = 43
    INCREMENTAL_ALTER_CONFIGS = 44
    ALTER_PARTITION_REASSIGNMENTS = 45
    DESCRIBE_QUORUM = 55


class Partition(NamedTuple):
    leader: int  # -1 if there is none.
    leader_epoch: int
    replicas: tuple[int, ...]
    isr: frozenset[int]


class Metadata(NamedTuple):
    brokers: frozenset[int]  # The unfenced ones.
    partitions: dict[TopicPartition, Partition]


def array(items: Sequence[bytes]) -> bytes:
    return struct.pack(">i", len(items)) + b"".join(items)


def int32s(values: Sequence[int]) -> list[bytes]:
    return [struct.pack(">i", value) for value in values]


def compact_length(length: int) -> bytes:
    value, encoded = length + 1, b""
    while value >= 0x80:
        encoded += bytes([value & 0x7F | 0x80])
        value >>= 7
    return encoded + bytes([value])


def compact_array(items: Sequence[bytes]) -> bytes:
    return compact_length(len(items)) + b"".join(items)


def compact_string(text: str) -> bytes:
    return compact_length(len(text.encode())) + text.encode()


def read_compact_length(reader: Reader) -> int:
    value = shift = 0
    while (byte := reader.number("B")) & 0x80:
        value |= (byte & 0x7F) << shift
        shift += 7
    return max(int(value | byte << shift) - 1, 0)


def skip_compact_string(reader: Reader) -> None:
    reader.take(read_compact_length(reader))


def read_int32s(reader: Reader) -> tuple[int, ...]:
    return tuple(reader.numbers(f"{reader.number('i')}i"))


class Connection(log_client.Client):
    """A connection to one node. Methods that change something return the error code."""

    def __init__(self, host: str, port: int, timeout: float = 60) -> None:
        self.socket = socket.create_connection((host, port), timeout)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def call_flexible(self, api: Api, version: int, body: bytes) -> Reader:
        """Adds the empty tagged fields of the request's header and body, and skips those of the response's header."""
        return Reader(self.call(api, version, b"\0" + body + b"\0"), 1)

    def metadata(self) -> Metadata:
        reader = Reader(self.call(Api.METADATA, 7, struct.pack(">ib", -1, 0)), 4)
        brokers = set()
        for _ in range(reader.number("i")):
            brokers.add(reader.number("i"))
            _host, _port, _rack = reader.string(), reader.number("i"), reader.string()
        _cluster_id, _controller = reader.string(), reader.number("i")
        partitions = {}
        for _ in range(reader.number("i")):
            _error, topic, _is_internal = reader.number("h"), reader.string(), reader.number("b")
            for _ in range(reader.number("i")):
                _error, index, leader, epoch = reader.numbers("hiii")
                replicas, isr, _offline = read_int32s(reader), read_int32s(reader), read_int32s(reader)
                partitions[topic, index] = Partition(leader, epoch, replicas, frozenset(isr))
        return Metadata(frozenset(brokers), partitions)

    def create_topic(self, name: str, assignment: Sequence[Sequence[int]], settings: Settings) -> int:
        replicas = [struct.pack(">i", index) + array(int32s(ids)) for index, ids in enumerate(assignment)]
        configs = [wire.string(key) + wire.string(str(value)) for key, value in settings.items()]
        topic = wire.string(name) + struct.pack(">ih", -1, -1) + array(replicas) + array(configs)
        reader = Reader(self.call(Api.CREATE_TOPICS, 2, array([topic]) + struct.pack(">ib", REQUEST_TIMEOUT_MS, 0)), 8)
        reader.string()
        return int(reader.number("h"))

    def alter_configs(self, resource_type: int, name: str, settings: Settings) -> int:
        """A value of None deletes the setting."""
        changes = [
            wire.string(key) + (b"\1" + wire.string(None) if value is None else b"\0" + wire.string(str(value)))
            for key, value in settings.items()
        ]
        body = array([bytes([resource_type]) + wire.string(name) + array(changes)]) + b"\0"
        return int(Reader(self.call(Api.INCREMENTAL_ALTER_CONFIGS, 0, body), 8).number("h"))

    def reassign(self, targets: Mapping[TopicPartition, Sequence[int]]) -> int:
        by_topic: dict[str, list[bytes]] = {}
        for (topic, index), ids in targets.items():
            by_topic.setdefault(topic, []).append(struct.pack(">i", index) + compact_array(int32s(ids)) + b"\0")
        topics = [compact_string(topic) + compact_array(partitions) + b"\0" for topic, partitions in by_topic.items()]
        body = struct.pack(">i", REQUEST_TIMEOUT_MS) + compact_array(topics)
        reader = self.call_flexible(Api.ALTER_PARTITION_REASSIGNMENTS, 0, body)
        errors = [reader.numbers("ih")[1]]
        skip_compact_string(reader)
        for _ in range(read_compact_length(reader)):
            skip_compact_string(reader)
            for _ in range(read_compact_length(reader)):
                errors.append(reader.numbers("ih")[1])
                skip_compact_string(reader)
                reader.take(1)
            reader.take(1)
        return int(next(filter(None, errors), 0))

    def elect_preferred_leaders(self) -> int:
        body = struct.pack(">bii", 0, -1, REQUEST_TIMEOUT_MS)
        return int(Reader(self.call(Api.ELECT_LEADERS, 1, body), 4).number("h"))

    def quorum_leader(self) -> int | None:
        """On a controller's listener, only the active controller returns a leader."""
        topic = compact_string("__cluster_metadata") + compact_array([struct.pack(">ib", 0, 0)]) + b"\0"
        reader = self.call_flexible(Api.DESCRIBE_QUORUM, 0, compact_array([topic]))
        if reader.number("h") != 0:
            return None
        read_compact_length(reader)
        skip_compact_string(reader)
        read_compact_length(reader)
        _index, error, leader = reader.numbers("ihi")
        return None if error else int(leader)

    def group_coordinator(self, group: str) -> int | None:
        reader = Reader(self.call(Api.FIND_COORDINATOR, 1, wire.string(group) + b"\0"), 4)
        error, _message, node_id = reader.number("h"), reader.string(), reader.number("i")
        return None if error else int(node_id)

    def group_offsets(self, group: str) -> dict[TopicPartition, int] | None:
        """Returns None if this broker cannot serve the group right now."""
        reader = Reader(self.call(Api.OFFSET_FETCH, 2, wire.string(group) + struct.pack(">i", -1)))
        offsets, errors = {}, []
        for _ in range(reader.number("i")):
            topic = reader.string()
            for _ in range(reader.number("i")):
                (index, offset), _metadata = reader.numbers("iq"), reader.string()
                errors.append(reader.number("h"))
                offsets[topic, index] = offset
        return None if any([*errors, reader.number("h")]) else offsets
