"""Idempotent and transactional load on a cluster, and the verdict of the history checker on it.

CORDWOOD_FAULT_SECONDS sets how long each fault lasts after the cluster has reacted to it. With
CORDWOOD_SCENARIO_BROKER=kafka, `products` returns only Kafka brokers, which tells a bug in Cordwood from one in a test.
"""

import contextlib
import os
import signal
import sys
import time
from collections import Counter

import applications
import history_checker
from applications import HERE, LIBRDKAFKA_SETTINGS, Child, Reader
from cluster import CORDWOOD, KAFKA
from cluster_replicas import log_end_offset
from history_checker import History, Outcome
from history_clients import FAILOVER_SETTINGS, GROUP, PARTITIONS, PLAIN_PARTITIONS, PLAIN_TOPIC, read_journals

FAULT_SECONDS = float(os.environ.get("CORDWOOD_FAULT_SECONDS", "2"))
# What the brokers need for this load.
LOAD_SETTINGS = {
    **applications.BROKER_SETTINGS,
    "log.cleaner.backoff.ms": 500,
    "group.consumer.min.session.timeout.ms": 4000,
    "group.consumer.session.timeout.ms": 4000,
}
TOPICS = {**PARTITIONS, PLAIN_TOPIC: PLAIN_PARTITIONS}
COMPACTED_TOPIC = "latest"
ROLLING = {"segment.ms": 4000, "segment.index.bytes": 4096}
COMPACTING = {**ROLLING, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01}

# Each client is a role of history_clients.py with its arguments, or a role of java/HistoryWriter.java.
ALL_CLIENTS = ["appender 5", "writer", "java writer", "copier classic", "copier consumer"]
# librdkafka writes batches twice if a Kafka broker becomes leader between two pipelined requests. Java's producer does
# not, so it takes that role in a cluster with a Kafka broker.
WITH_KAFKA_BROKERS = {"appender 5": "java appender"}
# A restarted broker, Kafka's too, may recognize only a producer's last batch as a duplicate. Use these clients where
# a retry can reach the broker that was restarted instead of another replica.
FEW_CLIENTS = ["appender 1", "writer", "copier classic"]


def products(letters):
    """Turns "CCK" into two Cordwood brokers and a Kafka broker."""
    only_kafka = os.environ.get("CORDWOOD_SCENARIO_BROKER") == "kafka"
    return [CORDWOOD if letter == "C" and not only_kafka else KAFKA for letter in letters]


