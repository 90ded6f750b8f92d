"""A broker's copy of the metadata log of Kafka's controllers: snapshots, failover, and Kafka on the same directory."""

import pytest
from cluster import CORDWOOD, KAFKA, Cluster
from tcp_relay import TcpRelay

pytestmark = [pytest.mark.kafka, pytest.mark.long]
SETTINGS = {
    "metadata.log.max.record.bytes.between.snapshots": 2000,
    "controller.quorum.fetch.snapshot.max.bytes": 500,
    "min.insync.replicas": 1,
}


def snapshots(node):
    return [path for path in node.data.glob("__cluster_metadata-0/*.checkpoint") if int(path.name[:20]) > 0]


def test_snapshots_pass_between_the_controller_cordwood_and_kafka(tmp_path):
    with Cluster(tmp_path, [CORDWOOD], settings=SETTINGS) as cluster:
        cluster.create_topic("first", partitions=50)
        cluster.wait_for(lambda: all(map(snapshots, cluster.nodes)), "a snapshot on each node")
        newcomer = cluster.add_broker(CORDWOOD)
        newcomer.format(cluster.id)
        newcomer.start()
        assert "Loaded the controller's metadata snapshot" in newcomer.output()
        for product in (KAFKA, CORDWOOD):
            for broker in cluster.brokers.values():
                broker.swap(product)
            cluster.create_topic(f"under-{product}", partitions=50)
            cluster.wait_for_full_isrs()
            for broker in cluster.brokers.values():
                assert " ERROR " not in broker.output()
                assert "The local copy cannot be used" not in broker.output()
                assert len(cluster.metadata(broker.id).partitions) == (100 if product == KAFKA else 150)


def test_a_broker_finds_the_successor_of_a_frozen_or_dead_controller(tmp_path):
    with Cluster(tmp_path, [CORDWOOD], controllers=3, settings=SETTINGS) as cluster:
        frozen = cluster.active_controller()
        frozen.pause()
        cluster.create_topic("frozen")
        frozen.resume()
        cluster.active_controller().kill()
        cluster.create_topic("killed")
        cluster.wait_for_full_isrs()
        cluster.brokers[1].stop()


def test_requests_go_to_the_controllers_own_endpoint_and_not_through_the_bootstrap_address(tmp_path):
    with Cluster(tmp_path, [CORDWOOD], settings=SETTINGS) as cluster:
        broker, controller = cluster.brokers[1], cluster.active_controller()
        with TcpRelay(controller.port) as balancer:
            broker.stop()
            broker.settings["controller.quorum.bootstrap.servers"] = f"127.0.0.1:{balancer.port}"
            broker.start()
            cluster.wait_for(lambda: f"own endpoint {controller.address}" in broker.output(), "the own endpoint")
            balancer.is_open = False
            cluster.create_topic("direct")
            assert "keep failing" not in broker.output()
            broker.stop()
