"""The responses of a Kafka leader that make a Cordwood follower truncate or restart its log."""

import time

import live_files
import pytest
import wire
from cluster import Cluster
from cluster_load import products

pytestmark = [pytest.mark.kafka, pytest.mark.long, pytest.mark.timeout(1800)]


def batch(*values):
    return wire.batch([(None, value) for value in values], base_timestamp=int(time.time() * 1000))


def log_bytes(node, topic):
    return live_files.joined(node.data, f"{topic}-0/*.log")


def test_a_follower_truncates_and_is_refilled_from_a_log_start_inside_a_batch(tmp_path):
    with Cluster(tmp_path, products("KC")) as cluster:
        kafka, cordwood = cluster.brokers[1], cluster.brokers[2]
        cluster.create_topic("orders", settings={"min.insync.replicas": 1}, replicas=[2, 1])
        with cluster.connect(2) as leader:
            leader.append("orders", batch(b"a", b"b", b"c"))
            kafka.pause()
            # The fetch that is under way can take only one of them.
            for _ in range(2):
                assert wire.produce(leader, "orders", 0, batch(bytes(700_000)), acks=1)[0] == 0
        cordwood.kill()
        kafka.resume()
        cluster.wait_for_full_isrs()
        with cluster.connect(1) as leader:
            leader.append("orders", batch(b"d"))
        cordwood.start()
        cluster.wait_for_full_isrs()
        assert "orders-0: truncated the log from offset 5 to " in cordwood.output()
        assert log_bytes(cordwood, "orders") == log_bytes(kafka, "orders")

        cordwood.stop()
        cordwood.wipe()
        cluster.wait_for_full_isrs()
        with cluster.connect(1) as leader:
            topics = [{"name": "orders", "partitions": [{"offset": 1}]}]
            result = wire.only(
                leader.call("DeleteRecords", 0, topics=topics, timeout_ms=60_000), "topics", "partitions"
            )
            assert (result["low_watermark"], result["error_code"]) == (1, 0)
        cordwood.start()
        cluster.wait_for_full_isrs()
        assert log_bytes(cordwood, "orders") == log_bytes(kafka, "orders")
        kafka.stop()
        cluster.wait_for_full_isrs()
        with cluster.connect(2) as leader:
            assert leader.start_offset("orders") == 1
            assert leader.values("orders")[:2] == [b"b", b"c"]
