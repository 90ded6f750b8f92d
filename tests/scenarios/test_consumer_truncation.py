"""A console consumer checks its position with each new leader, which may lack records that it has read (KIP-320)."""

import contextlib
import re
import signal
import socket
import socketserver
import subprocess
import threading
import time
from pathlib import Path

import harness
import pytest
from cluster import CORDWOOD, KAFKA, Cluster

pytestmark = pytest.mark.kafka
OFFSET_FOR_LEADER_EPOCH = 23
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


def test_a_consumer_sleeps_while_its_partition_has_no_leader(cluster, cordwood):
    cluster.create_topic("single", replicas=[1])
    topic = ["--bootstrap-server", cluster.brokers[3].address, "--topic", "single"]
    cordwood("console-producer", *topic, input="before")
    command = [harness.binary(), "console-consumer", *topic, "--partition=0", "--offset=0", "--timeout-ms=120000"]

    def wakeups():
        return int(re.search(r"\nvoluntary_ctxt_switches:\s+(\d+)", Path(f"/proc/{live.pid}/status").read_text())[1])

    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as live:
        try:
            assert live.stdout.readline() == "before\n"
            cluster.brokers[1].stop()
            began, before = time.monotonic(), wakeups()
            time.sleep(2)
            # It requests metadata ten times per second. A slow machine only lowers the rate.
            assert (wakeups() - before) / (time.monotonic() - began) < 200
            cluster.brokers[1].start()
            cordwood("console-producer", *topic, input="after")
            assert live.stdout.readline() == "after\n"
        finally:
            live.kill()


class EpochRequestDropper(socketserver.StreamRequestHandler):
    """Relays all requests except OffsetForLeaderEpoch."""

    def handle(self):
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.broker_port)) as broker:
            responses = broker.makefile("rb")
            while size := self.rfile.read(4):
                request = self.rfile.read(int.from_bytes(size))
                if int.from_bytes(request[:2]) == OFFSET_FOR_LEADER_EPOCH:
                    self.server.has_dropped.set()
                    continue
                broker.sendall(size + request)
                size = responses.read(4)
                self.wfile.write(size + responses.read(int.from_bytes(size)))


@pytest.fixture
def relay():
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), EpochRequestDropper) as server:
        server.daemon_threads = True
        server.has_dropped = threading.Event()
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        yield server
        server.shutdown()


def test_a_consumer_can_be_stopped_while_the_leader_ignores_its_check(start_broker, cordwood, relay):
    broker = start_broker()
    group = ["--topic=events", "--group=readers"]
    cordwood("console-producer", "--bootstrap-server", broker.address(), "--topic=events", input="a")
    cordwood("console-consumer", "--bootstrap-server", broker.address(), *group, "--from-beginning", "--max-messages=1")
    assert broker.stop() == 0
    # The restart raises the leader epoch.
    address = f"127.0.0.1:{relay.server_address[1]}"
    relay.broker_port = start_broker(settings={"advertised.listeners": f"PLAINTEXT://{address}"}).port

    command = [harness.binary(), "console-consumer", "--bootstrap-server", address, *group]
    with subprocess.Popen([*command, "--command-property=request.timeout.ms=600000"], stderr=subprocess.PIPE) as live:
        try:
            assert relay.has_dropped.wait(60)
            live.terminate()
            assert b"Processed a total of 0 messages" in live.communicate(timeout=60)[1]
        finally:
            live.kill()
