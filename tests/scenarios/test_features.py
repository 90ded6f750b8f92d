"""Feature levels: those of new and older directories, UpdateFeatures, and kafka-features."""

import contextlib
import itertools
import re
import shutil
import sys
from pathlib import Path
from types import SimpleNamespace

import harness
import pytest
import wire
from api_comparison import api_versions, assert_same, quorum_changes, share_state, telemetry
from confluent_kafka import ShareConsumer
from record_batch import Batch, with_valid_crc
from wire import error_codes

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
from cordwood import Cluster

OLD_KAFKA = Path(harness.ROOT) / "build/tools/old-kafka"
FAST_HEARTBEATS = {
    "group.share.heartbeat.interval.ms": 100,
    "group.share.min.heartbeat.interval.ms": 100,
    "group.share.assignment.interval.ms": 0,
}
UNSUPPORTED_VERSION = 35
UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE = 1, 2, 3
ELR = "eligible.leader.replicas.version"
DEFAULT_LEVELS = {"metadata.version": 25, "kraft.version": 1, "group.version": 1, "transaction.version": 2}
LEVELS_OF_4_4 = {**DEFAULT_LEVELS, "metadata.version": 33, ELR: 1, "share.version": 2, "streams.version": 1}


def call(broker, api, version, values):
    with wire.Connection(broker.port) as connection:
        return connection.call(api, version, values)


def levels_of(broker):
    response = call(broker, "ApiVersions", 4, {"client_software_name": "test", "client_software_version": "1"})
    return {feature["name"]: feature["max_version_level"] for feature in response["finalized_features"]}


def create_topic_with_a_record(broker, name):
    topics = [{"name": name, "num_partitions": 1, "replication_factor": 1}]
    assert not error_codes(call(broker, "CreateTopics", 7, {"topics": topics, "timeout_ms": 60_000}))
    data = [{"name": name, "partition_data": [{"records": wire.batch([(b"k", b"v")])}]}]
    assert not error_codes(call(broker, "Produce", 9, {"acks": 1, "timeout_ms": 60_000, "topic_data": data}))


def end_offset(broker, topic):
    with wire.Connection(broker.port) as connection:
        return wire.list_offset(connection, topic, 0, -1)[2]


class StaticQuorumKafka(harness.Kafka):
    """Kafka with controller.quorum.voters, which means kraft.version 0."""

    def write_properties(self):
        path = Path(super().write_properties())
        path.write_text(path.read_text().replace("quorum.bootstrap.servers=", "quorum.voters=1@"))
        return str(path)


@pytest.fixture
def oldest_directory(cordwood, tmp_path):
    """oldest_directory(name): a stopped Kafka whose directory has metadata.version 7 and no other feature."""

    def make(name):
        kafka = StaticQuorumKafka(str(tmp_path), [str(tmp_path / name)], name=name)
        options = ["-c", kafka.write_properties(), "-t", "A" * 21 + "Q", "--release-version", "3.3-IV3"]
        cordwood("storage", "format", *options)
        return kafka

    return make


def test_new_directories_and_those_of_3ac6aae_have_transactions_and_consumer_groups(start_broker, tmp_path):
    older = shutil.copytree(Path(harness.ROOT, "tests/golden/cordwood-3ac6aae/data"), tmp_path / "older")
    assert levels_of(start_broker(older)) == DEFAULT_LEVELS
    assert levels_of(start_broker()) == DEFAULT_LEVELS


def test_the_tool_changes_levels_and_they_survive_a_kill(start_broker, cordwood):
    broker = start_broker()

    def features(*arguments):
        return cordwood("features", "--bootstrap-server", broker.address(), *arguments, check=False)

    assert features("disable", "--feature", "group.version", "--dry-run").stdout == "group.version can be disabled.\n"
    assert features("upgrade", "--feature", "share.version=1", "--dry-run").returncode == 0
    assert levels_of(broker) == DEFAULT_LEVELS
    assert features("disable", "--feature", "group.version").returncode == 0
    assert features("downgrade", "--feature", "transaction.version=1").returncode == 0
    broker.kill()
    broker = start_broker()
    assert levels_of(broker) == {"metadata.version": 25, "kraft.version": 1, "transaction.version": 1}
    assert features("upgrade", "--release-version", "4.4").returncode == 0
    assert levels_of(broker) == LEVELS_OF_4_4
    assert features("downgrade", "--release-version", "4.0").returncode == 1
    assert levels_of(broker) == LEVELS_OF_4_4


