"""Clusters under load go through faults. Afterwards the history has no anomaly, and the replicas are identical.

A mix such as "CCK" names the brokers' products. CORDWOOD_FAULT_ROUNDS repeats the faults of each long test.
"""

import contextlib
import functools
import os
import time

import api_comparison
import pytest
import wire
from cluster import Cluster
from cluster_load import ALL_CLIENTS, FEW_CLIENTS, LOAD_SETTINGS, TOPICS, Load, products
from cluster_network import NamespacesUnavailable, Network
from cluster_node import TIMEOUT_SECONDS
from history_clients import PLAIN_TOPIC

pytestmark = [pytest.mark.kafka, pytest.mark.timeout(3600)]
ROUNDS = int(os.environ.get("CORDWOOD_FAULT_ROUNDS", "1"))
CORDWOOD, KAFKA = products("CK")
CRC_POSITION = 17  # A broker changes only the bytes before it.
mixes = pytest.mark.parametrize("mix", ["CCC", "CCK"])


@contextlib.contextmanager
def loaded_cluster(folder, mix, clients=ALL_CLIENTS, **options):
    with Cluster(folder, products(mix), settings=LOAD_SETTINGS, **options) as cluster, Load(cluster, clients) as load:
        yield cluster, load
        load.check()
        cluster.stop()


@pytest.fixture
def network():
    with contextlib.ExitStack() as stack:
        try:
            created = stack.enter_context(Network())
        except NamespacesUnavailable as reason:
            pytest.skip(f"no network namespaces: {reason}")
        yield created


def survive(cluster, load, topics=TOPICS):
    """The remaining brokers must take over while the fault lasts."""
    cluster.wait_for_full_isrs()
    load.wait_for_progress(topics)
    load.run_for()


def recover(cluster, load):
    """The broker that was away leads again afterwards, so its copy of the logs serves the clients."""
    cluster.wait_for_full_isrs()
    cluster.elect_preferred_leaders()
    load.wait_for_progress()


def test_records_survive_a_kill_and_swaps_of_product(tmp_path):
    """Writes only between the faults, so the outcome does not depend on timing. The next test keeps a load running."""
    written = []

    def write_and_check():
        cluster.wait_for_full_isrs()
        for partition in range(3):
            batch = wire.batch([(None, f"{partition}-{len(written)}".encode())], base_timestamp=int(time.time() * 1000))
            written.append((partition, cluster.wait_for(functools.partial(append, partition, batch), "a write")))
        for partition, (offset, batch) in written:
            assert cluster.wait_for(functools.partial(read, partition, offset), "a read").endswith(batch[CRC_POSITION:])

    def append(partition, batch):
        with cluster.connect(cluster.leader("orders", partition).id) as leader:
            error, offset = wire.produce(leader, "orders", partition, batch, acks=-1)
        return (offset, batch) if error == 0 else None

    def read(partition, offset):
        with cluster.connect(cluster.leader("orders", partition).id) as leader:
            return wire.fetch(leader, "orders", partition, offset, max_bytes=1)[2]

    with Cluster(tmp_path, products("CCK")) as cluster:
        cluster.create_topic("orders", partitions=3)
        write_and_check()
        ours, theirs = (api_comparison.api_versions(cluster.brokers[broker_id].port) for broker_id in (1, 3))
        assert ours == theirs, "a member advertises the APIs and features of a Kafka broker"
        cluster.brokers[1].kill()
        write_and_check()
        cluster.brokers[1].start()
        for broker_id, product in [(3, CORDWOOD), (2, KAFKA)]:
            cluster.wait_for_full_isrs()
            cluster.brokers[broker_id].swap(product)
            cluster.elect_preferred_leaders()
            write_and_check()
        cluster.assert_identical_replicas()
        cluster.stop()


@pytest.mark.long
def test_a_mixed_cluster_survives_a_kill_and_swaps_of_product(tmp_path):
    with Cluster(tmp_path, products("CCK"), settings=LOAD_SETTINGS) as cluster, Load(cluster, FEW_CLIENTS) as load:
        cluster.brokers[1].kill()
        cluster.wait_for_full_isrs()
        load.wait_for_progress()
        cluster.brokers[1].start()
        recover(cluster, load)
        for broker_id, product in [(3, CORDWOOD), (2, KAFKA)]:
            cluster.brokers[broker_id].swap(product)
            recover(cluster, load)
        load.check()
        cluster.stop()


@pytest.mark.long
def test_a_restarted_broker_lists_itself_in_its_first_response(tmp_path):
    """Otherwise librdkafka would forget the address of the only broker."""
    with Cluster(tmp_path, products("C")) as cluster:
        broker = cluster.brokers[1]
        broker.stop()
        broker.launch()
        deadline = time.monotonic() + TIMEOUT_SECONDS
        first = None
        while first is None and time.monotonic() < deadline:
            with contextlib.suppress(ConnectionRefusedError):
                first = cluster.metadata(1)
        assert first.brokers == {1}


def kill(cluster, load, broker):
    broker.kill()
    survive(cluster, load)
    broker.start()


def pause(cluster, load, broker):
    broker.pause()
    # Transactions can stall for as long as their clients wait for the frozen broker.
    survive(cluster, load, [PLAIN_TOPIC])
    broker.resume()


def restart(cluster, load, broker):
    broker.stop()
    survive(cluster, load)
    broker.start()


def wipe(cluster, load, broker):
    """The broker returns as early as it can, while the leaders may still remember its old position."""
    broker.kill()
    broker.wipe()
    broker.start()


