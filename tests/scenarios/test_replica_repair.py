"""Replicas of `cordwood --brokers 3` that lose records, miss a deletion or fill their disk; and the scrubber."""

import contextlib
import re
import shutil
import subprocess
import sys
from pathlib import Path

import disk_faults
import harness
import live_files
import probes
import pytest
import wire
from cluster_requests import Connection
from confluent_kafka import Producer
from disk_faults import stored_batches
from log_client import Client, now_ms
from record_batch import CONTROL, Batch

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
import cordwood as package

SETTINGS = {
    "cordwood.inspector.listener": "",
    "min.insync.replicas": 2,
    "auto.leader.rebalance.enable": "false",
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "replica.high.watermark.checkpoint.interval.ms": 200,
    "log.initial.task.delay.ms": 0,
    "log.cleaner.backoff.ms": 200,
    "log.cleaner.dedupe.buffer.size": 2 << 20,
}
FIVE_BATCHES = {"internal.segment.bytes": 400}
COMPACTED = {
    "cleanup.policy": "compact",
    "delete.retention.ms": 200,
    "segment.ms": 100,
    "min.cleanable.dirty.ratio": 0.01,
}
OFFLINE = "t-0 is offline, and no record is deleted"


def numbers(start, end):
    return [b"%03d" % number for number in range(start, end)]


class Replicas:
    """The cluster, and its partition t-0."""

    def __init__(self, data, settings):
        self.data = data
        self.cluster = package.Cluster(binary=harness.binary(), timeout=120, data_dir=data, settings=settings)
        self.stopped = set()
        self.sequence = 0

    def start(self, broker=None):
        self.cluster.start_broker(broker) if broker else self.cluster.start()
        self.stopped = self.stopped - {broker} if broker else set()

    def stop(self, broker):
        self.cluster.stop_broker(broker)
        self.stopped.add(broker)

    def directory(self, broker):
        return self.data / f"broker-{broker}/t-0"

    def connect(self, broker=None):
        address = self.cluster.addresses[broker or min({1, 2, 3} - self.stopped)]
        return Connection("127.0.0.1", int(address.rpartition(":")[2]))

    def wait_for(self, condition, description):
        return harness.wait_until(condition, lambda: f"{description}\n{self.cluster.log[-6000:]}", interval=0.1)

    def wait_for_line(self, text):
        self.wait_for(lambda: text in self.cluster.log, f"the line {text!r}")

    def state(self):
        with self.connect() as connection:
            return connection.metadata().partitions.get(("t", 0))

    def at_leader(self, request, description):
        """Repeats request(connection) until its result is truthy."""

        def attempt():
            state = self.state()
            if not state or state.leader < 0 or state.leader in self.stopped:
                return None
            with self.connect(state.leader) as connection:
                return request(connection)

        return self.wait_for(attempt, description)

    def create(self, replicas, settings=None):
        with self.connect() as connection:
            assert connection.create_topic("t", [replicas], settings or {}) == 0

    def put(self, key, value):
        batch = wire.batch([(key, value)], now_ms(), producer_id=7777, producer_epoch=0, base_sequence=self.sequence)
        self.at_leader(lambda connection: wire.produce(connection, "t", 0, batch, acks=-1)[0] == 0, "a write")
        self.sequence += 1

    def write(self, values):
        for value in values:
            self.put(None, value)

    def delete_records(self, offset):
        self.at_leader(lambda connection: wire.delete_records(connection, "t", 0, offset) == 0, "the deletion")

    def wait_for_checkpoints(self, offset):
        def saved():
            return {disk_faults.checkpointed_high_watermarks(path).get("t") for path in self.data.glob("broker-*")}

        self.wait_for(lambda: saved() == {offset}, "the checkpoints")

    def read(self):
        """Reads the committed values. It starts again after an error, but never skips or accepts a corrupt batch."""

        def attempt(connection):
            try:
                return [connection.values("t", committed=True)] if wire.is_served(connection, "t", 0) else None
            except AssertionError as failure:
                if "error code" not in str(failure):
                    raise
                return None

        return self.at_leader(attempt, "a read")[0]

    def elect(self, broker):
        """Waits until the broker, which must be the first replica, leads a full ISR."""

        def leads():
            with self.connect() as connection:
                connection.elect_preferred_leaders()
            state = self.state()
            return state and state.leader == broker and state.isr == set(state.replicas)

        self.wait_for(leads, f"broker {broker} to lead a full ISR")

    def assert_healed(self, values):
        """All replicas have the same batches, and the first one serves `values`."""
        replicas = self.wait_for(self.state, "the topic").replicas

        def are_identical():
            self.elect(replicas[0])
            assert self.read() == values
            first, *others = (stored_batches(self.directory(broker)) for broker in replicas)
            return first and all(other == first for other in others)

        self.wait_for(are_identical, "identical replicas")


