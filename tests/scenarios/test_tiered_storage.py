"""A single node copies segments to a directory, expires them there, and loses none through restarts and mistakes."""

import re
import urllib.request

import harness
import pytest
import tiered
import wire
from confluent_kafka import Consumer, Producer, TopicPartition
from tiered import EARLIEST, EARLIEST_LOCAL, LATEST, LATEST_TIERED, METADATA_TOPIC

COPY_QUOTA = "remote.log.manager.copy.max.bytes.per.second"
PARTITION_COUNT = "rlmm.config.remote.log.metadata.topic.num.partitions"
WITH_METRICS = {"cordwood.inspector.listener": "127.0.0.1:0"}


@pytest.fixture
def node(tmp_path):
    return tiered.single_node(tmp_path, settings=WITH_METRICS).start()


@pytest.fixture
def stored(tmp_path):
    """Returns the base offsets of the segments in the store."""
    return lambda: sorted(int(path.name[:20]) for path in tiered.stored_files(tmp_path / "archive", suffix=".log"))


def remote_topic(node, segments=3, settings=None):
    topic = tiered.Topic(node).create(settings)
    topic.fill(segments)
    topic.wait_until_remote_only()
    return topic


def metric(node, name):
    with urllib.request.urlopen(f"http://127.0.0.1:{node.inspector_port()}/metrics", timeout=60) as response:
        found = re.search(rf"^kafka_server_brokertopicmetrics_{name} (\S+)$", response.read().decode(), re.MULTILINE)
    return float(found[1])


