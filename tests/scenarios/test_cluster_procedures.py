"""Runs the procedures of docs/guide/cluster.md under load, with its commands and the files in examples/cluster."""

import os
import re
import shlex
import subprocess
import textwrap
from pathlib import Path

import harness
import pytest
from cluster import TEST_SETTINGS, Cluster
from cluster_load import FEW_CLIENTS, LOAD_SETTINGS, TOPICS, Load, products
from cluster_node import SMALL_JVM, random_id, read_properties

pytestmark = [pytest.mark.kafka, pytest.mark.long, pytest.mark.timeout(1800)]
ROOT = Path(harness.ROOT)
CORDWOOD, KAFKA = products("CK")
BLOCKS = re.findall(r"<!-- test: (.*?) -->\n *```sh\n((?s:.*?)) *```", (ROOT / "docs/guide/cluster.md").read_text())
KAFKA_TOOLS = {
    "kafka-storage.sh": "kafka.tools.StorageTool",
    "kafka-metadata-quorum.sh": "org.apache.kafka.tools.MetadataQuorumCommand",
}
# What an operator changes in the example files.
OWN_SETTINGS = ["node.id", "listeners", "advertised.listeners", "log.dirs", "controller.quorum.bootstrap.servers"]
START_TIMEOUT = "initial.broker.registration.timeout.ms"  # The default is too short for six JVMs on a slow machine.


class Operator:
    """Has a cluster that is configured from the example files but not started, and types the page's commands."""

    def __init__(self, folder, mix):
        self.cluster = Cluster(folder, products(mix), controllers=3)
        for node in self.cluster.nodes:
            self.use_example(node)
        self.bin = folder / "bin"
        self.bin.mkdir()
        (self.bin / "cordwood").symlink_to(harness.binary())
        for name, main in KAFKA_TOOLS.items():
            java = shlex.join([*SMALL_JVM, *harness.QUIET, "-cp", f"{harness.kafka_libs()}/*", main])
            (self.bin / name).write_text(f'#!/bin/sh\nexec {java} "$@"\n')
            (self.bin / name).chmod(0o755)
        self.variables = {"CLUSTER_ID": self.cluster.id, "BROKERS": self.cluster.bootstrap_servers}

    def use_example(self, node):
        role = node.settings["process.roles"]
        own = {key: node.settings[key] for key in OWN_SETTINGS}
        node.settings = {**read_properties(ROOT / f"examples/cluster/{role}.properties"), **own}
        if role == "broker":
            node.settings |= {**LOAD_SETTINGS, "broker.rack": f"rack-{node.id}", "cordwood.inspector.listener": ""}
            node.settings[START_TIMEOUT] = TEST_SETTINGS[START_TIMEOUT]

    def run(self, name, node=None, check=True):
        """Runs the block on the node's machine. Returns its output, or None if it fails and `check` is off."""
        directory = self.cluster.folder / (f"machine-{node.id}" if node else "workstation")
        directory.mkdir(exist_ok=True)
        if node:
            (directory / f"{node.settings['process.roles']}.properties").write_text(node.write_properties().read_text())
        done = subprocess.run(
            ["bash", "-euo", "pipefail", "-c", textwrap.dedent(dict(BLOCKS)[name])],
            cwd=directory,
            env={**os.environ, **self.variables, "PATH": f"{self.bin}:{os.environ['PATH']}"},
            capture_output=True,
            text=True,
            timeout=300,
            check=False,
        )
        assert done.returncode == 0 or not check, f"{name}:\n{done.stdout}{done.stderr}"
        return done.stdout if done.returncode == 0 else None

    def set_up(self):
        controllers = self.cluster.controllers.values()
        self.variables["VOTERS"] = ",".join(f"{node.id}@{node.address}:{random_id()}" for node in controllers)
        for node in controllers:
            self.run("format a controller", node)
        for node in self.cluster.brokers.values():
            self.run("format a broker", node)
        self.cluster.start()
        self.run("require two replicas")

    def roll(self, load, product):
        for broker in self.cluster.brokers.values():
            self.run("wait for the replicas")
            broker.swap(product)
            load.wait_for_progress()
        self.run("wait for the replicas")
        self.run("elect the preferred leaders")
        load.wait_for_progress()


