"""The soak test's load. Each client repeats step() on a thread of its own, and audit() checks what it has written."""

import collections
import contextlib
import itertools
import socket
import struct
import threading
import time
import urllib.request

import wire
from applications import LIBRDKAFKA_SETTINGS, NO_REBOOTSTRAP
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, KafkaException, Producer, TopicPartition
from wire import error_codes

from soak.records import check_partition, check_transactions, transaction_values

TIMEOUT_SECONDS = 120


def now_ms():
    return time.time_ns() // 1_000_000


def create_topic(port, name, partitions, configs):
    with wire.Connection(port) as connection:
        wire.create_topic(connection, name, partitions, configs)


def content(message):
    return message.key(), message.value(), message.timestamp()[1]


class Client(threading.Thread):
    """`progress` counts successes. An exception in step() ends the thread and is kept in `failure`."""

    pause_seconds = 0.05

    def __init__(self, name, port):
        super().__init__(name=name, daemon=True)
        self.port = port
        self.settings = {"bootstrap.servers": f"127.0.0.1:{port}", "client.id": name, **LIBRDKAFKA_SETTINGS}
        self.settings |= NO_REBOOTSTRAP
        self.progress = 0
        self.failure = None
        self.stopping = threading.Event()

    def run(self):
        try:
            while not self.stopping.wait(self.pause_seconds):
                self.step()
            self.close()
        except Exception as failure:
            self.failure = failure

    def step(self):
        raise NotImplementedError

    def audit(self):
        """Runs on the test's thread while the broker is up."""

    def close(self):
        pass

    def consumer(self, group, settings=None):
        defaults = {"group.id": group, "enable.auto.commit": False, "auto.offset.reset": "earliest", "check.crcs": True}
        return Consumer({**self.settings, **defaults, "fetch.error.backoff.ms": 50, **(settings or {})})

    def read_all(self, topic, partitions):
        """Returns the messages of each partition, from its first offset to its last stable one."""
        found, unfinished = [[] for _ in range(partitions)], set(range(partitions))
        deadline = time.monotonic() + TIMEOUT_SECONDS
        with self.consumer("audit", {"enable.partition.eof": True, "fetch.wait.max.ms": 10}) as consumer:
            consumer.assign([TopicPartition(topic, partition, OFFSET_BEGINNING) for partition in unfinished])
            while unfinished:
                assert time.monotonic() < deadline, f"could not read {topic} to its end"
                for message in consumer.consume(10_000, 0.05):
                    if not message.error():
                        found[message.partition()].append(message)
                    elif message.error().code() == KafkaError._PARTITION_EOF:
                        unfinished.discard(message.partition())
        return found

    def committed_offsets(self, group, topic, partitions):
        with self.consumer(group) as consumer:
            asked = [TopicPartition(topic, partition) for partition in range(partitions)]
            return [each.offset for each in consumer.committed(asked, TIMEOUT_SECONDS)]


class StreamWriter(Client):
    def __init__(self, port, stream):
        super().__init__(stream.topic, port)
        create_topic(port, stream.topic, stream.partitions, stream.configs)
        self.stream = stream
        self.sent = 0
        self._acknowledged = [0] * stream.partitions
        # After a kill, a single node recognizes only a producer's last batch as a duplicate, as Kafka does.
        exactly_once = {"enable.idempotence": True, "max.in.flight": 1, "message.timeout.ms": 0}
        self._producer = Producer({**self.settings, **exactly_once, "compression.type": stream.codec})
        self._errors = []

    def _on_delivery(self, error, message):
        expected = self._acknowledged[message.partition()]
        if error or message.offset() not in (expected, None):
            self._errors.append(f"record {expected} of partition {message.partition()}: {error or message.offset()}")
        self._acknowledged[message.partition()] += 1
        self.progress += 1

    def step(self):
        while self.stream.timestamp(self.sent) <= now_ms():
            self.sent += 1
            for partition in range(self.stream.partitions):
                key, value, timestamp = self.stream.record(partition, self.sent - 1)
                self._producer.produce(self.stream.topic, value, key, partition, self._on_delivery, timestamp=timestamp)
        self._producer.poll(0)
        assert not self._errors, self._errors[0]

    def close(self):
        assert self._producer.flush(TIMEOUT_SECONDS) == 0
        assert not self._errors, self._errors[0]

    def audit(self):
        acknowledged = list(self._acknowledged)
        for partition, messages in enumerate(self.read_all(self.stream.topic, self.stream.partitions)):
            found = [(message.offset(), content(message)) for message in messages]
            check_partition(self.stream, partition, found, acknowledged[partition], self.sent, now_ms())


