"""`cordwood --brokers N` and cordwood.Cluster: several brokers and their controller in one process."""

import contextlib
import json
import re
import shutil
import socket
import sys
from pathlib import Path

import harness
import live_files
import pytest
import wire
from broker_process import BrokerProcess
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
from cordwood import BrokerError, Cluster

NO_INSPECTOR = ["--override", "cordwood.inspector.listener="]
THREE_BROKERS = ["--brokers", "3", "--port", "0", "--log-format", "json", *NO_INSPECTOR]


@pytest.fixture
def start_cluster(tmp_path):
    """Depends on tmp_path so that the clusters stop before it is removed."""
    clusters = []

    def start(*args, **options):
        clusters.append(Cluster(*args, binary=harness.binary(), timeout=120, **options))
        return clusters[-1].start()

    yield start
    for cluster in clusters:
        cluster.stop()


def partition_of(cluster, broker_id, topic="orders"):
    """Partition 0 as this broker describes it."""
    admin = AdminClient({"bootstrap.servers": cluster.addresses[broker_id], "log_level": 0})
    return admin.list_topics(topic, timeout=60).topics[topic].partitions[0]


def produce(cluster, values):
    errors = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, "enable.idempotence": True, "log_level": 0})
    for value in values:
        producer.produce("orders", value, partition=0, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(120) == 0
    assert errors == [None] * len(values)


def consume(cluster, count):
    settings = {"group.id": "readers", "auto.offset.reset": "earliest", "enable.auto.commit": False, "log_level": 0}
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap_servers, **settings})
    consumer.subscribe(["orders"])
    values = [message.value().decode() for message in consumer.consume(count, 120)]
    consumer.close()
    return values


def replica_bytes(directory, broker_id):
    return live_files.joined(directory, f"broker-{broker_id}/orders-0/*.log")


def test_the_first_commands_of_a_tutorial(tmp_path, wait_until):
    with BrokerProcess(tmp_path, *THREE_BROKERS) as cluster:
        assert [broker["id"] for broker in cluster.ready["brokers"]] == [1, 2, 3]
        assert cluster.ready["control_url"] is None
        assert Path(cluster.ready["data_dir"]) == (tmp_path / "cordwood-cluster").resolve()

        def in_sync():
            try:
                described = cluster.tool("topics", "--describe", "--topic", "orders")
            except AssertionError:  # This broker has not seen the topic yet.
                return []
            return [sorted(isr.split(",")) for isr in re.findall(r"Isr: (\S+)", described)]

        cluster.tool("topics", "--create", "--topic", "orders", "--partitions", "3", "--replication-factor", "3")
        wait_until(lambda: in_sync() == [["1", "2", "3"]] * 3, "three full ISRs")
        cluster.tool("console-producer", "--topic", "orders", stdin="hello\n")
        assert (
            cluster.tool("console-consumer", "--topic", "orders", "--from-beginning", "--max-messages", "1")
            == "hello\n"
        )
        cluster.tool("topics", "--alter", "--topic", "orders", "--partitions", "5")
        wait_until(lambda: in_sync() == [["1", "2", "3"]] * 5, "five full ISRs")
        cluster.stop()


