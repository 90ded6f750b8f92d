"""Data directories and backups that an earlier Cordwood wrote still open, with every record and all other state."""

import json
import shutil
import uuid
from pathlib import Path

import harness
import pytest
import stored_state
import tiered
import wire
from log_client import Client, Producer
from record_batch import Batch, Record

WRITTEN_BY_3AC6AAE = Path(harness.ROOT) / "tests/golden/cordwood-3ac6aae"
WRITTEN_BY_8EEE61F = Path(harness.ROOT) / "tests/golden/cordwood-8eee61f"
WRITTEN_BY_2B55128 = Path(harness.ROOT) / "tests/golden/cordwood-2b55128"
TOPIC_AUTHORIZATION_FAILED = 29


@pytest.mark.parametrize("way", ["data directory", "whole backup", "topics of the backup"])
def test_files_of_3ac6aae_open(way, cordwood, start_broker, tmp_path):
    expected = json.loads((WRITTEN_BY_3AC6AAE / "expected.json").read_text())
    if way == "data directory":
        shutil.copytree(WRITTEN_BY_3AC6AAE / "data", tmp_path / "data")
    else:
        topics = ["orders", "prices", "events", "--with-groups"] if way == "topics of the backup" else []
        cordwood("backup", "--verify", WRITTEN_BY_3AC6AAE / "backup")
        cordwood("restore", WRITTEN_BY_3AC6AAE / "backup", "data", *topics)
    cordwood("verify", "data")

    broker = start_broker(settings=stored_state.NOTHING_EXPIRES)
    with Client(broker) as client:
        for name, records in expected["records"].items():
            topic, partition = name.split("-")
            served = client.read(topic, int(partition))
            assert [[r.offset, r.key and r.key.decode(), r.value.decode()] for r in served] == records
        assert {group: client.committed(group, "orders") for group in expected["groups"]} == expected["groups"]
        assert client.own_configs("prices")["cleanup.policy"] == "compact"

        old_producer, new_producer = Producer(0), client.new_producer()
        old_producer.sequences["orders", 0] = 8
        assert new_producer.id != old_producer.id
        assert old_producer.send(client, "orders", [(None, b"of the old producer")]) == 8
        assert new_producer.send(client, "orders", [(None, b"of a new producer")]) == 9
    assert broker.stop() == 0

    cut = cordwood("find", "data/events-0/damaged/cut-000001", "--json", check=False).stdout
    assert [json.loads(line)["offset"] for line in cut.splitlines()] == [6, 7]


def check_producers_continue(brokers, stored):
    last = Batch(brokers.fetch("orders", 0, 3)["records"])
    producer = {"producer_id": last.producer_id, "producer_epoch": 0}
    # The broker recognizes the idempotent producer's retry.
    assert brokers.produce("orders", 0, wire.batch([(None, b"again")], base_sequence=3, **producer)) == 3
    assert brokers.produce("orders", 0, wire.batch([(None, b"next")], base_sequence=4, **producer)) == 4

    used = {last.producer_id, *(each["producer_id"] for each in stored["transactions"].values())}
    assert brokers.call("InitProducerId", 4)["producer_id"] > max(used)


def check_open_transaction_commits(brokers, stored):
    states = [each["transaction_state"] for each in stored["transactions"].values()]
    assert states == ["CompleteCommit", "CompleteAbort", "Ongoing"]
    assert stored["partitions"]["payments-0"]["last_stable_offset"] == 4
    assert stored["offsets"]["pipeline"]["orders-0"] == [0, "note"]

    producer = {field: stored["transactions"]["open"][field] for field in ("producer_id", "producer_epoch")}
    brokers.call("EndTxn", 5, transactional_id="open", committed=True, **producer)
    harness.wait_until(lambda: brokers.transaction("open")["transaction_state"] == "CompleteCommit", "the markers")
    payments = brokers.partition("payments", 0)
    assert payments["last_stable_offset"] == 6
    assert payments["aborted_from"] == [2]
    assert [record[3] for record in payments["records"]] == [b"committed", b"aborted", b"open"]
    assert brokers.offsets("pipeline") == {"orders-0": [2, "note"], "orders-1": [3, "note"]}


def check_members_continue(brokers, stored):
    def member(group):
        (described,) = stored["groups"][group]["members"]
        return {"group_id": group, **{key: described[key] for key in ("member_id", "member_epoch") if key in described}}

    brokers.call("Heartbeat", 4, generation_id=1, **member("classic"))
    brokers.call("ConsumerGroupHeartbeat", 1, subscribed_topic_names=None, topic_partitions=None, **member("consumer"))
    brokers.call("ShareGroupHeartbeat", 1, subscribed_topic_names=None, **member("share"))
    unchanged = ["active_tasks", "standby_tasks", "warmup_tasks", "client_tags", "task_offsets", "task_end_offsets"]
    brokers.call("StreamsGroupHeartbeat", 0, **dict.fromkeys(unchanged), **member("streams"))
    # Only the released records are delivered again.
    assert brokers.share_fetch("share-member", uuid.UUID(stored["topics"]["jobs"]["id"])) == [[2, 3, 2], [7, 9, 2]]


