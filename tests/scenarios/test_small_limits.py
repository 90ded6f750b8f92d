"""Real clients of a broker with 5,000 partitions, 256 MiB and 1,024 descriptors, beside clients that overload it.

CORDWOOD_LIMITS_SECONDS sets the duration. The default is ten minutes.
"""

import collections
import os
import random
import socket
import struct
import time

import harness
import pytest
import wire
from confluent_kafka import Producer
from kafka import KafkaConsumer
from overload import (
    BUDGET,
    INSPECTOR,
    MIB,
    UnfinishedRequest,
    batch_of_zeros,
    describe_broker_request,
    http_get,
    memory_used,
    own_memory,
    stalled_reader,
    wide_fetch,
)
from schema_wire import encode_request
from soak.clients import Client

SECONDS = int(os.environ.get("CORDWOOD_LIMITS_SECONDS", "600"))
PARTITIONS = 5000
LIMIT = 256 * MIB
REQUEST_TIMED_OUT = 7


def value_of(key):
    generator = random.Random(key)
    return generator.randbytes(generator.randrange(50, 1500))


class Writer(Client):
    """Keeps the key of each acknowledged record, by partition and offset."""

    def __init__(self, name, port, compression):
        super().__init__(name, port)
        self.producer = Producer({**self.settings, "enable.idempotence": True, "compression.type": compression})
        self.acknowledged, self.errors, self.sent = {}, [], 0

    def delivered(self, error, message):
        if error:
            self.errors.append(error)
        else:
            self.acknowledged[message.partition(), message.offset()] = message.key()
            self.progress += 1

    def step(self):
        for _ in range(20):
            self.sent += 1
            key = f"{self.name}-{self.sent}".encode()
            self.producer.produce("wide", value_of(key), key, on_delivery=self.delivered)
        self.producer.poll(0)

    def close(self):
        assert self.producer.flush(300) == 0
        assert not self.errors


class Reader(Client):
    """Reads all partitions from their start."""

    def __init__(self, name, port):
        super().__init__(name, port)
        self.seen = {}

    def note(self, partition, offset, key, value):
        assert value == value_of(key)
        self.seen[partition, offset] = key
        self.progress += 1


class LibrdkafkaReader(Reader):
    def __init__(self, name, port):
        super().__init__(name, port)
        self.client = self.consumer(name, {"enable.auto.commit": True})
        self.client.subscribe(["wide"])

    def step(self):
        for message in self.client.consume(10_000, 0.1):
            assert not message.error(), message.error()
            self.note(message.partition(), message.offset(), message.key(), message.value())

    def close(self):
        self.client.close()


class SessionReader(Reader):
    """kafka-python uses a fetch session."""

    pause_seconds = 1

    def __init__(self, name, port):
        super().__init__(name, port)
        self.client = KafkaConsumer("wide", bootstrap_servers=f"127.0.0.1:{port}", auto_offset_reset="earliest")

    def step(self):
        for messages in self.client.poll(200, max_records=100_000).values():
            for message in messages:
                self.note(message.partition, message.offset, message.key, message.value)

    def close(self):
        self.client.close()


class LargeBatches(Client):
    pause_seconds = 2
    batch = None

    def step(self):
        self.batch = self.batch or batch_of_zeros(250)
        with wire.Connection(self.port) as connection:
            error, _ = wire.produce(connection, "zeros", 0, self.batch)
            assert error in (0, REQUEST_TIMED_OUT)
            self.progress += error == 0
            assert wire.list_offset(connection, "zeros", 0, 1)[0] == 0


class UnfinishedRequests(Client):
    SIZES = (60 * MIB,) * 8 + (MIB,) * 30 + (60_000,) * 30

    def __init__(self, name, port):
        super().__init__(name, port)
        self.requests = [UnfinishedRequest(port, size) for size in self.SIZES]

    def step(self):
        for index, request in enumerate(self.requests):
            request.push()
            if request.is_closed:
                request.close()
                self.requests[index] = UnfinishedRequest(self.port, self.SIZES[index])
                self.progress += 1

    def close(self):
        for request in self.requests:
            request.close()


