"""A broker never stands in for a voter of the controller quorum, and a combined Kafka node can be split."""

import shutil

import harness
import pytest
import wire
from cluster import CORDWOOD, KAFKA, Cluster
from cluster_node import ClusterNode, random_id

pytestmark = [pytest.mark.kafka, pytest.mark.long]
LOG = "__cluster_metadata-0"
VOTERS, BOOTSTRAP = "controller.quorum.voters", "controller.quorum.bootstrap.servers"


class CombinedCluster(Cluster):
    """Three Kafka nodes with both roles. `halves` has the controller of each node, which runs only after split()."""

    def __init__(self, folder, quorum):
        super().__init__(folder, [KAFKA] * 3, controllers=0, settings={"broker.session.timeout.ms": 9000})
        (self.folder / "controllers").mkdir()
        self.halves = {i: ClusterNode(self.folder / "controllers", i, KAFKA, "127.0.0.1") for i in self.brokers}
        self.voters = [f"{half.id}@{half.address}" for half in self.halves.values()]
        self.settings[BOOTSTRAP] = ",".join(half.address for half in self.halves.values())
        self.static = {VOTERS: ",".join(self.voters)} if quorum == "static" else {}
        for node in self.brokers.values():
            self.combine(node)

    def combine(self, node):
        self.configure(node, "broker,controller", "PLAINTEXT")
        node.settings["listeners"] += f",CONTROLLER://{self.halves[node.id].address}"
        node.settings |= self.static

    def format(self):
        voters = ",".join(f"{voter}:{random_id()}" for voter in self.voters)
        for node in self.brokers.values():
            options = ["-t", self.id, "-c", str(node.write_properties())]
            options += [] if self.static else ["--initial-controllers", voters]
            harness.java("kafka.tools.StorageTool", "format", *options).check_returncode()

    def split(self, node):
        """The steps of docs/guide/migrating.md, for a stopped node."""
        # A negative key keeps connect() from taking the controller for its broker.
        half = self.controllers[-node.id] = self.halves[node.id]
        half.data.mkdir()
        shutil.move(node.data / LOG, half.data)
        shutil.copy(node.data / "meta.properties", half.data)
        self.configure(half, "controller", "CONTROLLER")
        half.settings |= self.static
        half.start()
        self.configure(node, "broker", "PLAINTEXT")
        node.start(CORDWOOD)
        self.wait_for_full_isrs()

    def quorum(self, node):
        """Returns None unless the controller of this node leads."""
        topics = [{"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}]
        with wire.Connection(self.halves[node.id].port) as client:
            response = client.call("DescribeQuorum", 0, topics=topics)
        return None if wire.error_codes(response) else wire.only(response, "topics", "partitions")


def rejection_of(node):
    result = harness.cordwood("broker", node.write_properties(), check=False)
    assert result.returncode != 0
    return result.stderr


@pytest.mark.parametrize("quorum", ["static", "dynamic"])
def test_a_combined_node_is_split_and_its_broker_never_counts_as_its_voter(tmp_path, fingerprint, quorum):
    with CombinedCluster(tmp_path, quorum) as cluster:
        nodes = list(cluster.brokers.values())
        cluster.create_topic("t")
        with cluster.connect(cluster.leader("t").id) as client:
            client.append("t", wire.batch([(None, b"kept")]))
        for node in nodes:
            node.stop()
            before = fingerprint(node.data)
            assert "Splitting a combined node" in rejection_of(node)
            cluster.configure(node, "broker", "PLAINTEXT")
            assert f"is the log of voter {node.id}" in rejection_of(node)
            assert fingerprint(node.data) == before
            cluster.split(node)
            assert "is also the id of a voter" in node.output()
        nodes[0].stop()
        harness.cordwood("verify", nodes[0].data)
        nodes[0].start()

        # With one voter and three brokers, the leader must find that it has lost its majority.
        leader = cluster.wait_for(lambda: next(filter(cluster.quorum, nodes), None), "an active controller")
        followers = [half for half in cluster.halves.values() if half.id != leader.id]
        for half in followers:
            half.pause()
        cluster.wait_for(lambda: not cluster.quorum(leader), "the leader to resign")
        for half in followers:
            half.resume()
        cluster.wait_for_full_isrs()

        node, half = nodes[0], cluster.controllers.pop(-1)
        node.stop()
        half.stop()
        shutil.rmtree(node.data / LOG)
        shutil.move(half.data / LOG, node.data)
        cluster.combine(node)
        node.start(KAFKA)
        cluster.create_topic("later")
        cluster.wait_for_full_isrs()
        with cluster.connect(cluster.leader("t").id) as client:
            assert client.values("t") == [b"kept"]


def test_kafka_removes_the_mark_of_a_brokers_copy(tmp_path):
    with Cluster(tmp_path, [CORDWOOD]) as cluster:
        state = cluster.brokers[1].data / LOG / "quorum-state"
        assert "cordwoodBrokerCopy" in state.read_text()
        cluster.brokers[1].swap(KAFKA)
        assert "cordwoodBrokerCopy" not in state.read_text()