def check_whole_state(layout, stored, cordwood, tmp_path):
    data = tmp_path / "data"
    directories = [data] if layout == "single" else [data / f"broker-{number}" for number in (1, 2, 3)]
    for directory in directories:
        cordwood("verify", directory)

    with stored_state.running(tmp_path, layout) as brokers:
        assert brokers.state() == stored
        denied = brokers.try_call("Fetch", 4, **wire.fetch_request("secrets", 0, 0))
        assert wire.error_codes(denied) == {TOPIC_AUTHORIZATION_FAILED}
        check_producers_continue(brokers, stored)
        check_open_transaction_commits(brokers, stored)
        check_members_continue(brokers, stored)
    for directory in directories:
        cordwood("verify", directory)


@pytest.mark.parametrize("layout", stored_state.LAYOUTS)
def test_files_of_8eee61f_open(layout, cordwood, tmp_path):
    shutil.copytree(WRITTEN_BY_8EEE61F / layout, tmp_path / "data")
    check_whole_state(layout, json.loads((WRITTEN_BY_8EEE61F / f"{layout}.json").read_text()), cordwood, tmp_path)


def copy_of_2b55128(name, target):
    """Returns what the files must contain."""
    shutil.copytree(WRITTEN_BY_2B55128 / name, target, dirs_exist_ok=True)
    return json.loads((WRITTEN_BY_2B55128 / f"{name}.json").read_text())


def test_a_cluster_backup_of_2b55128_is_restored(cordwood, tmp_path):
    stored = copy_of_2b55128("cluster-backup", tmp_path / "saved")
    cordwood("backup", "--verify", "saved")
    cordwood("restore", "saved", "data")
    check_whole_state("cluster", stored, cordwood, tmp_path)


@pytest.mark.parametrize("name", stored_state.STORES)
def test_a_tiered_topic_of_2b55128_is_read_continued_and_deleted(name, cordwood, tmp_path):
    stored = copy_of_2b55128(name, tmp_path)
    offsets = {int(timestamp): offset for timestamp, offset in stored["offsets"].items()}
    assert 0 < offsets[tiered.EARLIEST] < offsets[tiered.EARLIEST_LOCAL] < offsets[tiered.LATEST_TIERED]
    store = stored_state.STORES[name](tmp_path / "archive")
    topic = tiered.Topic(tiered.single_node(tmp_path, store=store))
    topic.uncommitted = set(stored["aborted"])
    for offset, (timestamp, key, value) in stored["records"].items():
        topic.written.append(Record(int(offset), key.encode(), value.encode()))
        topic.timestamps[int(offset)] = timestamp

    (tmp_path / "store.properties").write_text("".join(f"{key}={value}\n" for key, value in store.items()))
    cordwood("verify", "data", "--config", "store.properties")
    options = ["--json", "--config", "store.properties", "--from-offset", offsets[tiered.EARLIEST]]
    found = cordwood("find", "data", "events", *options).stdout.splitlines()
    records = {str(r["offset"]): [r["timestamp_ms"], r["key"], r["value"]] for r in map(json.loads, found)}
    assert records == stored["records"]

    with topic.broker.start():
        topic.assert_complete()
        topic.wait_for(lambda: topic.offsets() == offsets, lambda: f"{offsets} instead of {topic.offsets()}")
        assert topic.offset(topic.timestamps[12]) == 12

        topic.change({"local.retention.bytes": 1})
        topic.fill_with_transactions(rounds=1)
        topic.wait_until_remote_only()
        topic.assert_complete()
        topic.delete()
        topic.wait_for(lambda: not tiered.stored_files(tmp_path / "archive", "events"), "the deletion of the objects")


def test_the_unfinished_repairs_of_2b55128_end_with_every_record(cordwood, tmp_path):
    stored = copy_of_2b55128("unfinished-repair", data := tmp_path / "data")
    assert [path.suffix for path in sorted(data.glob("*/*-0/repair.*"))] == [".staging", ".ready", ".install"]
    assert {path.parent.name for path in data.glob("*/*/replica-health")} == {f"{t}-0" for t in stored["partitions"]}
    directories = [data / f"broker-{number}" for number in (1, 2, 3)]
    digests = {each / f"{topic}-0": digest for each in directories for topic, digest in stored["sha256"].items()}

    def incomplete_replicas():
        return [replica for replica, digest in digests.items() if stored_state.log_digest(replica) != digest]

    def isr_sizes():
        topics = brokers.call("Metadata", 12, topics=None)["topics"]
        return {len(wire.only(topic, "partitions")["isr_nodes"]) for topic in topics}

    with stored_state.running(tmp_path, "cluster") as brokers:
        # No client reads yet and the scrubber does not run, so neither can find the faults again.
        harness.wait_until(lambda: not incomplete_replicas(), lambda: f"the repair of {incomplete_replicas()}")
        harness.wait_until(lambda: isr_sizes() == {3}, "full ISRs")
        for topic, partition in stored["partitions"].items():
            assert stored_state.as_json(brokers.partition(topic, 0)) == partition
            assert brokers.produce(topic, 0, wire.batch([(None, b"new")])) == partition["high_watermark"]
    assert list(data.glob("*/*-0/repair.*")) == []
    for directory in directories:
        cordwood("verify", directory)