@pytest.fixture
def mount(tmp_path):
    """mount(broker, size) gives a broker a small disk of its own, and returns its path."""
    mounted = []

    def mount_one(broker, size):
        harness.skip_if(probes.why_no_mounts())
        path = tmp_path / f"c/broker-{broker}"
        path.mkdir(parents=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size}", "tmpfs", path], check=True)
        mounted.append(path)
        return path

    yield mount_one
    for path in mounted:
        subprocess.run(["umount", "-l", path], check=True)


@pytest.fixture
def start_cluster(tmp_path, mount):
    """Depends on `mount` so that the cluster stops before it loses a disk."""
    started = []

    def start(settings=None):
        started.append(Replicas(tmp_path / "c", SETTINGS | (settings or {})))
        started[-1].start()
        return started[-1]

    yield start
    for replicas in started:
        (tmp_path / "cluster.log").write_text(replicas.cluster.log)
        replicas.cluster.stop()


@pytest.fixture
def filled(start_cluster):
    """Broker 1 leads a log with the offsets 0 to 17 in four segments."""
    replicas = start_cluster()
    replicas.create([1, 2, 3], FIVE_BATCHES)
    replicas.write(numbers(0, 18))
    replicas.wait_for_checkpoints(18)
    return replicas


# --- a short log ---


@pytest.mark.long
def test_restoring_one_broker_rolls_nothing_back(filled, cordwood):
    def committed_offset():
        for broker in (1, 2, 3):
            with filled.connect(broker) as connection:
                if offsets := connection.group_offsets("g"):
                    return offsets["t", 0]
        return None

    def commit(offset):
        group = ["--group", "g", "--topic", "t", "--reset-offsets", "--to-offset", offset, "--execute"]
        cordwood("consumer-groups", "--bootstrap-server", filled.cluster.bootstrap_servers, *group)

    commit(5)
    filled.cluster.stop()
    cordwood("backup", "c/broker-1", "saved", "--copy")
    filled.start()
    filled.write(numbers(18, 30))
    commit(25)
    filled.cluster.stop()
    shutil.rmtree(filled.data / "broker-1")
    cordwood("restore", "saved", "c/broker-1")
    filled.start()
    filled.assert_healed(numbers(0, 30))
    assert filled.wait_for(committed_offset, "the group's offset") == 25


def test_a_leader_that_has_lost_its_segments_gets_them_back(filled):
    filled.cluster.stop()
    disk_faults.remove(filled.directory(1), "*.log")
    filled.start()
    filled.assert_healed(numbers(0, 18))


@pytest.mark.long
def test_a_flipped_byte_in_the_last_leader_truncates_nothing_after_a_kill(filled):
    filled.cluster.kill()
    disk_faults.flip(filled.directory(1), 16)
    filled.start()
    filled.assert_healed(numbers(0, 18))


