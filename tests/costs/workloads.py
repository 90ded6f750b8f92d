"""Requests to count. A workload prepares a broker and returns a function that runs one checked round."""

import functools
import gzip
import itertools
import random
import struct

import lz4.frame
import snappy
import wire
import zstandard
from record_batch import TRANSACTIONAL
from traced_broker import TlsConnection, frame

NEWEST_PRODUCE, NEWEST_FETCH = 13, 18
# Longer than the small-string buffer, so that each copy of it would allocate.
TOPIC = "a-topic-with-a-name-that-fits-into-no-small-string"
TRANSACTIONAL_ID = "a-transactional-id-of-some-length"
ONE_RECORD, RECORDS_IN_16_KB = 1, 150
ROUNDS_FOR_A_MOVE = 10
DIFFERENT_BATCHES = 7  # The warm-up has seen them all.


def snappy_java(data):
    block = snappy.compress(data)
    return b"\x82SNAPPY\0" + struct.pack(">iii", 1, 1, len(block)) + block


# name -> (the codec's number in a batch's attributes, compressor)
CODECS = {
    "none": (0, bytes),
    "gzip": (1, gzip.compress),
    "snappy": (2, snappy_java),
    "lz4": (3, functools.partial(lz4.frame.compress, block_linked=False, store_size=False)),
    "zstd": (4, zstandard.compress),
}


@functools.cache
def payload(count, codec, seed):
    """`count` keyed records with values of 40 to 160 bytes, which compress to about half. Some have a header."""
    rng = random.Random(seed)

    def record(index):
        key, value = f"user-{rng.randrange(100_000)}", rng.randbytes(rng.randint(20, 80)).hex()
        headers = [(b"trace", rng.randbytes(8))] if rng.random() < 0.25 else []
        return wire.record(index, key.encode(), value.encode(), headers=headers)

    return CODECS[codec][1](b"".join(map(record, range(count))))


def make_batch(count, codec, timestamp, seed=0, flags=0, **fields):
    records = payload(count, codec, seed)
    return wire.batch([], timestamp, CODECS[codec][0] | flags, count=count, payload=records, **fields)


def first_batch_of(response):
    return {"producer_id": response["producer_id"], "producer_epoch": response["producer_epoch"], "base_sequence": 0}


class Producer:
    """Writes one batch to each partition of a new topic per request."""

    def __init__(self, broker, *, records=ONE_RECORD, partitions=1, codec="none", acks=1, version=NEWEST_PRODUCE):
        self.broker, self.partitions, self.records = broker, partitions, records
        self._codec, self._acks, self._version = codec, acks, version
        self._identities, self._transactional_id = [], None
        self.admin = broker.connect()
        topic = {"name": TOPIC, "num_partitions": partitions, "replication_factor": 1}
        self.topic_id = self.admin.call("CreateTopics", 7, {"topics": [topic]})["topics"][0]["topic_id"]
        self.end_offset = 40
        # A segment gets its index files after 4 KB. That happens once per segment, and so belongs to the warm-up.
        batch = make_batch(self.end_offset, "none", broker.now_ms())
        for first in range(0, partitions, 10):
            data = [{"index": index, "records": batch} for index in range(partitions)[first : first + 10]]
            self.admin.call("Produce", 9, {"acks": 1, "topic_data": [{"name": TOPIC, "partition_data": data}]})

    def add_identity(self, transactional_id=None):
        """Gets a producer id. With a transactional id, the next request begins a transaction."""
        self._transactional_id = transactional_id
        if transactional_id:
            self.admin.call("FindCoordinator", 1, {"key": transactional_id, "key_type": 1}, check=False)
        request = {"transactional_id": transactional_id, "transaction_timeout_ms": 60_000}
        self._identities.append(first_batch_of(self.admin.call("InitProducerId", 4, request)))

    def end_transaction(self, committed):
        identity = {key: self._identities[0][key] for key in ("producer_id", "producer_epoch")}
        request = {"transactional_id": self._transactional_id, **identity, "committed": committed}
        self._identities[0] = first_batch_of(self.admin.call("EndTxn", 5, request))
        self.end_offset += 1

    def request(self, identity=0, seed=0):
        """Returns the next request, and notes the offsets that it will get. `seed` chooses the records."""
        fields = dict(self._identities[identity]) if self._identities else {}
        if fields:
            self._identities[identity]["base_sequence"] += self.records
        flags = TRANSACTIONAL if self._transactional_id else 0
        self.last_batch = make_batch(self.records, self._codec, self.broker.now_ms(), seed, flags, **fields)
        self.end_offset += self.records
        data = [{"index": index, "records": self.last_batch} for index in range(self.partitions)]
        topic = {"name": TOPIC, "topic_id": self.topic_id, "partition_data": data}
        values = {"transactional_id": self._transactional_id, "acks": self._acks, "timeout_ms": 30_000}
        return frame("Produce", self._version, {**values, "topic_data": [topic]})

    def receive(self, connection):
        """Returns the base offset, which is the same in all partitions."""
        [topic] = connection.receive("Produce", self._version)["responses"]
        [base_offset] = {partition["base_offset"] for partition in topic["partition_responses"]}
        assert len(topic["partition_responses"]) == self.partitions
        return base_offset

    def append(self):
        self.broker.deliver({self.admin: self.request()})
        assert self.receive(self.admin) == self.end_offset - self.records


