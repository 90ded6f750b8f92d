"""Tiered topics change hands between Apache Kafka 4.4.0 and Cordwood, and both treat the same directory alike.

Both products get the same server.properties, which names Kafka's LocalTieredStorage.
"""

import copy
import shutil
import struct
import warnings

import harness
import pytest
import tiered
import wire
from cluster import CORDWOOD, KAFKA
from cluster_node import ClusterNode, random_id
from record_batch import crc32c, read_batches
from tiered import EARLIEST, LATEST, MAX_TIMESTAMP, SEGMENT_BYTES, Topic, Transactions

pytestmark = [pytest.mark.kafka, pytest.mark.long]

REQUEST_TIMED_OUT = 7


def combined_node(folder, product):
    """Returns a stopped node that is both broker and controller."""
    folder.mkdir(exist_ok=True)
    node = ClusterNode(folder, 1, product, "127.0.0.1")
    controller = f"127.0.0.1:{harness.free_port()}"
    node.settings |= {
        "process.roles": "broker,controller",
        "listeners": f"PLAINTEXT://{node.address},CONTROLLER://{controller}",
        "advertised.listeners": f"PLAINTEXT://{node.address},CONTROLLER://{controller}",
        "controller.listener.names": "CONTROLLER",
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "controller.quorum.bootstrap.servers": controller,
        # After a kill, Kafka waits this long before it may register again.
        "broker.heartbeat.interval.ms": 500,
        "broker.session.timeout.ms": 4000,
        **tiered.fast_settings(),
        **tiered.directory_store(folder / "archive"),
    }
    return node


def stored_base_offsets(node, topic):
    return [int(path.name[:20]) for path in tiered.stored_files(node.data.parent / "archive", topic.name, ".log")]


def catalog_checksums(topic):
    """Returns the checksums of transaction indexes that the catalog has, by base offset."""
    segments = tiered.remote_segments(topic.broker, topic.name)
    return {each["start_offset"]: each["txn_index_crc"] for each in segments if each["txn_index_crc"] != -1}


def expire_until(topic, end_offset):
    """Has retention.bytes delete the remote segments that end before the offset. No record may be local."""
    segments = tiered.remote_segments(topic.broker, topic.name)
    kept = [each for each in segments if each["end_offset"] >= end_offset]
    assert 0 < len(kept) < len(segments)
    start = kept[0]["start_offset"]
    topic.change({"retention.bytes": sum(each["segment_size_in_bytes"] for each in kept)})
    topic.wait_for(lambda: min(stored_base_offsets(topic.broker, topic)) == start, "the expired objects to be deleted")
    topic.change({"retention.bytes": -1})
    assert topic.offset(EARLIEST) == start
    topic.forget_before(start)


def test_a_tiered_topic_changes_hands_after_stops_and_kills(tmp_path):
    node = combined_node(tmp_path, KAFKA)
    node.format(random_id(), "--standalone")
    node.start()
    properties = node.properties.read_bytes()
    topic = Topic(node).create()
    inherited = Transactions(topic, "inherited")

    def leave_work():
        """Leaves remote records, uploads that may be under way, and an open transaction that holds up the rest."""
        topic.fill_with_transactions()
        topic.wait_until_remote_only()
        uploaded_end = topic.offset(LATEST)
        topic.fill(2)
        inherited.append()
        topic.fill(1)
        return uploaded_end

    handovers = [(node.stop, CORDWOOD), (node.kill, KAFKA), (node.kill, CORDWOOD), (node.stop, KAFKA)]
    for term, (end, successor) in enumerate(handovers):
        uploaded_end = leave_work()
        start = topic.offset(EARLIEST)
        # Kafka must read records that have Cordwood's tagged field.
        assert successor is CORDWOOD or catalog_checksums(topic)
        end()
        node.start(successor)
        assert node.properties.read_bytes() == properties

        assert topic.offset(EARLIEST) == start
        assert topic.read() == topic.written
        assert topic.offset(LATEST, committed=True) == inherited.open_offsets[0]
        inherited.append()
        inherited.end(commit=term in (0, 3))
        topic.fill(1)
        topic.wait_until_remote_only()
        topic.assert_complete()
        first = topic.written[0].offset
        assert topic.offset(topic.timestamps[first]) == first

        # Both kinds of deletion remove segments that the predecessor has uploaded.
        second = tiered.remote_segments(node, topic.name)[1]["start_offset"]
        topic.delete_records(second + 2)
        topic.wait_for(lambda start=second: min(stored_base_offsets(node, topic)) == start, "the deleted records")
        topic.assert_complete()
        expire_until(topic, uploaded_end)
        topic.assert_complete()

    topic.delete()
    topic.wait_for(lambda: not tiered.stored_files(tmp_path / "archive/kafka-tiered-storage"), "an empty archive")


