"""Cordwood's kafka-* commands against three Cordwood brokers under a Kafka controller."""

import json
import re
import subprocess
from pathlib import Path

import harness
import live_files
import pytest
from cluster import CORDWOOD, Cluster

pytestmark = [pytest.mark.kafka, pytest.mark.long]
RACK_AWARE = "org.apache.kafka.common.replica.RackAwareReplicaSelector"


@pytest.fixture(scope="module")
def running_cluster(tmp_path_factory):
    cluster = Cluster(
        tmp_path_factory.mktemp("cluster"), [CORDWOOD] * 3, settings={"replica.selector.class": RACK_AWARE}
    )
    for node in cluster.brokers.values():
        node.settings["broker.rack"] = f"rack{node.id}"
    with cluster:
        yield cluster


@pytest.fixture
def cluster(running_cluster):
    running_cluster.start()
    return running_cluster


@pytest.fixture
def run(cluster, cordwood):
    """Runs a command that knows only broker 1, and returns its output."""

    def run(command, *args, **options):
        return cordwood(command, "--bootstrap-server", cluster.brokers[1].address, *args, **options).stdout

    return run


def consume(run, topic, count, *options):
    return run("console-consumer", "--topic", topic, "--from-beginning", "--max-messages", count, *options).split()


def test_a_topic_is_created_used_altered_and_deleted(cluster, run):
    run("topics", "--create", "--topic", "orders", "--partitions", 3, "--replication-factor", 3)
    values = [f"v{index}" for index in range(30)]
    keyed = "".join(f"{value}\t{value}\n" for value in values)
    run("console-producer", "--topic", "orders", "--reader-property", "parse.key=true", input=keyed)
    assert sorted(consume(run, "orders", 30, "--group", "readers")) == sorted(values)
    assert "readers" in run("consumer-groups", "--list")
    assert (
        len(
            re.findall(
                r"readers +orders +\d +(\d+) +\1 +0 ", run("consumer-groups", "--describe", "--group", "readers")
            )
        )
        == 3
    )
    assert sum(int(line.split(":")[2]) for line in run("get-offsets", "--topic", "orders").split()) == 30

    run("topics", "--alter", "--topic", "orders", "--partitions", 4)
    run("configs", "--alter", "--topic", "orders", "--add-config", "retention.ms=123456")
    cluster.wait_for(
        lambda: re.search("PartitionCount: 4.*retention.ms=123456", run("topics", "--describe", "--topic", "orders")),
        "the change",
    )
    run("topics", "--delete", "--topic", "orders")
    cluster.wait_for_metadata(lambda view: ("orders", 0) not in view.partitions, "the deletion")


def test_commands_reach_other_brokers_and_the_controller(cluster, run):
    run("configs", "--alter", "--broker", 3, "--add-config", "log.retention.ms=777777")
    cluster.wait_for(lambda: "log.retention.ms=777777" in run("configs", "--describe", "--broker", 3), "the setting")
    assert "777777" not in run("configs", "--describe", "--broker", 2)
    run("configs", "--alter", "--broker", 3, "--delete-config", "log.retention.ms")
    assert [broker["broker"] for broker in json.loads(run("log-dirs", "--describe").splitlines()[-1])["brokers"]] == [
        1,
        2,
        3,
    ]
    assert re.search(r"LeaderId: +101\n", run("metadata-quorum", "describe", "--status"))
    assert run("metadata-quorum", "describe", "--replication").count("Observer") == 3
    assert "metadata.version" in run("features", "describe")
    assert len(re.findall(r"rack: rack\d", run("broker-api-versions"))) == 3


def test_a_throttled_reassignment_and_a_preferred_election(cluster, run, tmp_path):
    cluster.create_topic("moved", replicas=[1, 2])
    run("console-producer", "--topic", "moved", input="a\nb\n")
    plan = tmp_path / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "moved", "partition": 0, "replicas": [3, 1]}]}))
    run("reassign-partitions", "--execute", "--reassignment-json-file", plan, "--throttle", 1_000_000)
    cluster.wait_for_replicas({("moved", 0): [3, 1]})
    assert "moved-0 is completed" in run("reassign-partitions", "--verify", "--reassignment-json-file", plan)
    cluster.wait_for(
        lambda: "throttled" not in run("configs", "--describe", "--topic", "moved"), "the throttle's removal"
    )
    run("leader-election", "--election-type", "preferred", "--topic", "moved", "--partition", 0)
    cluster.wait_for(lambda: cluster.leader("moved").id == 3, "the preferred leader")
    assert consume(run, "moved", 2, "--partition", 0) == ["a", "b"]


def remote_ports(pid):
    """Returns the ports that a process has IPv4 connections to."""
    descriptors = live_files.open_by(pid)
    rows = [line.split() for line in Path(f"/proc/{pid}/net/tcp").read_text().splitlines()[1:]]
    return {int(row[2].split(":")[1], 16) for row in rows if f"socket:[{row[9]}]" in descriptors}


def test_a_consumer_reads_from_the_follower_in_its_rack(cluster, run):
    cluster.create_topic("racked", replicas=[1, 2, 3])
    run("console-producer", "--topic", "racked", input="a\n")
    command = [harness.binary(), "console-consumer", "--bootstrap-server", cluster.brokers[1].address]
    command += ["--topic", "racked", "--partition", "0", "--offset", "0", "--command-property", "client.rack=rack3"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as consumer:
        try:
            assert consumer.stdout.readline() == "a\n"
            cluster.wait_for(lambda: cluster.brokers[3].port in remote_ports(consumer.pid), "a connection to broker 3")
            run("console-producer", "--topic", "racked", input="b\n")
            assert consumer.stdout.readline() == "b\n"
        finally:
            consumer.kill()


@pytest.mark.parametrize("victim", [1, 2, 3])
def test_clients_outlive_their_bootstrap_broker_leader_and_coordinator(cluster, cordwood, victim):
    topic = f"failover{victim}"
    cluster.create_topic(topic, replicas=[victim, *({1, 2, 3} - {victim})])
    common = ["--bootstrap-server", cluster.brokers[victim].address, "--topic", topic]
    reader = ["console-consumer", *common, "--group", "survivors", "--from-beginning", "--max-messages", "2"]
    with (
        subprocess.Popen([harness.binary(), "console-producer", *common], stdin=subprocess.PIPE, text=True) as producer,
        subprocess.Popen([harness.binary(), *reader], stdout=subprocess.PIPE, text=True) as consumer,
    ):
        try:
            print("before", file=producer.stdin, flush=True)
            assert consumer.stdout.readline() == "before\n"
            cluster.brokers[victim].kill()
            # The other brokers still name the dead one as the leader.
            offsets = cordwood("get-offsets", "--bootstrap-server", cluster.bootstrap_servers, "--topic", topic)
            assert offsets.stdout == f"{topic}:0:1\n"
            producer.communicate("after\n", timeout=120)
            assert consumer.communicate(timeout=120)[0] in ("after\n", "before\n")
            assert (producer.returncode, consumer.returncode) == (0, 0)
        finally:
            producer.kill()
            consumer.kill()
