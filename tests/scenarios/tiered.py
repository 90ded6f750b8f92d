"""Fixtures for tests of tiered storage, on Cordwood or on Apache Kafka.

    broker = tiered.single_node(tmp_path).start()     # or: with tiered.cluster(tmp_path, [CORDWOOD] * 3) as broker:
    topic = tiered.Topic(broker, "events").create()
    topic.fill_with_transactions()
    topic.wait_until_remote_only()
    topic.assert_complete()

The store is the directory folder/archive, unless `store` names other settings.
"""

import base64
import contextlib
import uuid
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple, Self, TypeVar, cast

import harness
import live_files
import log_client
import schema_wire
import wire
from cluster import CORDWOOD, KAFKA, Cluster
from cluster_node import Product, Settings
from cluster_requests import Connection
from record_batch import TRANSACTIONAL, Batch, Record

T = TypeVar("T")
LOCAL_TIERED_STORAGE = "org.apache.kafka.server.log.remote.storage.LocalTieredStorage"
AIVEN = "io.aiven.kafka.tieredstorage.RemoteStorageManager"
AIVEN_FILE_SYSTEM = "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage"
AIVEN_S3 = "io.aiven.kafka.tieredstorage.storage.s3.S3Storage"
METADATA_TOPIC = "__remote_log_metadata"
METADATA_PARTITIONS = 2
SEGMENT_BYTES = 4096

# The special timestamps of ListOffsets.
LATEST, EARLIEST, MAX_TIMESTAMP, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD = range(-1, -7, -1)
UNKNOWN_SERVER_ERROR, OFFSET_OUT_OF_RANGE, REPLICA_NOT_AVAILABLE, INVALID_CONFIG = -1, 1, 9, 40
COPY_STARTED, COPY_FINISHED, DELETE_STARTED, DELETE_FINISHED = range(4)
# The others are UNKNOWN_TOPIC_OR_PARTITION, CONCURRENT_TRANSACTIONS and OFFSET_NOT_AVAILABLE.
RETRIABLE = log_client.RETRIABLE | {3, REPLICA_NOT_AVAILABLE, 51, 78}

# Closed segments are copied at once, and deleted locally as soon as they are copied.
TOPIC_SETTINGS: Settings = {
    "remote.storage.enable": "true",
    "internal.segment.bytes": SEGMENT_BYTES,
    "index.interval.bytes": 512,
    "local.retention.bytes": 1,
    "retention.ms": -1,
    "file.delete.delay.ms": 0,
}


def directory_store(archive: Path) -> dict[str, object]:
    """Both Kafka and Cordwood understand these settings."""
    return {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": LOCAL_TIERED_STORAGE,
        "rsm.config.dir": archive,
    }


def aiven_store(root: Path, plugin_settings: Settings | None = None) -> dict[str, object]:
    """Aiven's layout in a directory, which this creates. The keys of `plugin_settings` lack "rsm.config."."""
    root.mkdir(parents=True, exist_ok=True)
    plugin = {"chunk.size": 1000, "storage.backend.class": AIVEN_FILE_SYSTEM, "storage.root": root}
    return {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": AIVEN,
        **{f"rsm.config.{key}": value for key, value in {**plugin, **(plugin_settings or {})}.items()},
    }


def fast_settings(replicas: int = 1) -> dict[str, object]:
    """Short intervals and small internal topics. They name no store."""
    return {
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "remote.log.manager.task.interval.ms": 100,
        "rlmm.config.remote.log.metadata.topic.num.partitions": METADATA_PARTITIONS,
        "rlmm.config.remote.log.metadata.topic.replication.factor": replicas,
        "rlmm.config.remote.log.metadata.topic.min.isr": min(replicas, 2),
        "log.retention.check.interval.ms": 100,
        "log.initial.task.delay.ms": 0,
        "offsets.topic.num.partitions": 1,
        "offsets.topic.replication.factor": replicas,
        "transaction.state.log.num.partitions": 1,
        "transaction.state.log.replication.factor": replicas,
        "transaction.state.log.min.isr": min(replicas, 2),
        "group.initial.rebalance.delay.ms": 0,
        "log.cleaner.dedupe.buffer.size": 2 << 20,
        "cordwood.inspector.listener": "",
    }


