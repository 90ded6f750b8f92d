"""Feature levels: those of new and older directories, UpdateFeatures, and kafka-features."""

import contextlib
import itertools
import shutil
from pathlib import Path

import harness
import pytest
import wire
from bulk_requests import BulkConnection, error_codes

UPGRADE, SAFE_DOWNGRADE, UNSAFE_DOWNGRADE = 1, 2, 3
ELR = "eligible.leader.replicas.version"
DEFAULT_LEVELS = {"metadata.version": 25, "kraft.version": 1, "group.version": 1, "transaction.version": 2}
LEVELS_OF_4_4 = {**DEFAULT_LEVELS, "metadata.version": 33, ELR: 1, "share.version": 2, "streams.version": 1}


def call(broker, api, version, values):
    with contextlib.closing(BulkConnection(broker.port)) as connection:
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
    assert "does not support share groups" in features("upgrade", "--feature", "share.version=1").stdout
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


def dry_runs():
    """Yields (version, request) for every kind of valid and invalid update."""
    names = ["metadata.version", "kraft.version", "group.version", "transaction.version", ELR, "unknown", ""]
    for name, level, kind in itertools.product(names, (-1, 0, 1, 2, 3), range(5)):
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
def test_responses_and_levels_are_those_of_kafka(oldest_directory, start_broker, wait_until):
    oldest_directory("data")
    broker = start_broker()
    with oldest_directory("kafka").start() as kafka:
        for version, request in update_requests():
            ours = call(broker, "UpdateFeatures", version, request)
            assert ours == call(kafka, "UpdateFeatures", version, request), (version, request)
            if not request.get("validate_only"):
                wait_until(lambda: levels_of(kafka) == levels_of(broker), f"Kafka to apply {request}")
        defaults = {"resources": [{"resource_type": 4, "resource_name": "", "configuration_keys": None}]}
        assert call(broker, "DescribeConfigs", 4, defaults) == call(kafka, "DescribeConfigs", 4, defaults)