@pytest.mark.parametrize("snapshot_bytes", [1, 1 << 20])
@pytest.mark.parametrize("then", ["cordwood", pytest.param("kafka", marks=[pytest.mark.kafka, pytest.mark.long])])
def test_the_oldest_directory_upgrades_to_the_newest_release(
    then, snapshot_bytes, oldest_directory, start_broker, cordwood, wait_until
):
    kafka = oldest_directory("data")
    broker = start_broker(settings={"metadata.log.max.record.bytes.between.snapshots": snapshot_bytes})
    assert levels_of(broker) == {"metadata.version": 7}
    create_topic_with_a_record(broker, "before")
    cordwood("features", "--bootstrap-server", broker.address(), "upgrade", "--release-version", "4.4")
    create_topic_with_a_record(broker, "after")
    assert levels_of(broker) == LEVELS_OF_4_4
    partitions = [topic["partitions"][0] for topic in call(broker, "Metadata", 12, {"topics": None})["topics"]]
    assert [(p["leader_id"], p["offline_replicas"]) for p in partitions] == [(1, [])] * 2
    broker.kill()
    with kafka.start() if then == "kafka" else start_broker() as successor:
        assert levels_of(successor) == LEVELS_OF_4_4
        wait_until(lambda: end_offset(successor, "before") == end_offset(successor, "after") == 1, "both records")


def update(*updates, validate_only=False):
    entries = [{"feature": name, "max_version_level": level, "upgrade_type": kind} for name, level, kind in updates]
    return {"feature_updates": entries, "validate_only": validate_only}


def join(broker, kind):
    """Sends the first heartbeat of a share or streams group, and returns whether the feature was enabled for it."""
    call(broker, "FindCoordinator", 4, {"key_type": 0, "coordinator_keys": [kind]})
    request = {"group_id": kind, "member_id": "A" * 21 + "Q", "member_epoch": 0}
    if kind == "share":
        response = call(broker, "ShareGroupHeartbeat", 1, {**request, "subscribed_topic_names": ["t"]})
    else:
        topology = {"epoch": 0, "subtopologies": [{"subtopology_id": "0", "source_topics": ["t"]}]}
        tasks = {"active_tasks": [], "standby_tasks": [], "warmup_tasks": []}
        request |= {"rebalance_timeout_ms": 60_000, "process_id": "p", "topology": topology, **tasks}
        response = call(broker, "StreamsGroupHeartbeat", 0, request)
    return response["error_code"] != UNSUPPORTED_VERSION


def takeover_lines(log):
    return re.findall(r"Raised (\S+) to 1 .* Kafka (\S+) or later can still take", log)


@pytest.mark.parametrize("formatted_by", ["this release", "3ac6aae"])
def test_the_first_use_raises_a_level_once(formatted_by, start_broker, tmp_path):
    if formatted_by == "3ac6aae":
        shutil.copytree(Path(harness.ROOT, "tests/golden/cordwood-3ac6aae/data"), tmp_path / "data")
    broker = start_broker()
    described = call(broker, "ShareGroupDescribe", 1, {"group_ids": ["share"]})
    assert described["groups"][0]["error_code"] != UNSUPPORTED_VERSION
    assert levels_of(broker) == DEFAULT_LEVELS
    assert join(broker, "share") and join(broker, "share")
    assert levels_of(broker) == {**DEFAULT_LEVELS, "share.version": 1}
    assert join(broker, "streams")
    assert takeover_lines(broker.output()) == [("share.version", "4.1"), ("streams.version", "4.2")]
    broker.kill()
    assert levels_of(start_broker()) == {**DEFAULT_LEVELS, "share.version": 1, "streams.version": 1}


