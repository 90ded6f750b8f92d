"""`cordwood --ephemeral --from DIR`: a private copy of prepared data, which leaves the original and its store alone."""

import contextlib
import hashlib
import json
import os
import secrets
import shutil
import signal
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import disk_faults
import harness
import live_files
import probes
import pytest
import s3_servers
import stored_state
import tiered
import wire
from broker_process import BrokerProcess, environment
from log_client import Client, now_ms
from sasl_client import SaslConnection

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
from cordwood import Broker, Cluster

GOLDEN = Path(harness.ROOT) / "tests/golden"
RECORDS = [(b"key %d" % (n % 3), (b"value %d" % n).ljust(400, b".")) for n in range(12)]
VALUES = [value for _, value in RECORDS]
SMALL_SEGMENTS = {"internal.segment.bytes": 1024}  # Two records each.
DAY_MS = 24 * 3600 * 1000
MONTH_MS = 30 * DAY_MS
NO_INSPECTOR = {"cordwood.inspector.listener": ""}
SCRAM_LOGIN = "org.apache.kafka.common.security.scram.ScramLoginModule"
OWN_MOUNTS = ["unshare", "--map-root-user", "--mount"]


@pytest.fixture(autouse=True)
def temporary(tmp_path, monkeypatch):
    """TMPDIR, which must be empty again after the test."""
    folder = tmp_path / "tmp"
    folder.mkdir()
    monkeypatch.setenv("TMPDIR", str(folder))
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    yield folder
    assert list(folder.iterdir()) == []


@pytest.fixture
def prepare(start_broker, tmp_path):
    """Returns a running broker with node.id 7, the topics `orders` and `prices`, and the offset of a group."""

    def start(*log_dirs, settings=None):
        broker = start_broker(*log_dirs, settings={"node.id": 7, "offsets.topic.num.partitions": 3, **(settings or {})})
        with Client(broker) as client:
            wire.create_topic(client, "orders", configs=SMALL_SEGMENTS)
            wire.create_topic(client, "prices", configs={**SMALL_SEGMENTS, "cleanup.policy": "compact"})
            append(client, "orders")
            append(client, "prices")
            client.commit("billing", "orders", 5)
        return broker

    return start


@pytest.fixture
def data(prepare, tmp_path):
    """The directory of that broker after a clean stop."""
    assert prepare().stop() == 0
    return tmp_path / "data"


def append(client, topic, timestamp=None):
    for record in RECORDS:
        client.append(topic, wire.batch([record], timestamp or now_ms()))


def copy_of(source, kind=Broker, settings=None, **options):
    settings = {**NO_INSPECTOR, **(settings or {})}
    return kind(from_dir=source, settings=settings, binary=harness.binary(), timeout=120, **options)


def state_of(*directories):
    """The mode, the modification time and the content of every file and folder."""
    return {
        path: (
            path.stat().st_mode,
            path.stat().st_mtime_ns,
            path.is_file() and hashlib.sha256(path.read_bytes()).digest(),
        )
        for directory in directories
        for path in (directory, *directory.rglob("*"))
    }


@contextlib.contextmanager
def unchanged(*directories):
    before = state_of(*directories)
    yield
    assert state_of(*directories) == before


def assert_prepared(broker):
    with Client(broker) as client:
        assert client.values("orders") == VALUES
        assert wire.offsets_partition("billing", 3) != 0
        assert client.committed("billing", "orders") == 5


def failure_of(cordwood, source, *flags, **variables):
    done = cordwood("--ephemeral", "--from", source, *flags, check=False, env=environment(**variables))
    assert (done.returncode, done.stdout) == (1, "")
    return done.stderr.splitlines()[-1]


def port_of(address):
    return int(address.rpartition(":")[2])


@contextlib.contextmanager
def connections_to(broker):
    with contextlib.ExitStack() as stack:
        ports = [port_of(address) for address in broker.bootstrap_servers.split(",")]
        yield stored_state.Brokers([stack.enter_context(wire.Connection(port)) for port in ports])


