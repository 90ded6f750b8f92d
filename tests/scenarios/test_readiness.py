"""A broker that responds has the topics of --topic, and a healthy disk causes no storage error."""

import concurrent.futures
import contextlib
import threading

import harness
import pytest
import wire
from broker_process import BrokerProcess, environment

QUIET = ["--log-format", "json", "--override", "cordwood.inspector.listener="]
UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER = 3, 6


def first_metadata(port, topic, is_over):
    """Returns the topic in the first response of the broker, to a request that would create it."""

    def request():
        with contextlib.suppress(ConnectionError), wire.Connection(port) as connection:
            return connection.call("Metadata", 4, topics=[{"name": topic}], allow_auto_topic_creation=True)
        return is_over.is_set() and {"topics": [None]}

    return wire.only(harness.wait_until(request, "the first response", interval=0.005), "topics")


@pytest.mark.parametrize("brokers", [1, 3])
def test_the_earliest_client_finds_the_declared_topics(brokers, tmp_path):
    ports = harness.free_ports(brokers)
    flags = ["--ephemeral", "--port", str(ports[0]), *(["--brokers", str(brokers)] if brokers > 1 else [])]
    topics = [f"--topic=t{number}:2" for number in range(20)]
    is_over = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(brokers) as pool:
        early = [pool.submit(first_metadata, port, "orders", is_over) for port in ports]
        try:
            with BrokerProcess(tmp_path, *QUIET, *flags, *topics, "--topic=orders:12") as broker:
                responses = [each.result() for each in early]
                broker.stop()
        finally:
            is_over.set()
    for topic in responses:
        assert (topic["error_code"], len(topic["partitions"])) == (0, 12)
        assert len({partition["leader_id"] for partition in topic["partitions"]}) == brokers
        assert {len(partition["isr_nodes"]) for partition in topic["partitions"]} == {brokers}


def test_a_cluster_that_cannot_create_a_declared_topic_reports_why(cordwood):
    flags = ["--ephemeral", "--brokers", "3", "--topic", "a.b", "--topic", "a_b"]
    done = cordwood(*QUIET, *flags, check=False, env=environment())
    assert done.returncode == 1
    assert "cannot create the topic of --topic a_b" in done.stderr.splitlines()[-1]


def test_the_other_brokers_do_not_wait_for_one_that_cannot_start(tmp_path, cordwood):
    (tmp_path / "cluster").mkdir()
    (tmp_path / "cluster/broker-3").write_text("not a directory")
    flags = ["--brokers", "3", "--port", "0", "--data-dir", "cluster", "--topic", "t"]
    done = cordwood(*QUIET, *flags, check=False, env=environment())
    assert done.returncode == 1
    assert "broker 3: " in done.stderr.splitlines()[-1]


def test_a_partition_that_is_being_created_or_deleted_returns_no_storage_error(broker):
    partitions = 100
    batch = wire.batch([(b"k", b"v")])
    codes = set()

    def produce_until(is_done):
        while not is_done():
            codes.add(wire.produce(producer, "wide", partitions - 1, batch)[0])

    with (
        wire.Connection(broker.port) as admin,
        wire.Connection(broker.port) as producer,
        concurrent.futures.ThreadPoolExecutor(1) as pool,
    ):
        created = pool.submit(wire.create_topic, admin, "wide", partitions)
        produce_until(created.done)
        created.result()
        assert wire.produce(producer, "wide", partitions - 1, batch)[0] == 0
        produce_until(pool.submit(wire.delete_topic, admin, "wide").done)
    assert codes <= {0, UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER}


def test_a_flush_that_a_deletion_interrupts_returns_no_storage_error(broker):
    batch = wire.batch([(b"k", b"v")])

    def create_and_delete():
        with wire.Connection(broker.port) as admin:
            for _ in range(40):
                wire.create_topic(admin, "t", configs={"flush.messages": 1})
                assert wire.produce(admin, "t", 0, batch)[0] == 0
                wire.delete_topic(admin, "t")

    def error_codes_of_producer():
        codes = set()
        with wire.Connection(broker.port) as producer:
            while not churn.done():
                codes.add(wire.produce(producer, "t", 0, batch)[0])
        return codes

    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        churn = pool.submit(create_and_delete)
        for producer in [pool.submit(error_codes_of_producer) for _ in range(4)]:
            assert producer.result() <= {0, UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER}
        churn.result()
