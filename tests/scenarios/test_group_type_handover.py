"""Share groups and streams groups with running clients move to Apache Kafka and back, and work in a mixed cluster."""

import contextlib
from types import SimpleNamespace

import harness
import pytest
import share_workers as share
from applications import Child, Node, Progress, compile_java, java_command
from cluster import Cluster
from cluster_load import products
from test_share_consumers import finish, work_a_little
from test_streams import OUTPUT_TOPICS, PARTITIONS, PAYMENT_DELAY, STREAMS_GROUP_SETTINGS, TASKS, Input, reported_tasks

pytestmark = [pytest.mark.kafka, pytest.mark.long, pytest.mark.timeout(3600)]
STREAMS_TOPICS = ["lines", "orders", "payments", *OUTPUT_TOPICS]


def start_application(folder, address):
    compile_java(folder, "StreamsApplication.java")
    command = java_command(folder, "StreamsApplication", address, folder / "state", "only.invalid")
    return Child(folder / "streams.log", command).start()


def process_more(system, source, progress):
    for _ in range(2 * PAYMENT_DELAY):
        source.step()
    system.wait_for(lambda: progress.committed.poll() >= source.output_size(), "the application's output")


def group_types(address):
    with share.connect(address) as connection:
        return sorted(group["group_type"] for group in connection.call("ListGroups", 5)["groups"])


def test_live_groups_move_to_kafka_and_back(tmp_path):
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(Node(tmp_path, {**share.SETTINGS_FOR_FAULTS, **STREAMS_GROUP_SETTINGS}))
        node.create_topic(share.TOPIC, share.PARTITIONS)
        for topic in STREAMS_TOPICS:
            node.create_topic(topic, PARTITIONS)
        cordwood = node.broker
        kafka = stack.enter_context(harness.Kafka(str(tmp_path), overrides=cordwood.overrides))
        kafka.port = cordwood.port

        queue = stack.enter_context(share.Queue(tmp_path, node.address))
        queue.add_worker("java")
        source = Input(node)
        application = stack.enter_context(start_application(tmp_path, node.address))
        progress = stack.enter_context(Progress(node, OUTPUT_TOPICS))
        for successor, stop in [
            (kafka, node.stop),
            (cordwood, kafka.kill),
            (kafka, cordwood.kill),
            (cordwood, node.stop),
        ]:
            process_more(node, source, progress)
            assert group_types(node.address) == ["share", "streams"]
            work_a_little(node, queue)
            stop()
            node.broker = successor.start()

        finish(node, queue)
        process_more(node, source, progress)
        application.stop()
        source.check(node.read(*OUTPUT_TOPICS))


def test_a_streams_group_outlives_each_broker_of_a_mixed_cluster(tmp_path):
    with Cluster(
        tmp_path, products("CCK"), settings=STREAMS_GROUP_SETTINGS | {"default.replication.factor": 3}
    ) as cluster:
        for topic in STREAMS_TOPICS:
            cluster.create_topic(topic, PARTITIONS)
        clients = SimpleNamespace(
            client_settings={"bootstrap.servers": cluster.bootstrap_servers, "log_level": 0},
            partitions=dict.fromkeys(STREAMS_TOPICS, range(PARTITIONS)),
        )
        source = Input(clients)
        with (
            start_application(tmp_path, cluster.bootstrap_servers) as application,
            Progress(clients, OUTPUT_TOPICS) as progress,
        ):
            cluster.wait_for(lambda: reported_tasks(application)[0] == TASKS, "the application to get its tasks")
            for broker in cluster.brokers.values():
                process_more(cluster, source, progress)
                broker.kill()
                process_more(cluster, source, progress)
                broker.start()
                cluster.wait_for_full_isrs()
            source.check(progress.committed.records)