def linked_files(partition):
    is_linked = live_files.each(partition, "*", lambda path: path.stat().st_nlink > 1 and not path.is_dir())
    return [path.name for path in is_linked if is_linked[path]]


def skip_with_reflinks(folder):
    (folder / "probe").write_text("probe")
    if subprocess.run(["cp", "--reflink=always", "probe", "clone"], cwd=folder, capture_output=True).returncode == 0:
        harness.skip("the file system has reflinks, so nothing is hard-linked")


# Sources


@pytest.mark.parametrize("is_backup", [False, True])
def test_a_copy_has_the_data_and_changes_only_itself(is_backup, data, cordwood, tmp_path):
    source = tmp_path / "backup" if is_backup else data
    if is_backup:
        cordwood("backup", data, source)
    with unchanged(data, source):
        with copy_of(source, topics={"orders": 1, "fresh": 2}) as copy, Client(copy) as client:
            assert_prepared(copy)
            assert f"cluster.id={copy.cluster_id}" in (data / "meta.properties").read_text()
            assert client.partition_count("fresh") == 2
            append(client, "orders")
            client.commit("billing", "orders", 20)
            assert wire.delete_records(client, "orders", 0, 15) == 0
            copy.apply_retention("orders")
            copy.compact("prices")
            assert client.values("orders") == VALUES[3:]
            assert client.values("prices") == VALUES[-3:]
            assert wire.delete_topic(client, "prices") == 0
            copy.kill()
        with copy_of(source) as second:
            assert_prepared(second)


def test_a_killed_broker_recovers_only_in_the_copy(prepare, tmp_path):
    prepare().kill()
    disk_faults.flip(tmp_path / "data/prices-0", 11)
    with max((tmp_path / "data/orders-0").glob("*.log")).open("ab") as active:
        active.write(b"a torn batch")
    with unchanged(tmp_path / "data"), copy_of(tmp_path / "data") as copy, Client(copy) as client:
        assert_prepared(copy)
        assert client.end_offset("prices") == 11


@pytest.mark.parametrize("case", ["plain", "kill-before", "swap-crash-before"])
def test_directories_of_kafka(case, golden, start_broker):
    source = golden(case, "source")
    (topic,) = (path.name.rpartition("-")[0] for path in source.glob("g-*-0"))
    with Client(start_broker(golden(case), settings=stored_state.NOTHING_EXPIRES)) as client:
        expected = client.read(topic)
    with unchanged(source), copy_of(source) as copy, Client(copy) as client:
        assert client.read(topic) == expected != []
        assert copy.cluster_id == "Z29sZGVuLXNldC1vbmUtMQ"


@pytest.mark.parametrize("folder", ["data", "backup"])
def test_files_of_3ac6aae(folder, tmp_path):
    source = shutil.copytree(GOLDEN / "cordwood-3ac6aae" / folder, tmp_path / folder)
    expected = json.loads((GOLDEN / "cordwood-3ac6aae/expected.json").read_text())
    with copy_of(source) as copy, Client(copy) as client:
        assert client.values("orders") == [value.encode() for _, _, value in expected["records"]["orders-0"]]
        assert {group: client.committed(group, "orders") for group in expected["groups"]} == expected["groups"]


@pytest.mark.parametrize(("layout", "kind"), [("single", Broker), ("cluster", Cluster)])
def test_groups_transactions_and_acls_of_8eee61f(layout, kind, tmp_path):
    source = shutil.copytree(GOLDEN / "cordwood-8eee61f" / layout, tmp_path / layout)
    settings = {key: value for key, value in stored_state.SETTINGS.items() if not key.endswith("num.partitions")}
    with unchanged(source), copy_of(source, kind, settings) as copy, connections_to(copy) as brokers:
        assert brokers.state() == json.loads((GOLDEN / f"cordwood-8eee61f/{layout}.json").read_text())


