"""Getting a cluster back: `cordwood recover-partition`, and brokers or controllers that return from a backup."""

import shutil
import sys
from pathlib import Path

import harness
import live_files
import pytest
import wire
from cluster import CORDWOOD, KAFKA, Cluster
from cluster_requests import Connection

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
import cordwood as package

SETTINGS = {"cordwood.inspector.listener": "", "min.insync.replicas": 1, "auto.leader.rebalance.enable": "false"}
ONE_PARTITION = ["--topic", "t", "--partition", 0]


class Brokers:
    """What the cases do with brokers 1 to 3 and the partition t-0, under either controller."""

    def __init__(self, ports, stop, start):
        self.ports, self.stop, self.start = ports, stop, start

    def connect(self, broker_id):
        return Connection("127.0.0.1", self.ports[broker_id])

    def state(self, broker_id):
        with self.connect(broker_id) as connection:
            return connection.metadata().partitions.get(("t", 0))

    def wait_for(self, broker_id, leader, isr):
        def is_reached():
            state = self.state(broker_id)
            return state and (state.leader, state.isr) == (leader, set(isr))

        harness.wait_until(is_reached, lambda: f"leader {leader} and ISR {isr} in {self.state(broker_id)}")

    def create(self):
        with self.connect(1) as connection:
            assert connection.create_topic("t", [[1, 2, 3]], {"min.insync.replicas": 1}) == 0
        self.wait_for(1, 1, [1, 2, 3])

    def write(self, broker_id, value):
        with self.connect(broker_id) as connection:
            batch = wire.batch([(None, value)])
            harness.wait_until(lambda: wire.produce(connection, "t", 0, batch, acks=-1)[0] == 0, "a write")

    def values(self, broker_id):
        with self.connect(broker_id) as connection:
            return connection.values("t")

    def take_offline(self):
        """Leaves broker 2 with one record, broker 3 with two, and the stopped last leader, broker 1, with three."""
        self.create()
        self.write(1, b"a")
        self.stop(2)
        self.wait_for(1, 1, [1, 3])
        self.write(1, b"b")
        self.stop(3)
        self.wait_for(1, 1, [1])
        self.write(1, b"c")
        self.stop(1)
        self.start(2)
        self.start(3)

        def are_both_listed(broker_id):
            with self.connect(broker_id) as connection:
                return connection.metadata().brokers == {2, 3}

        harness.wait_until(lambda: are_both_listed(2) and are_both_listed(3), "brokers 2 and 3")

    def recover(self, *options, check=True):
        address = f"127.0.0.1:{self.ports[2]}"
        return harness.cordwood("recover-partition", "--bootstrap-server", address, *options, check=check)


def brokers_of(cluster):
    ports = {broker_id: int(address.rpartition(":")[2]) for broker_id, address in cluster.addresses.items()}
    return Brokers(ports, cluster.stop_broker, cluster.start_broker)


@pytest.fixture
def local(tmp_path):
    cluster = package.Cluster(binary=harness.binary(), timeout=120, data_dir=tmp_path / "data", settings=SETTINGS)
    yield cluster.start()
    cluster.stop()


def check_that_the_best_log_is_kept(brokers, selection):
    brokers.take_offline()
    planned = brokers.recover(*selection, "--dry-run").stdout
    assert planned.startswith(
        "t-0 has no working leader. Its replicas are:\n"
        "  broker 1: unreachable (the broker is stopped or fenced)\n"
        "  broker 2: online, log end offset 1, last leader epoch 0\n"
        "  broker 3: online, log end offset 2, last leader epoch 0\n"
        "t-0: broker 3 would lead.\n"
    )
    assert brokers.state(2).leader == -1

    done = brokers.recover(*selection).stdout
    assert "t-0: changed the order of the replicas to 3,1,2.\nt-0: restored the order 1,2,3.\n" in done
    assert "t-0: broker 3 leads after an unclean election.\nt-0: the log ends at offset 2." in done
    assert "broker 1 may have such records" in done
    for broker_id in (2, 3):
        brokers.wait_for(broker_id, 3, [2, 3])
    harness.wait_until(lambda: brokers.state(3).replicas == (1, 2, 3), "the original order")
    brokers.write(3, b"d")
    assert brokers.values(3) == [b"a", b"b", b"d"]
    assert "Nothing to do" in brokers.recover(*selection).stdout


