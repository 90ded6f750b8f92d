"""Backup and restore of a whole cluster, and what running clients see of a restore."""

import json
import shutil
import threading

import harness
import pytest
from broker_process import BrokerProcess
from cluster import CORDWOOD, Cluster
from confluent_kafka import Consumer, TopicPartition
from log_client import Client

ARGUMENTS = ["--port", "0", "--log-format", "json", "--override", "cordwood.inspector.listener="]


def lines(numbers):
    return "".join(f"{number}\n" for number in numbers)


def read(bootstrap, topic, count):
    partition = ["--topic", topic, "--partition", "0", "--offset", "earliest", "--max-messages", str(count)]
    return harness.tool("console-consumer", "--bootstrap-server", bootstrap, *partition)


def last_record(cordwood, directory):
    return json.loads(cordwood("find", directory, "t", "--json").stdout.splitlines()[-1])


@pytest.mark.parametrize("roots", ["c", "c,d"])
def test_a_running_local_cluster_is_saved_and_restored_with_one_command_each(roots, tmp_path, cordwood):
    arguments = ["--brokers", "3", "--override", f"log.dirs={roots}", *ARGUMENTS]
    with BrokerProcess(tmp_path, *arguments, "--topic", "t", "--topic", "busy") as cluster:
        cluster.tool("console-producer", "--topic", "t", stdin=lines(range(5)))
        is_saved = threading.Event()

        def keep_writing():
            while not is_saved.is_set():
                cluster.tool("console-producer", "--topic", "busy", stdin=lines(range(100)))

        writer = threading.Thread(target=keep_writing)
        writer.start()
        try:
            cordwood("backup", roots, "saved", "--copy")
        finally:
            is_saved.set()
            writer.join()
        cluster.tool("console-producer", "--topic", "t", stdin="forgotten\n")
        cluster.stop()
    directories = ",".join(f"{root}/broker-1" for root in roots.split(","))
    forgotten = last_record(cordwood, directories)
    for root in roots.split(","):
        shutil.rmtree(tmp_path / root)

    cordwood("backup", "--verify", "saved")
    cordwood("restore", "saved", roots)
    cordwood("verify", directories)
    with BrokerProcess(tmp_path, *arguments) as cluster:
        cluster.tool("console-producer", "--topic", "t", stdin="5\n")
        assert read(cluster.ready["bootstrap_servers"], "t", 6) == lines(range(6))
        harness.wait_until(lambda: last_record(cordwood, directories)["value"] == "5", "broker 1 to have the record")
        cluster.stop()
    new = last_record(cordwood, directories)
    assert new["offset"] == forgotten["offset"]
    assert new["leader_epoch"] > forgotten["leader_epoch"] + 1000
    assert new["producer_id"] > forgotten["producer_id"] + 1_000_000


def test_running_clients_lose_nothing_that_is_written_after_a_restore(start_broker, cordwood, tmp_path):
    def write(producer, numbers):
        with Client(broker) as client:
            for number in numbers:
                producer.send(client, "t", [(None, str(number).encode())])

    def new_producer():
        with Client(broker) as client:
            return client.new_producer()

    def receive(value):
        def has_arrived():
            received.extend(int(message.value()) for message in consumer.consume(100, 0.2) if not message.error())
            return value in received

        harness.wait_until(has_arrived, f"the value {value}")

    broker = start_broker()
    cordwood("topics", "--bootstrap-server", broker.address(), "--create", "--topic", "t")
    write(new_producer(), range(3))
    broker.stop()
    cordwood("backup", "data", "saved", "--copy")
    broker.start()
    survivor, received = new_producer(), []
    write(survivor, range(3, 13))
    settings = {"group.id": "g", "enable.auto.commit": False, "auto.offset.reset": "earliest", "log_level": 0}
    consumer = Consumer({"bootstrap.servers": broker.address(), **settings})
    try:
        consumer.assign([TopicPartition("t", 0, 0)])
        receive(12)
        broker.stop()
        shutil.rmtree(tmp_path / "data")
        cordwood("restore", "saved", "data")
        # On another port, the log grows past the consumer's position before the consumer can look.
        port, broker = broker.port, start_broker()
        newcomer = new_producer()
        assert newcomer.id != survivor.id
        write(newcomer, range(100, 115))
        broker.stop()
        broker = start_broker(port=port)
        receive(114)
    finally:
        consumer.close()
    assert set(range(100, 115)) <= set(received)


@pytest.mark.long
@pytest.mark.kafka
def test_kafka_starts_on_a_restored_single_node(start_broker, cordwood, tmp_path):
    broker = start_broker()
    harness.tool("console-producer", "--bootstrap-server", broker.address(), "--topic", "t", stdin="0\n")
    broker.stop()
    cordwood("backup", "data", "saved")
    cordwood("restore", "saved", "restored")
    kafka = harness.Kafka(str(tmp_path), log_dirs=[str(tmp_path / "restored")]).start()
    harness.tool("console-producer", "--bootstrap-server", kafka.address(), "--topic", "t", stdin="1\n")
    assert read(kafka.address(), "t", 2) == lines(range(2))
    kafka.stop()
    record = last_record(cordwood, "restored")
    assert record["leader_epoch"] >= 100_000
    assert record["producer_id"] >= 1_000_000_000


@pytest.mark.long
@pytest.mark.kafka
def test_the_manuals_procedure_under_a_kafka_controller(tmp_path, cordwood):
    def write(numbers):
        harness.tool("console-producer", "--bootstrap-server", servers, "--topic", "t", "--sync", stdin=lines(numbers))

    with Cluster(tmp_path, [CORDWOOD] * 3) as cluster:
        servers = cluster.bootstrap_servers
        cluster.create_topic("t")
        write(range(5))
        cluster.stop()
        for node in cluster.nodes:
            cordwood("backup", node.data, f"saved-{node.id}", "--copy")
        cluster.start()
        write(range(100, 110))
        cluster.create_topic("later")
        cluster.stop()

        for node in cluster.nodes:
            shutil.rmtree(node.data)
            assert "restart all clients" in cordwood("restore", f"saved-{node.id}", node.data).stderr
        cluster.start()
        write(range(5, 8))
        assert read(servers, "t", 8) == lines(range(8))
        assert ("later", 0) not in cluster.metadata().partitions
        cluster.assert_identical_replicas()
