"""The requests with which tests inspect and administer a cluster. They need neither a JVM nor a client library."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

import log_client
import wire
from cluster_node import Settings

TopicPartition = tuple[str, int]
TOPIC, BROKER = wire.TOPIC, wire.BROKER


class Partition(NamedTuple):
    leader: int  # -1 if there is none.
    leader_epoch: int
    replicas: tuple[int, ...]
    isr: frozenset[int]


class Metadata(NamedTuple):
    brokers: frozenset[int]  # The unfenced ones.
    partitions: dict[TopicPartition, Partition]


class Connection(log_client.Client):
    """A connection to one node. Methods that change something return the error code."""

    def __init__(self, host: str, port: int, timeout: float = 60) -> None:
        wire.Connection.__init__(self, port, timeout, host=host)

    @classmethod
    def taking_over(cls, other: wire.Connection) -> "Connection":
        """Continues on a connection that has logged in."""
        connection = cls.__new__(cls)
        vars(connection).update(vars(other))
        return connection

    def metadata(self) -> Metadata:
        response = self.call("Metadata", 7, topics=None, allow_auto_topic_creation=False)
        partitions = {
            (topic["name"], each["partition_index"]): Partition(
                each["leader_id"], each["leader_epoch"], tuple(each["replica_nodes"]), frozenset(each["isr_nodes"])
            )
            for topic in response["topics"]
            for each in topic["partitions"]
        }
        return Metadata(frozenset(broker["node_id"] for broker in response["brokers"]), partitions)

    def create_topic(self, name: str, assignment: Sequence[Sequence[int]], settings: Settings) -> int:
        replicas = [{"partition_index": index, "broker_ids": ids} for index, ids in enumerate(assignment)]
        request = wire.create_topics_request([name], -1, settings, replication_factor=-1, assignments=replicas)
        return int(wire.only(self.call("CreateTopics", 2, request), "topics")["error_code"])

    def alter_configs(self, resource_type: int, name: str, settings: Settings) -> int:
        """A value of None deletes the setting."""
        return int(wire.alter_configs(self, resource_type, name, settings)[0])

    def reassign(self, targets: Mapping[TopicPartition, Sequence[int]]) -> int:
        by_topic: dict[str, list[object]] = {}
        for (topic, index), ids in targets.items():
            by_topic.setdefault(topic, []).append({"partition_index": index, "replicas": ids})
        topics = [{"name": topic, "partitions": partitions} for topic, partitions in by_topic.items()]
        response = self.call("AlterPartitionReassignments", 0, timeout_ms=wire.TIMEOUT_MS, topics=topics)
        return int(min(wire.error_codes(response), default=0))

    def elect_preferred_leaders(self) -> int:
        return int(self.call("ElectLeaders", 1, topic_partitions=None, timeout_ms=wire.TIMEOUT_MS)["error_code"])

    def quorum_leader(self) -> int | None:
        """On a controller's listener, only the active controller returns a leader."""
        topics = [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]
        response = self.call("DescribeQuorum", 0, topics=topics)
        return None if wire.error_codes(response) else int(wire.only(response, "topics", "partitions")["leader_id"])

    def group_coordinator(self, group: str) -> int | None:
        response = self.call("FindCoordinator", 1, key=group)
        return None if response["error_code"] else int(response["node_id"])

    def group_offsets(self, group: str) -> dict[TopicPartition, int] | None:
        """Returns None if this broker cannot serve the group right now."""
        error, offsets = self.all_committed(group)
        return None if error else offsets