def test_the_best_reachable_log_is_kept(local):
    check_that_the_best_log_is_kept(brokers_of(local), ONE_PARTITION)


@pytest.mark.long
@pytest.mark.kafka
@pytest.mark.parametrize("product", [CORDWOOD, KAFKA])
def test_the_best_reachable_log_is_kept_under_kafkas_controller(product, tmp_path):
    with Cluster(tmp_path, [CORDWOOD, CORDWOOD, product], settings=SETTINGS) as cluster:
        nodes = cluster.brokers
        ports = {node.id: node.port for node in nodes.values()}
        brokers = Brokers(ports, lambda node: nodes[node].stop(), lambda node: nodes[node].start())
        check_that_the_best_log_is_kept(brokers, ["--all-offline"])


@pytest.mark.long
def test_a_later_leader_epoch_beats_a_longer_log(local):
    brokers = brokers_of(local)
    brokers.create()
    brokers.stop(1)
    brokers.stop(3)
    brokers.wait_for(2, 2, [2])
    for value in (b"x", b"y", b"z"):
        brokers.write(2, value)
    brokers.stop(2)
    brokers.start(1)
    brokers.start(3)
    address = f"127.0.0.1:{brokers.ports[1]}"
    harness.cordwood("leader-election", "--bootstrap-server", address, "--election-type", "unclean", *ONE_PARTITION)
    brokers.wait_for(1, 1, [1, 3])
    brokers.write(1, b"a")
    brokers.stop(3)
    brokers.stop(1)
    brokers.start(2)
    brokers.start(3)
    done = brokers.recover(*ONE_PARTITION).stdout
    assert "broker 3 leads" in done
    assert "broker 2 reaches offset 3 in leader epoch 1" in done


@pytest.mark.long
def test_a_reassignment_goes_on_after_the_recovery(local):
    brokers = brokers_of(local)
    brokers.take_offline()
    with brokers.connect(2) as connection:
        assert connection.reassign({("t", 0): [2, 1]}) == 0
    harness.wait_until(lambda: brokers.state(2).replicas == (2, 1, 3), "the start of the reassignment")
    assert "broker 3 leads" in brokers.recover(*ONE_PARTITION).stdout
    brokers.start(1)
    harness.wait_until(lambda: brokers.state(2).replicas == (2, 1), "the end of the reassignment")
    brokers.wait_for(2, 2, [1, 2])
    assert brokers.values(2) == [b"a", b"b"]


def test_a_partition_without_a_reachable_replica_stays_offline(local):
    brokers = brokers_of(local)
    with brokers.connect(1) as connection:
        assert connection.create_topic("t", [[1]], {}) == 0
    brokers.stop(1)
    done = brokers.recover("--all-offline", check=False)
    assert (done.returncode, done.stderr) == (1, "")
    assert "t-0 stays offline: no replica has a log that can be read" in done.stdout

    for options, message in [
        (["--topic", "t", "--partition", 1], "the partition t-1 does not exist"),
        (["--topic", "missing", "--partition", 0], "the partition missing-0 does not exist"),
        (["--topic", "t"], "give either --topic and --partition, or --all-offline"),
        ([*ONE_PARTITION, "--all-offline"], "give either"),
        ([], "give either"),
        (["--all-offline", "--wait-ms", "-1"], "must not be negative"),
    ]:
        done = brokers.recover(*options, check=False)
        assert done.returncode == 1
        assert message in done.stderr


def test_a_restored_last_leader_does_not_roll_back_the_cluster(local, tmp_path):
    brokers = brokers_of(local)
    brokers.create()
    brokers.write(1, b"a")
    local.stop()
    shutil.copytree(local.data_dir / "broker-1", tmp_path / "saved")
    brokers_of(local.start()).write(1, b"b")
    local.stop()
    shutil.rmtree(local.data_dir / "broker-1")
    shutil.copytree(tmp_path / "saved", local.data_dir / "broker-1")

    brokers = brokers_of(local.start())
    harness.wait_until(lambda: len(brokers.state(1).isr) == 3, "a full ISR")
    leader = brokers.state(1).leader
    brokers.write(leader, b"c")
    assert brokers.values(leader) == [b"a", b"b", b"c"]