def test_a_real_client_reads_what_is_only_remote(node, stored):
    topic = tiered.Topic(node).create()
    values = [b"%d" % n * 50 for n in range(200)]
    producer = Producer({"bootstrap.servers": node.address(), "enable.idempotence": True, "batch.size": 1000})
    for value in values:
        producer.produce(topic.name, value)
    assert producer.flush(60) == 0
    topic.wait_until_remote_only()
    assert topic.offset(EARLIEST) == 0

    consumer = Consumer({"bootstrap.servers": node.address(), "group.id": "readers", "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic.name, 0, 0)])
    assert [message.value() for message in consumer.consume(len(values), 60)] == values
    consumer.close()
    topic.wait_for(lambda: metric(node, "remotelogmetadatacount") == len(stored()) > 3, "the count of segments")
    topic.wait_for(lambda: metric(node, "remotelogsizebytes") == metric(node, "remotecopybytes_total"), "their size")
    assert metric(node, "remotecopyerrors_total") == 0


def test_the_metadata_topic_has_kafkas_settings(node):
    remote_topic(node, 1)
    described = harness.cordwood(
        "topics", "--bootstrap-server", node.address(), "--describe", "--topic", METADATA_TOPIC
    )
    assert f"PartitionCount: {tiered.METADATA_PARTITIONS}" in described.stdout
    configs = set(re.search(r"Configs: (\S+)", described.stdout)[1].split(","))
    assert {"cleanup.policy=delete", "retention.ms=-1", "remote.storage.enable=false"} <= configs
    assert not any(config.startswith("flush") for config in configs)


def test_an_open_transaction_holds_up_copying(node):
    topic = remote_topic(node, 1)
    transactions = tiered.Transactions(topic, "slow")
    first_open = transactions.append()[0]
    topic.fill(2)
    topic.wait_for(lambda: metric(node, "remotecopylagsegments") >= 2, "the copy lag")
    assert topic.offset(LATEST_TIERED) < first_open
    transactions.end(commit=False)
    topic.wait_until_remote_only()
    topic.assert_complete()


def test_retention_by_size_deletes_the_oldest_remote_segments(node, stored):
    topic = remote_topic(node, 5)
    before = stored()
    assert topic.alter({"retention.bytes": 2 * tiered.SEGMENT_BYTES})[0] == 0
    topic.wait_for(lambda: stored()[0] == topic.offset(EARLIEST) > 0, "remote retention")
    assert 2 <= len(stored()) < len(before)
    topic.forget_before(stored()[0])
    topic.assert_complete()


def test_retention_by_time_deletes_only_with_the_delete_policy(node, stored):
    # The records of both topics are an hour old.
    kept = tiered.Topic(node, "kept").create({"cleanup.policy": "", "retention.ms": 60_000})
    kept.fill(2)
    kept.wait_until_remote_only()
    count = len(stored())
    topic = remote_topic(node, 2)
    assert topic.alter({"retention.ms": 60_000})[0] == 0
    topic.wait_for(lambda: len(stored()) == count, "remote retention")
    assert topic.offset(EARLIEST) == topic.offset(LATEST)
    kept.assert_complete()


def test_delete_records_removes_the_segments_before_the_log_start(node, stored):
    topic = remote_topic(node)
    before = stored()
    topic.delete_records(before[1] + 5)
    topic.wait_for(lambda: stored() == before[1:], "the deletion of the first segment")
    node.kill()
    node.start()
    assert topic.offset(EARLIEST) == before[1] + 5
    topic.assert_complete()


@pytest.mark.parametrize("killed", [False, True])
def test_deleting_a_topic_deletes_its_objects_but_not_those_of_its_successor(node, tmp_path, killed):
    remote_topic(node).delete()
    old = set(tiered.stored_files(tmp_path / "archive"))
    if killed:
        node.kill()
        node.start()
    topic = remote_topic(node, 1)
    topic.wait_for(lambda: not old & set(tiered.stored_files(tmp_path / "archive")), "the deletion of the objects")
    topic.assert_complete()


def test_disabling_copies_keeps_the_remote_records_readable(node, stored):
    topic = remote_topic(node)
    before = stored()
    assert topic.alter({"remote.log.copy.disable": "true", "local.retention.bytes": -2})[0] == 0
    topic.fill(2)
    topic.wait_for(lambda: metric(node, "remotecopylagsegments") >= 2, "the copy lag")
    assert stored() == before
    topic.assert_complete()
    assert topic.alter({"remote.log.copy.disable": "false", "local.retention.bytes": 1})[0] == 0
    topic.wait_until_remote_only()
    topic.assert_complete()


def test_switching_off_and_on_loses_no_local_record(node, stored):
    topic = remote_topic(node)
    local_start = topic.offset(EARLIEST_LOCAL)
    assert topic.alter({"local.retention.bytes": -2})[0] == 0
    topic.fill(2)
    topic.wait_until_tiered(local_start + 1)

    assert topic.alter({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})[0] == 0
    topic.wait_for(lambda: not stored(), "the deletion of all remote segments")
    assert topic.offset(EARLIEST) == local_start
    topic.forget_before(local_start)

    assert topic.alter({"remote.storage.enable": "true", "local.retention.bytes": 1})[0] == 0
    topic.wait_until_remote_only()
    topic.assert_complete()


def test_the_copy_quota_can_be_lifted_while_the_broker_runs(tmp_path, stored):
    settings = {**WITH_METRICS, COPY_QUOTA: 1, "remote.log.manager.copy.quota.window.size.seconds": 60}
    node = tiered.single_node(tmp_path, settings=settings).start()
    topic = tiered.Topic(node).create()
    topic.fill(4)
    topic.wait_for(lambda: stored() and metric(node, "remotecopylagsegments") >= 3, "one copy, and the lag")
    assert len(stored()) == 1
    with topic.connect() as connection:
        assert wire.alter_configs(connection, wire.BROKER, "", {COPY_QUOTA: 1 << 30})[0] == 0
    topic.wait_until_remote_only()


def test_a_deleted_metadata_topic_is_written_again(node):
    topic = remote_topic(node)
    with topic.connect() as connection:
        assert wire.delete_topic(connection, METADATA_TOPIC) == 0
    topic.wait_for(lambda: "Wrote the remote segments of events-0 back" in node.output(), "the new catalog")
    node.kill()
    node.start()
    topic.assert_complete()


def test_another_partition_count_stops_the_start(node):
    remote_topic(node, 1)
    node.stop()
    node.overrides[PARTITION_COUNT] = 7
    result = harness.cordwood(*node.command()[1:], check=False)
    assert result.returncode != 0
    assert f"{PARTITION_COUNT}={tiered.METADATA_PARTITIONS}" in result.stderr


@pytest.mark.parametrize("rounds", [2, pytest.param(12, marks=pytest.mark.long)])
def test_kills_during_uploads_lose_nothing_and_leave_no_extra_objects(node, stored, rounds):
    topic = tiered.Topic(node).create()
    for index in range(rounds):
        topic.fill(3)
        topic.wait_until_tiered(topic.offset(LATEST) - 50)
        node.stop() if index % 3 == 1 else node.kill()
        node.start()
    topic.wait_until_remote_only()
    topic.assert_complete()
    topic.wait_for(lambda: len(stored()) == len(set(stored())), "the deletion of abandoned copies")
