"""Disk faults under Kafka's controller: kind of file and of fault, leader or follower, and running, stopped or killed.

Cordwood must come out of every cell intact. Kafka's outcomes are only printed (pytest -s), and are the source of the
table in tests/differential/differences.md.
"""

import re
import shutil

import harness
import live_files
import pytest
from cluster import CORDWOOD, KAFKA, Cluster
from disk_fault_matrix import CLUSTER_SETTINGS, END, FOLLOWER, HEALTHY, LEADER, NO_FAULT, Cell, Matrix, Outcome, When
from disk_faults import FAULTS, garble
from record_batch import read_batches

pytestmark = [pytest.mark.long, pytest.mark.kafka]

# These take a Kafka broker down with all its partitions, so they cannot share a start with the others.
STOP_KAFKA_AT_START = ["txnindex-garbled", "epochs-garbled", "topicid-garbled"]
STOP_A_RUNNING_KAFKA = ["directory-removed"]
CHECKPOINTS = ["replication-offset-checkpoint", "recovery-point-offset-checkpoint", "log-start-offset-checkpoint"]
# How long Kafka gets to recover. No assertion depends on it.
KAFKA_QUIET_SECONDS = 20


def cells_of(faults, brokers=(LEADER, FOLLOWER)):
    return [Cell(fault, broker) for fault in faults for broker in brokers]


def harmed(outcomes):
    return {topic: str(outcome) for topic, outcome in outcomes.items() if outcome != Outcome.INTACT}


def assert_intact(matrix):
    assert harmed(matrix.observe(harness.TIMEOUT_SECONDS)) == {}


@pytest.mark.parametrize("when", When)
def test_cordwood_repairs_every_fault(when, tmp_path, cordwood):
    with Cluster(tmp_path, [CORDWOOD] * 3, settings=CLUSTER_SETTINGS) as cluster:
        matrix = Matrix(cluster, cells_of(FAULTS))
        matrix.fill()
        matrix.strike(when)
        assert_intact(matrix)

        # A broker may have served from its memory, or from a file that was still open.
        for broker in cluster.brokers.values():
            broker.stop()
        matrix.start(LEADER, HEALTHY, FOLLOWER)
        assert_intact(matrix)
        for broker in cluster.brokers.values():
            broker.stop()
            *findings, _ = cordwood("verify", broker.data, check=False).stdout.splitlines()
            # A start reads and replaces only the snapshots that it needs.
            assert [line for line in findings if not re.search(r"snapshot-garbled-.*\.snapshot: ", line)] == []


@pytest.mark.parametrize("when", When)
def test_kafka_with_the_same_faults(when, tmp_path):
    fatal = STOP_A_RUNNING_KAFKA if when == When.RUNNING else STOP_KAFKA_AT_START
    with Cluster(tmp_path, [KAFKA] * 3, settings=CLUSTER_SETTINGS) as cluster:
        matrix = Matrix(cluster, cells_of([NO_FAULT, *(fault for fault in FAULTS if fault not in fatal)]))
        matrix.fill()
        matrix.strike(when)
        outcomes = matrix.observe(KAFKA_QUIET_SECONDS)
        for topic, outcome in outcomes.items():
            print(f"Kafka, {when}, {topic}: {outcome}")
        # The matrix can tell harm from health.
        assert outcomes["closed-flipped-leader"] != Outcome.INTACT
        matrix.cells = cells_of([NO_FAULT])
        assert_intact(matrix)


def test_cordwood_starts_with_corrupt_checkpoints(tmp_path):
    with Cluster(tmp_path, [CORDWOOD] * 3, settings=CLUSTER_SETTINGS) as cluster:
        matrix = Matrix(cluster, cells_of([NO_FAULT]))
        matrix.fill()
        for broker in (FOLLOWER, HEALTHY, LEADER):
            cluster.brokers[broker].stop()
        for name in CHECKPOINTS:
            garble(cluster.brokers[LEADER].data, name)
            garble(cluster.brokers[FOLLOWER].data, name)
        matrix.start(LEADER)
        matrix.start(HEALTHY, FOLLOWER)
        assert_intact(matrix)


def test_faults_that_stop_kafka(tmp_path):
    def report(fault):
        try:
            broker.start()
            harness.wait_until(lambda: broker.process.poll() is not None, "the exit", KAFKA_QUIET_SECONDS)
        except harness.TestFailure:
            pass  # It has exited before it was ready, or it still runs.
        has_exited = broker.process.poll() is not None
        print(f"Kafka, stopped, {fault}: {'the broker exits' if has_exited else 'the broker runs'}")
        broker.discard()
        shutil.rmtree(broker.data)
        shutil.copytree(tmp_path / "saved", broker.data)

    settings = {**CLUSTER_SETTINGS, "broker.session.timeout.ms": 4000}
    with Cluster(tmp_path, [CORDWOOD, CORDWOOD, KAFKA], settings=settings) as cluster:
        [cell] = cells_of([NO_FAULT], [FOLLOWER])
        matrix, broker = Matrix(cluster, [cell]), cluster.brokers[FOLLOWER]
        matrix.fill()
        broker.stop()
        shutil.copytree(broker.data, tmp_path / "saved")
        for fault in STOP_KAFKA_AT_START:
            FAULTS[fault](matrix.directory(cell, FOLLOWER))
            report(fault)
        for name in CHECKPOINTS:
            garble(broker.data, name)
        report("checkpoints-garbled")

        broker.start()
        assert_intact(matrix)
        shutil.rmtree(matrix.directory(cell, FOLLOWER))
        # The next segment cannot be created.
        for _ in range(2):
            harness.tool("console-producer", "--bootstrap-server", cluster.brokers[LEADER].address, "--topic",
                         cell.topic, stdin="x" * 200 + "\n")  # fmt: skip
        print(f"Kafka, running, directory-removed: the broker exits with {broker.wait_for_exit()}")


@pytest.mark.parametrize("when", [When.RUNNING, When.KILLED], ids=["with a leader", "without a leader"])
def test_cordwood_repairs_from_kafka_replicas(when, tmp_path):
    faults = ["closed-flipped", "closed-zeroed", "first-removed", "active-shortened", "segments-removed"]
    with Cluster(tmp_path, [CORDWOOD, KAFKA, KAFKA], settings=CLUSTER_SETTINGS) as cluster:
        matrix = Matrix(cluster, cells_of(faults, [LEADER]))
        matrix.fill()
        matrix.strike(when)
        assert_intact(matrix)
        assert "closed-flipped-leader-0: copied offsets 7 to 7 from broker" in cluster.brokers[LEADER].output()


def test_cordwood_keeps_what_a_faulty_kafka_leader_makes_it_truncate(tmp_path):
    with Cluster(tmp_path, [KAFKA, CORDWOOD, CORDWOOD], settings=CLUSTER_SETTINGS) as cluster:
        [cell] = cells_of(["active-shortened"], [LEADER])
        matrix = Matrix(cluster, [cell])
        matrix.fill()
        matrix.strike(When.KILLED)

        def kept_by(broker):
            files = live_files.contents(matrix.directory(cell, broker), "damaged/*/*.log*")
            return [batch.data for content in files.values() for batch in read_batches(content)]

        truncated = matrix.committed[cell][END - 2 :]
        cluster.wait_for(lambda: kept_by(HEALTHY) == kept_by(FOLLOWER) == truncated, "the records in damaged/")