class Load:
    """Runs in a `with` statement. Call check() at its end, with all brokers up."""

    def __init__(self, cluster, clients=ALL_CLIENTS, replicas=()):
        self.cluster = cluster
        has_kafka_broker = any(broker.product == KAFKA for broker in cluster.brokers.values())
        self.client_names = [WITH_KAFKA_BROKERS.get(name, name) for name in clients] if has_kafka_broker else clients
        self.replicas = replicas
        # Reader needs these two.
        self.partitions = {topic: range(count) for topic, count in TOPICS.items()}
        self.client_settings = {
            "bootstrap.servers": cluster.bootstrap_servers,
            **LIBRDKAFKA_SETTINGS,
            **FAILOVER_SETTINGS,
        }
        self.journals = []
        self.producers = []
        self.copiers = []

    def __enter__(self):
        for topic, count in TOPICS.items():
            self.cluster.create_topic(topic, count, COMPACTING if topic == COMPACTED_TOPIC else ROLLING, self.replicas)
        with contextlib.ExitStack() as stack:
            self.reader = stack.enter_context(Reader(self, TOPICS))
            for role, *arguments in map(str.split, self.client_names):
                if role == "copier" and self.copiers:
                    # Kafka rejects a KIP-848 member with a fatal error while a classic group has no protocol yet.
                    self.wait_for_commits(self.journals[-1:])
                child = stack.enter_context(self.start_client(role, arguments))
                (self.copiers if role == "copier" else self.producers).append(child)
            self.wait_for_progress()
            self.stack = stack.pop_all()
        return self

    def __exit__(self, *_):
        self.stack.close()

    def start_client(self, role, arguments):
        folder = self.cluster.folder
        name = f"{role}{len(self.journals)}"
        journal = folder / f"{name}.journal"
        journal.touch()
        self.journals.append(journal)
        program = [sys.executable, HERE / "history_clients.py", role]
        if role == "java":
            if not (folder / "HistoryWriter.class").exists():
                applications.compile_java(folder, "HistoryWriter.java")
            program = applications.java_command(folder, "HistoryWriter")
        command = [*program, self.cluster.bootstrap_servers, name, journal, *arguments]
        return Child(folder / f"{name}.log", command).start()

    def wait_for(self, condition, description):
        def poll():
            for child in self.producers + self.copiers:
                child.check_running()
            self.reader.poll()
            return condition()

        return self.cluster.wait_for(poll, description)

    def wait_for_progress(self, topics=TOPICS):
        """Waits until the live consumer has read records of every partition that were written after this call."""
        ends = self.wait_for(lambda: self.log_end_offsets(topics), "the partitions' leaders")

        def stalled():
            return [key for key, end in ends.items() if self.reader.last_offsets.get(key, -1) < end]

        self.wait_for(lambda: not stalled(), lambda: f"new records in {stalled()}")

    def wait_for_commits(self, journals):
        """Waits until each of these clients has committed again. Otherwise one could stall while the others work."""

        def commits(journal):
            return journal.read_text().count(f'"{Outcome.COMMITTED.value}"')

        before = {journal: commits(journal) for journal in journals}

        def stalled():
            return [journal.stem for journal in journals if commits(journal) == before[journal]]

        self.wait_for(lambda: not stalled(), lambda: f"a commit by {stalled()}")

    def run_for(self, seconds=FAULT_SECONDS):
        deadline = time.monotonic() + seconds
        self.wait_for(lambda: time.monotonic() >= deadline, "time to pass")

    def log_end_offsets(self, topics):
        """Reads the ends from the leaders' files, so a wrong high watermark cannot hide a record. None means retry."""
        partitions = self.cluster.metadata().partitions
        ends = {}
        for topic in topics:
            for index in self.partitions[topic]:
                try:
                    leader = self.cluster.brokers[partitions[topic, index].leader]
                    ends[topic, index] = log_end_offset(leader.data / f"{topic}-{index}")
                except (KeyError, FileNotFoundError):
                    return None
        return ends

    def read(self, *topics):
        """Returns what a new read_committed consumer finds. It reaches the end only when no transaction is open."""

        def has_reached_end():
            ends = self.log_end_offsets(topics)
            reader.poll()
            return ends and all(reader.end_offsets.get(key, -1) >= end for key, end in ends.items())

        with Reader(self, topics) as reader:
            self.wait_for(has_reached_end, lambda: f"the ends {self.log_end_offsets(topics)}: {reader.end_offsets}")
            return reader.records

    def group_offsets(self):
        with self.cluster.connect() as connection:
            coordinator = connection.group_coordinator(GROUP)
        if coordinator is None:
            return None
        with self.cluster.connect(coordinator) as connection:
            return connection.group_offsets(GROUP)

    @staticmethod
    def stop_clients(children):
        while children:
            child = children.pop()
            assert child.stop(applications.TIMEOUT_SECONDS) in (0, -signal.SIGTERM), child.tail()

    def check(self):
        """Stops the load. Fails if a client has stalled, the history has an anomaly or the replicas differ."""
        self.cluster.wait_for_full_isrs()
        self.wait_for_progress()
        self.wait_for_commits(self.journals)
        self.stop_clients(self.producers)
        ends = {(record.topic, record.partition): record.offset + 1 for record in self.read("events")}
        self.wait_for(lambda: self.group_offsets() == ends, lambda: f"the offsets {ends}: {self.group_offsets()}")
        self.stop_clients(self.copiers)
        final_read = self.read(*TOPICS)
        transactions, errors = read_journals(self.journals)
        # The history has no samples of the group's offsets, because a new or deposed coordinator of Kafka's can return
        # old ones for a moment. A lost commit would still show as a record that was copied twice.
        history = History(transactions, final_read, [self.reader.records], frozenset({COMPACTED_TOPIC}), "events")
        findings = history_checker.check(history)
        committed = Counter(t.producer for t in transactions if t.outcome == Outcome.COMMITTED)
        print(f"{len(findings)} anomalies in {len(final_read)} records; commits: {dict(committed)}")
        print(f"client errors: {dict(Counter(errors))}")
        assert not findings, "\n".join(f"{anomaly.value}: {detail}" for anomaly, detail in findings[:20])
        self.cluster.assert_identical_replicas(compacted={COMPACTED_TOPIC})