@pytest.mark.long
@mixes
@pytest.mark.parametrize("fault", [kill, pause, restart, wipe])
def test_each_broker_fails_in_turn(tmp_path, mix, fault):
    with loaded_cluster(tmp_path, mix) as (cluster, load):
        for broker in [*cluster.brokers.values()] * ROUNDS:
            fault(cluster, load, broker)
            recover(cluster, load)


@pytest.mark.long
@mixes
def test_several_brokers_are_killed(tmp_path, mix):
    with loaded_cluster(tmp_path, mix, FEW_CLIENTS) as (cluster, load):
        for victims in [(2, 3), (1, 2, 3)] * ROUNDS:
            for broker_id in victims:
                cluster.brokers[broker_id].kill()
            cluster.wait_for_full_isrs()
            load.run_for()
            cluster.start()
            recover(cluster, load)


@pytest.mark.long
@mixes
def test_the_active_controller_fails(tmp_path, mix):
    with loaded_cluster(tmp_path, mix, controllers=3) as (cluster, load):
        for _ in range(ROUNDS):
            # Only a new active controller can replace the broker that fails at the same time.
            controller = cluster.active_controller()
            controller.kill()
            kill(cluster, load, cluster.brokers[1])
            controller.start()
            recover(cluster, load)

            controller = cluster.active_controller()
            controller.pause()
            restart(cluster, load, cluster.brokers[2])
            controller.resume()
            recover(cluster, load)


@pytest.mark.long
@mixes
def test_clients_keep_working_without_a_controller(tmp_path, mix):
    with loaded_cluster(tmp_path, mix) as (cluster, load):
        controller = cluster.active_controller()
        controller.kill()
        load.run_for(cluster.settings["broker.session.timeout.ms"] / 1000 + 1)
        load.wait_for_progress()
        controller.start()
        cluster.create_topic("afterwards")


@pytest.mark.long
@pytest.mark.parametrize("mix", ["CCCC", "CKCK"])
def test_every_partition_is_reassigned(tmp_path, mix):
    with loaded_cluster(tmp_path, mix) as (cluster, load):
        for emptied in [*cluster.brokers.values()] * ROUNDS:
            ids = [broker_id for broker_id in cluster.brokers if broker_id != emptied.id]
            partitions = sorted(cluster.metadata().partitions)
            cluster.reassign({key: ids[i % 3 :] + ids[: i % 3] for i, key in enumerate(partitions)})
            directories = [emptied.data / f"{topic}-{index}" for topic, index in partitions]
            cluster.wait_for(lambda: not any(d.exists() for d in directories), "the old replicas to go")  # noqa: B023
            recover(cluster, load)


@pytest.mark.long
@mixes
def test_each_broker_is_isolated_in_turn(tmp_path, network, mix):
    with loaded_cluster(tmp_path, mix, network=network) as (cluster, load):
        for broker in [*cluster.brokers.values()] * ROUNDS:
            cluster.isolate(broker)
            cluster.wait_for_full_isrs()
            load.run_for()
            cluster.heal()
            recover(cluster, load)


@pytest.mark.long
@mixes
def test_partial_network_partitions(tmp_path, network, mix):
    with loaded_cluster(tmp_path, mix, network=network, controllers=3) as (cluster, load):
        first, second, third = cluster.brokers.values()
        for _ in range(ROUNDS):
            # A leader that reaches only the controllers shrinks its ISRs to itself, and must stop acknowledging.
            cluster.partition([first], [second, third])
            cluster.wait_for_metadata(lambda view: view.partitions[PLAIN_TOPIC, 0].isr == {1}, "an ISR of one")
            load.run_for()
            cluster.heal()
            recover(cluster, load)

            # A leader that reaches only its followers does not learn that it has been replaced.
            cluster.partition([second], cluster.controllers.values())
            cluster.isolated.add(second.id)
            cluster.wait_for_full_isrs()
            load.run_for()
            cluster.heal()
            recover(cluster, load)

            # A broker stays with the old active controller, on the minority side.
            cluster.isolate(first, cluster.active_controller())
            cluster.wait_for_full_isrs()
            load.run_for()
            cluster.heal()
            recover(cluster, load)


@pytest.mark.long
@pytest.mark.parametrize("mix", ["CCC", "CKK", "KCC"])
def test_an_isolated_leader_acknowledges_nothing_and_truncates_its_log(tmp_path, network, mix):
    def batch(value):
        return wire.batch([(None, value)])

    with Cluster(tmp_path, products(mix), network=network) as cluster:
        cluster.create_topic("orders")
        with cluster.connect(1) as old_leader:
            old_leader.append("orders", batch(b"before"))
            cluster.isolate(cluster.brokers[1])
            assert wire.produce(old_leader, "orders", 0, batch(b"acks=1"), acks=1) == (0, 1)
            old_leader.send("Produce", 7, wire.produce_request("orders", 0, batch(b"acks=all"), acks=-1))
            cluster.wait_for_full_isrs()
            with cluster.connect(cluster.leader("orders").id) as new_leader:
                assert new_leader.append("orders", batch(b"after")) == 1
            with cluster.connect(1) as consumer:
                assert consumer.values("orders") == [b"before"]
            cluster.heal()
            error, _ = wire.produce_result(old_leader.receive())
            assert error in (6, 7), "expected NOT_LEADER_OR_FOLLOWER or REQUEST_TIMED_OUT"
        cluster.wait_for_full_isrs()
        cluster.assert_identical_replicas()
        cluster.elect_preferred_leaders()
        with cluster.connect(1) as consumer:
            cluster.wait_for(lambda: consumer.end_offset("orders") == 2, "the high watermark")
            assert consumer.values("orders") == [b"before", b"after"]
