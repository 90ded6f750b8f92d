"""A real client pushes its metrics (KIP-714), and the broker writes them to its log."""

import base64
import re

from api_comparison import connect, subscribe
from confluent_kafka import Producer


def test_librdkafka_pushes_the_subscribed_metrics(start_broker, wait_until):
    broker = start_broker(settings={"cordwood.client.metrics.log": "true"})
    with connect(broker.port) as connection:
        metrics = "org.apache.kafka.producer.connection.creation.total"
        subscribe(connection, "python", metrics=metrics, interval_ms="100", match="client_software_name=confluent.*")
    producer = Producer({"bootstrap.servers": broker.address(), "client.id": "pusher"})
    producer.list_topics(timeout=120)
    line = re.compile(r'Client metrics: instance=\S{22} client.id="pusher" principal="User:ANONYMOUS" .* otlp=(\S+)\n')
    wait_until(lambda: line.search(broker.output()), "a push")
    assert metrics.encode() in base64.b64decode(line.search(broker.output())[1], validate=True)
