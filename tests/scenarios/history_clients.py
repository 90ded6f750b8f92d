"""The client processes of the history tests: history_clients.py ROLE ADDRESSES NAME JOURNAL [ARGUMENT]

A writer writes random transactions to "events" and "latest". A copier is a member of the group "copiers" and copies
"events" to "copies". Both abort some transactions on purpose. An appender is an idempotent producer that writes to
"plain" without transactions. Each step goes into the journal before it is taken, and each result after it has arrived,
so the journal is true whenever the process is killed.
"""

import contextlib
import json
import os
import random
import signal
import struct
import sys
import threading
import time
import uuid

from applications import LIBRDKAFKA_SETTINGS, NO_REBOOTSTRAP, READER_SETTINGS, SEED
from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition
from coordinator_watch import GROUP_KEY, CoordinatorWatch
from history_checker import Outcome, Transaction, Write

PARTITIONS = {"events": 4, "latest": 2, "copies": 2}
PLAIN_TOPIC, PLAIN_PARTITIONS = "plain", 3
GROUP = "copiers"
# With the defaults, librdkafka stays with a frozen or isolated broker for minutes.
FAILOVER_SETTINGS = {
    "socket.timeout.ms": 4000,
    "socket.connection.setup.timeout.ms": 4000,
    "topic.metadata.refresh.interval.ms": 1000,
    "metadata.max.age.ms": 900000,
    # librdkafka forgets fenced brokers, and all of them can be fenced at once.
    "metadata.recovery.strategy": "rebootstrap",
}
ABORT_SHARE = 0.2
STUCK_SECONDS = 8  # By then the transaction has timed out.
# confluent-kafka turns a fatal error into a SystemError if a delivery callback runs after it in the same call.
PRODUCER_ERRORS = (KafkaException, SystemError)


def read_journals(paths):
    """Returns the transactions in the journals, and the errors that the clients met."""
    transactions, writes, errors = {}, {}, []
    for path in paths:
        for line in path.read_text().split("\n")[:-1]:
            match json.loads(line):
                case ["begin", name, planned]:
                    transactions[name] = Transaction(name, writes=[Write(**f) for f in planned], producer=path.stem)
                    writes |= {write.value: write for write in transactions[name].writes}
                case ["acknowledged", value, offset]:
                    writes[value].offset = offset
                case ["outcome", name, outcome]:
                    transactions[name].outcome = Outcome(outcome)
                case ["error", error]:
                    errors.append(error)
    return list(transactions.values()), errors