def single_node(
    folder: Path, product: Product = CORDWOOD, settings: Settings | None = None, store: Settings | None = None
) -> Any:
    """Returns a harness.Cordwood or harness.Kafka on folder/data that is ready to be started."""
    store = directory_store(folder / "archive") if store is None else store
    overrides = {**fast_settings(), **store, **(settings or {})}
    if product is KAFKA:
        kafka = harness.Kafka(str(folder), overrides=overrides)
        return kafka if (folder / "data/meta.properties").exists() else kafka.format()
    return harness.Cordwood(str(folder), overrides=overrides, port=harness.free_port())


def cluster(
    folder: Path, brokers: Sequence[Product], settings: Settings | None = None, store: Settings | None = None
) -> Cluster:
    """Returns a cluster for a `with` statement."""
    store = directory_store(folder / "archive") if store is None else store
    return Cluster(folder, brokers, settings={**fast_settings(min(len(brokers), 3)), **store, **(settings or {})})


def uuid_text(value: uuid.UUID) -> str:
    return base64.urlsafe_b64encode(value.bytes).decode().rstrip("=")


def stored_files(archive: Path, topic: str = "", suffix: str = "") -> list[Path]:
    """Returns the objects of a topic, or of all topics, in a directory with either layout."""
    return sorted(
        path
        for path in live_files.paths(archive, f"**/*{suffix}")
        if path.is_file() and (not topic or any(part.startswith(f"{topic}-") for part in path.parts[-3:-1]))
    )


class Listed(NamedTuple):
    """A response to ListOffsets."""

    error: int
    offset: int
    timestamp: int
    leader_epoch: int


