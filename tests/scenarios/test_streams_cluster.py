"""A cluster member creates the internal topics of a streams group through the controller."""

import contextlib
import sys
from pathlib import Path

import harness
from sequences.connection import COORDINATOR_NOT_READY, Connection, poll

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
from cordwood import Cluster

SETTINGS = {
    "offsets.topic.num.partitions": 1,
    "group.streams.initial.rebalance.delay.ms": 0,
    "group.streams.assignment.interval.ms": 0,
}


def join(coordinator, group, replication_factor):
    """Joins a group whose topology reads "orders" and has one changelog topic. Returns the response, or None."""
    changelog = {
        "name": f"{group}-changelog",
        "replication_factor": replication_factor,
        "topic_configs": [{"key": "cleanup.policy", "value": "compact"}],
    }
    subtopology = {"subtopology_id": "0", "source_topics": ["orders"], "state_changelog_topics": [changelog]}
    response = coordinator.call(
        "StreamsGroupHeartbeat",
        1,
        group_id=group,
        member_id="member",
        rebalance_timeout_ms=60_000,
        topology={"epoch": 0, "subtopologies": [subtopology]},
        active_tasks=[],
        standby_tasks=[],
        warmup_tasks=[],
    )
    if response["error_code"] in COORDINATOR_NOT_READY:
        return None
    assert response["error_code"] == 0, response
    return response


def test_internal_topics_are_created_or_their_error_is_reported(tmp_path):
    cluster = Cluster({"orders": 2}, binary=harness.binary(), timeout=120, data_dir=tmp_path, settings=SETTINGS)
    with cluster, contextlib.closing(Connection(int(cluster.addresses[1].rpartition(":")[2]))) as bootstrap:

        def coordinator_port():
            found = bootstrap.call("FindCoordinator", 3, key="any")
            return found["error_code"] == 0 and found["port"]

        with contextlib.closing(Connection(poll(coordinator_port, "a coordinator"))) as coordinator:

            def tasks():
                return (join(coordinator, "fits", 2) or {}).get("active_tasks")

            def creation_failure():
                statuses = (join(coordinator, "too-wide", 4) or {}).get("status", [])
                return "".join(status["status_detail"].partition("Creation failed: ")[2] for status in statuses)

            assert poll(tasks, "an assignment") == [{"subtopology_id": "0", "partitions": [0, 1]}]
            (topic,) = coordinator.call("Metadata", 9, topics=[{"name": "fits-changelog"}])["topics"]
            assert [len(partition["replica_nodes"]) for partition in topic["partitions"]] == [2, 2]

            failure = poll(creation_failure, "the controller's error")
            assert failure.startswith("too-wide-changelog (Unable to replicate the partition 4 time(s)")