class Client:
    def __init__(self, address, name, journal):
        self.settings = {"bootstrap.servers": address, "client.id": name, **LIBRDKAFKA_SETTINGS}
        self.settings |= NO_REBOOTSTRAP
        self.is_in_cluster = "," in address
        if self.is_in_cluster:
            self.settings |= FAILOVER_SETTINGS
        if contexts := os.environ.get("CORDWOOD_CLIENT_DEBUG"):  # For example "eos,broker,protocol".
            self.settings |= {"debug": contexts, "log_level": 7}
        self.name = name
        self.journal = journal
        self.random = random.Random(f"{SEED} {name}")
        self.stopping = False
        self.producer = None
        self.coordinators = None  # Only a copier has a CoordinatorWatch.
        self.coordinators_used_at = time.monotonic()

    def note(self, *event):
        self.journal.write(json.dumps(event).encode() + b"\n")

    def note_error(self, step, error):
        self.note("error", f"{step}: {error.name() if isinstance(error, KafkaError) else 'fatal error'}")

    def retry(self, call, *args):
        while True:
            try:
                return call(*args)
            except KafkaException as exception:
                if not exception.args[0].retriable():
                    raise

    def start_producer(self):
        """Returns once the previous transaction of this transactional id has ended, one way or the other."""
        settings = {"transactional.id": self.name, "transaction.timeout.ms": 5000, "linger.ms": 0}
        self.producer = Producer({**self.settings, **settings})
        self.retry(self.producer.init_transactions)
        with contextlib.suppress(KafkaException):  # This only saves a second of waiting for the topics' metadata.
            for topic in PARTITIONS:
                self.producer.list_topics(topic, 1)

    def on_delivery(self, error, message):
        if error:
            self.note_error("delivery", error)
        elif message.offset() is not None:
            self.note("acknowledged", message.value().decode(), message.offset())

    def restart(self):
        """A restart is like a kill."""
        self.note("error", "stuck in send_offsets_to_transaction after a coordinator left")
        if self.stopping:
            os._exit(0)
        # This thread has not inherited the signal that ends the process with the test.
        os.execvp("setpriv", ["setpriv", "--pdeathsig", "KILL", sys.executable, *sys.argv])

    @contextlib.contextmanager
    def restart_if_stuck(self):
        """librdkafka 2.16 waits forever if the coordinator has left the metadata.

        The client restarts only if a coordinator has left since the last successful call began. Otherwise it stays
        stuck and fails the test, because the broker may have lost a response.
        """
        start, has_returned = time.monotonic(), threading.Event()

        def watch():
            while not has_returned.wait(STUCK_SECONDS):
                if self.coordinators.has_left_since(self.coordinators_used_at):
                    self.restart()
                else:
                    self.note("error", "stuck in send_offsets_to_transaction although no coordinator has left")

        if self.is_in_cluster:
            threading.Thread(target=watch, daemon=True).start()
        try:
            yield
            self.coordinators_used_at = start
        finally:
            has_returned.set()

    def transact(self, writes, offsets=None):
        """Gives the writes their values and runs them as one transaction. Returns the Outcome."""
        name = f"{self.name}-{uuid.uuid4().hex[:12]}"
        for index, write in enumerate(writes):
            write.value = f"{name}/{index}"
        self.note("begin", name, [vars(write) for write in writes])
        outcome = Outcome.ABORTED
        try:
            self.producer.begin_transaction()
            for write in writes:
                self.producer.produce(write.topic, write.value, write.key, write.partition, self.on_delivery)
                if self.random.random() < 0.2:
                    self.producer.flush()
            if offsets:
                with self.restart_if_stuck():
                    self.retry(self.producer.send_offsets_to_transaction, *offsets)
            self.producer.flush()
            time.sleep(self.random.uniform(0, 0.01))  # Lets the transactions of different clients overlap.
            if self.random.random() >= ABORT_SHARE:
                outcome = Outcome.UNKNOWN
                self.note("outcome", name, outcome.value)
                self.retry(self.producer.commit_transaction)
                self.note("outcome", name, Outcome.COMMITTED.value)
                return Outcome.COMMITTED
        except PRODUCER_ERRORS as exception:
            self.note_error("commit" if outcome == Outcome.UNKNOWN else "write", exception.args[0])
        try:
            self.retry(self.producer.abort_transaction)
        except PRODUCER_ERRORS as exception:
            self.note_error("abort", exception.args[0])
            self.start_producer()
        return outcome


class Writer(Client):
    def run(self):
        self.start_producer()
        while not self.stopping:
            topics = self.random.choices(["events", "latest"], k=self.random.randint(1, 8))
            keys = [f"key{self.random.randrange(10)}" for _ in topics]
            self.transact(
                [Write(t, self.random.randrange(PARTITIONS[t]), k, "") for t, k in zip(topics, keys, strict=True)]
            )


class Appender(Client):
    """Retries each request until it is acknowledged. Its argument is the number of requests in flight."""

    def __init__(self, address, name, journal, max_in_flight):
        super().__init__(address, name, journal)
        self.settings["max.in.flight"] = int(max_in_flight)

    def on_delivery(self, error, message):
        super().on_delivery(error, message)
        if not error:
            self.note("outcome", message.value().decode(), Outcome.COMMITTED.value)

    def run(self):
        settings = {
            "enable.idempotence": True,
            "message.timeout.ms": 0,
            "linger.ms": 0,
            "queue.buffering.max.messages": 0,
        }
        self.producer = Producer({**self.settings, **settings})
        while not self.stopping:
            for _ in range(self.random.randint(1, 8)):
                name = f"{self.name}-{uuid.uuid4().hex[:12]}"
                write = Write(PLAIN_TOPIC, self.random.randrange(PLAIN_PARTITIONS), "key", name)
                self.note("begin", name, [vars(write)])
                self.note("outcome", name, Outcome.UNKNOWN.value)
                self.producer.produce(write.topic, write.value, write.key, write.partition, self.on_delivery)
            time.sleep(self.random.choice([0.001, 0.1]))
            self.producer.poll(0)
        self.producer.flush()