class Topic:
    """One partition of a topic, and the records that were written to it through this object.

    `broker` is a single node or a Cluster, and may be replaced after a restart. Requests go to the current leader.
    The timestamps of the records rise by one, from an hour ago.
    """

    def __init__(self, broker: Any, name: str = "events", partition: int = 0) -> None:
        self.broker = broker
        self.name = name
        self.partition = partition
        self.written: list[Record] = []
        self.uncommitted: set[int] = set()  # The offsets of aborted and open transactions.
        self.timestamps: dict[int, int] = {}  # By offset.
        self.next_timestamp = log_client.now_ms() - 3_600_000

    def connect(self, node_id: int | None = None) -> Connection:
        if isinstance(self.broker, Cluster):
            return self.broker.connect(self.broker.leader(self.name, self.partition).id if node_id is None else node_id)
        return Connection("127.0.0.1", self.broker.port)

    def wait_for(self, condition: Callable[[], T | None], description: str | Callable[[], str]) -> T:
        if isinstance(self.broker, Cluster):
            return self.broker.wait_for(condition, description)
        return harness.wait_until(condition, description, watch=[self.broker])

    def retry(self, call: Callable[[], tuple[int, T]], description: str) -> T:
        """Repeats call(), which returns an error code and a result, while the error is retriable."""
        errors = set()

        def attempt() -> tuple[int, T] | None:
            outcome = call()
            errors.add(outcome[0])
            return None if outcome[0] in RETRIABLE else outcome

        error, result = self.wait_for(attempt, lambda: f"{description}, which failed with the error codes {errors}")
        assert error == 0, f"{description} failed with the error code {error}"
        return result

    def create(self, settings: Settings | None = None, partitions: int = 1, replicas: Sequence[int] = ()) -> Self:
        """`settings` are added to TOPIC_SETTINGS. A value of None leaves the setting out."""
        configs = {key: value for key, value in {**TOPIC_SETTINGS, **(settings or {})}.items() if value is not None}
        if isinstance(self.broker, Cluster):
            self.broker.create_topic(self.name, partitions, configs, replicas)
        else:
            with self.connect() as connection:
                wire.create_topic(connection, self.name, partitions, configs)
        return self

    def alter(self, settings: Settings) -> tuple[int, str | None]:
        """Returns the error code and the message. A value of None deletes the setting."""
        with self.connect() as connection:
            error, message = wire.alter_configs(connection, wire.TOPIC, self.name, settings)
        return error, message

    def own_setting(self, key: str) -> str | None:
        with self.connect() as connection:
            return cast(str | None, connection.own_configs(self.name).get(key))

    def change(self, settings: Settings) -> None:
        """Alters the topic, and waits until its leader reports the new values."""
        error, message = self.alter(settings)
        assert error == 0, message
        wanted = {key: None if value is None else str(value) for key, value in settings.items()}
        self.wait_for(lambda: wanted == {key: self.own_setting(key) for key in wanted}, f"the settings {wanted}")

    def delete(self) -> None:
        with self.connect() as connection:
            assert wire.delete_topic(connection, self.name) == 0

    def delete_records(self, offset: int) -> None:
        with self.connect() as connection:
            assert wire.delete_records(connection, self.name, self.partition, offset) == 0
        self.forget_before(offset)

    def forget_before(self, offset: int) -> None:
        """Stops expecting the records that retention has deleted."""
        self.written = [record for record in self.written if record.offset >= offset]

    def append(self, count: int = 5, size: int = 150, transactional_id: str | None = None, **header: int) -> range:
        """Sends one batch with acks=all, and returns its offsets. `header` goes to record_batch.batch()."""
        first = len(self.timestamps)
        items = [(b"k%d" % n, (b"v%d" % n).ljust(size, b"."), n - first) for n in range(first, first + count)]
        batch = wire.batch(items, self.next_timestamp, **header)
        request = wire.produce_request(self.name, self.partition, batch, -1, transactional_id)

        def produce() -> tuple[int, int]:
            with self.connect() as connection:
                error, offset = wire.produce_result(connection.call("Produce", 7, request))
            return error, offset

        base = self.retry(produce, f"a write to {self.name}")
        for key, value, delta in items:
            self.written.append(Record(base + delta, key, value))
            self.timestamps[base + delta] = self.next_timestamp + delta
        self.next_timestamp += count
        return range(base, base + count)

    def fill(self, segments: int = 3) -> None:
        """Appends enough to close about this many segments of SEGMENT_BYTES."""
        for _ in range(4 * segments + 1):
            self.append()

    def fill_with_transactions(self, rounds: int = 2) -> None:
        """Each round adds about three segments, with transactions that overlap and span segments. None stays open."""
        long, short = Transactions(self, f"{self.name}-long"), Transactions(self, f"{self.name}-short")
        for index in range(rounds):
            long.append()
            for commits in (True, False, True):
                short.append()
                self.append()
                short.append()
                short.end(commits)
                long.append()
            long.end(commit=index % 2 == 1)
        self.wait_until_stable()

    def list_offset(
        self, timestamp: int, committed: bool = False, version: int = 11, timeout_ms: int = 30_000
    ) -> Listed:
        """Sends one request, and returns its outcome even if that is an error."""
        topics = [{"name": self.name, "partitions": [{"partition_index": self.partition, "timestamp": timestamp}]}]
        request = {"replica_id": -1, "isolation_level": int(committed), "topics": topics, "timeout_ms": timeout_ms}
        with self.connect() as connection:
            result = wire.only(connection.call("ListOffsets", version, request), "topics", "partitions")
        return Listed(result["error_code"], result["offset"], result["timestamp"], result["leader_epoch"])

    def offset(self, timestamp: int, committed: bool = False) -> int:
        return self.retry(lambda: self.list_offset(timestamp, committed)[:2], f"ListOffsets for {timestamp}")

    def offsets(self) -> dict[int, int]:
        """Maps each special timestamp, from -1 to -6, to its offset."""
        return {timestamp: self.offset(timestamp) for timestamp in range(-1, -7, -1)}

    def wait_for_offset(self, timestamp: int, at_least: int) -> None:
        self.wait_for(
            lambda: self.list_offset(timestamp).offset >= at_least,
            lambda: f"offset {timestamp} of {self.name} to reach {at_least}; it is {self.list_offset(timestamp)}",
        )

    def wait_until_stable(self) -> None:
        """Waits until the markers of all transactions are written."""
        self.wait_for(lambda: self.offset(LATEST, committed=True) == self.offset(LATEST), "the transaction markers")

    def wait_until_tiered(self, end_offset: int | None = None) -> None:
        """Waits until the offsets before `end_offset`, by default all of them, are copied."""
        with self._closing_segments_before(end_offset) as end:
            self.wait_for_offset(LATEST_TIERED, end - 1)

    def wait_until_remote_only(self, end_offset: int | None = None) -> None:
        """Waits until the leader has deleted its local copy of the offsets before `end_offset`, by default of all."""
        with self._closing_segments_before(end_offset) as end:
            self.wait_for_offset(EARLIEST_LOCAL, end)

    @contextlib.contextmanager
    def _closing_segments_before(self, end_offset: int | None) -> Iterator[int]:
        """A local limit of one byte never rolls the active segment, so that segments do not depend on timing.

        If all offsets are wanted, this lowers that limit to zero for a while.
        """
        log_end = self.offset(LATEST)
        end = log_end if end_offset is None else end_offset
        rolls = end >= log_end and self.own_setting("local.retention.bytes") == "1"
        if rolls:
            self.change({"local.retention.bytes": 0})
        yield end
        if rolls:
            self.change({"local.retention.bytes": 1})

    def fetch(self, offset: int, committed: bool = False, **options: int) -> dict[str, Any]:
        """Sends one Fetch request, and returns the partition's part of the response."""
        request = wire.fetch_request(self.name, self.partition, offset, isolation_level=int(committed), **options)
        with self.connect() as connection:
            return dict(wire.only(connection.call("Fetch", 12, request), "responses", "partitions"))

    def read(self, committed: bool = False) -> list[Record]:
        """Reads from the log start as a consumer does. It retries while the remote log metadata is loading."""
        self.offset(EARLIEST)
        with _PatientReader(self) as reader:
            return list(reader.read(self.name, self.partition, committed))

    def batches(self) -> Iterator[Batch]:
        """Yields every batch from the log start on, including the transaction markers."""
        offset, end = self.offset(EARLIEST), self.offset(LATEST)
        with _PatientReader(self) as reader:
            while offset < end:
                error, _, _, batches = reader.fetch(self.name, self.partition, offset, False)
                assert error == 0, f"fetching {self.name} at {offset}: error code {error}"
                yield from batches
                offset = batches[-1].last_offset + 1

    def assert_complete(self) -> None:
        """Both isolation levels must return exactly what was written. No transaction may be open."""
        assert self.read() == self.written
        assert self.read(committed=True) == [each for each in self.written if each.offset not in self.uncommitted]


