"""How cordons (KIP-1066) and requests steer new replicas. The long cases run the same steps on Apache Kafka."""

import harness
import pytest
import wire
from broker_process import BrokerProcess
from cluster_requests import Connection

KEY = "cordoned.log.dirs"
THREE_BROKERS = ["--brokers", "3", "--port", "0", "--log-format", "json", "--override", "cordwood.inspector.listener="]
UNKNOWN_TOPIC_OR_PARTITION = 3
INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT, INVALID_CONFIG, INVALID_REQUEST = 38, 39, 40, 42


def connect(port):
    return Connection("127.0.0.1", port)


def cordon(client, value, broker="1"):
    return wire.alter_configs(client, wire.BROKER, broker, {KEY: value and str(value)})


def cordoned(client):
    return [result["is_cordoned"] for result in client.call("DescribeLogDirs", 5, topics=None)["results"]]


def placement_error(client, replicas=1):
    request = wire.create_topics_request(["probe"], replication_factor=replicas)
    return wire.only(client.call("CreateTopics", 4, **request, validate_only=True), "topics")["error_code"]


def add_partitions(client, topic, count):
    topics = [{"name": topic, "count": count, "assignments": None}]
    return wire.error_codes(client.call("CreatePartitions", 1, topics=topics, timeout_ms=wire.TIMEOUT_MS))


def upgrade(address):
    harness.cordwood("features", "--bootstrap-server", address, "upgrade", "--feature", "metadata.version=30")


@pytest.fixture
def disks(tmp_path):
    return [tmp_path / "a", tmp_path / "b"]


@pytest.fixture(params=["cordwood", pytest.param("kafka", marks=[pytest.mark.kafka, pytest.mark.long])])
def node(request, tmp_path, disks, start_broker):
    """A single node with two log directories, at metadata.version 4.0-IV3."""
    if request.param == "kafka":
        return harness.Kafka(str(tmp_path), [str(disk) for disk in disks]).format().start()
    return start_broker(*disks)


def test_invalid_values_are_rejected(node, disks):
    with connect(node.port) as client:
        for value, broker, code, text in [
            ("*", "1", INVALID_CONFIG, "requires metadata.version >= 4.3-IV0"),
            ("/x,/y", "1", INVALID_REQUEST, "must be present in log.dirs or log.dir. Missing entries : /x, /y"),
            (f"*,{disks[0]}", "1", INVALID_REQUEST, "it must not contain other values"),
            ("*", "", INVALID_REQUEST, "broker id must be specified"),
        ]:
            error, message = cordon(client, value, broker)
            assert error == code
            assert text in message


def test_a_cordoned_directory_is_emptied_and_gets_nothing_new(node, disks, wait_until):
    upgrade(node.address())
    with connect(node.port) as client:
        wire.create_topic(client, "old", 2)
        wait_until(lambda: all(wire.is_served(client, "old", index) for index in (0, 1)), "the partitions")
        assert cordon(client, disks[0])[0] == 0
        wait_until(lambda: cordoned(client) == [True, False], "the cordon")
        wire.create_topic(client, "new", 3)
        assert not add_partitions(client, "new", 5)
        wait_until(lambda: len(list(disks[1].glob("new-*"))) == 5, "all new partitions on the other disk")
        assert wire.alter_log_dir(client, "new", 0, str(disks[0])) == INVALID_REPLICA_ASSIGNMENT
        for index in (0, 1):
            assert wire.alter_log_dir(client, "old", index, str(disks[1])) == 0
        wait_until(lambda: not list(disks[0].glob("old-?")), "the move")


def test_a_cordoned_broker_gets_no_partition_until_it_is_uncordoned(node, wait_until):
    upgrade(node.address())
    with connect(node.port) as client:
        wire.create_topic(client, "old")
        assert cordon(client, "*")[0] == 0
        wait_until(lambda: placement_error(client) == INVALID_REPLICATION_FACTOR, "the cordon")
    node.stop()
    node.start()
    with connect(node.port) as client:
        assert cordoned(client) == [True, True]
        assert placement_error(client) == INVALID_REPLICATION_FACTOR
        assert list(add_partitions(client, "old", 2)) == [INVALID_REPLICATION_FACTOR]
        assert client.create_topic("manual", [[1]], {}) == INVALID_REPLICA_ASSIGNMENT
        assert client.reassign({("old", 0): [1]}) == INVALID_REPLICA_ASSIGNMENT
        assert client.append("old", wire.batch([(None, b"still served")])) == 0
        assert cordon(client, None)[0] == 0
        wait_until(lambda: placement_error(client) == 0, "the end of the cordon")