def test_users_stay_and_stored_broker_settings_do_no_harm(prepare, tmp_path):
    original, password = prepare(), secrets.token_hex(8)
    user = ["--entity-type", "users", "--entity-name", "alice", "--add-config", f"SCRAM-SHA-256=[password={password}]"]
    harness.tool("configs", "--bootstrap-server", original.address(), "--alter", *user)
    with Client(original) as client:
        stored = {"listeners": f"PLAINTEXT://127.0.0.1:{original.port}", "log.retention.ms": 1}
        assert wire.alter_configs(client, wire.BROKER, "7", stored)[0] == 0
    assert original.stop() == 0
    settings = {
        "listeners": "PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:" + str(port := harness.free_port()),
        "sasl.enabled.mechanisms": "SCRAM-SHA-256",
        "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": f"{SCRAM_LOGIN} required;",
    }
    with unchanged(tmp_path / "data"), copy_of(tmp_path / "data", settings=settings) as copy:
        assert_prepared(copy)
        with SaslConnection(port) as connection:
            assert connection.log_in("SCRAM-SHA-256", "alice", password)["error_code"] == 0


@pytest.mark.parametrize("is_backup", [False, True])
def test_several_directories_and_one_for_the_metadata(is_backup, prepare, cordwood, tmp_path):
    first, second, metadata = directories = [tmp_path / name for name in ("first", "second", "metadata")]
    assert prepare(first, second, settings={"metadata.log.dir": metadata}).stop() == 0
    source = f"{metadata},{first},{second}"
    if is_backup:
        cordwood("backup", source, source := tmp_path / "backup")
    with unchanged(*directories), copy_of(source) as copy, Client(copy) as client:
        assert_prepared(copy)
        assert client.own_configs("prices")["cleanup.policy"] == "compact"
        assert "incomplete" not in copy.log
    with copy_of(f"{first},{metadata}") as copy:
        assert "the copy is incomplete: the broker also has a log directory" in copy.log


def test_links_and_odd_names(data, tmp_path):
    elsewhere = tmp_path / "other disk"
    elsewhere.mkdir()
    for moved in (data / "orders-0", max((data / "prices-0").glob("*.log"))):
        moved.symlink_to(shutil.move(moved, elsewhere))
    odd = data.rename(tmp_path / "-a, b=ü-1")
    with unchanged(odd, elsewhere), BrokerProcess(tmp_path, "--ephemeral", f"--from=./{odd.name}/") as copy:
        copy.port = port_of(copy.ready["bootstrap_servers"])
        assert not any(path.is_symlink() for path in live_files.paths(copy.ready["data_dir"], "**/*"))
        with Client(copy) as client:
            append(client, "orders")
            append(client, "prices")
            assert client.values("orders") == VALUES * 2