def metadata_records(broker: Any, topic: str) -> list[dict[str, Any]]:
    """Returns the decoded records of __remote_log_metadata about a topic, in order for each of its partitions."""
    names = ["RemoteLogSegmentMetadataRecord", "RemoteLogSegmentMetadataUpdateRecord"]
    records = []
    for partition in range(METADATA_PARTITIONS):
        for _, key, value in Topic(broker, METADATA_TOPIC, partition).read():
            assert key is None and value and (value[0], value[2]) == (1, 0), f"unexpected record {key!r}, {value!r}"
            records.append(schema_wire.coder("data", names[value[1]], 0).decode(schema_wire.Data(value, 3)))
    return [each for each in records if each["remote_log_segment_id"]["topic_id_partition"]["name"] == topic]


def remote_segments(broker: Any, topic: str, state: int = COPY_FINISHED) -> list[dict[str, Any]]:
    """Returns the first record of each segment that is in this state, with its updates applied, ordered by offset."""
    segments: dict[uuid.UUID, dict[str, Any]] = {}
    for record in metadata_records(broker, topic):
        segments.setdefault(record["remote_log_segment_id"]["id"], {}).update(record)
    found = [each for each in segments.values() if each["remote_log_segment_state"] == state]
    return sorted(found, key=lambda each: each["start_offset"])


