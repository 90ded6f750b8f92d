"""Admin requests about many named things at once. They fill a broker, and with a single name they are the operation."""

import contextlib
import itertools
from collections.abc import Sequence
from typing import Any

import harness
import wire

from .. import BenchmarkError
from ..peers import TIMEOUT_SECONDS, Peer

TIMEOUT_MS = TIMEOUT_SECONDS * 1000
# The topic whose offsets the groups commit.
COMMITTED_TOPIC = "committed"
# Kafka handles one request of a connection at a time, and a commit waits for its coordinator's batch.
COMMIT_CONNECTIONS = 50
COORDINATOR_NOT_READY = {14, 15, 16}  # COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR
# The resource type TOPIC, the pattern type LITERAL, the operation WRITE and the permission ALLOW.
ACL_TOPIC, ACL_LITERAL, ACL_WRITE, ACL_ALLOW = 2, 3, 4, 3


class Admin(contextlib.ExitStack):
    """A connection to a peer. Every method raises BenchmarkError if a response has an error code."""

    def __init__(self, peer: Peer) -> None:
        super().__init__()
        self.peer = peer
        self._connection = self.enter_context(wire.Connection(peer.port, TIMEOUT_SECONDS))
        self._ports = [broker["port"] for broker in self._call("Metadata", 1, topics=[])["brokers"]]
        self._values = itertools.count(1)

    def create_topics(self, names: Sequence[str]) -> None:
        """Each has one partition, a replica on every broker, and one setting."""
        request = wire.create_topics_request(names, 1, {"retention.ms": -1}, replication_factor=len(self._ports))
        self._call("CreateTopics", 2, **request | {"timeout_ms": TIMEOUT_MS})

    def fill_topics(self, names: Sequence[str]) -> None:
        """Also waits until the topics are served. Kafka opens the logs after it has responded."""
        self.create_topics(names)
        harness.wait_until(lambda: self._count_served(names) == len(names), "new topics", TIMEOUT_SECONDS, interval=0.1)

    def delete_topics(self, names: Sequence[str]) -> None:
        self._call("DeleteTopics", 1, topic_names=names, timeout_ms=TIMEOUT_MS)

    def create_and_delete_topics(self, names: Sequence[str]) -> None:
        self.create_topics(names)
        self.delete_topics(names)

    def alter_topics(self, names: Sequence[str]) -> None:
        """Sets a value that no topic has had, so that the controller must write a record."""
        configs = [{"name": "retention.ms", "value": str(10**9 + next(self._values))}]
        resources = [{"resource_type": wire.TOPIC, "resource_name": name, "configs": configs} for name in names]
        self._call("IncrementalAlterConfigs", 0, resources=resources)

    def create_acls(self, names: Sequence[str]) -> None:
        """Each lets the user of that name write to the topic of that name."""
        acl = {"resource_type": ACL_TOPIC, "host": "*", "operation": ACL_WRITE, "permission_type": ACL_ALLOW}
        creations = [
            {"resource_name": name, "resource_pattern_type": ACL_LITERAL, "principal": f"User:{name}", **acl}
            for name in names
        ]
        self._call("CreateAcls", 1, creations=creations)

    def delete_acls(self, names: Sequence[str]) -> None:
        acl = {"resource_type_filter": ACL_TOPIC, "operation": ACL_WRITE, "permission_type": ACL_ALLOW}
        response = self._call("DeleteAcls", 1, filters=[{"resource_name_filter": name, **acl} for name in names])
        if any(len(result["matching_acls"]) != 1 for result in response["filter_results"]):
            raise BenchmarkError(f"{self.peer.name} does not have every ACL that it has created")

    def set_quotas(self, names: Sequence[str]) -> None:
        self._alter_quotas(names, {"value": 1e6})

    def remove_quotas(self, names: Sequence[str]) -> None:
        self._alter_quotas(names, {"remove": True})

    def fill_groups(self, names: Sequence[str]) -> None:
        """Each group has one committed offset and no members."""
        if not self._count_served([COMMITTED_TOPIC]):
            self.fill_topics([COMMITTED_TOPIC])
        harness.wait_until(
            lambda: wire.find_coordinator(self._connection, names[0]) == 0, "a group coordinator", TIMEOUT_SECONDS
        )
        with contextlib.ExitStack() as stack:
            connections = [
                stack.enter_context(wire.Connection(self.peer.port, TIMEOUT_SECONDS)) for _ in range(COMMIT_CONNECTIONS)
            ]
            harness.wait_until(lambda: self._commit(connections, names), "the groups' commits", TIMEOUT_SECONDS)

    def _commit(self, connections: Sequence[wire.Connection], groups: Sequence[str]) -> bool:
        topics = [{"name": COMMITTED_TOPIC, "partitions": [{"partition_index": 0, "committed_offset": 0}]}]
        pairs = list(zip(itertools.cycle(connections), groups, strict=False))
        for connection, group in pairs:
            connection.send("OffsetCommit", 2, {"group_id": group, "topics": topics})
        errors = wire.error_codes([connection.receive() for connection, _ in pairs])
        if errors - COORDINATOR_NOT_READY:
            raise BenchmarkError(f"OffsetCommit failed on {self.peer.name} with the error codes {errors}")
        return not errors

    def _alter_quotas(self, users: Sequence[str], operation: dict[str, object]) -> None:
        ops = [{"key": "producer_byte_rate", **operation}]
        entries = [{"entity": [{"entity_type": "user", "entity_name": user}], "ops": ops} for user in users]
        self._call("AlterClientQuotas", 0, entries=entries)

    def _count_served(self, names: Sequence[str]) -> int:
        topics = [{"name": name, "partitions": [{"partition_index": 0, "timestamp": -1}]} for name in names]
        served = 0
        for port in self._ports:
            with wire.Connection(port, TIMEOUT_SECONDS) as connection:
                response = connection.call("ListOffsets", 1, replica_id=-1, topics=topics)
            served += sum(not wire.error_codes(topic) for topic in response["topics"])
        return served

    def _call(self, api: str, version: int, **fields: object) -> dict[str, Any]:
        response: dict[str, Any] = self._connection.call(api, version, fields)
        if errors := wire.error_codes(response):
            raise BenchmarkError(f"{api} failed on {self.peer.name} with the error codes {errors}")
        return response