class StalledReaders(Client):
    pause_seconds = 0.5

    def __init__(self, name, port):
        super().__init__(name, port)
        self.readers = collections.deque()
        self.requests = [
            encode_request("Fetch", 12, wide_fetch("wide", PARTITIONS, session_epoch=0)),
            encode_request("Fetch", 4, wide_fetch("wide", PARTITIONS)),
            encode_request("Metadata", 12, {"topics": None}) * 40,
            describe_broker_request(200),
        ]

    def step(self):
        self.readers.append(stalled_reader(self.port, self.requests[self.progress % len(self.requests)]))
        self.progress += 1
        if len(self.readers) > 60:
            self.readers.popleft().close()

    def close(self):
        for reader in self.readers:
            reader.close()


class Churn(Client):
    """Its connections end in turn without a request, with a reset, and while a fetch waits."""

    def step(self):
        with wire.Connection(self.port):
            pass
        with wire.Connection(self.port) as connection:
            connection.send("ApiVersions", 0, {})
            connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if self.progress % 4 == 0:
            with wire.Connection(self.port) as connection:
                connection.send("Fetch", 4, wire.fetch_request("idle", 0, 0, max_wait=3_600_000))
        self.progress += 1


def stop(clients):
    for client in clients:
        client.stopping.set()
    for client in clients:
        client.join()
        if client.failure:
            raise client.failure


@pytest.mark.long
@pytest.mark.timeout(SECONDS + 1200)
def test_real_clients_are_served_within_small_limits(release_binary, start_broker, monkeypatch):
    command = harness.Cordwood.command
    monkeypatch.setattr(harness.Cordwood, "command", lambda self: ["prlimit", "--nofile=1024", *command(self)])
    broker = start_broker(settings={**INSPECTOR, BUDGET: LIMIT})
    port, http_port = broker.port, broker.inspector_port()
    with wire.Connection(port, 300) as connection:
        wire.create_topic(connection, "wide", PARTITIONS)
        wire.create_topic(connection, "idle")
        wire.create_topic(connection, "zeros", configs={"cleanup.policy": "compact", "segment.ms": 30_000})
    writers = [Writer("plain", port, "none"), Writer("compressed", port, "zstd")]
    readers = [LibrdkafkaReader("librdkafka", port), SessionReader("kafka-python", port)]
    overload = [kind(kind.__name__, port) for kind in (LargeBatches, UnfinishedRequests, StalledReaders, Churn)]
    clients = writers + readers + overload
    for client in clients:
        client.start()

    peak = slowest_probe = 0
    progress = dict.fromkeys(clients, 0)
    start = time.monotonic()
    # Every client must get further in each third of the run.
    for third in (1, 2, 3):
        while time.monotonic() < start + SECONDS * third / 3 or any(c.progress == progress[c] for c in clients):
            assert not [client.failure for client in clients if client.failure]
            before = time.monotonic()
            http_get(http_port, "/ready")
            slowest_probe = max(slowest_probe, time.monotonic() - before)
            for _ in range(10):
                peak = max(peak, own_memory(broker))
                time.sleep(0.02)
            assert peak < LIMIT
        progress = {client: client.progress for client in clients}
        print({client.name: count for client, count in progress.items()})

    stop(overload + writers)
    acknowledged = writers[0].acknowledged | writers[1].acknowledged
    assert len(acknowledged) == sum(writer.sent for writer in writers)
    harness.wait_until(
        lambda: all(len(reader.seen) >= len(acknowledged) or reader.failure for reader in readers), "the readers", 600
    )
    stop(readers)
    for reader in readers:
        assert reader.seen == acknowledged, reader.name

    def has_recovered():
        used = memory_used(broker)
        return used["requests"] == used["responses"] == used["large_work"] == 0

    harness.wait_until(has_recovered, "the release of all memory", watch=[broker], interval=0.5)
    assert "STORAGE_ERROR" not in "".join(
        line for line in http_get(http_port, "/metrics").splitlines() if not line.endswith(" 0") and line[:1] != "#"
    )
    assert " ERROR " not in broker.output()
    print(f"{len(acknowledged)} records, at most {peak // MIB} MiB; the slowest /ready took {slowest_probe:.2f} s")
