"""Starts Apache Kafka and Cordwood with the same settings on copies of one prepared data directory."""

import base64
import shutil
import time
import uuid
from pathlib import Path

import harness
import schema_wire
import wire

from sequences import records
from sequences.connection import COORDINATOR_NOT_READY, Connection, poll

LONG_MS = 36_000_000  # a timeout that no run reaches
SHORT_MS = 20  # a timeout that a step waits for
MAX_GROUP_SIZE = 4
WORN_EPOCH = 32763
SHORT_LOCK_MS = 1000  # the limits that Kafka allows for the lock on a share group's record
LONG_LOCK_MS = 3_600_000
FEATURE_LEVELS = {"metadata.version": 33, "share.version": 2, "streams.version": 1}  # 33 is 4.4-IV2

# The uniform assignor's result depends on topic ids, so these topics have fixed ones. The ids fall into different
# buckets of Java's hash tables, in another order than the names.
FIXED_TOPICS = {"fixed-a": 6, "fixed-b": 3, "fixed-c": 1}
INTERNAL_TOPICS = {records.OFFSETS_TOPIC: 3, records.TRANSACTIONS_TOPIC: 1, records.SHARE_STATE_TOPIC: 1}
BARRIER_TOPIC = "barrier"
TOPIC_IDS = {
    name: uuid.UUID(int=number)
    for name, number in zip(
        [*FIXED_TOPICS, *INTERNAL_TOPICS, BARRIER_TOPIC], [22, 25, 19, 100, 101, 103, 102], strict=True
    )
}


def group_for_each_shard(prefix):
    count = INTERNAL_TOPICS[records.OFFSETS_TOPIC]
    return list({records.partition_for(f"{prefix}-{i}", count): f"{prefix}-{i}" for i in range(10)}.values())


BARRIER_GROUPS = group_for_each_shard("barrier")
ABSENT_GROUPS = group_for_each_shard("absent")

SETTINGS = {
    # With one thread for each stage, requests on different connections are handled in the order of their arrival.
    "num.network.threads": 1,
    "num.io.threads": 1,
    "auto.create.topics.enable": "false",
    "offsets.topic.num.partitions": INTERNAL_TOPICS[records.OFFSETS_TOPIC],
    "transaction.state.log.num.partitions": INTERNAL_TOPICS[records.TRANSACTIONS_TOPIC],
    "group.max.size": MAX_GROUP_SIZE,
    "group.consumer.max.size": MAX_GROUP_SIZE,
    "group.share.max.size": MAX_GROUP_SIZE,
    "group.streams.max.size": MAX_GROUP_SIZE,
    "share.coordinator.state.topic.num.partitions": INTERNAL_TOPICS[records.SHARE_STATE_TOPIC],
    "share.coordinator.snapshot.update.records.per.snapshot": 5,
    # Nothing depends on the time that a step takes: each delay is zero, awaited or out of reach.
    "group.initial.rebalance.delay.ms": 0,
    "group.streams.initial.rebalance.delay.ms": 0,
    "group.min.session.timeout.ms": 10,
    "group.max.session.timeout.ms": LONG_MS,
    **{
        f"group.{group_type}.{name}": value
        for group_type in ("consumer", "share", "streams")
        for name, value in {
            "assignment.interval.ms": 0,
            "min.heartbeat.interval.ms": 5,
            "min.session.timeout.ms": 10,
            "session.timeout.ms": LONG_MS,
            "max.session.timeout.ms": LONG_MS,
        }.items()
    },
    "group.share.min.record.lock.duration.ms": SHORT_LOCK_MS,
    "group.share.record.lock.duration.ms": LONG_LOCK_MS,
    "group.share.max.record.lock.duration.ms": LONG_LOCK_MS,
    "share.coordinator.write.timeout.ms": LONG_MS,
    "share.coordinator.state.topic.prune.interval.ms": LONG_MS,
    "share.coordinator.cold.partition.snapshot.interval.ms": LONG_MS,
    "group.consumer.regex.refresh.interval.ms": LONG_MS,
    "offsets.commit.timeout.ms": LONG_MS,
    "offsets.retention.check.interval.ms": LONG_MS,
    "transaction.max.timeout.ms": LONG_MS,
    "transaction.abort.timed.out.transaction.cleanup.interval.ms": 50,
    "transaction.remove.expired.transaction.cleanup.interval.ms": LONG_MS,
    "producer.id.expiration.check.interval.ms": LONG_MS,
    "log.retention.ms": -1,
    "log.cleaner.dedupe.buffer.size": 2 << 20,
    "controller.quorum.append.linger.ms": 0,
}
# Kafka must not fence itself when a loaded machine delays its heartbeats.
KAFKA_SETTINGS = {"broker.session.timeout.ms": 600_000}


def metadata_record(name, version, /, **fields):
    return None, schema_wire.metadata_record(name, version, **fields)


