"""The share consumers of real clients: alone, while they and the brokers are killed, beside Kafka and under ACLs."""

import random
import sys
from pathlib import Path

import harness
import pytest
import share_workers as share
from applications import SEED, Node
from cluster import Cluster
from cluster_load import products
from secured_session import AUTHORIZER, GROUP, READ, acl
from share_workers import PARTITIONS, TOPIC, Queue

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
import cordwood as package

LONG = [pytest.mark.long, pytest.mark.timeout(3600)]
RECORDS_PER_STEP = 600


def work_a_little(system, queue):
    """Returns while the workers are busy with new records. `system` is a Node or a Cluster."""
    before = len(queue.values)
    queue.produce(RECORDS_PER_STEP)
    system.wait_for(lambda: len(queue.reports("got")) > before, "the workers to receive new records")


def finish(system, queue):
    queue.produce(RECORDS_PER_STEP)
    system.wait_for(queue.is_drained, "every record to be acknowledged or archived")
    print(f"CORDWOOD_SEED={SEED}: {len(queue.values)} records, {queue.check_after_faults()} delivered again")


@pytest.mark.parametrize("client", ["java", "librdkafka", pytest.param("franz-go", marks=pytest.mark.long)])
def test_records_are_accepted_rejected_released_and_archived(tmp_path, client):
    with Node(tmp_path, share.SETTINGS) as node:
        node.create_topic(TOPIC, PARTITIONS)
        with Queue(tmp_path, node.address) as queue:
            queue.produce(RECORDS_PER_STEP)
            worker = queue.add_worker(client)
            node.wait_for(queue.is_drained, "every record to be finished", [worker])
            queue.check_without_faults()


@pytest.mark.parametrize(
    ("clients", "kills"),
    [(["librdkafka", "librdkafka"], 2), pytest.param(["java", "librdkafka", "franz-go"], 10, marks=LONG)],
)
def test_every_record_is_finished_although_workers_and_the_broker_are_killed(tmp_path, clients, kills):
    with Node(tmp_path, share.SETTINGS_FOR_FAULTS) as node:
        node.create_topic(TOPIC, PARTITIONS)
        with Queue(tmp_path, node.address) as queue:
            victims = [node, *map(queue.add_worker, clients)] * kills
            for victim in random.Random(SEED).sample(victims, len(victims)):
                work_a_little(node, queue)
                victim.kill_and_restart()
            finish(node, queue)


def test_workers_follow_the_leaders_of_a_local_cluster(tmp_path, wait_until):
    with package.Cluster(
        binary=harness.binary(), timeout=120, settings=share.SETTINGS_FOR_FAULTS, topics={TOPIC: PARTITIONS}
    ) as cluster:
        cluster.wait_for = lambda condition, description: wait_until(condition, description, 180)
        with Queue(tmp_path, cluster.bootstrap_servers) as queue:
            queue.add_worker("librdkafka")
            work_a_little(cluster, queue)
            cluster.kill_broker(2)
            finish(cluster, queue)


@pytest.mark.kafka
@pytest.mark.long
@pytest.mark.timeout(3600)
def test_a_mixed_cluster_loses_each_broker_in_turn(tmp_path):
    with Cluster(tmp_path, products("CCK"), settings=share.SETTINGS_FOR_FAULTS) as cluster:
        cluster.create_topic(TOPIC, PARTITIONS)
        with Queue(tmp_path, cluster.bootstrap_servers) as queue:
            for client in ("java", "librdkafka"):
                queue.add_worker(client)
            for broker in cluster.brokers.values():
                work_a_little(cluster, queue)
                broker.kill()
                work_a_little(cluster, queue)
                broker.start()
                cluster.wait_for_full_isrs()
            finish(cluster, queue)


def test_a_worker_needs_to_read_the_group_and_the_topic(tmp_path):
    security = {"authorizer.class.name": AUTHORIZER, "allow.everyone.if.no.acl.found": "true"}
    with Node(tmp_path, {**share.SETTINGS, **security}) as node:
        node.create_topic(TOPIC, PARTITIONS)

        def allow(user):
            with share.connect(node.address) as connection:
                creations = [acl(user, READ, share.GROUP, GROUP), acl(user, READ, TOPIC)]
                results = connection.call("CreateAcls", 3, creations=creations)["results"]
            assert [result["error_code"] for result in results] == [0, 0]

        with Queue(tmp_path, node.address) as queue:
            queue.produce(RECORDS_PER_STEP)
            allow("somebody")
            worker = queue.add_worker("java")
            node.wait_for(lambda: "AuthorizationException" in worker.output(), "the worker to be denied", [worker])
            worker.kill()
            assert queue.reports("got") == {}
            allow("ANONYMOUS")
            worker.start()
            node.wait_for(queue.is_drained, "every record to be finished", [worker])
            queue.check_without_faults()
