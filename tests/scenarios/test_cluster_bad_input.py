"""A broker that cannot join its cluster says why, exits with code 1 and leaves its directory unchanged."""

import re

import harness
import live_files
import pytest
import wire
from cluster import CORDWOOD, Cluster
from cluster_node import random_id

pytestmark = pytest.mark.kafka


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    """Broker 1 runs. Broker 2 has stopped and left a directory with records."""
    folder = tmp_path_factory.mktemp("cluster")
    with Cluster(folder, [CORDWOOD, CORDWOOD], settings={"broker.session.timeout.ms": 600000}) as running:
        running.create_topic("orders")
        with running.connect(1) as connection:
            connection.append("orders", wire.batch([(None, b"kept")]))
        running.brokers[2].stop()
        yield running


@pytest.fixture
def newcomer(cluster, tmp_path):
    """A broker that has not started, with a copy of the directory of broker 2."""
    node = cluster.new_node(2, CORDWOOD)
    node.data, node.log, node.properties = tmp_path / "data", tmp_path / "broker.log", tmp_path / "broker.properties"
    node.log.touch()
    cluster.configure(node, "broker", "PLAINTEXT")
    live_files.copy(cluster.brokers[2].data, node.data)
    yield node
    node.close()


@pytest.fixture
def failed_start(fingerprint):
    """failed_start(node): returns the error message."""

    def start(node):
        before = fingerprint(node.data)
        node.launch()
        assert node.wait_for_exit() == 1, node.tail()
        assert fingerprint(node.data) == before
        return node.output().splitlines()[-1]

    return start


def change_meta_properties(node, key, value):
    path = node.data / "meta.properties"
    path.write_text(re.sub(rf"(?m)^{re.escape(key)}=.*", f"{key}={value}", path.read_text()))


def test_wrong_cluster_id(newcomer, failed_start):
    other_id = random_id()
    change_meta_properties(newcomer, "cluster.id", other_id)
    message = failed_start(newcomer)
    assert other_id in message
    assert re.search("cluster.id", message, re.IGNORECASE)


def test_duplicate_node_id(cluster, newcomer, failed_start):
    change_meta_properties(newcomer, "node.id", 1)
    newcomer.settings |= {"node.id": 1, "initial.broker.registration.timeout.ms": 8000}
    assert re.search(r"node\.id.1\b", failed_start(newcomer))
    with cluster.connect(1) as connection:
        assert connection.metadata().brokers == {1}
        assert connection.values("orders") == [b"kept"]


def test_unreachable_controller(newcomer, failed_start):
    address = f"127.0.0.1:{harness.free_port()}"
    newcomer.settings |= {"controller.quorum.bootstrap.servers": address, "initial.broker.registration.timeout.ms": 500}
    assert address in failed_start(newcomer)


def test_unsupported_feature_level(tmp_path, failed_start):
    """Kafka 4.4.0 has the first metadata.version of its successor as an unstable level."""
    with Cluster(
        tmp_path,
        [],
        settings={"unstable.feature.versions.enable": "true"},
        format_options=["--release-version", "4.5-IV0"],
    ) as newer:
        broker = newer.add_broker(CORDWOOD)
        broker.format(newer.id)
        assert "metadata.version" in failed_start(broker)
