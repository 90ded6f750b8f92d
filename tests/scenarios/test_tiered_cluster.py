"""Tiered topics in a cluster: `cordwood --brokers 3`, and Cordwood and Kafka brokers under Kafka's controller."""

import shutil
import sys
from pathlib import Path

import harness
import live_files
import pytest
import tiered
from cluster import CORDWOOD, KAFKA
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
from cordwood import Cluster


def local_start(partition_directory):
    return min((int(path.stem) for path in live_files.paths(partition_directory, "*.log")), default=0)


def read_committed(bootstrap_servers):
    settings = {"group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "log_level": 0}
    consumer = Consumer({"bootstrap.servers": bootstrap_servers, "auto.offset.reset": "error", **settings})
    consumer.assign([TopicPartition("events", 0, 0)])
    values = []
    while not (message := consumer.poll(120)).error():
        values.append(message.value())
    consumer.close()
    assert message.error().code() == KafkaError._PARTITION_EOF, message.error()
    return values


def test_a_wiped_broker_starts_from_the_remote_tier_and_serves_everything(tmp_path, wait_until):
    settings = {**tiered.fast_settings(3), "cordwood.remote.storage": f"file://{tmp_path}/archive"}
    cluster = Cluster(data_dir=tmp_path / "data", settings=settings, binary=harness.binary(), timeout=120).start()
    try:
        client = {"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0}
        admin = AdminClient(client)
        configs = {key: str(value) for key, value in tiered.TOPIC_SETTINGS.items()}
        admin.create_topics([NewTopic("events", 1, replica_assignment=[[1, 2]], config=configs)])["events"].result(120)

        producer = Producer({**client, "transactional.id": "writer", "linger.ms": 0})
        producer.init_transactions(120)
        committed = []
        for number in range(12):
            value = (b"%d" % number).ljust(1500, b".")
            producer.begin_transaction()
            producer.produce("events", value, partition=0)
            assert producer.flush(120) == 0
            if number % 3 == 1:
                producer.abort_transaction(120)
            else:
                producer.commit_transaction(120)
                committed.append(value)
        # The marker of the last transaction may still be on its way, and a later record shows that it has arrived.
        producer.begin_transaction()
        producer.produce("events", b"aborted", partition=0)
        assert producer.flush(120) == 0
        producer.abort_transaction(120)
        first, second = (cluster.data_dir / f"broker-{node}" for node in (1, 2))
        wait_until(lambda: local_start(first / "events-0") >= 16, "the deletion of the leader's local segments")

        def isr():
            return set(admin.list_topics("events", timeout=60).topics["events"].partitions[0].isrs)

        cluster.kill_broker(2)
        wait_until(lambda: isr() == {1}, "the ISR to shrink")
        shutil.rmtree(second)
        cluster.start_broker(2)
        wait_until(lambda: isr() == {1, 2}, "the new follower to join the ISR")
        assert local_start(second / "events-0") >= 16

        cluster.kill_broker(1)
        assert read_committed(cluster.addresses[2]) == committed
    finally:
        cluster.stop()


@pytest.mark.kafka
@pytest.mark.long
@pytest.mark.parametrize(
    "leader, follower, metadata_leader",
    [(KAFKA, CORDWOOD, CORDWOOD), (CORDWOOD, KAFKA, CORDWOOD), (CORDWOOD, CORDWOOD, KAFKA)],
)
def test_a_new_follower_takes_over_in_a_mixed_cluster(leader, follower, metadata_leader, tmp_path):
    with tiered.cluster(tmp_path, [leader, follower, metadata_leader]) as cluster:
        first, second, third = cluster.brokers.values()
        topic = tiered.Topic(cluster).create({"min.insync.replicas": 1}, replicas=[first.id])
        catalogs = [(tiered.METADATA_TOPIC, index) for index in range(tiered.METADATA_PARTITIONS)]
        cluster.wait_for_metadata(lambda view: set(catalogs) <= set(view.partitions), "the metadata topic")
        cluster.reassign(dict.fromkeys(catalogs, [third.id, first.id, second.id]))
        cluster.elect_preferred_leaders()

        def write_and_tier():
            topic.fill_with_transactions()
            end = topic.offset(tiered.LATEST)
            topic.fill(1)
            topic.wait_until_remote_only(end)
            return end

        remote_end = write_and_tier()
        cluster.reassign({(topic.name, 0): [first.id, second.id]})
        assert local_start(second.data / f"{topic.name}-0") >= remote_end

        first.kill()
        cluster.wait_for_full_isrs()
        assert cluster.leader(topic.name) is second
        topic.assert_complete()
        # The old leader falls behind the local log of the new one, so it starts remotely too.
        remote_end = write_and_tier()
        first.start()
        cluster.wait_for_full_isrs()
        assert local_start(first.data / f"{topic.name}-0") >= remote_end

        third.kill()
        cluster.wait_for_full_isrs()
        second.stop()
        cluster.wait_for_full_isrs()
        third.start()
        cluster.wait_for_full_isrs()
        assert cluster.leader(topic.name) is first
        write_and_tier()
        topic.assert_complete()
