"""The jobs of ../job_driver.py for librdkafka, through confluent-kafka."""

import contextlib
import time
from pathlib import Path

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition


def raise_unless_retried(error):
    """librdkafka reports a failed login only to this callback, and would try again forever."""
    if error.fatal() or error.code() == KafkaError._AUTHENTICATION:
        raise KafkaException(error)


def settings(job):
    common = {
        "bootstrap.servers": job.address,
        "client.id": job.client_id,
        "security.protocol": job.protocol,
        "ssl.ca.location": job.ca,
        "retry.backoff.ms": 20,
        "error_cb": raise_unless_retried,
    }
    if job.key:
        common |= {"ssl.key.location": job.key, "ssl.certificate.location": job.key}
    if job.mechanism == "OAUTHBEARER":
        common |= {
            "sasl.mechanism": job.mechanism,
            "sasl.oauthbearer.method": "oidc",
            "sasl.oauthbearer.token.endpoint.url": job.token_url,
            "sasl.oauthbearer.client.id": job.user,
            "sasl.oauthbearer.client.secret": job.password,
        }
    elif job.mechanism:
        common |= {"sasl.mechanism": job.mechanism, "sasl.username": job.user, "sasl.password": job.password}
    return common


def new_producer(job):
    more = {"message.max.bytes": 16 << 20}
    if job.pause_ms:
        more |= {"batch.num.messages": 1, "enable.idempotence": True}
    if job.transactional_id:
        more["transactional.id"] = job.transactional_id
    return Producer(settings(job) | more)


def new_consumer(job):
    more = {"auto.offset.reset": "earliest", "enable.auto.commit": False, "fetch.wait.max.ms": 20}
    return contextlib.closing(Consumer(settings(job) | more | {"group.id": job.group}))


def send(job, producer, topic, values):
    results = []
    for number, value in enumerate(values, 1):
        producer.produce(topic, value, on_delivery=lambda error, _: results.append(error))
        if number % 10 == 0:
            time.sleep(job.pause_ms / 1000)
    while len(results) < len(values):
        producer.poll(0.05)
    for error in filter(None, results):
        raise KafkaException(error)


def receive(job, consumer):
    consumer.subscribe([job.topic])
    messages = []
    while len(messages) < job.count:
        if (message := consumer.poll(0.05)) is None:
            continue
        if message.error():
            raise KafkaException(message.error())
        messages.append(message)
    return messages


def produce(job):
    send(job, new_producer(job), job.topic, Path(job.file).read_bytes().splitlines())


def consume(job):
    with new_consumer(job) as consumer:
        Path(job.file).write_bytes(b"".join(message.value() + b"\n" for message in receive(job, consumer)))
        consumer.commit(asynchronous=False)


def copy(job):
    producer = new_producer(job)
    producer.init_transactions()
    producer.list_topics(job.target)  # Otherwise librdkafka looks a new topic up only at its next scan, once a second.
    producer.begin_transaction()
    with new_consumer(job) as consumer:
        messages = receive(job, consumer)
        send(job, producer, job.target, [message.value() for message in messages])
        offsets = [TopicPartition(job.topic, 0, messages[-1].offset() + 1)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        producer.commit_transaction()