def test_records_survive_the_loss_of_each_leader(start_cluster, tmp_path, wait_until):
    cluster = start_cluster({"orders": 1}, data_dir=tmp_path / "data", settings={"offsets.topic.num.partitions": 1})
    written = []
    for number, end in enumerate((cluster.stop_broker, cluster.kill_broker, cluster.kill_broker)):
        leader = partition_of(cluster, 1).leader
        other = leader % 3 + 1
        written.append(f"before {number}")
        produce(cluster, written[-1:])

        end(leader)
        assert leader not in partition_of(cluster, other).isrs
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.1", int(cluster.addresses[leader].rpartition(":")[2]))).close()
        written.append(f"after {number}")
        produce(cluster, written[-1:])

        if number == 2:
            shutil.rmtree(cluster.data_dir / f"broker-{leader}")
        cluster.start_broker(leader)
        wait_until(lambda: len(partition_of(cluster, 1).isrs) == 3, "a full ISR")
    assert consume(cluster, len(written)) == written
    cluster.stop()
    assert (
        replica_bytes(cluster.data_dir, 1) == replica_bytes(cluster.data_dir, 2) == replica_bytes(cluster.data_dir, 3)
    )
    assert b"after 2" in replica_bytes(cluster.data_dir, 1)


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_the_whole_cluster_restarts_with_its_records(end, start_cluster, tmp_path):
    settings = {"offsets.topic.num.partitions": 1, "min.insync.replicas": 2, "cordwood.inspector.listener": ""}
    cluster = start_cluster({"orders": 1}, data_dir=tmp_path / "data", settings=settings)
    cluster_id = cluster.cluster_id
    produce(cluster, ["one"])
    getattr(cluster, end)()
    cluster.start()
    assert cluster.cluster_id == cluster_id
    produce(cluster, ["two"])
    assert consume(cluster, 2) == ["one", "two"]


def test_writes_are_rejected_below_the_minimum_isr(start_cluster):
    cluster = start_cluster({"orders": 1}, settings={"min.insync.replicas": 2, "cordwood.inspector.listener": ""})
    cluster.stop_broker(2)
    cluster.stop_broker(3)
    cluster.stop_broker(3)
    with wire.Connection(cluster.port) as connection:
        code, _ = wire.produce(connection, "orders", 0, wire.batch([(None, b"v")]), acks=-1)
    assert code == 19  # NOT_ENOUGH_REPLICAS
    with pytest.raises(ValueError, match="the ids are 1 to 3"):
        cluster.stop_broker(4)


def test_brokers_replicate_over_loopback_whatever_they_advertise(tmp_path, wait_until):
    """Broker 2 advertises the next port, so both are bound here and refuse connections."""
    with contextlib.ExitStack() as stack:

        def reserve_two_ports():
            first, second = (stack.enter_context(socket.socket()) for _ in range(2))
            first.bind(("127.0.0.1", 0))
            with contextlib.suppress(OSError, OverflowError):
                second.bind(("127.0.0.1", first.getsockname()[1] + 1))
                return first.getsockname()[1]
            return None

        port = wait_until(reserve_two_ports, "two free ports")
        settings = [f"advertised.listeners=PLAINTEXT://127.0.0.1:{port}", "min.insync.replicas=2"]
        arguments = ["--brokers", "2", "--port", "0", "--log-format", "json", "--topic", "orders", *NO_INSPECTOR]
        cluster = stack.enter_context(BrokerProcess(tmp_path, *arguments, *(f"--override={s}" for s in settings)))
        codes = []
        for broker in cluster.ready["brokers"]:
            with wire.Connection(int(broker["address"].rpartition(":")[2])) as connection:
                advertised = connection.call("Metadata", 1, topics=[])["brokers"]
                assert sorted(entry["port"] for entry in advertised) == [port, port + 1]
                codes.append(wire.produce(connection, "orders", 0, wire.batch([(None, b"v")]), acks=-1)[0])
        assert sorted(codes) == [0, 6]  # NOT_LEADER_OR_FOLLOWER
        cluster.stop()


def test_a_failed_start_of_one_broker_gives_the_reason(start_cluster):
    cluster = start_cluster(brokers=2, settings={"cordwood.inspector.listener": ""})
    cluster.stop_broker(2)
    identity = cluster.data_dir / "broker-2/meta.properties"
    original = identity.read_text()
    identity.write_text(original.replace("node.id=2", "node.id=7"))
    with pytest.raises(BrokerError, match=r"cannot start broker 2: .*\b7\b"):
        cluster.start_broker(2)
    identity.write_text(original)
    cluster.start_broker(2)


