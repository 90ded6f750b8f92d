"""A console consumer notices that an unclean election has replaced records which it has read (KIP-320)."""

import signal
import subprocess

import harness
import pytest
from cluster import CORDWOOD, KAFKA, Cluster

pytestmark = pytest.mark.kafka
KEPT = ["kept0", "kept1"]
LOST = ["lost2", "lost3"]
# The new log is longer than the old one, so the consumers never get OFFSET_OUT_OF_RANGE.
NEW = ["new2", "new3", "new4"]


@pytest.fixture
def cluster(tmp_path):
    with Cluster(tmp_path / "cluster", [CORDWOOD] * 3, settings={"min.insync.replicas": 1}) as running:
        running.create_topic("events", replicas=[1, 2], settings={"unclean.leader.election.enable": "true"})
        yield running


@pytest.mark.parametrize("product", [CORDWOOD, pytest.param(KAFKA, marks=pytest.mark.long)])
def test_consumers_resume_where_the_logs_diverge(cluster, cordwood, product):
    old_leader, new_leader, bystander = cluster.brokers.values()
    topic = ["--bootstrap-server", bystander.address, "--topic", "events"]
    program = {
        CORDWOOD: [harness.binary(), "console-consumer"],
        KAFKA: bystander.java_command("org.apache.kafka.tools.consumer.ConsoleConsumer"),
    }[product]

    def produce(values):
        cordwood("console-producer", *topic, input="\n".join(values))

    def consumer(count, *options):
        return [*program, *topic, "--max-messages", str(count), "--timeout-ms", "120000", *options]

    def consume(group, count, reset):
        command = consumer(count, "--group", group, "--command-property", f"auto.offset.reset={reset}")
        return subprocess.run(command, capture_output=True, text=True, timeout=180, check=True)

    produce(KEPT)
    assert consume("unaffected", 2, "earliest").stdout.split() == KEPT
    cluster.assert_identical_replicas()
    new_leader.stop()
    produce(LOST)
    for group in ("lenient", "strict"):
        assert consume(group, 4, "earliest").stdout.split() == KEPT + LOST

    with subprocess.Popen(consumer(5, "--partition", "0", "--offset", "0"), stdout=subprocess.PIPE, text=True) as live:
        try:
            assert [live.stdout.readline().strip() for _ in range(4)] == KEPT + LOST
            live.send_signal(signal.SIGSTOP)
            old_leader.stop()
            new_leader.start()
            cluster.wait_for(lambda: cluster.leader("events") is new_leader, "the unclean election")
            produce(NEW)
            live.send_signal(signal.SIGCONT)
            assert live.stdout.read().split() == NEW[:1]
        finally:
            live.kill()

    assert consume("unaffected", 3, "none").stdout.split() == NEW
    assert consume("lenient", 3, "latest").stdout.split() == NEW
    strict = consume("strict", 1, "none")
    assert strict.stdout == ""
    assert (
        "org.apache.kafka.clients.consumer.LogTruncationException: Truncated partitions detected with divergent "
        "offsets {events-0=OffsetAndMetadata{offset=2, leaderEpoch=0, metadata=''}}\n"
    ) in strict.stderr