@pytest.mark.long
def test_reindex_of_another_topic_does_not_hide_a_lost_directory(filled, cordwood):
    cordwood("topics", "--bootstrap-server", filled.cluster.bootstrap_servers, "--create", "--topic", "other")
    filled.wait_for((filled.data / "broker-1/other-0").exists, "the other topic")
    filled.cluster.stop()
    shutil.rmtree(filled.directory(1))
    cordwood("reindex", "c/broker-1", "other")
    filled.start()
    filled.assert_healed(numbers(0, 18))


@pytest.mark.long
def test_if_all_replicas_are_short_the_operator_keeps_the_best_log(filled, cordwood):
    filled.cluster.stop()
    for broker, end in ((1, 15), (2, 16), (3, 17)):
        disk_faults.shorten(filled.directory(broker), end)
    filled.start()
    filled.wait_for_line(OFFLINE)
    assert "cordwood recover-partition --bootstrap-server HOST:PORT --topic t --partition 0" in filled.cluster.log
    assert [len(stored_batches(filled.directory(broker))) for broker in (1, 2, 3)] == [15, 16, 17]

    server = ["--bootstrap-server", filled.cluster.bootstrap_servers]
    assert "the log ends at offset 17" in cordwood("recover-partition", *server, "--all-offline").stdout
    filled.assert_healed(numbers(0, 17))
    filled.sequence -= 1
    filled.write([b"new"])
    filled.assert_healed([*numbers(0, 17), b"new"])


# --- a hole ---


def test_repair_leaves_a_hole_to_the_other_replicas(filled, cordwood):
    filled.cluster.kill_broker(1)
    disk_faults.flip(filled.directory(1), 16)
    corrupt = stored_batches(filled.directory(1))
    cordwood("repair", "c/broker-1")
    assert stored_batches(filled.directory(1)) == corrupt
    filled.start(1)
    filled.assert_healed(numbers(0, 18))


@pytest.mark.long
@pytest.mark.parametrize("offset", [0, 7], ids=["first", "middle"])
def test_a_segment_that_is_missing_at_the_start_is_copied(offset, filled):
    filled.stop(1)
    disk_faults.remove_segment(filled.directory(1), offset)
    filled.start(1)
    filled.assert_healed(numbers(0, 18))
    assert re.search(r"WARN.*t-0: .*missing.*This replica is closed until it is repaired", filled.cluster.log)


@pytest.mark.long
def test_a_segment_that_is_removed_under_the_leader_is_copied(filled):
    disk_faults.remove_segment(filled.directory(1), 7)
    filled.assert_healed(numbers(0, 18))


@pytest.mark.long
def test_a_new_follower_does_not_copy_the_leaders_hole(start_cluster):
    replicas = start_cluster({"cordwood.scrub.bytes.per.second": 0})
    replicas.create([1, 2], FIVE_BATCHES)
    replicas.write(numbers(0, 18))
    replicas.cluster.stop()
    disk_faults.flip(replicas.directory(1), 7, disk_faults.LENGTH_BYTE)
    replicas.start()
    replicas.elect(1)
    with replicas.connect() as connection:
        assert connection.reassign({("t", 0): [3, 1, 2]}) == 0
    replicas.wait_for(lambda: replicas.state().replicas == (3, 1, 2), "the reassignment")
    replicas.assert_healed(numbers(0, 18))


@pytest.mark.long
def test_a_repair_needs_the_right_to_read_the_topic(start_cluster, cordwood):
    def allow(operation):
        rule = ["--allow-principal", "User:ANONYMOUS", "--operation", operation, "--topic", "t"]
        cordwood("acls", "--bootstrap-server", replicas.cluster.bootstrap_servers, "--add", *rule)

    replicas = start_cluster(
        {
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "allow.everyone.if.no.acl.found": "true",
            "inter.broker.listener.name": "PLAINTEXT",
        }
    )
    replicas.create([1, 2, 3], FIVE_BATCHES)
    replicas.write(numbers(0, 18))
    allow("Describe")
    replicas.cluster.stop()
    disk_faults.flip(replicas.directory(1), 7)
    replicas.start()
    denial = "t-0: this replica cannot be repaired yet: .*TOPIC_AUTHORIZATION_FAILED"
    replicas.wait_for(lambda: re.search(denial, replicas.cluster.log), "the denial")
    allow("Read")
    replicas.wait_for_line("t-0: copied offsets 7 to 7")
    replicas.assert_healed(numbers(0, 18))


