"""Cordwood takes over a replica that a Kafka follower has copied in compacted form."""

import pytest
import wire
from cluster import CORDWOOD, KAFKA, Cluster
from log_client import now_ms

COMPACTED = {"cleanup.policy": "compact", "internal.segment.bytes": 800, "min.cleanable.dirty.ratio": 0.01}
TOPICS = ["compacted", "changed"]


@pytest.mark.kafka
def test_the_gaps_are_no_fault(tmp_path):
    settings = {"log.cleaner.backoff.ms": 200, "min.insync.replicas": 1, "log.initial.task.delay.ms": 0}
    with Cluster(tmp_path, [KAFKA, KAFKA], settings=settings) as cluster:
        node = cluster.brokers[2]
        node.stop()
        node.settings["log.cleaner.enable"] = "false"
        node.start()

        def values(broker_id, topic):
            with cluster.connect(broker_id) as connection:
                return connection.values(topic, committed=True)

        for topic in TOPICS:
            cluster.create_topic(topic, replicas=[1], settings=COMPACTED)
            with cluster.connect(1) as connection:
                for number in range(120):
                    key = b"%03d" % number if number % 4 == 0 else b"hot"
                    assert wire.produce(connection, topic, 0, wire.batch([(key, b"%03d" % number)], now_ms()))[0] == 0
        cluster.wait_for(lambda: all(len(values(1, topic)) < 45 for topic in TOPICS), "compaction")
        cluster.alter_topic("changed", {"cleanup.policy": "delete"})
        cluster.reassign({(topic, 0): [2, 1] for topic in TOPICS})
        cluster.elect_preferred_leaders()
        expected = {topic: values(2, topic) for topic in TOPICS}

        for end_previous_run in (node.stop, node.kill):
            end_previous_run()
            node.start(CORDWOOD)
            cluster.wait_for_full_isrs()
            cluster.elect_preferred_leaders()
            assert {topic: values(2, topic) for topic in TOPICS} == expected
            assert "until it is repaired" not in node.output()