TIERING = {"remote.storage.enable": "true"}
NEW_TOPIC_SETTINGS = [
    TIERING,
    {**TIERING, "cleanup.policy": "compact"},
    {**TIERING, "cleanup.policy": "compact,delete"},
    {**TIERING, "cleanup.policy": ""},
    {**TIERING, "retention.ms": 10, "local.retention.ms": 10},
    {**TIERING, "retention.ms": 10, "local.retention.ms": 11},
    {**TIERING, "retention.ms": 10, "local.retention.ms": -1},
    {**TIERING, "retention.ms": -1, "local.retention.ms": -1},
    {**TIERING, "local.retention.ms": 10**12},
    {**TIERING, "local.retention.ms": -3},
    {**TIERING, "retention.bytes": 10, "local.retention.bytes": 11},
    {**TIERING, "retention.bytes": 10, "local.retention.bytes": -1},
    {"retention.ms": 10, "local.retention.ms": 11},
    {**TIERING, "remote.log.copy.disable": "true"},
    {**TIERING, "remote.log.copy.disable": "true", "local.retention.ms": 5},
    {**TIERING, "remote.log.copy.disable": "true", "local.retention.bytes": 5},
    {**TIERING, "remote.log.copy.disable": "true", "local.retention.ms": 5, "retention.ms": 5},
    {**TIERING, "local.retention.ms": 5, "remote.copy.lag.ms": 5},
    {**TIERING, "local.retention.ms": 5, "remote.copy.lag.ms": 6},
    {**TIERING, "retention.ms": 5, "remote.copy.lag.ms": 6},
    {**TIERING, "local.retention.bytes": 5, "remote.copy.lag.bytes": 6},
    {**TIERING, "remote.copy.lag.bytes": 6},
    {"remote.storage.enable": "maybe"},
]
REJECTED_CHANGES = [
    {"remote.storage.enable": "false"},
    {"remote.storage.enable": None},
    {"cleanup.policy": "compact"},
    {"remote.log.copy.disable": "true"},
    {"retention.bytes": 0},
]
TOPICS = {
    "remote": {},
    "partly": {"local.retention.bytes": 3 * SEGMENT_BYTES // 2},
    "copied": {"local.retention.bytes": None},
    "trimmed": {},
    "paused": {},
    "off": {},
    "deleted": {},
    "lost": {},
    "local": {},
    "empty": {},
}


def sorted_snapshot(data):
    """Kafka writes the producers in the order of a hash table, which also changes the checksum."""
    return data[:2], data[6:10], sorted(struct.iter_unpack("46s", data[10:]))


def uploaded_files(node, topic):
    return {
        (path.parent.name, path.name[:20], path.suffix): (sorted_snapshot if path.suffix == ".snapshot" else bytes)(
            path.read_bytes()
        )
        for path in tiered.stored_files(node.data.parent / "archive/kafka-tiered-storage", topic.name)
    }


def metadata_by_segment(topic):
    """Returns the records of each segment in order, without their random id, their time and Cordwood's checksum."""
    segments = {}
    for record in tiered.metadata_records(topic.broker, topic.name):
        del record["event_timestamp_ms"]
        if record.get("txn_index_empty") is False:
            del record["txn_index_crc"]
        segments.setdefault(record["remote_log_segment_id"].pop("id"), []).append(record)
    return list(segments.values())


def first_batch(topic, offset, committed=False):
    """Returns the response to a fetch of one byte. Kafka also names aborted transactions that do not matter."""

    def attempt():
        result = topic.fetch(offset, committed, max_bytes=1)
        return (result["error_code"] or result["records"] or offset >= result["high_watermark"]) and result

    result = topic.wait_for(attempt, f"a response from {topic.name} at {offset}")
    batches = read_batches(result.pop("records") or b"")
    if aborted := result["aborted_transactions"]:
        result["aborted_transactions"] = [
            each
            for each in aborted
            if each["producer_id"] == batches[0].producer_id and each["first_offset"] <= batches[0].last_offset
        ]
    return result, [batch.data for batch in batches]


def lookup_by_time(topic, time):
    """Kafka occasionally lets a lookup in remote segments time out. A timeout of Cordwood's stays a difference."""
    listed = topic.list_offset(time)
    if listed.error == REQUEST_TIMED_OUT and topic.broker.product == KAFKA:
        warnings.warn(f"retried: Kafka's lookup of {time} in {topic.name} timed out", stacklevel=2)
        return topic.list_offset(time)
    return listed


def positions(topic):
    """Kafka's -3 ignores remote records, so it is left out."""
    listed = {timestamp: topic.list_offset(timestamp) for timestamp in range(-1, -7, -1) if timestamp != MAX_TIMESTAMP}
    offsets = {listed[timestamp].offset + delta for timestamp in (-1, -2, -4) for delta in (-1, 0, 1)}
    return listed, {offset: first_batch(topic, offset) for offset in sorted(offsets)}


def create_response(topic, settings):
    request = wire.create_topics_request(["new"], 1, settings)
    with topic.connect() as connection:
        result = wire.only(connection.call("CreateTopics", 2, request, validate_only=True), "topics")
    return result["error_code"], result["error_message"]


def wait_for_deletions(topic, count):
    def deleted():
        return tiered.remote_segments(topic.broker, topic.name, tiered.DELETE_FINISHED)

    topic.wait_for(lambda: len(deleted()) >= count, f"{count} segments of {topic.name} to be deleted")


def observe(node, topics):
    """Tiers the topics, changes some of them, and returns all that the two products must agree on."""
    for topic in topics.values():
        topic.broker = node
        if topic.name != "local":
            topic.offset(LATEST)
            topic.change(TIERING)
    all_remote = [topics[name] for name in ("remote", "trimmed", "paused", "off", "deleted", "lost")]
    remote, trimmed, paused, off, deleted, lost = all_remote
    for topic in all_remote:
        topic.wait_until_remote_only()
    # Each of these two has three closed segments of 20 records.
    topics["copied"].wait_until_tiered(60)
    topics["partly"].wait_until_tiered(60)
    topics["partly"].wait_until_remote_only(20)

    end = remote.offset(LATEST)
    seen = {
        "uploaded files": uploaded_files(node, remote),
        "metadata of uploads": metadata_by_segment(remote),
        "checksums": catalog_checksums(remote),
        "new topics": {str(each): create_response(remote, each) for each in NEW_TOPIC_SETTINGS},
        "rejected changes": {str(each): remote.alter(each) for each in REJECTED_CHANGES},
        "fetches": {(at, committed): first_batch(remote, at, committed) for at in range(end) for committed in (0, 1)},
        "lookups by time": {
            (name, time): lookup_by_time(topics[name], time)
            for name in ("remote", "partly")
            for time in [0, *list(topics[name].timestamps.values())[::7], 2**62]
        },
        "old versions": {
            (timestamp, version): remote.list_offset(timestamp, version=version)
            for timestamp in (-4, -5, -6, -7)
            for version in range(7, 12)
        },
    }
    with remote.connect() as connection:
        seen["metadata topic"] = connection.own_configs(tiered.METADATA_TOPIC)
    for name in ("remote", "partly", "copied", "local", "empty"):
        seen[f"positions of {name}"] = positions(topics[name])

    trimmed.delete_records(27)
    wait_for_deletions(trimmed, 1)
    seen["DeleteRecords"] = positions(trimmed), lookup_by_time(trimmed, 0), metadata_by_segment(trimmed)

    paused.change({"remote.log.copy.disable": "true", "local.retention.bytes": None})
    paused.fill(2)

    off.change({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
    wait_for_deletions(off, 4)
    seen["switching off"] = positions(off), metadata_by_segment(off), uploaded_files(node, off)

    deleted.delete()
    wait_for_deletions(deleted, 4)
    seen["topic deletion"] = metadata_by_segment(deleted), uploaded_files(node, deleted)

    tiered.stored_files(node.data.parent / "archive", "lost", ".log")[0].unlink()
    seen["missing object"] = first_batch(lost, 0), lookup_by_time(lost, 0), first_batch(lost, 20)
    seen["copying disabled"] = positions(paused), metadata_by_segment(paused)
    paused.assert_complete()
    return seen


@pytest.fixture(scope="module")
def observations(tmp_path_factory):
    """What Kafka and Cordwood each make of a copy of one directory, whose topics are not tiered yet."""
    folder = tmp_path_factory.mktemp("alike")
    writer = combined_node(folder / "writer", CORDWOOD)
    writer.format(random_id(), "--standalone")
    writer.start()
    topics = {name: Topic(writer, name).create({"remote.storage.enable": None, **TOPICS[name]}) for name in TOPICS}
    for name in TOPICS.keys() - {"remote", "empty"}:
        topics[name].fill(3)
    for _ in range(2):
        topics["remote"].fill_with_transactions(1)
        writer.swap(CORDWOOD)  # Each start begins a leader epoch.
    topics["remote"].fill(1)
    writer.stop()

    seen = {}
    for product in (CORDWOOD, KAFKA):
        with combined_node(folder / product, product) as node:
            shutil.copytree(writer.data, node.data)
            node.start()
            own = copy.deepcopy(topics, memo={id(writer): node})
            seen[product] = observe(node, own)
    return seen


@pytest.mark.parametrize(
    "subject",
    [
        "uploaded files",
        "metadata of uploads",
        "metadata topic",
        "new topics",
        "rejected changes",
        "fetches",
        "lookups by time",
        "old versions",
        *(f"positions of {name}" for name in ("remote", "partly", "copied", "local", "empty")),
        "DeleteRecords",
        "copying disabled",
        "switching off",
        "topic deletion",
        "missing object",
    ],
)
def test_both_treat_a_directory_alike(observations, subject):
    assert observations[KAFKA][subject]
    assert observations[CORDWOOD][subject] == observations[KAFKA][subject]


def test_only_cordwood_records_the_checksum_of_each_transaction_index(observations):
    files = observations[KAFKA]["uploaded files"]
    expected = {int(base): crc32c(data) for (_, base, suffix), data in files.items() if suffix == ".txnindex"}
    assert expected
    assert observations[CORDWOOD]["checksums"] == expected
    assert observations[KAFKA]["checksums"] == {}