def test_directories_of_another_shape_are_rejected_unchanged(tmp_path, cordwood, fingerprint):
    with BrokerProcess(tmp_path, *THREE_BROKERS, "--data-dir", "cluster") as cluster:
        cluster.stop()
    with BrokerProcess(tmp_path, *THREE_BROKERS[2:], "--data-dir", "single") as single:
        single.stop()
    shutil.copytree(tmp_path / "cluster", tmp_path / "headless", ignore=shutil.ignore_patterns("controller"))
    before = fingerprint(tmp_path)
    for arguments, message in [
        (["--brokers", "3", "--data-dir", "single"], "single is the data directory of a single broker"),
        (["--data-dir", "cluster"], "start it with --brokers 3"),
        (["--brokers", "2", "--data-dir", "cluster"], "holds a cluster of 3 brokers"),
        (["--brokers", "3", "--data-dir", "headless"], "headless/controller is missing"),
        (["--brokers", "0"], "--brokers must be a number from 1 to 16"),
        (["--brokers", "3", "--port", "65535"], "need the ports 65535 to 65537"),
    ]:
        done = cordwood("--port", "0", *NO_INSPECTOR, *arguments, check=False)
        assert done.returncode != 0
        assert message in done.stderr
    assert fingerprint(tmp_path) == before


def test_a_port_in_use_leaves_no_directory(tmp_path, cordwood):
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        done = cordwood("--brokers", "1", "--port", port, *NO_INSPECTOR, check=False)
    assert done.returncode == 1
    assert f"127.0.0.1:{port}" in done.stderr
    assert list(tmp_path.iterdir()) == []


def test_a_changed_minimum_isr_is_reported_with_the_command_that_applies_it(tmp_path):
    def start(minimum):
        arguments = [*THREE_BROKERS[2:], "--brokers", "1", "--override", f"min.insync.replicas={minimum}"]
        return BrokerProcess(tmp_path, *arguments)

    with start(1) as cluster:
        cluster.stop()
    assert "has no effect" not in cluster.output()
    with start(2) as cluster:
        command = re.search(r"min.insync.replicas=2 has no effect.*HOST:PORT (.*)`", cluster.output())
        cluster.tool("configs", *command[1].split())
        cluster.stop()
    with start(2) as cluster:
        cluster.stop()
    assert "has no effect" not in cluster.output()


def test_a_disk_lost_while_the_cluster_was_down_is_refilled_without_errors(start_cluster, tmp_path, wait_until):
    settings = {"min.insync.replicas": 2, "cordwood.inspector.listener": ""}
    cluster = start_cluster({"orders": 1}, data_dir=tmp_path / "data", settings=settings)
    produce(cluster, ["one"])
    cluster.stop()
    shutil.rmtree(cluster.data_dir / "broker-1")
    cluster.start()
    wait_until(lambda: b"one" in replica_bytes(cluster.data_dir, 1), "the copy")
    assert "is offline on this broker" not in cluster.log


def test_a_second_cluster_on_the_directory_gives_one_remedy(tmp_path, cordwood):
    arguments = [*THREE_BROKERS[2:], "--brokers", "1"]
    with BrokerProcess(tmp_path, *arguments) as cluster:
        done = cordwood(*arguments, check=False)
        cluster.stop()
    assert done.returncode == 1
    assert done.stderr.lower().count("stop that process") == 1
    assert "--data-dir" in done.stderr


def test_feature_updates_and_unregistration_pass_through_a_broker(start_cluster, cordwood, wait_until):
    cluster = start_cluster(brokers=2, settings={"cordwood.inspector.listener": ""})
    server = ["--bootstrap-server", cluster.addresses[1]]
    cluster.stop_broker(2)

    cordwood("features", *server, "upgrade", "--feature", "metadata.version=27")
    wait_until(lambda: "FinalizedVersionLevel: 4.1-IV1" in cordwood("features", *server, "describe").stdout, "4.1")
    rejected = cordwood("features", *server, "upgrade", "--feature", "group.version=9", check=False)
    assert rejected.returncode != 0
    assert "group.version" in rejected.stdout + rejected.stderr

    def registered():
        listed = cordwood("cluster", "list-endpoints", *server, "--include-fenced-brokers").stdout
        return re.findall(r"^(\d+) ", listed, re.MULTILINE)

    assert registered() == ["1", "2"]
    cordwood("cluster", "unregister", *server, "--id", "2")
    wait_until(lambda: registered() == ["1"], "the end of the registration")
    again = cordwood("cluster", "unregister", *server, "--id", "2", check=False)
    assert "Broker ID 2 is not currently registered" in again.stderr
    cluster.start_broker(2)
    assert registered() == ["1", "2"]