def test_a_level_that_the_user_has_set_is_not_raised_again(start_broker):
    # A snapshot leaves out the features at level 0.
    broker = start_broker(settings={"metadata.log.max.record.bytes.between.snapshots": 1})
    assert join(broker, "share")
    disable = update(("share.version", 0, SAFE_DOWNGRADE), ("streams.version", 0, SAFE_DOWNGRADE))
    assert call(broker, "UpdateFeatures", 2, disable)["error_code"] == 0
    assert not join(broker, "share") and not join(broker, "streams")
    broker.kill()
    broker = start_broker()
    assert not join(broker, "share") and not join(broker, "streams")
    assert levels_of(broker) == DEFAULT_LEVELS
    assert call(broker, "UpdateFeatures", 2, update(("streams.version", 1, UPGRADE)))["error_code"] == 0
    assert join(broker, "streams")


def test_a_protocol_that_is_turned_off_raises_nothing(start_broker):
    broker = start_broker(settings={"group.coordinator.rebalance.protocols": "classic,consumer"})
    assert not join(broker, "streams")
    assert levels_of(broker) == DEFAULT_LEVELS


def test_a_directory_from_kafka_storage_keeps_its_levels(oldest_directory, start_broker):
    oldest_directory("data")
    broker = start_broker()
    assert not join(broker, "share") and not join(broker, "streams")
    assert levels_of(broker) == {"metadata.version": 7}


def test_a_directory_from_kafka_4_0_keeps_its_levels(start_broker, tmp_path):
    """Its bootstrap.checkpoint differs from Cordwood's only in the timestamp of the snapshot header."""
    data = shutil.copytree(Path(harness.ROOT, "tests/golden/cordwood-3ac6aae/data"), tmp_path / "data")
    content = (data / "bootstrap.checkpoint").read_bytes()
    end = Batch(content).size
    header = with_valid_crc(content[: end - 10] + bytes(8) + content[end - 2 : end])
    (data / "bootstrap.checkpoint").write_bytes(header + content[end:])
    broker = start_broker()
    assert not join(broker, "share") and not join(broker, "streams")
    assert levels_of(broker) == DEFAULT_LEVELS
    assert "bootstrap.checkpoint" not in broker.output()


def consume_one_shared_record(broker, wait_until):
    """Has librdkafka's share consumer, in the group "queue", accept the one record of a new topic "t"."""
    create_topic_with_a_record(broker, "t")
    configs = [{"name": "share.auto.offset.reset", "config_operation": 0, "value": "earliest"}]
    resources = [{"resource_type": 32, "resource_name": "queue", "configs": configs}]
    assert not error_codes(call(broker, "IncrementalAlterConfigs", 1, {"resources": resources}))
    consumer = ShareConsumer({"bootstrap.servers": broker.address(), "group.id": "queue", "log_level": 0})
    with contextlib.closing(consumer):
        consumer.subscribe(["t"])
        assert [message.value() for message in wait_until(lambda: consumer.poll(0.1), "the record")] == [b"v"]
        consumer.commit_sync()


def share_start_offset(broker):
    response = call(broker, "DescribeShareGroupOffsets", 0, {"groups": [{"group_id": "queue", "topics": None}]})
    return [partition["start_offset"] for topic in response["groups"][0]["topics"] for partition in topic["partitions"]]


def test_a_share_consumer_works_although_it_saw_level_0(start_broker, wait_until):
    broker = start_broker(settings=FAST_HEARTBEATS)
    consume_one_shared_record(broker, wait_until)
    assert levels_of(broker)["share.version"] == 1


