"""Puts a broker into a state with every kind of transaction and group that the inspector tells apart."""

import contextlib
from collections.abc import Iterator

import harness
import wire
from confluent_kafka import Consumer, Producer, TopicPartition
from record_batch import NOVEMBER_2023_MS

# Verification is off so that a producer can leave a hanging transaction.
SETTINGS = {
    "cordwood.inspector.listener": "127.0.0.1:0",
    "group.initial.rebalance.delay.ms": "0",
    "offsets.topic.num.partitions": "2",
    "transaction.state.log.num.partitions": "2",
    "transaction.partition.verification.enable": "false",
}
OPEN_ID = "../<img src=x onerror=broken=1> 50% + ü?&#"
HANGING_PRODUCER = 9000
TIMEOUT_S = 60


def _leave_hanging_transaction(connection: wire.Connection) -> None:
    """Its record is years old, which makes it a late transaction too."""
    transactional = 0x10
    batch = wire.batch(
        [(None, b"stuck")],
        NOVEMBER_2023_MS,
        attributes=transactional,
        producer_id=HANGING_PRODUCER,
        producer_epoch=0,
        base_sequence=0,
    )
    connection.call("Produce", 7, wire.produce_request("stuck", 0, batch, acks=-1, transactional_id="vanished"))


def _join(address: str, group: str, protocol: str) -> Consumer:
    settings = {"bootstrap.servers": address, "group.id": group, "group.protocol": protocol}
    consumer = Consumer({**settings, "enable.auto.commit": False, "max.poll.interval.ms": 3_600_000})
    consumer.subscribe(["orders"])

    def is_assigned() -> bool:
        consumer.poll(0.05)
        return len(consumer.assignment()) >= 2

    harness.wait_until(is_assigned, f"an assignment in {group}")
    return consumer


def _begin(address: str, transactional_id: str) -> Producer:
    settings = {"bootstrap.servers": address, "transactional.id": transactional_id, "transaction.timeout.ms": 900_000}
    producer = Producer(settings)
    producer.init_transactions(TIMEOUT_S)
    producer.list_topics("payments", TIMEOUT_S)
    producer.begin_transaction()
    producer.produce("payments", b"10", partition=0)
    harness.check_equal(producer.flush(TIMEOUT_S), 0, "records left to send")
    return producer


@contextlib.contextmanager
def play(broker: harness.Cordwood) -> Iterator[Producer]:
    """Yields the producer of OPEN_ID. Until then:

    - `committed` and `aborted` have each ended one transaction in payments-0 (offsets 0 to 3);
    - OPEN_ID has one open at offset 4, which also holds offset 7 of orders-0 for the group `modern`;
    - stuck-0 has a hanging transaction at offset 0;
    - the consumer group `modern` and the classic group `legacy` each have one member with both partitions of `orders`.
    """
    with wire.Connection(broker.port) as connection:
        for topic, partitions in [("orders", 2), ("payments", 1), ("stuck", 1)]:
            wire.create_topic(connection, topic, partitions, {"retention.ms": "-1"})
        _leave_hanging_transaction(connection)
    address = broker.address()
    with (
        contextlib.closing(_join(address, "modern", "consumer")) as modern,
        contextlib.closing(_join(address, "legacy", "classic")) as legacy,
    ):
        legacy.commit(offsets=[TopicPartition("orders", 0, 0), TopicPartition("orders", 1, 0)], asynchronous=False)
        for transactional_id, end in [
            ("committed", Producer.commit_transaction),
            ("aborted", Producer.abort_transaction),
        ]:
            end(_begin(address, transactional_id), TIMEOUT_S)
            _wait_for_marker(broker)
        producer = _begin(address, OPEN_ID)
        offsets = [TopicPartition("orders", 0, 7)]
        producer.send_offsets_to_transaction(offsets, modern.consumer_group_metadata(), TIMEOUT_S)
        yield producer


def _wait_for_marker(broker: harness.Cordwood) -> None:
    """Markers are written after EndTxn has returned. Each transaction takes two offsets of payments-0."""
    with wire.Connection(broker.port) as connection:
        harness.wait_until(lambda: wire.list_offset(connection, "payments", 0, -1)[-1] % 2 == 0, "the marker")