class Group(Client):
    """Follows a stream and commits. Every few seconds a new member joins, and the older of the other two leaves."""

    MEMBER_SECONDS = 5
    pause_seconds = 0.2

    def __init__(self, port, protocol, writer):
        super().__init__(f"{protocol}-group", port)
        self._writer, self._stream = writer, writer.stream
        self._member_settings = {"group.protocol": protocol}
        if protocol == "classic":
            self._member_settings |= {"session.timeout.ms": 6000, "heartbeat.interval.ms": 500}
        self._members = collections.deque()
        self._next_join = 0
        self._next_offsets = [0] * self._stream.partitions
        self._committed = [-1001] * self._stream.partitions  # librdkafka's value for "none"

    def step(self):
        if time.monotonic() >= self._next_join:
            if len(self._members) == 2:
                self._members.popleft().close()
            self._members.append(self.consumer(self.name, self._member_settings))
            self._members[-1].subscribe([self._stream.topic])
            self._next_join = time.monotonic() + self.MEMBER_SECONDS
        for member in self._members:
            messages = [message for message in member.consume(10_000, 0) if not message.error()]
            for message in messages:
                self._check(message)
            if messages:
                self._commit(member)

    def _check(self, message):
        partition, offset = message.partition(), message.offset()
        where = f"{self._stream.topic}-{partition}"
        assert content(message) == self._stream.record(partition, offset), f"{where}: offset {offset} is altered"
        if offset > self._next_offsets[partition]:
            is_expired = self._stream.may_be_deleted(partition, offset - 1, self._writer.sent, now_ms())
            assert is_expired, f"{where}: the group skipped from {self._next_offsets[partition]} to {offset}"
        self._next_offsets[partition] = max(self._next_offsets[partition], offset + 1)

    def _commit(self, member):
        # A commit fails during a rebalance or a restart.
        with contextlib.suppress(KafkaException):
            for result in member.commit(asynchronous=False):
                if result.error is None and result.offset >= 0:
                    self._committed[result.partition] = result.offset
                    self.progress += 1

    def close(self):
        for member in self._members:
            member.close()

    def audit(self):
        acknowledged = list(self._committed)
        stored = self.committed_offsets(self.name, self._stream.topic, self._stream.partitions)
        assert all(map(int.__le__, acknowledged, stored)), f"{self.name} committed {acknowledged}, but has {stored}"


class Transactions(Client):
    """Each transaction writes to all partitions and commits its number as a group's offset. Every fifth aborts."""

    PARTITIONS = 2
    pause_seconds = 0.1

    def __init__(self, port, retention_ms):
        super().__init__("transactions", port)
        create_topic(port, self.name, self.PARTITIONS, {"retention.ms": retention_ms})
        self._retention_ms = retention_ms
        self._numbers = itertools.count(1)
        self._started_ms = {}  # of the transactions that are committed, or whose commit is under way
        self._last_committed = 0
        self._producer = Producer({**self.settings, "transactional.id": self.name, "max.in.flight": 1})
        self._retry(self._producer.init_transactions)
        with self.consumer(self.name) as consumer:
            self._group = consumer.consumer_group_metadata()

    @staticmethod
    def _retry(call, *arguments):
        while True:
            try:
                return call(*arguments)
            except KafkaException as exception:
                if not exception.args[0].retriable():
                    raise

    def step(self):
        number, started_ms = next(self._numbers), now_ms()
        self._producer.begin_transaction()
        try:
            for partition, value in itertools.product(range(self.PARTITIONS), transaction_values(number)):
                self._producer.produce(self.name, value, partition=partition)
            offsets = [TopicPartition(self.name, 0, number)]
            self._retry(self._producer.send_offsets_to_transaction, offsets, self._group)
            if number % 5 != 0:
                self._started_ms[number] = started_ms
                self._retry(self._producer.commit_transaction)
                self._last_committed = number
                self.progress += 1
                return
            self._producer.flush(TIMEOUT_SECONDS)
        except KafkaException as exception:
            if not exception.args[0].txn_requires_abort():
                raise
            self._started_ms.pop(number, None)
        self._retry(self._producer.abort_transaction)

    def audit(self):
        # A commit is acknowledged before its markers are written. The transaction after it has waited for them.
        last_committed = self._last_committed
        [offset] = self.committed_offsets(self.name, self.name, 1)
        assert offset >= last_committed and offset in self._started_ms, f"the offset of {last_committed} is {offset}"
        partitions = self.read_all(self.name, self.PARTITIONS)
        committed, oldest_ms = dict(self._started_ms), now_ms() - self._retention_ms
        required = [number for number, ms in committed.items() if ms > oldest_ms and number < last_committed]
        for partition, messages in enumerate(partitions):
            found = [message.value() for message in messages]
            check_transactions(f"{self.name}-{partition}", found, list(committed), required)