@pytest.mark.kafka
@pytest.mark.long
@pytest.mark.parametrize(("kind", "too_old", "oldest"), [("share", "4.0", "4.1"), ("streams", "4.1", "4.2")])
def test_the_log_line_names_the_oldest_kafka_that_takes_over(
    kind, too_old, oldest, start_broker, wait_until, monkeypatch, tmp_path
):
    def kafka_of(release):
        monkeypatch.setenv("CORDWOOD_KAFKA_LIBS", str(OLD_KAFKA / f"{release}.0"))
        directory = shutil.copytree(tmp_path / "data", tmp_path / release)
        return harness.Kafka(str(tmp_path), [str(directory)], name=f"kafka-{release}")

    broker = start_broker(settings=FAST_HEARTBEATS)
    consume_one_shared_record(broker, wait_until)
    if kind == "streams":
        wait_until(lambda: join(broker, kind) and len(call(broker, "ListGroups", 5, {})["groups"]) == 2, "the group")
    (start_offset,) = share_start_offset(broker)
    assert start_offset >= 0
    assert takeover_lines(broker.output())[-1] == (f"{kind}.version", oldest)
    assert broker.stop() == 0
    with kafka_of(too_old) as kafka:
        with pytest.raises(harness.TestFailure):
            kafka.start(seconds=40)
        assert f"{kind}.version" in kafka.output()
    with kafka_of(oldest).start() as kafka:
        wait_until(lambda: kind in [g["group_type"] for g in call(kafka, "ListGroups", 5, {})["groups"]], "the group")
        wait_until(lambda: share_start_offset(kafka) == [start_offset], "the share state")


def test_the_first_use_raises_a_level_in_a_local_cluster(wait_until):
    with Cluster(brokers=2, binary=harness.binary(), timeout=120) as cluster:
        first, second = (SimpleNamespace(port=int(cluster.addresses[n].rpartition(":")[2])) for n in (1, 2))
        assert "share.version" not in levels_of(first)
        assert join(first, "share") and join(second, "share")
        assert levels_of(first)["share.version"] == levels_of(second)["share.version"] == 1
        assert call(first, "UpdateFeatures", 2, update(("streams.version", 0, SAFE_DOWNGRADE)))["error_code"] == 0
        assert not join(second, "streams")
        wait_until(lambda: takeover_lines(cluster.log), "the log line")
        assert takeover_lines(cluster.log) == [("share.version", "4.1")]


def dry_runs():
    """Yields (version, request) for every kind of valid and invalid update."""
    names = ["metadata.version", "kraft.version", "group.version", "transaction.version", ELR, "unknown", ""]
    for name, level, kind in itertools.product(
        [*names, "share.version", "streams.version"], (-1, 0, 1, 2, 3), range(5)
    ):
        yield 2, update((name, level, kind), validate_only=True)
    for level, kind in itertools.product(range(6, 36), (UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE)):
        yield 1, update(("metadata.version", level, kind), validate_only=True)
    for first, second in itertools.product(names, repeat=2):
        yield 1, update((first, 99, UPGRADE), (second, 98, UPGRADE), validate_only=True)
    yield 1, update((ELR, 1, UPGRADE), ("metadata.version", 33, UPGRADE), validate_only=True)
    yield 1, update()
    yield 0, {"feature_updates": [{"feature": "metadata.version", "max_version_level": 7, "allow_downgrade": True}]}


def update_requests():
    yield from dry_runs()
    # Which downgrades are possible depends on the current level.
    for level in range(8, 34):
        yield level % 3, update(("metadata.version", level, UPGRADE))
        yield 2, update(("metadata.version", level - 1, SAFE_DOWNGRADE), validate_only=True)
    yield 1, update(*((name, level, UPGRADE) for name, level in LEVELS_OF_4_4.items()))
    yield from dry_runs()
    yield 2, update(("group.version", 0, SAFE_DOWNGRADE), ("transaction.version", 1, UNSAFE_DOWNGRADE))


@pytest.mark.kafka
@pytest.mark.long
def test_responses_and_levels_are_those_of_kafka(oldest_directory, start_broker, wait_until):
    oldest_directory("data")
    broker = start_broker()
    with oldest_directory("kafka").start() as kafka:
        assert_same(broker.port, kafka.port, api_versions, quorum_changes)
        for version, request in update_requests():
            ours = call(broker, "UpdateFeatures", version, request)
            assert ours == call(kafka, "UpdateFeatures", version, request), (version, request)
            if not request.get("validate_only"):
                wait_until(lambda: levels_of(kafka) == levels_of(broker), f"Kafka to apply {request}")
        defaults = {"resources": [{"resource_type": 4, "resource_name": "", "configuration_keys": None}]}
        assert call(broker, "DescribeConfigs", 4, defaults) == call(kafka, "DescribeConfigs", 4, defaults)
        # These use the same Kafka, because starting another would take longer than they do.
        assert_same(broker.port, kafka.port, api_versions, telemetry, share_state)