def transaction(replicas, key, value):
    """Returns a producer whose open transaction has one record."""
    producer = Producer(
        {"bootstrap.servers": replicas.cluster.bootstrap_servers, "transactional.id": "x", "log_level": 0}
    )
    producer.init_transactions(harness.TIMEOUT_SECONDS)
    producer.begin_transaction()
    producer.produce("t", value, key, partition=0)
    assert producer.flush(harness.TIMEOUT_SECONDS) == 0
    return producer


def markers(directory):
    return [batch for batch in map(Batch, stored_batches(directory)) if batch.attributes & CONTROL and batch.count]


@pytest.mark.long
@pytest.mark.parametrize("chosen", [1, 2, 3])
def test_a_marker_that_no_replica_has_waits_for_repair_with_accept_loss(start_cluster, cordwood, chosen):
    replicas = start_cluster()
    replicas.create([1, 2, 3], FIVE_BATCHES)
    replicas.write(numbers(0, 1))
    transaction(replicas, None, b"bad").abort_transaction(harness.TIMEOUT_SECONDS)
    [marker] = replicas.wait_for(lambda: markers(replicas.directory(1)), "the marker")
    replicas.write(numbers(1, 10))
    replicas.wait_for_checkpoints(12)
    replicas.cluster.stop()
    for broker in (1, 2, 3):
        disk_faults.flip(replicas.directory(broker), marker.base_offset)
    replicas.start()
    # A read or the scrubber finds the fault on one replica after the other.
    replicas.wait_for_line(OFFLINE)
    replicas.wait_for_line("run `cordwood repair --accept-loss`")

    replicas.stop(chosen)
    done = cordwood("repair", "--accept-loss", f"c/broker-{chosen}", check=False)
    assert "ABORT" in done.stdout, done.stdout + done.stderr
    replicas.start(chosen)
    replicas.assert_healed(numbers(0, 10))


@pytest.mark.long
def test_accepting_a_loss_gives_up_nothing_that_another_replica_has(filled, cordwood):
    filled.cluster.stop()
    disk_faults.flip(filled.directory(1), 7)
    disk_faults.shorten(filled.directory(1), 16)
    assert "offset 7 is lost" in cordwood("repair", "--accept-loss", "c/broker-1", check=False).stdout
    filled.start()
    filled.assert_healed(numbers(0, 18))


# --- compaction and deletion ---


@pytest.mark.long
def test_retention_does_not_trust_the_timestamps_of_corrupt_batches(start_cluster):
    replicas = start_cluster({"log.retention.check.interval.ms": 200, "cordwood.scrub.bytes.per.second": 0})
    replicas.create([1, 2, 3], FIVE_BATCHES)
    replicas.write(numbers(0, 6))
    replicas.cluster.stop()
    disk_faults.zero(replicas.directory(1), 0, 325)
    replicas.start()
    # Nothing else reads the segment.
    replicas.wait_for(lambda: re.search("t-0: copied offsets|t-0 now starts at", replicas.cluster.log), "retention")
    replicas.assert_healed(numbers(0, 6))


@pytest.mark.long
def test_a_shortened_segment_of_a_compacted_log_is_not_taken_for_compaction(start_cluster):
    replicas = start_cluster()
    replicas.create([1, 2, 3], {**FIVE_BATCHES, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0.01})
    for value in numbers(0, 18):
        replicas.put(value, value)
    cleaned = replicas.data / "broker-1/cleaner-offset-checkpoint"
    replicas.wait_for(lambda: cleaned.exists() and "t 0 15" in cleaned.read_text(), "the compaction")
    replicas.cluster.stop()
    disk_faults.shorten(replicas.directory(1), 8)
    replicas.start()
    replicas.assert_healed(numbers(0, 18))


