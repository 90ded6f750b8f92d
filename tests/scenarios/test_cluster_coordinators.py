"""Coordinators in a cluster of one Cordwood and one Kafka broker. Each coordinates partitions of the other.

The Java client uses transaction version 2, so the partition's leader adds the partition. librdkafka uses the older
protocol, in which the leader only verifies it.
"""

import os

import pytest
from client_driver import Driver
from cluster import CORDWOOD, KAFKA, Cluster

pytestmark = pytest.mark.long

OURS, THEIRS = 1, 2
OFFSETS, TRANSACTIONS = "__consumer_offsets", "__transaction_state"
SETTINGS = {
    "min.insync.replicas": 1,
    "auto.leader.rebalance.enable": "false",
    "offsets.topic.num.partitions": 1,
    "offsets.topic.replication.factor": 2,
    "transaction.state.log.num.partitions": 1,
    "transaction.state.log.replication.factor": 2,
    "transaction.state.log.min.isr": 1,
}


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster"), [CORDWOOD, KAFKA], settings=SETTINGS) as started:
        with started.connect(OURS) as connection:
            started.wait_for(lambda: connection.group_coordinator("any"), "a group coordinator")
        yield started
        started.assert_identical_replicas(compacted=[OFFSETS, TRANSACTIONS])
    assert "IllegalStateException" not in started.brokers[THEIRS].output()


@pytest.fixture(scope="module", params=["java-4.4.0", "librdkafka"])
def client(request, cluster, tmp_path_factory):
    folder = tmp_path_factory.mktemp("client")
    with Driver(request.param, folder, folder / "driver.log", cluster.bootstrap_servers) as driver:
        driver("init", "first", "creates-the-topic")
        yield driver


def other(broker):
    return OURS + THEIRS - broker


def move_coordinators(cluster, transactions, groups):
    cluster.reassign(
        {(TRANSACTIONS, 0): [transactions, other(transactions)], (OFFSETS, 0): [groups, other(groups)]},
    )
    cluster.elect_preferred_leaders()
    cluster.wait_for_metadata(
        lambda view: [view.partitions[topic, 0].leader for topic in (TRANSACTIONS, OFFSETS)] == [transactions, groups],
        "the new coordinators",
    )


def assert_committed(cluster, topic, partition, expected):
    def read():
        with cluster.connect(cluster.leader(topic, partition).id) as connection:
            return [value.decode() for value in connection.values(topic, partition, committed=True)]

    assert cluster.wait_for(lambda: (found := read())[-1:] == expected[-1:] and found, f"{expected}") == expected


@pytest.mark.parametrize("coordinator", [OURS, THEIRS], ids=["cordwood", "kafka"])
def test_transactions_span_both_brokers_and_survive_a_new_coordinator(cluster, client, coordinator):
    name = f"{client.client}-{coordinator}"
    cluster.create_topic(name, partitions=2)
    move_coordinators(cluster, coordinator, coordinator)
    client("init", "producer", name)
    for value, outcome in [("a", "commit"), ("aborted", "abort"), ("b", "commit"), ("c", "commit")]:
        client("begin", "producer")
        client("send", "producer", name, 0, value)
        if value == "b":
            move_coordinators(cluster, other(coordinator), coordinator)
        client("send", "producer", name, 1, value)
        client(outcome, "producer")
    for partition in (0, 1):
        assert_committed(cluster, name, partition, ["a", "b", "c"])


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_transactional_offsets_pass_between_the_coordinators(cluster, client, protocol):
    name = f"{client.client}-{protocol}"
    source, target = f"{name}-source", f"{name}-target"
    cluster.create_topic(source)
    cluster.create_topic(target)
    values = [f"v{number}" for number in range(4)]
    client("init", "writer", name)
    client("begin", "writer")
    for value in values:
        client("send", "writer", source, 0, value)
    client("commit", "writer")
    for transactions, groups in [(OURS, THEIRS), (THEIRS, OURS)]:
        move_coordinators(cluster, transactions, groups)
        client("copy", name, protocol, source, target, 2, "abort")
        client("copy", name, protocol, source, target, 2, "commit")
    assert_committed(cluster, target, 0, values)


def test_a_lost_marker_is_resolved_from_the_log_of_kafkas_coordinator(cluster, client):
    name, ours = f"{client.client}-lost", cluster.brokers[OURS]
    cluster.create_topic(name, partitions=2, replicas=[OURS])
    move_coordinators(cluster, THEIRS, THEIRS)
    client("init", "loser", name)
    client("begin", "loser")
    client("send", "loser", name, 0, "a")
    segment = ours.data / f"{name}-0" / f"{0:020}.log"
    size_without_marker = cluster.wait_for(lambda: segment.stat().st_size, "the record")
    client("commit", "loser")
    client("begin", "loser")
    client("send", "loser", name, 1, "ongoing")

    ours.kill()
    os.truncate(segment, size_without_marker)
    ours.start()
    cluster.wait_for(lambda: "has no marker" in ours.output(), "the report")
    with cluster.connect(OURS) as connection:
        cluster.wait_for(lambda: segment.stat().st_size > size_without_marker, "the marker")
        assert connection.values(name, 1, committed=True) == []
    client("send", "loser", name, 0, "b")
    client("commit", "loser")
    assert_committed(cluster, name, 0, ["b"] if client.client == "librdkafka" else ["a", "b"])
    assert_committed(cluster, name, 1, ["ongoing"])