def racks_of(cordwood, servers):
    listed = cordwood("cluster", "list-endpoints", "--bootstrap-server", servers).stdout
    return {int(number): rack for number, rack in re.findall(r"^(\d+) +\S+ +\d+ +(\S+)", listed, re.MULTILINE)}


def test_a_brokers_own_settings_win_and_apply_to_each_start(tmp_path, cordwood):
    common = [*THREE_BROKERS, "--override", "broker.rack=common"]
    for own, racks in (
        (["1:broker.rack=a", "3:broker.rack=c"], {1: "a", 2: "common", 3: "c"}),
        (["2:broker.rack=b"], {1: "common", 2: "b", 3: "common"}),
    ):
        with BrokerProcess(tmp_path, *common, *(f"--broker-override={each}" for each in own)) as cluster:
            assert racks_of(cordwood, cluster.ready["bootstrap_servers"]) == racks
            cluster.stop()


def test_a_misspelled_setting_of_one_broker_stops_the_start(tmp_path, cordwood):
    done = cordwood(*THREE_BROKERS, "--broker-override", "2:broker.rak=a", check=False)
    assert done.returncode == 1
    assert "unknown key 'broker.rak' in --broker-override 2; did you mean 'broker.rack'?" in done.stderr
    assert not (tmp_path / "cordwood-cluster").exists()


@pytest.mark.parametrize("racks", [["a", "a", "b", "b"], ["a", "a", None, None]], ids=["all", "some"])
def test_replicas_are_placed_in_different_racks(racks, start_cluster):
    """As in Kafka's StripedReplicaPlacer, the brokers without a rack form one rack."""
    own = {number: {"broker.rack": rack} for number, rack in enumerate(racks, 1) if rack}
    settings = {"default.replication.factor": 2, "cordwood.inspector.listener": ""}
    cluster = start_cluster({"orders": 12}, brokers=4, settings=settings, broker_settings=own)
    cluster.kill_broker(1)
    cluster.start_broker(1)
    with wire.Connection(cluster.port) as connection:
        metadata = connection.call("Metadata", 1, topics=[{"name": "orders"}])
    assert {broker["node_id"]: broker["rack"] for broker in metadata["brokers"]} == dict(enumerate(racks, 1))
    partitions = wire.only(metadata, "topics")["partitions"]
    assert [{racks[number - 1] for number in each["replica_nodes"]} for each in partitions] == [set(racks)] * 12


def test_a_consumer_fetches_from_the_follower_in_its_rack(start_cluster, wait_until):
    selector = {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}
    own = {number: {"broker.rack": f"rack-{number}"} for number in (1, 2, 3)}
    cluster = start_cluster({"orders": 1}, settings=selector, broker_settings=own)
    follower = partition_of(cluster, 1).leader % 3 + 1
    produce(cluster, ["x" * 100_000])

    received = {}

    def note_bytes(text):
        received.update({broker["nodeid"]: broker["rxbytes"] for broker in json.loads(text)["brokers"].values()})

    settings = {"client.rack": f"rack-{follower}", "stats_cb": note_bytes, "statistics.interval.ms": 20, "log_level": 0}
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap_servers, "group.id": "readers", **settings})
    with contextlib.closing(consumer):
        consumer.assign([TopicPartition("orders", 0, 0)])
        assert len(consumer.poll(120).value()) == 100_000
        wait_until(lambda: consumer.poll(0) is None and max(received.values(), default=0) >= 100_000, "statistics")
    assert [number for number, count in received.items() if count >= 100_000] == [follower]