def compact_until(replicas, condition):
    def is_reached():
        replicas.put(b"other", b"new")
        return condition()

    replicas.wait_for(is_reached, "the compaction")


def keys(directory):
    return {record.key for batch in map(Batch, stored_batches(directory)) for record in batch.records()}


@pytest.mark.long
def test_a_deleted_key_does_not_return_with_a_replica_that_missed_the_tombstone(start_cluster):
    replicas = start_cluster()
    replicas.create([2, 1, 3], COMPACTED)
    replicas.put(b"kept", b"kept")
    replicas.put(b"user", b"deleted")
    replicas.stop(2)
    replicas.put(b"user", None)
    compact_until(replicas, lambda: all(keys(replicas.directory(broker)) == {b"kept", b"other"} for broker in (1, 3)))
    replicas.start(2)
    replicas.elect(2)
    assert set(replicas.read()) == {b"kept", b"new"}


@pytest.mark.long
def test_an_aborted_record_does_not_return_with_a_replica_that_missed_the_marker(start_cluster):
    replicas = start_cluster()
    replicas.create([2, 1, 3], COMPACTED)
    replicas.put(b"kept", b"kept")
    producer = transaction(replicas, b"user", b"aborted")
    replicas.stop(2)
    producer.abort_transaction(harness.TIMEOUT_SECONDS)
    producer.begin_transaction()
    producer.produce("t", b"committed", b"later", partition=0)
    producer.commit_transaction(harness.TIMEOUT_SECONDS)

    def has_lost_the_marker(broker):
        return not any(batch.is_abort() for batch in markers(replicas.directory(broker)))

    compact_until(replicas, lambda: has_lost_the_marker(1) and has_lost_the_marker(3))
    replicas.start(2)
    replicas.elect(2)
    replicas.wait_for(lambda: b"committed" in replicas.read(), "the second transaction")
    assert set(replicas.read()) == {b"kept", b"new", b"committed"}


@pytest.mark.long
def test_deleted_records_stay_deleted_when_a_follower_leads_after_a_kill(start_cluster):
    replicas = start_cluster()
    replicas.create([2, 1, 3])
    replicas.write(numbers(0, 10))
    replicas.delete_records(8)
    replicas.stop(2)
    assert replicas.read() == numbers(8, 10)
    replicas.cluster.kill()
    replicas.start()
    replicas.wait_for(replicas.read, "the high watermark")
    assert replicas.read() == numbers(8, 10)


# --- a full disk ---


@pytest.mark.long
def test_a_leader_with_a_full_disk_hands_over_and_returns(start_cluster, mount, cordwood):
    filler = mount(1, "30m") / "filler"
    replicas = start_cluster()
    replicas.create([1, 2, 3])
    replicas.write(numbers(0, 3))
    group = ["--group", "g", "--topic", "t", "--reset-offsets", "--to-latest", "--execute"]
    cordwood("consumer-groups", "--bootstrap-server", replicas.cluster.bootstrap_servers, *group)
    with replicas.connect() as connection:
        assert connection.reassign({("__consumer_offsets", 0): [1, 2, 3]}) == 0

    def coordinator():
        with replicas.connect(2) as connection:
            connection.elect_preferred_leaders()
            return connection.group_coordinator("g")

    def commit():
        with replicas.connect(coordinator()) as connection:
            return wire.commit_offset(connection, "g", "t", 0, 6) == 0

    replicas.wait_for(lambda: coordinator() == 1, "broker 1 to be the coordinator")
    with filler.open("wb", buffering=0) as file, contextlib.suppress(OSError):
        while file.write(bytes(1 << 16)):
            pass
    replicas.wait_for(lambda: replicas.state().leader in (2, 3) and coordinator() in (2, 3), "other leaders")
    replicas.write(numbers(3, 6))
    replicas.wait_for(commit, "an offset commit")
    assert replicas.state().leader != 1
    assert "t-0: handing the leadership over, because the disk is full" in replicas.cluster.log

    filler.unlink()
    replicas.assert_healed(numbers(0, 6))


