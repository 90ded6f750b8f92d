"""Cordwood and Kafka give the same responses as followers, and as leaders whose follower is frozen."""

import pytest
import wire
from cluster import CORDWOOD, KAFKA, Cluster

pytestmark = [pytest.mark.kafka, pytest.mark.long, pytest.mark.timeout(900)]
CONSUMER, DEBUGGER, STRANGER = -1, -2, 9
REQUEST_TIMED_OUT = 7
RACK_VERSION = 11
# A frozen follower has to stay unfenced and in the ISR.
PATIENT = {"broker.session.timeout.ms": 600_000, "replica.lag.time.max.ms": 600_000}


def produce(connection, topic, sequence, timeout_ms):
    batch = wire.batch([(None, b"value")], producer_id=5000, producer_epoch=0, base_sequence=sequence)
    response = connection.call("Produce", 7, wire.produce_request(topic, 0, batch, acks=-1), timeout_ms=timeout_ms)
    return wire.only(response, "responses", "partition_responses")


def fetch(connection, topic, offset, replica=CONSUMER, epoch=-1, version=RACK_VERSION):
    """Error code, high watermark, last stable offset, log start offset and the size of the records."""
    request = wire.fetch_request(topic, 0, offset, replica_id=replica)
    wire.only(request, "topics", "partitions")["current_leader_epoch"] = epoch
    result = wire.only(connection.call("Fetch", version, request), "responses", "partitions")
    fields = ("error_code", "high_watermark", "last_stable_offset", "log_start_offset")
    return (*(result[field] for field in fields), -1 if result["records"] is None else len(result["records"]))


def list_offset(connection, topic, timestamp, replica):
    topics = [{"name": topic, "partitions": [{"timestamp": timestamp}]}]
    return wire.only(connection.call("ListOffsets", 5, replica_id=replica, topics=topics), "topics", "partitions")


def delete_records(connection, topic, offset, timeout_ms):
    topics = [{"name": topic, "partitions": [{"offset": offset}]}]
    return wire.only(connection.call("DeleteRecords", 1, topics=topics, timeout_ms=timeout_ms), "topics", "partitions")


def describe_producers(connection, topic):
    response = connection.call("DescribeProducers", 0, topics=[{"name": topic, "partition_indexes": [0]}])
    return repr(response).replace(topic, "")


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
    assert first["duplicate"]["error_code"] == REQUEST_TIMED_OUT
    differences = [f"{name}: {first[name]} != {second[name]}" for name in first if first[name] != second[name]]
    assert not differences, "Cordwood leads on the left:\n" + "\n".join(differences)


def test_idempotent_batches_overlap_only_without_a_kafka_replica(tmp_path):
    batches = [wire.batch([(None, b"v")], producer_id=5000, producer_epoch=0, base_sequence=n) for n in range(3)]

    def log_end(topic):
        return list_offset(observer, topic, -1, DEBUGGER)["offset"]

    def send_all(connection, topic, first_end):
        requests = [{**wire.produce_request(topic, 0, batch, acks=-1), "timeout_ms": 600_000} for batch in batches]
        connection.send("Produce", 7, *requests)
        cluster.wait_for(lambda: log_end(topic) >= first_end, f"the batches of {topic}")

    with Cluster(tmp_path, [CORDWOOD, CORDWOOD, KAFKA], settings=PATIENT) as cluster:
        cluster.create_topic("ours", replicas=[1, 2])
        cluster.create_topic("mixed", replicas=[1, 2, 3])
        with cluster.connect(1) as observer, cluster.connect(1) as to_ours, cluster.connect(1) as to_mixed:
            cluster.wait_for(lambda: all(wire.is_served(observer, name, 0) for name in ("ours", "mixed")), "the leader")
            cluster.brokers[2].pause()
            send_all(to_mixed, "mixed", 1)
            send_all(to_ours, "ours", 3)
            mixed_end = log_end("mixed")
            cluster.brokers[2].resume()
            assert mixed_end == 1
            for connection in (to_ours, to_mixed):
                assert [wire.produce_result(connection.receive()) for _ in batches] == [(0, 0), (0, 1), (0, 2)]