def test_a_new_replica_goes_where_it_was_requested_in_advance(node, disks, wait_until):
    with connect(node.port) as client:
        for index in range(4):
            assert wire.alter_log_dir(client, "t", index, str(disks[1])) == UNKNOWN_TOPIC_OR_PARTITION
        wire.create_topic(client, "t", 4)
        wait_until(lambda: all(wire.is_served(client, "t", index) for index in range(4)), "the partitions")
    assert len(list(disks[1].glob("t-*"))) == 4


def test_the_metadata_names_the_requested_directory(start_broker, disks):
    """Otherwise a partition would start empty on the other disk if its own were missing."""
    broker = start_broker(*disks)
    with connect(broker.port) as client:
        for index in range(4):
            wire.alter_log_dir(client, "t", index, str(disks[1]))
        wire.create_topic(client, "t", 4)
    broker.stop()
    start_broker(disks[0]).stop()
    assert not list(disks[0].glob("t-*"))


def test_a_relative_directory_is_described_by_its_absolute_path(start_broker, tmp_path):
    with connect(start_broker("relative").port) as client:
        [described] = client.call("DescribeLogDirs", 5, topics=None)["results"]
    assert described["log_dir"] == str(tmp_path.resolve() / "relative")


def test_a_static_value_applies_as_far_as_the_feature_level_allows(start_broker, disks):
    with pytest.raises(harness.TestFailure, match="Missing entries : /elsewhere"):
        start_broker(*disks, settings={KEY: "/elsewhere"})
    broker = start_broker(*disks, settings={KEY: str(disks[1])})
    with connect(broker.port) as client:
        wire.create_topic(client, "t", 4)
    broker.stop()
    assert len(list(disks[0].glob("t-*"))) == 4

    broker = start_broker(*disks, settings={KEY: "*"})
    assert "keeps placing replicas on this broker" in broker.output()
    with connect(broker.port) as client:
        assert placement_error(client) == 0
        upgrade(broker.address())
        assert placement_error(client) == INVALID_REPLICATION_FACTOR


def test_a_cordoned_directory_can_be_respelled_or_removed(start_broker, disks):
    broker = start_broker(*disks)
    upgrade(broker.address())
    with connect(broker.port) as client:
        assert cordon(client, disks[1])[0] == 0
    broker.stop()
    broker = start_broker(disks[0], f"{disks[1]}/")
    with connect(broker.port) as client:
        assert cordoned(client) == [False, True]
    broker.stop()
    with connect(start_broker(disks[0]).port) as client:
        wire.create_topic(client, "t")
        assert client.alter_configs(wire.BROKER, "1", {"log.retention.ms": "100000"}) == 0
        assert cordon(client, None)[0] == 0


def test_a_member_avoids_its_cordoned_directory(tmp_path, disks, wait_until):
    settings = [f"--override=log.dirs={disks[0]},{disks[1]}", f"--broker-override=2:{KEY}={disks[0]}"]
    with BrokerProcess(tmp_path, *THREE_BROKERS, *settings, "--topic=t:4"):
        wait_until(lambda: len(list(tmp_path.glob("[ab]/broker-?/t-*"))) == 12, "the replicas")
        assert [len(list(disks[0].glob(f"broker-{broker}/t-*"))) for broker in (1, 2, 3)] == [2, 0, 2]


def test_a_cluster_places_no_replica_on_a_cordoned_broker(tmp_path, wait_until):
    with BrokerProcess(tmp_path, *THREE_BROKERS) as cluster:
        address = cluster.ready["bootstrap_servers"].split(",")[0]
        upgrade(address)
        with connect(int(address.split(":")[1])) as client:
            directory = wire.only(client.call("DescribeLogDirs", 5, topics=None), "results")["log_dir"]
            assert cordon(client, "/elsewhere")[0] == INVALID_REQUEST
            wait_until(lambda: cordon(client, directory)[0] == 0, "the feature level on broker 1")
            wait_until(lambda: placement_error(client, 3) == INVALID_REPLICATION_FACTOR, "the cordon")
            wire.create_topic(client, "t", 6)
            partitions = wait_until(lambda: client.metadata().partitions, "the topic")
            assert {partition.replicas for partition in partitions.values()} == {(2,), (3,)}
            assert client.reassign({("t", 0): [1]}) == INVALID_REPLICA_ASSIGNMENT
            assert cordon(client, "")[0] == 0
            wait_until(lambda: placement_error(client, 3) == 0, "the end of the cordon")