@pytest.mark.parametrize(
    "wrapper",
    [
        ["unshare", "--user"],  # Even root loses the right to write then.
        [*OWN_MOUNTS, "sh", "-c", 'mount --bind data data && mount -o remount,bind,ro data && exec "$@"', "sh"],
        [*OWN_MOUNTS, "sh", "-c", 'mount -t tmpfs none "$TMPDIR" && exec "$@"', "sh"],
    ],
    ids=["no permission to write", "a read-only mount", "another file system"],
)
def test_a_source_that_cannot_be_linked_is_copied(wrapper, data, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    harness.skip_if(probes.why_no_namespaces(*wrapper))
    subprocess.run(["chmod", "-R", "a-w", data], check=True)
    with unchanged(data), BrokerProcess(tmp_path, "--ephemeral", "--from", "data", wrapper=wrapper) as copy:
        copy.port = port_of(copy.ready["bootstrap_servers"])
        assert_prepared(copy)
        assert linked_files(data / "orders-0") == []
        with Client(copy) as client:
            append(client, "orders")
    subprocess.run(["chmod", "-R", "u+w", data], check=True)


@pytest.mark.parametrize("given", [{}, {"log.retention.check.interval.ms": 300_000}], ids=["unset", "default"])
def test_old_records_stay_until_retention_is_requested(given, start_broker, tmp_path, wait_until):
    original = start_broker(settings={"log.cleaner.enable": "false", **stored_state.NOTHING_EXPIRES})
    topics = {"events": "delete", "both": "compact,delete"}
    with Client(original) as client:
        for topic, policy in topics.items():
            wire.create_topic(client, topic, configs={**SMALL_SEGMENTS, "cleanup.policy": policy})
            append(client, topic, now_ms() - MONTH_MS)
    assert original.stop() == 0
    # A segment that compaction has emptied expires by the time of its file.
    for segment in (tmp_path / "data").glob("both-0/*.log"):
        os.utime(segment, ((now_ms() - MONTH_MS) / 1000,) * 2)

    eager = {"log.initial.task.delay.ms": 0, "log.cleaner.backoff.ms": 10, **given}
    with copy_of(tmp_path / "data", settings=eager) as copy, Client(copy) as client:
        # The cleaner would apply retention after each of its rounds.
        wait_until(lambda: len(client.read("both")) < len(RECORDS), "a compaction")
        wire.create_topic(client, "later", configs={**SMALL_SEGMENTS, "cleanup.policy": "compact"})
        append(client, "later")
        wait_until(lambda: len(client.read("later")) < len(RECORDS), "another round of the cleaner")
        assert client.values("events") == VALUES
        assert client.values("both")[-3:] == VALUES[-3:]
        copy.apply_retention("events")
        assert client.values("events") == []

    eager["log.retention.check.interval.ms"] = 10
    with copy_of(tmp_path / "data", settings=eager) as copy, Client(copy) as client:
        wait_until(lambda: all(client.start_offset(topic) == len(RECORDS) for topic in topics), "retention")


# Sharing


@pytest.mark.parametrize("is_backup", [False, True])
def test_closed_segments_are_shared_by_copies_that_start_at_once(is_backup, data, cordwood, tmp_path):
    skip_with_reflinks(tmp_path)
    if is_backup:
        cordwood("backup", "--copy", data, tmp_path / "backup")
    source, log_dir = (tmp_path / "backup", tmp_path / "backup/0") if is_backup else (data, data)
    closed = sorted((log_dir / "orders-0").glob("*.log"))[:-1]
    with contextlib.ExitStack() as stack, ThreadPoolExecutor() as pool:
        copies = list(pool.map(stack.enter_context, [copy_of(source) for _ in range(3)]))
        for copy in copies:
            assert_prepared(copy)
            assert linked_files(copy.data_dir / "orders-0") == [path.name for path in closed]
        assert [path.stat().st_nlink for path in closed] == [4] * 5
        shutil.rmtree(source)
        assert_prepared(copies[0])


def cut_closed_segment(partition):
    """Makes the next start truncate the log at offset 3, in the middle of its second segment."""
    (partition.parent / ".kafka_cleanshutdown").unlink(missing_ok=True)
    (partition.parent / "recovery-point-offset-checkpoint").unlink()
    disk_faults.remove(partition, "*.snapshot")


def test_a_start_or_a_tool_truncates_only_its_own_name_of_a_shared_segment(data, start_broker, cordwood, tmp_path):
    skip_with_reflinks(tmp_path)
    # A start would keep any intact batch after the first corrupt one.
    for offset in range(3, 12):
        disk_faults.flip(data / "orders-0", offset)
    segment, _ = disk_faults.locate(data / "orders-0", 3)
    with unchanged(data), BrokerProcess(tmp_path, "--ephemeral", "--from", data) as killed:
        killed.kill()
        left = Path(killed.ready["data_dir"])
        assert segment.name in linked_files(left / "orders-0")
        cut_closed_segment(left / "orders-0")
        assert "orders-0: started a new active segment at offset 3" in cordwood("roll", left, "orders").stdout
        shutil.rmtree(left)

    with copy_of(data) as copy, unchanged(copy.data_dir / "orders-0"):
        assert segment.name in linked_files(data / "orders-0")
        cut_closed_segment(data / "orders-0")
        with Client(start_broker(settings={"node.id": 7})) as client:
            assert client.end_offset("orders") == 3
            append(client, "orders")


def test_links_to_the_files_of_a_running_broker_cost_it_nothing(start_broker, tmp_path):
    broker = start_broker()
    with Client(broker) as client:
        wire.create_topic(client, "earlier")
        live_files.copy(tmp_path / "data", tmp_path / "snapshot", os.link)
        # This uses up the space that is reserved for the metadata log, so the broker reserves more.
        for partition in range(45):
            replicas = ",".join(f"{partition}:{node}" for node in range(10_000, 13_400))
            configs = {"leader.replication.throttled.replicas": replicas}
            assert wire.alter_configs(client, wire.TOPIC, "earlier", configs)[0] == 0
        wire.create_topic(client, "orders")
        append(client, "orders")
    broker.kill()
    with Client(start_broker()) as client:
        assert client.values("orders") == VALUES


@contextlib.contextmanager
def lagging_cluster(directory):
    """Broker 1 has all of RECORDS in `orders`. Broker 2 is stopped, and has only the first three."""
    settings = {**NO_INSPECTOR, "unclean.leader.election.enable": "true"}
    with Cluster(brokers=2, data_dir=directory, settings=settings, binary=harness.binary(), timeout=120) as cluster:
        with connections_to(cluster) as brokers:
            assignments = [{"partition_index": 0, "broker_ids": [1, 2]}]
            fields = {"replication_factor": -1, "assignments": assignments}
            brokers.call("CreateTopics", 4, **wire.create_topics_request(["orders"], -1, SMALL_SEGMENTS, **fields))
        produce_to(cluster, 1, RECORDS[:3])
        cluster.stop_broker(2)
        produce_to(cluster, 1, RECORDS[3:])
        yield cluster


def produce_to(cluster, broker_id, records):
    """Waits until this broker leads `orders`."""
    with wire.Connection(port_of(cluster.addresses[broker_id])) as connection:
        for record in records:
            stored_state.Brokers([connection]).produce("orders", 0, wire.batch([record], now_ms()))


def wait_until_in_sync(brokers):
    def is_in_sync():
        metadata = brokers.call("Metadata", 4, topics=[{"name": "orders"}])
        return len(wire.only(metadata, "topics", "partitions")["isr_nodes"]) == 2

    harness.wait_until(is_in_sync, "both replicas to be in sync")


def values_in(brokers):
    return [value for _, _, _, value, _ in brokers.partition("orders", 0)["records"]]


@pytest.mark.parametrize("is_backup", [False, pytest.param(True, marks=pytest.mark.long)])
def test_a_cluster_fails_over_in_the_copy(is_backup, cordwood, tmp_path):
    with lagging_cluster(source := tmp_path / "cluster"):
        assert "is in use by a running broker" in failure_of(cordwood, source, "--brokers", 2)
    if is_backup:
        cordwood("backup", source, source := tmp_path / "backup")
    assert failure_of(cordwood, source).endswith("it holds a cluster of 2 brokers; start it with --brokers 2")
    assert failure_of(cordwood, source, "--brokers", 3).endswith("start it with --brokers 2")
    assert "node 1 of a cluster, which cannot run alone" in failure_of(cordwood, source / "broker-1")
    assert "node 100 of a cluster, which cannot run alone" in failure_of(cordwood, source / "controller")
    with unchanged(tmp_path / "cluster", source), copy_of(source, Cluster, brokers=2) as copy:
        with connections_to(copy) as brokers:
            assert values_in(brokers) == VALUES
            wait_until_in_sync(brokers)
        copy.kill_broker(1)
        produce_to(copy, 2, [(b"key", b"after the failover")])
        copy.start_broker(1)
        with connections_to(copy) as brokers:
            assert values_in(brokers) == [*VALUES, b"after the failover"]


def test_a_follower_truncates_a_shared_segment(tmp_path):
    skip_with_reflinks(tmp_path)
    with lagging_cluster(source := tmp_path / "cluster") as original:
        original.stop_broker(1)
        original.start_broker(2)
        produce_to(original, 2, [(b"key", b"after the unclean election")])
    with unchanged(source), copy_of(source, Cluster, brokers=2) as copy, connections_to(copy) as brokers:
        wait_until_in_sync(brokers)
        first, second = (copy.data_dir / f"broker-{number}/orders-0" for number in (1, 2))
        assert disk_faults.stored_batches(first) == disk_faults.stored_batches(second)
        linked = linked_files(first)
        assert "00000000000000000000.log" in linked
        assert "00000000000000000002.log" not in linked
        assert values_in(brokers) == [*VALUES[:3], b"after the unclean election"]


# Remote storage


def tier(original):
    """Gives `original` three tiered topics of which most is only remote, and one whose records are a month old."""
    topics = [tiered.Topic(original, name).create() for name in ("events", "deleted", "untiered", "old")]
    topics[-1].next_timestamp -= MONTH_MS
    for topic in topics:
        topic.fill(2)
        topic.wait_until_remote_only()
        topic.append()
    return topics


def use_tiered_copy(source, settings, topics):
    """Does everything to a copy that makes a broker write to its store."""
    events, deleted, untiered, old = topics
    with copy_of(source, settings={**settings, "remote.log.manager.task.interval.ms": 50}) as copy:
        for topic in topics:
            topic.broker = Watched(copy)
            topic.assert_complete()
        old.change({"retention.ms": DAY_MS})
        deleted.delete()
        untiered.change({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        events.delete_records(7)
        events.fill(2)
        copy.roll("events")
        copy.apply_retention("events")
        assert events.offset(tiered.EARLIEST_LOCAL) > events.written[-30].offset
        events.assert_complete()

        old.assert_complete()
        copy.apply_retention("old")
        assert old.read() == []
        assert " ERROR " not in copy.log
        assert "cannot" not in copy.log


class Watched:
    """A Broker in the form that tiered.Topic expects."""

    def __init__(self, broker):
        self.port = broker.port
        self.broker = broker

    def check_running(self):
        assert self.broker.running, self.broker.log


@pytest.mark.parametrize("is_backup", [False, pytest.param(True, marks=pytest.mark.long)])
def test_a_copy_only_reads_the_directory_store(is_backup, cordwood, tmp_path):
    original = tiered.single_node(tmp_path).start()
    topics = tier(original)
    assert original.stop() == 0
    source, archive = tmp_path / ("backup" if is_backup else "data"), tmp_path / "archive"
    if is_backup:
        cordwood("backup", tmp_path / "data", source)
    # A broker that writes to the store deletes such a file when it starts.
    (archive / ".cordwood-uploads/abandoned.tmp").touch()
    os.utime(archive / ".cordwood-uploads/abandoned.tmp", (0, 0))

    with unchanged(source, archive):
        assert "no remote storage is configured" in failure_of(cordwood, source)
        assert "cannot use" in failure_of(cordwood, source, "--remote-storage", f"file://{tmp_path}/mistyped")
        assert not (tmp_path / "mistyped").exists()
        use_tiered_copy(source, {"cordwood.remote.storage": f"file://{archive}"}, topics)


@pytest.mark.long
def test_a_copy_only_reads_s3(tmp_path):
    with s3_servers.Moto(tmp_path).start() as server, s3_servers.Proxy(server) as proxy:
        original = tiered.single_node(tmp_path, store=server.settings("prefix")).start()
        topics = tier(original)
        assert original.stop() == 0
        use_tiered_copy(tmp_path / "data", server.settings("prefix", through=proxy), topics)
        assert {method for method, _ in proxy.requests} == {"GET"}


def test_a_copy_of_untiered_data_keeps_its_uploads_to_itself(data, tmp_path):
    with copy_of(data, settings={"cordwood.remote.storage": f"file://{tmp_path}/archive"}) as copy:
        topic = tiered.Topic(Watched(copy)).create()
        topic.fill(2)
        copy.apply_retention(topic.name)
        assert topic.offset(tiered.EARLIEST_LOCAL) > 0
        topic.assert_complete()
        assert " WARN " not in copy.log
    assert not (tmp_path / "archive").exists()


# Errors


def test_a_source_that_is_no_data_directory(data, cordwood, tmp_path):
    (tmp_path / "empty").mkdir()
    assert '--from "missing"' in (line := failure_of(cordwood, "missing"))
    assert "No such file or directory" in line
    assert "empty is not a log directory" in failure_of(cordwood, "empty")
    assert "is not a directory" in failure_of(cordwood, data / "meta.properties")
    assert "pass the directory that holds meta.properties" in failure_of(cordwood, data / "orders-0")
    assert failure_of(cordwood, data, "--brokers", 3).endswith("it holds a single node; start it without --brokers")
    assert "is inside" in failure_of(cordwood, data, TMPDIR=str(data))

    member = ["process.roles=broker", f"controller.quorum.bootstrap.servers=127.0.0.1:{harness.free_port()}"]
    flags = [f"--override={setting}" for setting in (*member, "controller.listener.names=CONTROLLER")]
    assert "cannot be combined with process.roles=broker" in failure_of(cordwood, data, *flags)

    (data / "lost-0").symlink_to("unmounted")
    assert "lost-0 is neither a file nor a directory" in failure_of(cordwood, data)
    (data / "cordwood-copy-incomplete").touch()
    assert "is an incomplete copy" in failure_of(cordwood, data)


def test_a_running_broker_must_be_backed_up_first(prepare, cordwood, tmp_path):
    original = prepare()
    assert "data is in use by a running broker" in failure_of(cordwood, "data")
    cordwood("backup", "data", "backup")
    with copy_of(tmp_path / "backup") as copy:
        assert_prepared(copy)
    assert_prepared(original)


def test_a_backup_is_verified(data, cordwood, tmp_path):
    cordwood("backup", "--copy", data, "backup")
    disk_faults.flip(tmp_path / "backup/0/orders-0", 0)
    assert "orders-0/00000000000000000000.log does not match the size and checksum" in failure_of(cordwood, "backup")
    (tmp_path / "backup/0/orders-0/00000000000000000000.log").unlink()
    assert "00000000000000000000.log: No such file" in failure_of(cordwood, "backup")
    (tmp_path / "backup/manifest.jsonl").unlink()
    assert "is not a complete backup" in failure_of(cordwood, "backup")


def test_a_full_temporary_disk(data):
    script = 'mount -t tmpfs -o size=16k none "$TMPDIR" && { "$@"; code=$?; ls "$TMPDIR"; exit $code; }'
    wrapper = [*OWN_MOUNTS, "sh", "-c", script, "sh"]
    harness.skip_if(probes.why_no_namespaces(*wrapper))
    command = [*wrapper, harness.binary(), "--ephemeral", "--from", data]
    done = subprocess.run(command, capture_output=True, text=True, timeout=harness.TIMEOUT_SECONDS)
    assert (done.returncode, done.stdout) == (1, "")
    assert "No space left on device" in done.stderr
    assert "set TMPDIR" in done.stderr


def test_a_stop_signal_ends_the_copy(data):
    def signal_before_start():
        signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
        os.kill(os.getpid(), signal.SIGTERM)

    done = harness.cordwood("--ephemeral", "--from", data, check=False, preexec_fn=signal_before_start)
    assert (done.returncode, done.stdout) == (128 + signal.SIGTERM, "")
    assert "the copy was abandoned" in done.stderr


def test_the_exit_of_the_parent_ends_the_copy(data):
    # The broker begins only when its parent has exited. The pipes close when it has exited too.
    script = 'parent=$$; (while kill -0 $parent 2>/dev/null; do sleep 0.01; done; exec "$@") &'
    command = ["sh", "-c", script, "sh", harness.binary(), "--ephemeral", "--from", data]
    with subprocess.Popen(
        command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True, start_new_session=True
    ) as parent:
        parent.wait()
        output, errors = parent.communicate(timeout=harness.TIMEOUT_SECONDS)
    assert output == ""
    assert "the parent process has exited" in errors
    assert "the copy was abandoned" in errors
