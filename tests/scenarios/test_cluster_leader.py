"""Cordwood and Kafka give the same responses as followers, and as leaders whose follower is frozen."""

import struct

import pytest
import wire
from cluster import CORDWOOD, KAFKA, Cluster
from cluster_requests import array, compact_array, compact_string
from log_client import Reader

pytestmark = [pytest.mark.kafka, pytest.mark.long, pytest.mark.timeout(900)]
PRODUCE, FETCH, LIST_OFFSETS, DELETE_RECORDS, DESCRIBE_PRODUCERS = 0, 1, 2, 21, 61
CONSUMER, DEBUGGER, STRANGER = -1, -2, 9
REQUEST_TIMED_OUT = 7
RACK_VERSION = 11
# A frozen follower has to stay unfenced and in the ISR.
PATIENT = {"broker.session.timeout.ms": 600_000, "replica.lag.time.max.ms": 600_000}


def one_partition(topic, fields):
    return array([wire.string(topic) + array([struct.pack(">i", 0) + fields])])


def after_partition_index(response, start):
    reader = Reader(response, start + 4)
    reader.string()
    reader.take(8)
    return reader


def produce(connection, topic, sequence, timeout_ms):
    """Error code, base offset, log append time and log start offset."""
    batch = wire.batch([(None, b"value")], producer_id=5000, producer_epoch=0, base_sequence=sequence)
    body = wire.string(None) + struct.pack(">hi", -1, timeout_ms)
    body += one_partition(topic, struct.pack(">i", len(batch)) + batch)
    return after_partition_index(connection.call(PRODUCE, 7, body), 0).numbers("hqqq")


def fetch(connection, topic, offset, replica=CONSUMER, epoch=-1, version=RACK_VERSION):
    """Error code, high watermark, last stable offset, log start offset and the size of the records."""
    body = struct.pack(">iiiibii", replica, 0, 1, 1 << 20, 0, 0, -1)
    body += one_partition(topic, struct.pack(">iqqi", epoch, offset, -1, 1 << 20)) + array([])
    body += wire.string("") if version >= RACK_VERSION else b""
    reader = after_partition_index(connection.call(FETCH, version, body), 10)
    offsets = reader.numbers("hqqq")
    reader.take(8 if version >= RACK_VERSION else 4)
    return (*offsets, reader.number("i"))


def list_offset(connection, topic, timestamp, replica):
    """Error code, timestamp, offset and leader epoch."""
    body = struct.pack(">ib", replica, 0) + one_partition(topic, struct.pack(">iq", -1, timestamp))
    return after_partition_index(connection.call(LIST_OFFSETS, 5, body), 4).numbers("hqqi")


def delete_records(connection, topic, offset, timeout_ms):
    """Low watermark and error code."""
    body = one_partition(topic, struct.pack(">q", offset)) + struct.pack(">i", timeout_ms)
    return after_partition_index(connection.call(DELETE_RECORDS, 1, body), 4).numbers("qh")


def describe_producers(connection, topic):
    body = compact_array([compact_string(topic) + compact_array([struct.pack(">i", 0)]) + b"\0"])
    return bytes(connection.call(DESCRIBE_PRODUCERS, 0, b"\0" + body + b"\0")).replace(topic.encode(), b"")


def reads(connection, topic):
    responses = {"producers": describe_producers(connection, topic)}
    for replica in (CONSUMER, DEBUGGER, STRANGER):
        for timestamp in (-2, -1, 0):
            responses[f"list {timestamp} as {replica}"] = list_offset(connection, topic, timestamp, replica)
        for offset in range(6):
            responses[f"fetch {offset} as {replica}"] = fetch(connection, topic, offset, replica)
        for epoch in (0, 1):
            responses[f"fetch in epoch {epoch} as {replica}"] = fetch(connection, topic, 1, replica, epoch)
    responses["fetch v10"] = fetch(connection, topic, 1, version=10)
    return responses


def observe(cluster, leader_id, follower_id):
    topic, frozen = f"led-by-{leader_id}", cluster.brokers[follower_id]
    cluster.create_topic(topic, replicas=[leader_id, follower_id], settings={"retention.ms": -1})
    seen = {}
    with cluster.connect(leader_id) as leader, cluster.connect(follower_id) as follower:
        cluster.wait_for(lambda: wire.is_served(leader, topic, 0), "the leader")
        seen["replicated"] = [produce(leader, topic, sequence, 60_000) for sequence in range(3)]
        seen["deleted"] = delete_records(leader, topic, 1, 60_000)
        cluster.wait_for(lambda: fetch(follower, topic, 1)[1] == 3, "the follower's high watermark")
        seen |= {f"follower: {name}": response for name, response in reads(follower, topic).items()}

        frozen.pause()
        seen["unreplicated"] = produce(leader, topic, 3, 200)
        seen["duplicate"] = produce(leader, topic, 3, 200)
        seen["committed duplicate"] = produce(leader, topic, 2, 200)
        seen["gap"] = produce(leader, topic, 9, 200)
        seen["delete above the high watermark"] = delete_records(leader, topic, 4, 200)
        seen["delete without the follower"] = delete_records(leader, topic, 2, 200)
        seen["delete what is deleted"] = delete_records(leader, topic, 0, 200)
        seen |= {f"leader: {name}": response for name, response in reads(leader, topic).items()}
        frozen.resume()
        seen["retry"] = produce(leader, topic, 3, 60_000)
    return seen


def test_both_products_respond_alike(tmp_path):
    with Cluster(tmp_path, [CORDWOOD, KAFKA], settings=PATIENT) as cluster:
        first, second = observe(cluster, 1, 2), observe(cluster, 2, 1)
    assert first["duplicate"][0] == REQUEST_TIMED_OUT
    differences = [f"{name}: {first[name]} != {second[name]}" for name in first if first[name] != second[name]]
    assert not differences, "Cordwood leads on the left:\n" + "\n".join(differences)
