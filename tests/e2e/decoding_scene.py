"""Avro records and a large JSON value, for the browser test of decoding."""

import json
import struct

import record_batch
import wire

CUSTOMER = [{"name": "id", "type": "int"}, {"name": "city", "type": "string"}]
PAYMENT = {
    "type": "record",
    "name": "Payment",
    "fields": [{"name": "customer", "type": {"type": "record", "name": "Customer", "fields": CUSTOMER}}],
}


def payment(schema_id, customer_id):
    """Avro writes small numbers and lengths as one byte with twice their value."""
    city = "Zürich".encode()
    return struct.pack(">biBB", 0, schema_id, 2 * customer_id, 2 * len(city)) + city


def fill(port):
    """`payments` gets 60 records of ten customers, and then one with an unknown schema."""
    key = {"keytype": "SCHEMA", "subject": "payments-value", "version": 1, "magic": 1}
    schema = {"subject": "payments-value", "version": 1, "id": 1, "schema": json.dumps(PAYMENT), "deleted": False}
    headers = [(b"traceparent", b"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")]
    values = [payment(1, number % 10) for number in range(60)] + [payment(99, 7)]
    topics = {
        "_schemas": [(json.dumps(key).encode(), json.dumps(schema).encode())],
        "payments": [(struct.pack(">q", 2**53 + number), value, 0, headers) for number, value in enumerate(values)],
        "large": [(None, b'{"schema":"' + b"0" * 20_000 + b'","payload":"ada"}')],
    }
    with wire.Connection(port) as connection:
        for topic, records in topics.items():
            wire.create_topic(connection, topic, 1, {"retention.ms": "-1"})
            assert wire.produce(connection, topic, 0, record_batch.batch(records))[0] == 0
