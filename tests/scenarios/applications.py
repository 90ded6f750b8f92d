"""Support for the scenarios that run real client applications: a broker that restarts, child processes and readers.

With CORDWOOD_SCENARIO_BROKER=kafka these scenarios run against Apache Kafka. That tells a bug in the broker from a bug
in a client or in the test. CORDWOOD_SEED=N changes the order and timing of kills.
"""

import os
import signal
import subprocess
from pathlib import Path
from typing import NamedTuple

import harness
import log_client
import wire
from confluent_kafka import (
    OFFSET_BEGINNING,
    Consumer,
    KafkaError,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient

HERE = Path(__file__).parent
SEED = int(os.environ.get("CORDWOOD_SEED", "1"))
TIMEOUT_SECONDS = harness.TIMEOUT_SECONDS

# Timeouts are short so that a kill costs little time. If one expires on a busy machine, the client just retries.
BROKER_SETTINGS = {
    "auto.create.topics.enable": "false",
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 500,
    "group.initial.rebalance.delay.ms": 0,
    "group.min.session.timeout.ms": 1000,
    "group.consumer.min.heartbeat.interval.ms": 100,
    "group.consumer.heartbeat.interval.ms": 100,
    "group.consumer.assignment.interval.ms": 0,
    "log.cleaner.dedupe.buffer.size": 2 << 20,
}
LIBRDKAFKA_SETTINGS = {
    "reconnect.backoff.ms": 20,
    "reconnect.backoff.max.ms": 200,
    "retry.backoff.ms": 20,
    "retry.backoff.max.ms": 200,
    "log_level": 0,
}
# After bootstrapping again, librdkafka 2.16 sends TxnOffsetCommit to a discarded connection and waits forever. Other
# clients must bootstrap again, because a Kafka broker that is stopping can return an empty list of brokers.
NO_REBOOTSTRAP = {"metadata.recovery.strategy": "none"}
READER_SETTINGS = {"fetch.wait.max.ms": 100, "fetch.error.backoff.ms": 50, "enable.auto.commit": False}


class Record(NamedTuple):
    topic: str
    partition: int
    offset: int
    key: str | None
    value: str | None


class Node:
    """A running broker that keeps its address and its directory across restarts. Use it in a `with` statement."""

    def __init__(self, folder, settings=None):
        settings = {**BROKER_SETTINGS, **(settings or {})}
        if os.environ.get("CORDWOOD_SCENARIO_BROKER") == "kafka":
            self.broker = harness.Kafka(str(folder), overrides=settings).format()
        else:
            settings["cordwood.inspector.listener"] = ""
            self.broker = harness.Cordwood(str(folder), overrides=settings, port=harness.free_port())
        self.data = Path(self.broker.dirs[0])
        self.address = self.broker.start().address()
        self.client_settings = {"bootstrap.servers": self.address, **LIBRDKAFKA_SETTINGS}
        self.partitions = {}
        self.admin = None

    def __enter__(self):
        self.broker.__enter__()
        return self

    def __exit__(self, *failure):
        self.broker.__exit__(*failure)

    def stop(self):
        self.broker.stop()

    def restart(self):
        self.broker.stop()
        self.broker.start()

    def kill_and_restart(self):
        self.broker.kill()
        self.broker.start()

    def wait_for(self, condition, description, children=()):
        """Polls until condition() is truthy and returns its value. Fails at once if the broker or a child exits."""

        def describe():
            return "\n".join([description, *(child.tail() for child in children)])

        return harness.wait_until(condition, describe, watch=[self.broker, *children])

    def connect(self):
        """Returns a connection for administration. librdkafka's admin client can crash while a coordinator loads."""
        return log_client.Client(self.broker)

    def create_topic(self, name, partitions, settings=None):
        with self.connect() as client:
            wire.create_topic(client, name, partitions, settings)
            for partition in range(partitions):
                client.end_offset(name, partition)  # Waits for the leader.
        self.partitions[name] = range(partitions)

    def committed_offsets(self, group):
        """Returns {(topic, partition): offset}, without the offsets of open transactions."""
        with self.connect() as client:
            log_client.retry(lambda: (wire.find_coordinator(client, group), None))
            return log_client.retry(lambda: client.all_committed(group))

    def describe_group(self, group):
        self.committed_offsets(group)  # Waits for the coordinator.
        if self.admin is None:
            self.admin = AdminClient(self.client_settings)
        return self.admin.describe_consumer_groups([group], request_timeout=TIMEOUT_SECONDS)[group].result()

    def has_open_transaction(self, *topics):
        def is_open(topic, partition):
            end_offset = client.end_offset(topic, partition)
            error, last_stable_offset, _, _ = client.fetch(topic, partition, end_offset, committed=True)
            assert error == 0, f"Fetch returned error code {error} for {topic}-{partition}"
            return last_stable_offset != end_offset

        with self.connect() as client:
            return any(is_open(topic, partition) for topic in topics for partition in self.partitions[topic])

    def read(self, *topics, isolation="read_committed"):
        """Returns the records that a new consumer finds in the topics."""
        with Reader(self, topics, isolation) as reader:
            self.wait_for(reader.has_reached_end, f"the end of {topics}")
            return reader.records


class Reader:
    """Follows topics from their start without joining a group. `records` holds everything that poll() has received."""

    def __init__(self, node, topics, isolation="read_committed"):
        settings = {"group.id": "unused", "isolation.level": isolation, "enable.partition.eof": True}
        # An offset out of range means that records have disappeared, so it must not be reset silently.
        self.consumer = Consumer({**node.client_settings, **READER_SETTINGS, **settings, "auto.offset.reset": "error"})
        self.unfinished = {(topic, partition) for topic in topics for partition in node.partitions[topic]}
        self.consumer.assign([TopicPartition(*partition, OFFSET_BEGINNING) for partition in self.unfinished])
        self.records = []
        self.last_offsets = {}
        self.end_offsets = {}  # The last end that the consumer has reached in each partition.

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.consumer.close()

    def poll(self):
        """Receives the records that have arrived, without waiting. Returns the number of records so far."""
        while (message := self.consumer.poll(0)) is not None:
            if not message.error():
                key, value = (None if field is None else field.decode() for field in (message.key(), message.value()))
                self.records.append(Record(message.topic(), message.partition(), message.offset(), key, value))
                self.last_offsets[message.topic(), message.partition()] = message.offset()
            elif message.error().code() == KafkaError._PARTITION_EOF:
                self.unfinished.discard((message.topic(), message.partition()))
                self.end_offsets[message.topic(), message.partition()] = message.offset()
            else:
                assert message.error().code() != KafkaError._AUTO_OFFSET_RESET, message.error()
        return len(self.records)

    def has_reached_end(self):
        self.poll()
        return not self.unfinished


class Progress:
    """Watches the output of a transactional application, to find moments at which a kill interrupts its work."""

    def __init__(self, node, topics):
        self.committed = Reader(node, topics)
        self.written = Reader(node, topics, "read_uncommitted")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with self.committed, self.written:
            pass

    def mark(self):
        """Returns a condition: records that are written after this call have been committed, and others are pending."""
        self.written.poll()
        written_before = self.last_offsets(self.written)

        def is_in_mid_work():
            written, committed = self.last_offsets(self.written), self.last_offsets(self.committed)
            return written != committed and any(offset > written_before.get(p, -1) for p, offset in committed.items())

        return is_in_mid_work

    @staticmethod
    def last_offsets(reader):
        reader.poll()
        return dict(reader.last_offsets)


class Child(harness.Process):
    """A client application that can be killed and started again. All its runs append their output to one file."""

    clean_exit_codes = (0, 143, -signal.SIGTERM)

    def __init__(self, log, command):
        super().__init__(str(log))
        # Most clients would keep the CPU busy forever if the test's process died.
        self.words = ["setpriv", "--pdeathsig", "KILL", *command]

    def start(self, **options):
        environment = {**os.environ, "NODE_PATH": harness.node_modules(), "PYTHONPATH": Path(harness.__file__).parent}
        self.launch(self.words, env=environment, **{"cwd": None, "stdin": None, **options})
        return self

    def kill_and_restart(self):
        self.kill()
        self.start()

    def close(self):
        """A client may give up once its broker has stopped, so its end is not checked."""
        self.discard()

    def __exit__(self, *_):
        self.close()


def compile_java(folder, *names):
    """Compiles files of the folder java/ against Kafka's jars, into `folder`."""
    javac = ["javac", "-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none", "-nowarn"]
    sources = [HERE / "java" / name for name in names]
    subprocess.run([*javac, "-cp", f"{harness.kafka_libs()}/*", "-d", folder, *sources], check=True)


def java_command(classes, main, *args, jars=None):
    """Returns the command line for a class in the folder `classes`, which also takes the JVM's temporary files."""
    options = ["-XX:-UsePerfData", f"-Djava.io.tmpdir={classes}", "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn"]
    classpath = ":".join(map(str, [*(jars or [f"{harness.kafka_libs()}/*"]), classes]))
    return [*harness.JAVA, *options, "-cp", classpath, main, *args]