def topic_records(topic, partition_count, directory_id):
    topic_id = TOPIC_IDS[topic]
    yield metadata_record("Topic", 0, name=topic, topic_id=topic_id)
    if topic in (records.OFFSETS_TOPIC, records.TRANSACTIONS_TOPIC):
        yield metadata_record("Config", 0, resource_type=2, resource_name=topic, name="cleanup.policy", value="compact")
    # The leader epoch keeps the coordinator epoch apart from the small numbers that requests use.
    state = {"replicas": [1], "isr": [1], "leader": -1, "leader_epoch": 10, "partition_epoch": 10}
    for index in range(partition_count):
        yield metadata_record(
            "Partition", 1, partition_id=index, topic_id=topic_id, directories=[directory_id], **state
        )


def worn_transaction_record(transactional_id, producer_id, now_ms):
    value = schema_wire.versioned(
        "TransactionLogValue",
        0,
        producer_id=producer_id,
        producer_epoch=WORN_EPOCH,
        transaction_timeout_ms=LONG_MS,
        transaction_last_update_timestamp_ms=now_ms,
        transaction_start_timestamp_ms=-1,
    )
    return schema_wire.versioned("TransactionLogKey", 0, transactional_id=transactional_id), value


def worn_transactional_id(sequence_name):
    """A transactional id whose producer epoch is nearly exhausted when the brokers start."""
    return f"{sequence_name}-worn"


def prepare_directory(folder, sequence_names):
    """Creates folder/data with the fixed topics, the internal topics and a worn transactional id for each sequence."""
    data = Path(folder) / "data"
    Path(folder).mkdir(parents=True)
    with harness.Cordwood(str(folder), overrides={"cordwood.inspector.listener": ""}) as formatter:
        assert formatter.start().stop() == 0, formatter.output()
    properties = dict(line.split("=") for line in (data / "meta.properties").read_text().splitlines() if "=" in line)
    directory_id = uuid.UUID(bytes=base64.urlsafe_b64decode(properties["directory.id"] + "=="))
    now_ms = int(time.time() * 1000)

    changes = [metadata_record("FeatureLevel", 0, name=name, feature_level=n) for name, n in FEATURE_LEVELS.items()]
    for topic, partition_count in {**FIXED_TOPICS, **INTERNAL_TOPICS, BARRIER_TOPIC: 1}.items():
        changes += topic_records(topic, partition_count, directory_id)
    log = data / f"__cluster_metadata-0/{0:020}.log"
    last = records.decode_batches(list(wire.batches(log.read_bytes()))[-1][1])[0]
    with log.open("ab") as file:
        file.write(wire.batch(changes, now_ms, base_offset=last["offset"] + last["count"], leader_epoch=1))

    partition = data / f"{records.TRANSACTIONS_TOPIC}-0"
    partition.mkdir()
    topic_id = base64.urlsafe_b64encode(TOPIC_IDS[records.TRANSACTIONS_TOPIC].bytes).decode().rstrip("=")
    (partition / "partition.metadata").write_text(f"version: 0\ntopic_id: {topic_id}")
    worn = [worn_transaction_record(worn_transactional_id(n), 10**9 + i, now_ms) for i, n in enumerate(sequence_names)]
    (partition / f"{0:020}.log").write_bytes(wire.batch(worn, now_ms, leader_epoch=0))
    (data / ".kafka_cleanshutdown").unlink()
    return data


def wait_for_share_coordinator(connection):
    """Deletes state that does not exist, which waits for all earlier writes. Returns the result of each partition."""
    topics = [{"topic_id": TOPIC_IDS[BARRIER_TOPIC], "partitions": [{"partition": 0}]}]
    return connection.call("DeleteShareGroupState", 0, group_id="absent", topics=topics)["results"][0]["partitions"]


def wait_for_coordinators(port):
    def are_loaded():
        groups = connection.call("DescribeGroups", 5, groups=BARRIER_GROUPS)["groups"]
        transactions = connection.call("DescribeTransactions", 0, transactional_ids=["barrier"])["transaction_states"]
        shares = wait_for_share_coordinator(connection)
        return not {entry["error_code"] for entry in groups + transactions + shares} & COORDINATOR_NOT_READY

    connection = Connection(port)
    poll(are_loaded, "the coordinators to load")
    # Producer id 0 is also the default of a field in an error response, so no sequence gets it.
    poll(lambda: connection.call("InitProducerId", 0)["error_code"] == 0, "a block of producer ids")
    connection.close()


def create(product, prepared, folder, settings=None):
    """Returns a broker that is not started yet, on a copy of `prepared`. `product` is "kafka" or "cordwood"."""
    shutil.copytree(prepared, Path(folder) / "data")
    if product == "kafka":
        return harness.Kafka(str(folder), overrides={**SETTINGS, **KAFKA_SETTINGS, **(settings or {})})
    return harness.Cordwood(str(folder), overrides={**SETTINGS, "cordwood.inspector.listener": "", **(settings or {})})
