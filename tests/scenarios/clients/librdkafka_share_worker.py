"""A member of a share group. ../share_workers.py describes its arguments and its output."""

import sys
import time

from confluent_kafka import AcknowledgeType, KafkaException, ShareConsumer


def verdict(message):
    if message.value() == b"bad":
        return AcknowledgeType.REJECT
    if message.value() == b"poison" or (message.value() == b"retry" and message.delivery_count() < 2):
        return AcknowledgeType.RELEASE
    return AcknowledgeType.ACCEPT


def report(event, message):
    sys.stdout.write(f"{event} {message.partition()} {message.offset()} {message.delivery_count()}\n")
    sys.stdout.flush()


def work(consumer):
    messages = list(consumer.poll(0.1))
    for message in messages:
        if message.error():
            raise KafkaException(message.error())
        report("got", message)
        consumer.acknowledge(message, verdict(message))
    if not messages:
        return
    confirmed = {partition.partition for partition, error in consumer.commit_sync().items() if error is None}
    for message in messages:
        if message.partition() in confirmed and verdict(message) != AcknowledgeType.RELEASE:
            report("done", message)


def main(address, group, topic):
    consumer = ShareConsumer(
        {
            "bootstrap.servers": address,
            "group.id": group,
            "share.acknowledgement.mode": "explicit",
            "max.poll.records": 20,
            "fetch.wait.max.ms": 100,
            "reconnect.backoff.ms": 20,
            "reconnect.backoff.max.ms": 200,
            "log_level": 0,
        }
    )
    consumer.subscribe([topic])
    while True:
        try:
            work(consumer)
        except KafkaException as error:
            sys.stdout.write(f"error {error}\n")
            sys.stdout.flush()
            time.sleep(0.1)


if __name__ == "__main__":
    main(*sys.argv[1:])
