"""Replication throttles and rack-aware consumers beside Kafka brokers, and controllers of older Kafka releases."""

import contextlib
import json
import time
from pathlib import Path

import harness
import live_files
import pytest
import wire
from cluster import Cluster
from cluster_load import LOAD_SETTINGS, Load, products
from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

pytestmark = [pytest.mark.kafka, pytest.mark.long, pytest.mark.timeout(1800)]
OLD_KAFKA = Path(harness.ROOT) / "build/tools/old-kafka"
MIB = 1 << 20


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    selector = {"replica.selector.class": "org.apache.kafka.common.replica.RackAwareReplicaSelector"}
    mixed = Cluster(tmp_path_factory.mktemp("cluster"), products("CCK"), settings=selector)
    for broker in mixed.brokers.values():
        broker.settings["broker.rack"] = f"rack-{broker.id}"
    with mixed:
        yield mixed


@pytest.mark.parametrize(
    ("side", "source", "target"), [("leader", 1, 2), ("leader", 1, 3), ("follower", 1, 2), ("follower", 3, 1)]
)
def test_a_throttle_slows_a_reassignment_until_it_is_removed(cluster, side, source, target):
    topic, rate = f"{side}-{source}-{target}", 100_000
    cluster.create_topic(topic, settings={f"{side}.replication.throttled.replicas": "*"}, replicas=[source])
    batch = wire.batch([(None, bytes(MIB // 8))], base_timestamp=int(time.time() * 1000))
    with cluster.connect(source) as connection:
        for _ in range(30 * 8):
            connection.append(topic, batch)
    throttled = source if side == "leader" else target
    cluster.alter_broker(throttled, {f"{side}.replication.throttled.rate": rate})

    def copied_bytes():
        return sum(live_files.sizes(cluster.brokers[target].data, f"{topic}-0/*.log").values())

    started = time.monotonic()
    cluster.start_reassignment({(topic, 0): [source, target]})
    cluster.wait_for(copied_bytes, "the first copied batch")
    time.sleep(3)
    # The rate is measured over a window of 11 seconds, and the fetch that exceeds it is still served.
    assert copied_bytes() <= rate * (time.monotonic() - started + 11) + 2 * MIB
    cluster.alter_broker(throttled, {f"{side}.replication.throttled.rate": None})
    cluster.wait_for_replicas({(topic, 0): [source, target]})
    cluster.assert_identical_replicas()


@pytest.mark.parametrize(("leader", "nearby"), [(1, 2), (1, 3), (3, 1)])
def test_a_consumer_fetches_from_the_follower_in_its_rack(cluster, leader, nearby):
    topic = f"rack-{leader}-{nearby}"
    cluster.create_topic(topic, replicas=[leader, nearby])
    values, sources = [], []

    def on_statistics(text):
        sources.append(json.loads(text)["topics"].get(topic, {}).get("partitions", {}).get("0", {}).get("broker"))

    def poll():
        while (message := consumer.poll(0)) is not None:
            assert not message.error(), message.error()
            values.append(message.value())
        return values

    settings = {"bootstrap.servers": cluster.bootstrap_servers, "group.id": "unused", "enable.auto.commit": False}
    settings |= {"client.rack": f"rack-{nearby}", "statistics.interval.ms": 100, "stats_cb": on_statistics}
    with contextlib.closing(Consumer(settings)) as consumer, cluster.connect(leader) as producer:
        producer.append(topic, wire.batch([(None, b"first")]))
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        cluster.wait_for(lambda: poll() and nearby in sources, lambda: f"a fetch from {nearby}, not {set(sources)}")
        sources.clear()
        producer.append(topic, wire.batch([(None, b"second")]))
        cluster.wait_for(lambda: len(poll()) >= 2 and sources, "the second record")
    assert values == [b"first", b"second"]
    assert set(sources) == {nearby}


@pytest.mark.parametrize("version", ["4.0.0", "4.1.0", "4.2.0", "4.3.0"])
def test_controllers_of_an_older_release(tmp_path, version):
    """The Kafka broker is of that release too. Each release has its own default feature levels."""
    libs = OLD_KAFKA / version
    assert libs.is_dir(), f"{libs} is missing; ./dev test long fetches it"
    cluster = Cluster(tmp_path, products("CCK"), settings=LOAD_SETTINGS, controller_libs=str(libs))
    for broker in cluster.brokers.values():
        broker.kafka_libs = str(libs)
    with cluster, Load(cluster) as load:
        cluster.active_controller().kill()
        cluster.brokers[1].kill()
        cluster.start()
        for broker_id, product in zip((3, 2), products("CK"), strict=True):
            cluster.brokers[broker_id].swap(product)
            cluster.wait_for_full_isrs()
            cluster.elect_preferred_leaders()
            load.wait_for_progress()
        load.check()
        cluster.stop()