class _PatientReader(log_client.Client):
    """Repeats a fetch that is empty or fails as it may soon after a start. Kafka then also returns error -1."""

    def __init__(self, topic: Topic) -> None:
        vars(self).update(vars(topic.connect()))
        self.topic = topic

    def fetch(self, topic: str, partition: int, offset: int, committed: bool) -> Any:
        broker = self.topic.broker
        node = broker.leader(topic, partition) if isinstance(broker, Cluster) else broker
        is_kafka = isinstance(node, harness.Kafka) or getattr(node, "product", None) is KAFKA
        retriable = RETRIABLE | {UNKNOWN_SERVER_ERROR} if is_kafka else RETRIABLE
        errors = set()

        def attempt() -> Any:
            error, end, _, batches = result = log_client.Client.fetch(self, topic, partition, offset, committed)
            errors.add(error)
            return None if error in retriable or (not error and offset < end and not batches) else result

        return self.topic.wait_for(attempt, lambda: f"records of {topic} at {offset}; the error codes were {errors}")


class Transactions:
    """A transactional producer for one Topic. It outlives restarts and changes of the leader."""

    def __init__(self, topic: Topic, transactional_id: str) -> None:
        self.topic = topic
        self.id = transactional_id
        self.sequence = 0
        self.open_offsets: list[int] = []
        response = self.call("InitProducerId", 1, transactional_id=self.id, transaction_timeout_ms=900_000)
        self.producer = {"producer_id": response["producer_id"], "producer_epoch": response["producer_epoch"]}

    def call(self, api: str, version: int, **fields: object) -> Any:
        """Sends a request to the transaction coordinator until it succeeds."""

        def attempt() -> tuple[int, Any]:
            with self.topic.connect() as connection:
                found = connection.call("FindCoordinator", 1, key=self.id, key_type=1)
            if found["error_code"]:
                return found["error_code"], None
            with self.topic.connect(found["node_id"]) as connection:
                response = connection.call(api, version, fields)
            return min(wire.error_codes(response), default=0), response

        return self.topic.retry(attempt, f"{api} for {self.id}")

    def append(self, count: int = 5, size: int = 150) -> range:
        """Sends one batch, and begins a transaction if none is open."""
        if not self.open_offsets:
            topics = [{"name": self.topic.name, "partitions": [self.topic.partition]}]
            fields = {"transactional_id": self.id, **self.producer, "topics": topics}
            self.call("AddPartitionsToTxn", 1, **{f"v3_and_below_{key}": value for key, value in fields.items()})
        header = {"attributes": TRANSACTIONAL, "base_sequence": self.sequence, **self.producer}
        offsets = self.topic.append(count, size, self.id, **header)
        self.sequence += count
        self.open_offsets += offsets
        self.topic.uncommitted.update(offsets)
        return offsets

    def end(self, commit: bool) -> None:
        """Returns when the marker is in the partition, so that offsets do not depend on timing."""
        self.call("EndTxn", 1, transactional_id=self.id, **self.producer, committed=commit)
        self.topic.wait_for(lambda: not self.is_open_in_partition(), f"the marker of {self.id}")
        if commit:
            self.topic.uncommitted.difference_update(self.open_offsets)
        self.open_offsets = []

    def is_open_in_partition(self) -> bool:
        topics = [{"name": self.topic.name, "partition_indexes": [self.topic.partition]}]
        with self.topic.connect() as connection:
            result = wire.only(connection.call("DescribeProducers", 0, topics=topics), "topics", "partitions")
        return bool(result["error_code"]) or any(
            each["producer_id"] == self.producer["producer_id"] and each["current_txn_start_offset"] >= 0
            for each in result["active_producers"]
        )
