"""Faults, storage on demand, prepared data and the settings of one broker, through the Python package.

These tests cover what the package adds. The binary's side is in test_faults.py, test_control_api.py and
test_prepared_data.py.
"""

import json
import os
import signal
import sys
from concurrent.futures import ThreadPoolExecutor
from datetime import timedelta
from pathlib import Path

import harness
import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
from cordwood import Broker, BrokerError, Cluster  # noqa: E402

TIMEOUT = harness.TIMEOUT_SECONDS


def new(kind=Broker, topics=None, **options):
    return kind(topics or {"orders": 2}, **{"binary": harness.binary(), "timeout": TIMEOUT, **options})


def produce(broker, topic="orders", partition=0, client_id="test"):
    """Sends one record without retries. Returns its offset, or the name of its error."""
    producer = Producer({"bootstrap.servers": broker.bootstrap_servers, "client.id": client_id, "retries": 0})
    producer.list_topics(topic, timeout=TIMEOUT)
    results = []

    def delivered(error, message):
        results.append(error.name() if error else message.offset())

    producer.produce(topic, key="key", value="value", partition=partition, on_delivery=delivered)
    producer.flush(TIMEOUT)
    return results[0]


def offsets(broker, partition=0):
    with Consumer({"bootstrap.servers": broker.bootstrap_servers, "group.id": "test"}) as consumer:
        return consumer.get_watermark_offsets(TopicPartition("orders", partition), timeout=TIMEOUT)


@pytest.fixture
def broker():
    with new(faults=True) as broker:
        yield broker


def test_every_filter_and_the_count_reach_the_binary(broker):
    options = {"api": "Produce", "topic": "orders", "partition": 0, "client_id": "ada", "broker_id": 1, "count": 2}
    fault = broker.return_error("INVALID_RECORD", **options)
    assert produce(broker, "other", client_id="ada") == 0
    assert produce(broker, partition=1, client_id="ada") == 0
    assert produce(broker, client_id="bob") == 0
    assert fault.hits == 0
    assert [produce(broker, client_id="ada") for _ in range(3)] == ["INVALID_RECORD", "INVALID_RECORD", 1]
    assert fault.hits == 2


@pytest.mark.parametrize(("action", "written"), [("disconnect", 0), ("drop_response", 1)])
def test_only_a_dropped_response_leaves_the_record(broker, action, written):
    fault = getattr(broker, action)(api="Produce")
    assert produce(broker) == "_TRANSPORT"
    assert (fault.hits, offsets(broker)) == (1, (0, written))


def test_an_unlimited_rule_ends_with_its_block_or_when_cleared(broker):
    with pytest.raises(ZeroDivisionError), broker.return_error("INVALID_RECORD", api="Produce", count=None) as fault:
        assert [produce(broker), produce(broker)] == ["INVALID_RECORD"] * 2
        _ = 1 / 0
    assert produce(broker) == 0
    fault.remove()
    cleared = broker.disconnect(api="Produce", count=None)
    broker.clear_faults()
    assert produce(broker) == 1
    assert (fault.hits, cleared.hits) == (2, 0)


def test_a_delay_is_released_while_another_thread_is_blocked(broker, wait_until):
    with ThreadPoolExecutor() as threads:
        with broker.delay(timedelta(hours=1), api="Produce") as gate:
            result = threads.submit(produce, broker)
            wait_until(lambda: gate.hits == 1, "the request")
            assert list(threads.map(lambda _: gate.hits, range(20))) == [1] * 20
            assert offsets(broker) == (0, 0)
        assert result.result(TIMEOUT) == 0


@pytest.mark.parametrize(("delay", "ms"), [(2, 2000), (0.07, 70), (1.001, 1001), (timedelta(minutes=1), 60000)])
def test_a_delay_is_sent_in_milliseconds(broker, delay, ms):
    assert f"delay_ms={ms}," in repr(broker.delay(delay))


@pytest.mark.parametrize("end", ["stop", "kill"])
def test_a_fault_keeps_its_hits_and_never_touches_a_later_run(broker, end):
    with broker.return_error("INVALID_RECORD", api="Produce", count=None) as old:
        produce(broker)
        getattr(broker, end)()
    assert old.hits == 1
    later = broker.start().return_error("INVALID_RECORD", api="Produce", count=None)  # It has the same id.
    old.remove()
    assert [produce(broker), produce(broker)] == ["INVALID_RECORD"] * 2
    assert (old.hits, later.hits) == (1, 2)


def test_the_hits_of_a_crashed_broker_are_unknown(broker, wait_until):
    fault = broker.disconnect()
    assert fault.hits == 0
    os.kill(broker.pid, signal.SIGKILL)
    wait_until(lambda: not broker.running, "the exit")
    broker.start().disconnect()
    with pytest.raises(BrokerError, match="ended before its hits were read"):
        _ = fault.hits


