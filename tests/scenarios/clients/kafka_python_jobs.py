"""The jobs of ../job_driver.py for kafka-python."""

import contextlib
import logging
import time
from pathlib import Path

from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition
from kafka.errors import SaslAuthenticationFailedError
from kafka.net.sasl.oauth import AbstractTokenProvider


class FixedToken(AbstractTokenProvider):
    def __init__(self, jwt):
        self.jwt = jwt

    def token(self):
        return self.jwt


def raise_failed_login(record):
    """While it bootstraps, kafka-python only logs a failed login, and tries again until its timeout."""
    for argument in record.args:
        if isinstance(argument, SaslAuthenticationFailedError):
            raise argument
    return True


logging.getLogger("kafka.net.manager").addFilter(raise_failed_login)


def settings(job):
    return {
        "bootstrap_servers": job.address,
        "client_id": job.client_id,
        "retry_backoff_ms": 20,
        "security_protocol": job.protocol,
        "ssl_cafile": job.ca,
        "ssl_certfile": job.key or None,
        "ssl_keyfile": job.key or None,
        "sasl_mechanism": job.mechanism or None,
        "sasl_plain_username": job.user,
        "sasl_plain_password": job.password,
        "sasl_oauth_token_provider": FixedToken(job.jwt),
        "receive_message_max_bytes": 16 << 20,
    }


def new_producer(job):
    more = {"max_request_size": 16 << 20, "transactional_id": job.transactional_id or None}
    if job.pause_ms:
        more["batch_size"] = 0
    return contextlib.closing(KafkaProducer(**settings(job), **more))


def new_consumer(job):
    more = {"auto_offset_reset": "earliest", "enable_auto_commit": False, "fetch_max_wait_ms": 20}
    more |= {"group_id": job.group, "isolation_level": "read_committed", "fetch_max_bytes": 15 << 20}
    return contextlib.closing(KafkaConsumer(**settings(job), **more))


def send(job, producer, topic, values):
    responses = []
    for value in values:
        responses.append(producer.send(topic, value))
        if len(responses) % 10 == 0:
            time.sleep(job.pause_ms / 1000)
    for response in responses:
        response.get()


def receive(job, consumer):
    consumer.subscribe([job.topic])
    return [next(consumer) for _ in range(job.count)]


def produce(job):
    with new_producer(job) as producer:
        send(job, producer, job.topic, Path(job.file).read_bytes().splitlines())


def consume(job):
    with new_consumer(job) as consumer:
        Path(job.file).write_bytes(b"".join(record.value + b"\n" for record in receive(job, consumer)))
        consumer.commit()


def copy(job):
    with new_producer(job) as producer, new_consumer(job) as consumer:
        producer.init_transactions()
        producer.begin_transaction()
        records = receive(job, consumer)
        send(job, producer, job.target, [record.value for record in records])
        offsets = {TopicPartition(job.topic, 0): OffsetAndMetadata(records[-1].offset + 1, "", -1)}
        producer.send_offsets_to_transaction(offsets, consumer.group_metadata())
        producer.commit_transaction()