@pytest.mark.long
def test_delete_records_frees_space_on_a_full_follower(start_cluster, mount):
    mount(3, "12m")
    replicas = start_cluster({"replica.lag.time.max.ms": 2000, "log.retention.check.interval.ms": 500})
    replicas.create([1, 2, 3], {"segment.bytes": 1 << 20, "file.delete.delay.ms": 0})
    values = [value.rjust(200_000, b"0") for value in numbers(0, 70)]
    replicas.write(values)
    assert len(stored_batches(replicas.directory(3))) < 70
    replicas.delete_records(45)
    replicas.assert_healed(values[45:])


# --- the scrubber on a single node ---


def fill_topic(broker, name, value=b"old", count=18):
    with Client(broker) as client:
        wire.create_topic(client, name, 1, {"internal.segment.bytes": 5 * (len(value) + 72)})
        for _ in range(count):
            client.append(name, wire.batch([(None, value)], now_ms()))


def findings(broker):
    return re.findall(r"(\w+)-0: the scrubber found corruption in (\d+)\.log", broker.latest_output())


def test_the_scrubber_reports_corruption_and_changes_no_record(start_broker, tmp_path):
    broker = start_broker()
    fill_topic(broker, "t")
    broker.stop()
    disk_faults.flip(tmp_path / "data/t-0", 7)
    before = stored_batches(tmp_path / "data/t-0")
    broker = start_broker(settings={"log.initial.task.delay.ms": 0})
    assert harness.wait_until(lambda: findings(broker), "a finding", watch=[broker]) == [("t", f"{5:020}")]
    broker.stop()
    assert stored_batches(tmp_path / "data/t-0") == before


@pytest.mark.long
def test_the_scrubber_reports_a_deleted_segment_until_repair_has_accepted_the_gap(start_broker, cordwood, tmp_path):
    broker = start_broker()
    for name in ("repaired", "t"):
        fill_topic(broker, name)
    broker.stop()
    disk_faults.remove_segment(tmp_path / "data/repaired-0", 7)
    assert "lost" in cordwood("repair", "data", check=False).stdout
    disk_faults.remove_segment(tmp_path / "data/t-0", 7)
    broker = start_broker(settings={"log.initial.task.delay.ms": 0})
    assert harness.wait_until(lambda: findings(broker), "a finding", watch=[broker]) == [("t", f"{0:020}")]
    assert "offsets 5 to 9 are missing" in broker.latest_output()


def test_the_scrubber_resumes_after_a_restart(start_broker, tmp_path):
    broker = start_broker()
    fill_topic(broker, "a")
    fill_topic(broker, "large", bytes(30_000), 450)
    fill_topic(broker, "z")
    broker.stop()
    for name in "az":
        disk_faults.flip(tmp_path / f"data/{name}-0", 7)

    # At this rate, the large topic takes a quarter of an hour.
    broker = start_broker(settings={"log.initial.task.delay.ms": 0, "cordwood.scrub.bytes.per.second": 15_000})
    position = "data/scrub-offset-checkpoint"
    harness.wait_until(lambda: b"large" in live_files.joined(tmp_path, position), "a position", watch=[broker])
    broker.stop()
    assert [name for name, _ in findings(broker)] == ["a"]

    broker = start_broker(settings={"log.initial.task.delay.ms": 0, "cordwood.scrub.bytes.per.second": 1 << 30})
    assert harness.wait_until(lambda: findings(broker), "a finding", watch=[broker])[0][0] == "z"