@pytest.mark.parametrize(
    ("call", "error", "message"),
    [
        (lambda broker: broker.return_error("NO_SUCH_ERROR"), BrokerError, "cannot add the fault: .*NO_SUCH_ERROR"),
        (lambda broker: broker.disconnect(api="Prodcue"), BrokerError, "Prodcue"),
        (lambda broker: broker.disconnect(broker_id=9), BrokerError, "broker.* 9"),
        (lambda broker: broker.disconnect(count=0), BrokerError, "count"),
        (lambda broker: broker.disconnect(topic=17), BrokerError, "topic"),
        (lambda broker: broker.disconnect(topics="orders"), TypeError, "topics"),
        (lambda broker: broker.delay(-1), BrokerError, "delay_ms"),
        (lambda broker: broker.delay("1"), TypeError, "seconds"),
        (lambda broker: broker.roll("missing"), BrokerError, "cannot roll topic 'missing': .*missing"),
        (lambda broker: broker.roll("orders/roll?é #%41"), BrokerError, "': .*orders/roll.* #%41"),
        (lambda broker: broker.roll("orders", 2), BrokerError, "partition"),
        (lambda broker: broker.roll(b"orders"), TypeError, "topic must be"),
        (lambda broker: broker.compact("orders"), BrokerError, "cleanup.policy"),
    ],
)
def test_a_bad_call_raises_with_the_reason(broker, call, error, message):
    with pytest.raises(error, match=message):
        call(broker)


def test_a_call_in_the_wrong_state_says_what_to_do():
    broker = new()
    with pytest.raises(BrokerError, match=r"not running.*start\(\)"):
        broker.roll("orders")
    with broker:
        for call in (broker.disconnect, broker.clear_faults):
            with pytest.raises(BrokerError, match="pass faults=True"):
                call()
    with pytest.raises(BrokerError, match="not running"):
        broker.roll("orders")


def test_a_binary_without_the_control_api_fails_only_for_its_calls(tmp_path):
    binary = tmp_path / "old"
    binary.write_text(f"#!/bin/sh\necho '{json.dumps({'bootstrap_servers': '127.0.0.1:1'})}'; exec sleep 600\n")
    binary.chmod(0o755)
    broker = new(binary=binary).start()
    try:
        with pytest.raises(BrokerError, match="too old"):
            broker.roll("orders")
    finally:
        broker.kill()


def test_storage_tasks_take_one_partition_or_all(monkeypatch):
    monkeypatch.setenv("http_proxy", "http://127.0.0.1:1")
    with new(settings={"log.retention.ms": 1, "log.initial.task.delay.ms": 3_600_000}) as broker:
        assert [produce(broker, partition=partition) for partition in (0, 1)] == [0, 0]
        broker.roll("orders", 0)
        assert [len(list(broker.data_dir.glob(f"orders-{partition}/*.log"))) for partition in (0, 1)] == [2, 1]
        broker.apply_retention("orders", partition=0)
        assert (offsets(broker, 0), offsets(broker, 1)) == ((1, 1), (0, 1))
        broker.apply_retention("orders")
        assert offsets(broker, 1) == (1, 1)


@pytest.mark.parametrize("path_type", [str, Path])
def test_each_start_copies_a_relative_from_dir(path_type, tmp_path, monkeypatch):
    with new(data_dir=tmp_path / "my data") as original:
        produce(original)
    monkeypatch.chdir(tmp_path)
    broker = new(from_dir=path_type("my data"))
    monkeypatch.chdir("/")
    for _ in range(2):
        with broker:
            assert produce(broker) == 1
            with pytest.raises(BrokerError, match="from_dir"):
                broker.restart()
            assert broker.running


def test_bad_arguments_raise_with_the_reason(tmp_path):
    with pytest.raises(BrokerError, match="missing"):
        new(from_dir=tmp_path / "missing").start()
    with pytest.raises(BrokerError, match="--from.*--data-dir"):
        new(from_dir=tmp_path, data_dir=tmp_path / "data").start()
    with pytest.raises(BrokerError, match="--broker-override.*4"):
        new(Cluster, broker_settings={4: {"broker.rack": "a"}}).start()
    with pytest.raises(TypeError, match="broker_settings must map broker ids"):
        new(Cluster, broker_settings={"broker.rack": "a"})


def test_a_cluster_takes_rules_for_one_broker_and_rolls_every_replica():
    with new(Cluster, brokers=2, faults=True) as cluster:
        metadata = Producer({"bootstrap.servers": cluster.bootstrap_servers}).list_topics("orders", timeout=TIMEOUT)
        leader = metadata.topics["orders"].partitions[0].leader
        at_follower = cluster.return_error("POLICY_VIOLATION", api="Produce", broker_id=3 - leader)
        at_leader = cluster.return_error("INVALID_RECORD", api="Produce", broker_id=leader)
        assert [produce(cluster), produce(cluster)] == ["INVALID_RECORD", 0]
        cluster.roll("orders")
        assert len(list(cluster.data_dir.glob("broker-*/orders-0/*.log"))) == 4
    assert (at_follower.hits, at_leader.hits) == (0, 1)