def generation_of(group_metadata):
    magic, generation = struct.unpack_from("=7si", group_metadata)
    assert magic == b"CGMDv2:", "librdkafka has changed how it serializes group metadata"
    return generation


class Copier(Client):
    """Its argument is the group protocol."""

    def __init__(self, address, name, journal, protocol):
        super().__init__(address, name, journal)
        self.consumer_settings = {
            **self.settings,
            **READER_SETTINGS,
            "group.id": GROUP,
            "group.protocol": protocol,
            "isolation.level": "read_committed",
            "auto.offset.reset": "earliest",
            # A KIP-848 member of librdkafka can ignore a revocation, also one from Kafka's coordinator. The group then
            # stalls for this long, which must be less than the test waits.
            "max.poll.interval.ms": 60000,
            **({"session.timeout.ms": 2000, "heartbeat.interval.ms": 100} if protocol == "classic" else {}),
        }
        self.batch = []
        self.coordinators = CoordinatorWatch(address, GROUP, name)
        self.subscribed_at = None
        self.has_lost_offsets = False

    def on_revoke(self, _consumer, partitions):
        revoked = {p.partition for p in partitions}
        self.batch = [message for message in self.batch if message.partition() not in revoked]

    def run(self):
        while not self.stopping:
            self.start_producer()
            self.batch, self.has_lost_offsets, self.subscribed_at = [], False, time.monotonic()
            with contextlib.closing(Consumer(self.consumer_settings)) as consumer:
                consumer.subscribe(["events"], on_revoke=self.on_revoke)
                # After a commit with an unknown outcome, only the group's offsets can tell where to go on.
                while not self.stopping and not self.is_stalled() and self.copy_batch(consumer) != Outcome.UNKNOWN:
                    pass

    def is_stalled(self):
        """librdkafka 2.16 never repeats an OffsetFetch that got NOT_COORDINATOR, so its partitions are never read.

        This is https://github.com/confluentinc/librdkafka/issues/5586, and it happens with Kafka too. The consumer is
        replaced only if the group's coordinator has left. Otherwise the broker's error was wrong, and the test fails.
        """
        return self.has_lost_offsets and self.coordinators.has_left_since(self.subscribed_at, [GROUP_KEY])

    def copy_batch(self, consumer):
        """Returns the Outcome, or None if there was nothing to copy. An aborted batch is kept for the next call."""
        while (message := consumer.poll(0 if self.batch else 0.1)) is not None:
            if message.error():
                self.note_error("poll", message.error())
                self.has_lost_offsets |= message.error().str().startswith("Failed to fetch committed offset")
                if self.is_in_cluster and message.error().code() == KafkaError._FATAL:
                    # As in Kafka, an expelled KIP-848 member gets this error once the group has become a classic one.
                    if "group id does not exist" in message.error().str() and self.coordinators.has_classic_group():
                        return Outcome.UNKNOWN
                    raise KafkaException(message.error())  # This consumer would never receive another record.
            else:
                self.batch.append(message)
            if len(self.batch) >= 40:
                break
        membership = consumer.consumer_group_metadata()
        # librdkafka resets the generation of an expelled member before it calls on_revoke. Brokers do not fence a
        # commit without a generation, so it would let this copier duplicate the work of its successor.
        if not self.batch or generation_of(membership) <= 0:
            return None
        batch, self.batch = self.batch, []
        writes = [
            Write("copies", m.partition() % PARTITIONS["copies"], "copy", "", source=m.value().decode()) for m in batch
        ]
        ends = {message.partition(): message.offset() + 1 for message in batch}
        offsets = [TopicPartition("events", partition, offset) for partition, offset in ends.items()]
        outcome = self.transact(writes, (offsets, membership))
        if outcome == Outcome.ABORTED:
            self.batch = batch
        return outcome


def main(role, address, name, journal_path, *arguments):
    with open(journal_path, "ab", buffering=0) as journal:
        client = {"writer": Writer, "copier": Copier, "appender": Appender}[role](address, name, journal, *arguments)
        signal.signal(signal.SIGTERM, lambda *_: setattr(client, "stopping", True))
        client.run()
        os._exit(0)  # The producer has nothing left to send, and its destructor may wait for the broker.


if __name__ == "__main__":
    main(*sys.argv[1:])