def produce_idempotently(address, value):
    harness.cordwood("console-producer", "--bootstrap-server", address, "--topic", "t", "--sync", input=f"{value}\n")


def test_an_older_controller_stops_the_start_until_it_is_accepted(local, tmp_path, cordwood, fingerprint):
    data = local.data_dir
    brokers_of(local).create()
    live_files.copy(data / "controller", tmp_path / "saved")
    produce_idempotently(local.bootstrap_servers, "first")
    local.stop()
    shutil.rmtree(data / "controller")
    shutil.copytree(tmp_path / "saved", data / "controller")

    before = fingerprint(data / "broker-1")
    options = ["--port", 0, "--override", "cordwood.inspector.listener="]
    done = cordwood("--brokers", 3, "--data-dir", data, *options, check=False)
    assert done.returncode == 1
    assert "the controller is older than this broker" in done.stderr
    assert "broker-1/accept-older-controller" in done.stderr
    assert fingerprint(data / "broker-1") == before

    for folder in data.glob("broker-*"):
        (folder / "accept-older-controller").touch()
    brokers = brokers_of(local.start())
    produce_idempotently(local.bootstrap_servers, "second")
    assert brokers.values(brokers.state(1).leader) == [b"first", b"second"]
    local.stop()
    cordwood("verify", data / "broker-1")


@pytest.mark.long
@pytest.mark.kafka
def test_an_older_kafka_controller_stops_the_start_until_it_is_accepted(tmp_path):
    with Cluster(tmp_path, [CORDWOOD], settings=SETTINGS) as cluster:
        broker, controller = cluster.brokers[1], cluster.controllers[101]
        cluster.create_topic("t")
        controller.stop()
        shutil.copytree(controller.data, tmp_path / "saved")
        controller.start()
        produce_idempotently(broker.address, "first")
        cluster.stop()
        shutil.rmtree(controller.data)
        shutil.copytree(tmp_path / "saved", controller.data)
        controller.start()

        done = harness.cordwood("broker", broker.properties, check=False)
        assert done.returncode == 1
        assert "accept-older-controller" in done.stderr

        (broker.data / "accept-older-controller").touch()
        broker.start()
        produce_idempotently(broker.address, "second")
        broker.swap(KAFKA)
        with cluster.connect() as connection:
            assert connection.values("t") == [b"first", b"second"]


def test_recover_partition_restarts_lost_only_replicas_empty(tmp_path):
    settings = {**SETTINGS, "offsets.topic.replication.factor": 1, "offsets.topic.num.partitions": 3}
    groups = ["a", "b", "c"]  # one for each partition of __consumer_offsets

    def consume(cluster, group):
        options = ["--topic", "t", "--group", group, "--from-beginning", "--max-messages", 1]
        return harness.cordwood("console-consumer", "--bootstrap-server", cluster.addresses[1], *options).stdout

    settings["group.initial.rebalance.delay.ms"] = 0
    with package.Cluster(
        binary=harness.binary(), timeout=120, data_dir=tmp_path / "data", settings=settings
    ) as cluster:
        with brokers_of(cluster).connect(1) as connection:
            assert connection.create_topic("t", [[2]], {}) == 0
        brokers_of(cluster).write(2, b"old")
        assert consume(cluster, "earlier") == "old\n"
        cluster.stop()
        shutil.rmtree(tmp_path / "data/broker-2")
        brokers = brokers_of(cluster.start())

        assert brokers.recover("--all-offline", "--dry-run").stdout.count("would restart empty") == 2
        assert not (tmp_path / "data/broker-2/t-0").exists()
        assert brokers.recover("--all-offline").stdout.count("has lost the only replica, and restarts it empty") == 2
        brokers.write(2, b"new")
        assert [consume(cluster, group) for group in groups] == ["new\n"] * 3


@pytest.mark.kafka
def test_recover_partition_restarts_a_lost_only_replica_under_kafkas_controller(tmp_path):
    with Cluster(tmp_path, [CORDWOOD]) as cluster:
        node = cluster.brokers[1]
        cluster.create_topic("t", replicas=[1])
        node.stop()
        node.wipe()
        node.start()
        recovered = harness.cordwood(
            "recover-partition", "--bootstrap-server", cluster.bootstrap_servers, *ONE_PARTITION
        )
        assert "t-0: broker 1 leads, elected by the controller" in recovered.stdout