def connect(broker, tls):
    return TlsConnection(broker, *tls) if tls else broker.connect()


def produce(broker, *, tls=None, connections=1, pipelined=1, idempotent=True, transactional=False, acks=-1, **options):
    """One round: `pipelined` requests on each of `connections`, which all arrive together."""
    producer = Producer(broker, acks=acks, **options)
    for _ in range(connections if idempotent else 0):
        producer.add_identity(TRANSACTIONAL_ID if transactional else None)
    seeds = itertools.cycle(range(DIFFERENT_BATCHES))
    clients = [connect(broker, tls) for _ in range(connections)]

    def run_round():
        first_offset = producer.end_offset
        requests = {
            client: b"".join(producer.request(identity, next(seeds)) for _ in range(pipelined))
            for identity, client in enumerate(clients)
        }
        with broker.counting():
            broker.deliver(requests)
        if acks == 0:
            query = {"topics": [{"name": TOPIC, "partitions": [{"timestamp": -1}]}], "replica_id": -1}
            [topic] = clients[0].call("ListOffsets", 1, query)["topics"]
            assert topic["partitions"][0]["offset"] == producer.end_offset
        else:
            offsets = [producer.receive(client) for client in clients for _ in range(pipelined)]
            assert sorted(offsets) == list(range(first_offset, producer.end_offset, producer.records))

    return run_round


class Consumer:
    """Reads all partitions of the producer's topic from `offset`, which starts at the end."""

    def __init__(self, producer, *, tls=None, session=False, read_committed=False, version=NEWEST_FETCH):
        self._producer, self._version, self._isolation_level = producer, version, int(read_committed)
        self._session = {"session_id": 0, "session_epoch": 0 if session else -1}
        self._has_moved = True
        self.connection = connect(producer.broker, tls)
        self.offset = producer.end_offset

    def request(self, max_wait_ms=500, max_bytes=1 << 20):
        position = {"fetch_offset": self.offset, "partition_max_bytes": max_bytes}
        partitions = [{"partition": index, **position} for index in range(self._producer.partitions)]
        topics = [{"topic": TOPIC, "topic_id": self._producer.topic_id, "partitions": partitions}]
        if self._session["session_id"] and not self._has_moved:
            topics = []
        values = {"max_wait_ms": max_wait_ms, "min_bytes": 1, "isolation_level": self._isolation_level}
        return frame("Fetch", self._version, {**values, **self._session, "topics": topics})

    def receive(self, batches):
        """Checks that each partition returns so many batches from the consumer's offset, and moves past them."""
        response = self.connection.receive("Fetch", self._version)
        if self._session["session_epoch"] >= 0:
            assert response["session_id"] != 0
            self._session = {"session_id": response["session_id"], "session_epoch": self._session["session_epoch"] + 1}
        partitions = [partition for topic in response["responses"] for partition in topic["partitions"]]
        assert batches == 0 or len(partitions) == self._producer.partitions
        end_offset = self.offset + batches * self._producer.records
        records = self._producer.last_batch[61:]
        expected = [(offset, records) for offset in range(self.offset, end_offset, self._producer.records)]
        for partition in partitions:
            assert [(offset, batch[61:]) for offset, batch in wire.batches(partition["records"])] == expected
        self.offset, self._has_moved = end_offset, batches > 0