@pytest.fixture
def operator_of(tmp_path):
    operators = []

    def create(mix):
        operators.append(Operator(tmp_path, mix))
        return operators[-1]

    yield create
    for operator in operators:
        operator.cluster.close()


def test_a_kafka_cluster_is_rolled_over_to_cordwood_and_back(operator_of):
    operator = operator_of("KKK")
    operator.set_up()
    with Load(operator.cluster) as load:
        operator.roll(load, CORDWOOD)
        load.run_for()
        operator.roll(load, KAFKA)
        load.check()
    operator.cluster.stop()


def test_a_new_cluster_is_restarted_and_gets_a_new_disk(operator_of):
    operator = operator_of("CCC")
    cluster = operator.cluster
    operator.set_up()
    with Load(cluster) as load:
        operator.roll(load, CORDWOOD)
        for controller in cluster.controllers.values():
            controller.stop()
            controller.start()
        broker = cluster.brokers[2]
        broker.kill()
        broker.data.rename(cluster.folder / "failed-disk")
        broker.data.mkdir()
        operator.run("format a broker", broker)
        broker.start()
        operator.run("wait for the replicas")
        operator.run("elect the preferred leaders")
        load.check()
    cluster.stop()


def hand_over_the_controller_role(operator, single):
    """Steps 2 to 5."""
    cluster = operator.cluster
    meta = read_properties(single.data / "meta.properties")
    temporary = cluster.new_node(single.id, KAFKA)
    cluster.configure(temporary, "controller", "CONTROLLER")
    operator.use_example(temporary)
    new = list(cluster.controllers.values())
    for node in [temporary, *new]:
        node.settings["controller.quorum.bootstrap.servers"] = ",".join(n.address for n in [temporary, *new])
    operator.variables |= {"CLUSTER_ID": meta["cluster.id"], "DIRECTORY_ID": meta["directory.id"]}
    operator.variables |= {"OLD": temporary.address, "NEW": new[0].address}

    def has_only_new_voters():
        voters = re.search("CurrentVoters:.*", operator.run("show the quorum", check=False) or "")
        return voters and sorted(map(int, re.findall(r'"id": (\d+)', voters[0]))) == list(cluster.controllers)

    try:
        temporary.start()
        for node in new:
            operator.run("format a joining controller", node)
            node.start()
            cluster.wait_for(lambda node=node: operator.run("add a controller", node, check=False), f"{node} to join")
        operator.run("remove the old controller")
        cluster.wait_for(has_only_new_voters, "the new quorum")
        temporary.stop()
    finally:
        temporary.close()


def test_a_single_node_grows_into_a_cluster(operator_of):
    operator = operator_of("CCC")
    cluster = operator.cluster
    single, *others = cluster.brokers.values()
    member_settings = single.settings
    kept = ["log.dirs", "listeners", "cordwood.inspector.listener", *LOAD_SETTINGS]
    single.settings = {key: member_settings[key] for key in kept}
    single.start()
    with Load(cluster, FEW_CLIENTS, replicas=[single.id]) as load:
        cluster.wait_for(load.group_offsets, "the first committed offsets")
        single.stop()
        hand_over_the_controller_role(operator, single)
        single.settings = member_settings
        single.start()
        load.wait_for_progress()
        for broker in others:
            operator.run("format a broker", broker)
            broker.start()
        cluster.wait_for_full_isrs()
        operator.run("add replicas")
        load.wait_for(lambda: "Clearing" in operator.run("verify the reassignment"), "the end of the reassignment")
        operator.run("require two replicas")
        operator.run("protect the transaction log")
        partitions = cluster.metadata().partitions
        assert {topic for topic, _ in partitions} == {*TOPICS, "__consumer_offsets", "__transaction_state"}
        assert {frozenset(partition.replicas) for partition in partitions.values()} == {frozenset({1, 2, 3})}
        # The cluster must no longer depend on the node that it grew from.
        single.kill()
        load.wait_for_progress()
        single.start()
        load.check()
    cluster.stop()