class Churn(Client):
    """Short-lived connections, each with a new client id, that leave behind state for the broker to expire."""

    def __init__(self, port, http_port, retention_ms):
        super().__init__("churn", port)
        create_topic(port, self.name, 2, {"retention.ms": retention_ms})
        self._http_port = http_port
        self._numbers = itertools.count()
        self._visits = [
            self._send_half_a_request,
            self._abandon_waiting_fetch,
            self._produce_with_new_producer_id,
            self._commit_for_new_group,
            self._use_new_transactional_id,
            self._abandon_large_response,
            self._request_unknown_topic,
        ]
        self.successes = collections.Counter({visit.__name__: 0 for visit in self._visits})

    def step(self):
        number = next(self._numbers)
        # These fail while the broker restarts. audit() makes sure that none fails always.
        with contextlib.suppress(OSError), wire.Connection(self.port, client=f"visitor-{number:020}") as connection:
            visit = self._visits[number % len(self._visits)]
            self.successes[visit.__name__] += not visit(connection, connection.client)
            self.progress += 1
            if number % 2:
                connection.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))  # reset
            if number % 100 == 0:
                self._replace_topic(number // 100)

    def audit(self):
        assert min(self.successes.values()) > self.progress // len(self._visits) // 2, self.successes
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with direct.open(f"http://127.0.0.1:{self._http_port}/metrics", timeout=TIMEOUT_SECONDS) as response:
            assert b"cordwood_build_info" in response.read()

    # Each visit returns the error codes that it did not expect.

    def _send_half_a_request(self, connection, _name):
        connection.send_raw(struct.pack(">i", 100_000) + bytes(50_000))

    def _abandon_waiting_fetch(self, connection, name):
        topics = [{"topic": self.name, "partitions": [{"partition": 1, "partition_max_bytes": 1000}]}]
        opened = connection.call("Fetch", 12, {"session_epoch": 0, "topics": topics})
        session = {"session_id": opened["session_id"], "session_epoch": 1} if opened["session_id"] else {}
        connection.send("Fetch", 12, {"max_wait_ms": 500, "min_bytes": 1, "topics": topics, **session})
        return error_codes(opened)

    def _produce_with_new_producer_id(self, connection, name):
        identity = connection.call("InitProducerId", 4, {})
        batch = wire.batch([(None, b"v")], now_ms(), 0, identity["producer_id"], identity["producer_epoch"], 0)
        request = {"acks": -1, "topic_data": [{"name": self.name, "partition_data": [{"records": batch}]}]}
        return error_codes(identity) or error_codes(connection.call("Produce", 9, request))

    def _commit_for_new_group(self, connection, name):
        topics = [{"name": self.name, "partitions": [{"committed_offset": 1}]}]
        return error_codes(connection.call("OffsetCommit", 8, {"group_id": name, "topics": topics}))

    def _use_new_transactional_id(self, connection, name):
        request = {"transactional_id": name, "transaction_timeout_ms": 5000}
        return error_codes(connection.call("InitProducerId", 4, request))

    def _abandon_large_response(self, connection, name):
        error, _, offset = wire.list_offset(connection, "by-size", 0, -2)
        topics = [{"topic": "by-size", "partitions": [{"fetch_offset": offset, "partition_max_bytes": 1 << 20}]}]
        connection.send("Fetch", 12, {"topics": topics})
        connection.socket.recv(100)
        return error

    def _request_unknown_topic(self, connection, name):
        unknown_topic_or_partition = 3
        request = {"topics": [{"name": name}], "allow_auto_topic_creation": False}
        return error_codes(connection.call("Metadata", 9, request)) - {unknown_topic_or_partition}

    def _replace_topic(self, number):
        with wire.Connection(self.port) as connection:
            listed = connection.call("Metadata", 9, {"topics": None})["topics"]
            old = [topic["name"] for topic in listed if topic["name"].startswith("short-lived-")]
            connection.call("DeleteTopics", 5, {"topic_names": old, "timeout_ms": 60_000})
            topic = {"name": f"short-lived-{number}", "num_partitions": 1, "replication_factor": 1}
            connection.call("CreateTopics", 7, {"topics": [topic]})
            wire.produce(connection, topic["name"], 0, wire.batch([(None, b"v")], now_ms()))