def fetch(broker, *, records=ONE_RECORD, partitions=1, batches=1, **options):
    """One round: a fetch that finds `batches` new batches at the end of each partition."""
    producer = Producer(broker, records=records, partitions=partitions)
    consumer = Consumer(producer, **options)

    def run_round():
        for _ in range(batches):
            producer.append()
        with broker.counting():
            broker.deliver({consumer.connection: consumer.request()})
        consumer.receive(batches)

    return run_round


def lagging_fetch(broker, **options):
    """One round: a fetch from the middle of the log, which its size limit ends after four batches of 16 KB."""
    producer = Producer(broker, records=RECORDS_IN_16_KB)
    consumer = Consumer(producer, **options)
    offsets = itertools.cycle([consumer.offset + batches * producer.records for batches in (1, 5, 9, 13)])
    for _ in range(20):
        producer.append()
    broker.advance_clock(5000)  # The broker assumes that what it has just written is in the page cache.

    def run_round():
        consumer.offset = next(offsets)
        with broker.counting():
            broker.deliver({consumer.connection: consumer.request(max_bytes=4 * len(producer.last_batch) + 100)})
        consumer.receive(4)

    return run_round


def transactional_fetch(broker, *, committed):
    """One round: a read_committed fetch that finds one new transaction with its marker."""
    producer = Producer(broker, acks=-1)
    producer.add_identity(TRANSACTIONAL_ID)
    consumer = Consumer(producer, read_committed=True)

    def run_round():
        producer.append()
        producer.end_transaction(committed)
        with broker.counting():
            broker.deliver({consumer.connection: consumer.request()})
        [partition] = consumer.connection.receive("Fetch", NEWEST_FETCH)["responses"][0]["partitions"]
        assert [offset for offset, _ in wire.batches(partition["records"])] == [consumer.offset, consumer.offset + 1]
        aborted = [each["first_offset"] for each in partition["aborted_transactions"]]
        assert aborted == ([] if committed else [consumer.offset])
        consumer.offset = producer.end_offset

    return run_round


def woken_fetch(broker, *, consumers=1, may_move=False, **options):
    """One round: each consumer's fetch finds nothing and waits, and then a produce request wakes them all."""
    producer = Producer(broker)
    waiting = [Consumer(producer, **options) for _ in range(consumers)]

    def run_round():
        if not may_move:
            broker.expire_timers()  # No loop is then idle, so none attracts a consumer.
        with broker.counting():
            broker.deliver({consumer.connection: consumer.request() for consumer in waiting})
            assert not any(consumer.connection.has_response() for consumer in waiting)
            if may_move:
                broker.advance_clock(1)  # The producer's loop has read some of the fetches, and must be idle again.
            producer.append()
        for consumer in waiting:
            consumer.receive(1)

    # The moves allocate, so they must be over before the warm-up ends.
    for _ in range(ROUNDS_FOR_A_MOVE if may_move else 0):
        run_round()
    return run_round


def expired_fetch(broker, **options):
    """One round: a fetch finds nothing, waits, and times out."""
    producer = Producer(broker)
    producer.append()
    consumer = Consumer(producer, **options)

    def run_round():
        with broker.counting():
            broker.deliver({consumer.connection: consumer.request(max_wait_ms=10)})
            assert not consumer.connection.has_response()
            broker.advance_clock(10)
            broker.expire_timers()
        consumer.receive(0)

    return run_round
