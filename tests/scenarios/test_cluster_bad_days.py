"""Faults that strike all three replicas, under Kafka's controller, and the time until the partition has a leader again.

Cordwood's results are checked. Those of both products are printed (pytest -s), and are the source of the table in
tests/differential/differences.md.
"""

import time

import harness
import pytest
import wire
from cluster import CORDWOOD, KAFKA, Cluster
from disk_fault_matrix import ABORTED, CLUSTER_SETTINGS, END, FOLLOWER, HEALTHY, LEADER, MARKER, Cell, Matrix
from disk_faults import flip, remove, remove_segment, shorten
from record_batch import read_batches

pytestmark = [pytest.mark.long, pytest.mark.kafka, pytest.mark.parametrize("product", [CORDWOOD, KAFKA])]

# How long Kafka gets to recover. No assertion depends on it.
KAFKA_SECONDS = 10
ALL = [offset for offset in range(END) if offset not in (ABORTED, MARKER)]
OFFLINE = "offline"


def lose_flushed_end(directory, _):
    for offset in (15, 10):
        remove_segment(directory, offset)


def lose_marker(directory, _):
    shorten(directory, MARKER)
    remove(directory, "*.txnindex")


def raise_log_start(directory, broker):
    if broker == LEADER:
        (directory.parent / "log-start-offset-checkpoint").write_text(f"0\n1\n{directory.name[:-2]} 0 12\n")


# Each fault, and the offsets that a read_committed consumer gets from Cordwood afterwards.
FAULTS = {
    "power-cut": (lambda directory, _: shorten(directory, 16), ALL[:-2]),
    "uneven-power-cut": (lambda directory, broker: shorten(directory, 17 if broker == FOLLOWER else 15), ALL[:-1]),
    "active-flipped": (lambda directory, _: flip(directory, 16), [offset for offset in ALL if offset != 16]),
    "closed-flipped": (lambda directory, _: flip(directory, 12), [offset for offset in ALL if offset != 12]),
    "start-raised": (raise_log_start, ALL),
    "flushed-lost": (lose_flushed_end, OFFLINE),
    "flushed-lost-unclean": (lose_flushed_end, ALL[:-8]),
    "marker-lost": (lose_marker, OFFLINE),
}


def committed_offsets(cluster, topic):
    """Returns the offsets that a consumer gets before it reaches the end or is stuck."""
    leader = cluster.metadata().partitions[topic, 0].leader
    if leader < 0:
        return OFFLINE
    offsets = []
    with cluster.connect(leader) as connection:
        offset = wire.list_offset(connection, topic, 0, -2)[2]
        while True:
            request = wire.fetch_request(topic, 0, offset, min_bytes=0, max_bytes=1, isolation_level=1)
            result = wire.only(connection.call("Fetch", 4, request), "responses", "partitions")
            batches = read_batches(result["records"] or b"")
            if not batches or not batches[0].is_intact():
                return offsets
            aborted = [each["producer_id"] for each in result["aborted_transactions"] or []]
            if batches[0].producer_id not in aborted:
                offsets.append(batches[0].base_offset)
            offset = batches[0].last_offset + 1


def observe(cluster, product, expected):
    """Prints each topic's result, and when it was first seen after all brokers were ready."""
    began, results = time.monotonic(), {}

    def has_settled():
        for topic in expected:
            offsets = committed_offsets(cluster, topic)
            if topic not in results or results[topic][0] != offsets:
                results[topic] = offsets, time.monotonic() - began
        if product == KAFKA:
            return time.monotonic() - began > KAFKA_SECONDS
        output = cluster.brokers[LEADER].output()
        offline = [topic for topic, offsets in expected.items() if offsets == OFFLINE]
        is_explained = all(f"{topic}-0 is offline, and no record is deleted" in output for topic in offline)
        return is_explained and {topic: offsets for topic, (offsets, _) in results.items()} == expected

    cluster.wait_for(has_settled, lambda: f"{expected} in place of {results}")
    for topic, (offsets, seconds) in results.items():
        print(f"{product}, {topic}: {offsets} after {seconds:.1f} s")
    return {topic: offsets for topic, (offsets, _) in results.items()}


def kill_all(cluster, *followers):
    for broker in followers:
        cluster.brokers[broker].kill()
    cluster.wait_for_full_isrs()
    cluster.brokers[LEADER].kill()


def test_faults_on_every_replica(product, tmp_path):
    with Cluster(tmp_path, [product] * 3, settings=CLUSTER_SETTINGS) as cluster:
        matrix = Matrix(cluster, [Cell(fault, LEADER) for fault in FAULTS])
        matrix.fill()
        cluster.alter_topic("flushed-lost-unclean-leader", {"unclean.leader.election.enable": "true"})
        kill_all(cluster, FOLLOWER, HEALTHY)
        for cell in matrix.cells:
            for broker in cluster.brokers:
                FAULTS[cell.fault][0](matrix.directory(cell, broker), broker)
        matrix.start(LEADER, HEALTHY, FOLLOWER)
        results = observe(cluster, product, {cell.topic: FAULTS[cell.fault][1] for cell in matrix.cells})
        assert results["power-cut-leader"] == ALL[:-2]


def test_a_crash_after_recover_partition(product, tmp_path):
    def write(count):
        for _ in range(count):
            batch = wire.batch([(None, b"value")])

            def is_written(batch=batch):
                with cluster.connect(cluster.leader("t").id) as connection:
                    return wire.produce(connection, "t", 0, batch)[0] == 0

            cluster.wait_for(is_written, "a write")

    with Cluster(tmp_path, [product] * 3, settings=CLUSTER_SETTINGS) as cluster:
        brokers = cluster.brokers
        cluster.create_topic("t", replicas=[FOLLOWER, HEALTHY, LEADER])
        write(3)
        brokers[LEADER].stop()
        write(9)
        for broker in (HEALTHY, FOLLOWER):
            brokers[broker].stop()
        brokers[LEADER].start()
        harness.cordwood("recover-partition", "--bootstrap-server", brokers[LEADER].address, "--all-offline")
        brokers[HEALTHY].start()
        cluster.wait_for_full_isrs()
        write(3)
        kill_all(cluster, HEALTHY)
        Matrix(cluster, []).start(LEADER, HEALTHY, FOLLOWER)
        assert observe(cluster, product, {"t": list(range(6))}) == {"t": list(range(6))}
