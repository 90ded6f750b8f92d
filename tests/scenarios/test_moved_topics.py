"""Topics that reach a broker by restore, import or adoption: their producers, settings, groups and file modes."""

import os
import shutil
import stat

import pytest
import wire
from log_client import Client, LogWriter, now_ms

WAYS_IN = ["restore", "restore without metadata", "import", "adoption"]
PROTECTED = {"retention.ms": "-1", "retention.bytes": "-1", "cleanup.policy": "delete"}
DAY_MS = 86_400_000


def remove_metadata(directory):
    shutil.rmtree(directory / "__cluster_metadata-0")


def remove_snapshots(directory):
    for path in directory.glob("*/*.snapshot"):
        path.unlink()


@pytest.fixture
def move(tmp_path, cordwood, start_broker):
    """move(way, topic, *options): brings a topic from tmp_path/old to tmp_path/new. Returns the command's stderr."""

    def run(way, topic, *options):
        old, new = tmp_path / "old", tmp_path / "new"
        if way in ("adoption", "restore without metadata"):
            remove_metadata(old)
        if way == "adoption":
            old.rename(new)
            return ""
        if way == "import":
            start_broker(new).stop()
            return cordwood("import", new, *sorted(old.glob(f"{topic}-*")), *options).stderr
        cordwood("backup", old, "saved")
        return cordwood("restore", "saved", new, topic, *options).stderr

    return run


@pytest.mark.parametrize(("way", "age_days"), [*((way, 0) for way in WAYS_IN), ("adoption", 3)])
def test_a_new_producer_is_not_taken_for_an_old_one(way, age_days, move, start_broker, tmp_path):
    old = start_broker("old")
    with Client(old) as client:
        wire.create_topic(client, "notes")
        # After a day the snapshots drop a producer as expired, but it returns when they are rebuilt from the batches.
        client.new_producer().send(client, "notes", [(None, b"first")], timestamp=now_ms() - age_days * DAY_MS)
    old.stop()
    move(way, "notes")

    new = start_broker("new")
    with Client(new) as client:
        producer = client.new_producer()
    new.stop()
    remove_snapshots(tmp_path / "new")
    with Client(start_broker("new")) as client:
        assert producer.send(client, "notes", [(None, b"second")]) == 1
        assert client.values("notes") == [b"first", b"second"]


@pytest.mark.parametrize("loss", ["nothing", "kill", "snapshots"])
def test_producers_from_before_an_import_are_not_taken_for_imported_ones(loss, cordwood, start_broker, tmp_path):
    broker = start_broker()
    with Client(broker) as client:
        producers = [client.new_producer() for _ in range(4)]
    broker.stop()
    log = LogWriter(tmp_path / "elsewhere/notes-0")
    log.append(producers[0].id, [(None, b"plain")])
    log.append(producers[1].id, [(None, b"committed")], transactional=True)
    log.append(producers[2].id, [(None, b"aborted")], transactional=True)
    log.roll()
    log.append(1000, [(None, b"of the next block")])
    log.end_transaction(producers[1].id, commit=True)
    log.end_transaction(producers[2].id, commit=False)
    log.append(producers[3].id, [(None, b"open")], transactional=True)
    assert "open transaction at offset 6" in cordwood("import", "data", log.directory).stderr
    cordwood("diff", "data", "elsewhere", "notes")

    broker = start_broker()
    if loss != "nothing":
        broker.kill()
        if loss == "snapshots":
            remove_snapshots(tmp_path / "data")
        broker = start_broker()
    with Client(broker) as client:
        producers += [client.new_producer() for _ in range(6)]
        offsets = [producer.send(client, "notes", [(None, b"new")]) for producer in producers]
        assert offsets == list(range(7, 17))
        assert client.values("notes", committed=True) == [b"plain", b"committed", b"of the next block"]
        assert client.values("notes")[4:] == [b"open"] + [b"new"] * 10


def test_import_does_not_give_a_corrupt_batch_a_valid_checksum(cordwood, start_broker, tmp_path):
    broker = start_broker()
    with Client(broker) as client:
        producer = client.new_producer()
    broker.stop()
    log = LogWriter(tmp_path / "elsewhere/notes-0")
    log.append(producer.id, [(None, b"sound")])
    log.append(producer.id, [(None, b"right")])
    log.segment.write_bytes(log.segment.read_bytes().replace(b"right", b"wrong"))
    cordwood("import", "data", log.directory, check=False)
    with Client(start_broker()) as client:
        assert client.values("notes") == [b"sound"]
        assert producer.send(client, "notes", [(None, b"new")]) == 1


def test_a_start_skips_ids_that_the_metadata_log_does_not_know(start_broker, tmp_path):
    """Earlier versions of restore and import left such directories."""
    broker = start_broker()
    with Client(broker) as client:
        wire.create_topic(client, "notes")
        client.append("notes", wire.batch([(None, b"first")], now_ms(), 0, 0, producer_epoch=0, base_sequence=0))
    broker.stop()
    with Client(start_broker()) as client:
        assert client.new_producer().send(client, "notes", [(None, b"second")]) == 1


def test_import_ignores_checkpoints_of_a_deleted_topic(cordwood, start_broker, tmp_path):
    start_broker().stop()
    (tmp_path / "data/log-start-offset-checkpoint").write_text("0\n1\nnotes 0 500\n")
    log = LogWriter(tmp_path / "elsewhere/notes-0")
    log.append(0, [(None, b"first")])
    cordwood("import", "data", log.directory)
    with Client(start_broker()) as client:
        assert client.values("notes") == [b"first"]


@pytest.mark.parametrize("way", WAYS_IN)
def test_no_default_of_the_broker_removes_records(way, move, cordwood, start_broker, tmp_path):
    old = start_broker("old")
    with Client(old) as client:
        wire.create_topic(client, "history")
        client.append("history", wire.batch([(b"key", b"1"), (b"key", b"2")]))
    old.stop()
    move(way, "history")
    start_broker("new").stop()

    (tmp_path / "strict").write_text("log.retention.bytes=0\nlog.retention.ms=1\nlog.cleanup.policy=compact,delete\n")
    for command in (["roll"], ["compact", "--force"], ["retain"]):
        cordwood(*command, "new", "--config", "strict")
    new = start_broker("new")
    with Client(new) as client:
        assert client.values("history") == [b"1", b"2"]
        client.set_configs("history", {"retention.ms": "1"})
    new.stop()
    cordwood("retain", "new")
    assert cordwood("find", "new", "history", "--count").stdout == "0\n"


def write_old_topic(start_broker, configs, key=b"key", partitions=1, directory="old"):
    broker = start_broker(directory)
    with Client(broker) as client:
        wire.create_topic(client, "users", partitions, configs)
        client.append("users", wire.batch([(key, b"value")]))
    broker.stop()


@pytest.mark.parametrize("way", ["restore", "import"])
def test_partition_count_and_own_settings_are_carried_over(way, move, cordwood, start_broker, tmp_path):
    own = {"cleanup.policy": "compact", "max.message.bytes": "5000", "retention.ms": "1000"}
    write_old_topic(start_broker, {**own, "leader.replication.throttled.replicas": "0:1"}, partitions=4)
    shutil.rmtree(tmp_path / "old/users-3")
    messages = move(way, "users")
    assert "users has 4 partitions; 1 was not copied" in messages
    assert "leader.replication.throttled.replicas=0:1 is not carried over" in messages
    cordwood("verify", "new")
    with Client(start_broker("new")) as client:
        assert client.partition_count("users") == 4
        assert client.own_configs("users") == {**PROTECTED, **own}
        assert client.values("users") == [b"value"]
        assert client.append("users", wire.batch([(b"key", b"value")]), partition=3) == 0


@pytest.mark.parametrize(
    ("key", "options", "expected", "message"),
    [
        (None, [], {"retention.ms": "1000"}, "will delete records"),
        (b"key", [], {"retention.ms": "1000", "cleanup.policy": ""}, "may have been compacted"),
        (None, ["--keep-all"], {}, "retention.ms=1000 is not carried over"),
    ],
)
def test_own_retention_deletes_only_where_the_policy_is_known(key, options, expected, message, move, start_broker):
    write_old_topic(start_broker, {"retention.ms": "1000"}, key)
    assert message in move("restore", "users", *options)
    with Client(start_broker("new")) as client:
        assert client.own_configs("users") == {**PROTECTED, **expected}


def test_topics_are_restored_although_the_metadata_log_is_corrupt(cordwood, start_broker, tmp_path):
    write_old_topic(start_broker, {"retention.ms": "1000"})
    cordwood("backup", "old", "saved")
    os.truncate(tmp_path / f"saved/0/__cluster_metadata-0/{0:020}.log", 300)
    assert "ignoring the metadata log" in cordwood("restore", "saved", "new", "users").stderr
    with Client(start_broker("new")) as client:
        assert client.own_configs("users") == PROTECTED
        assert client.values("users") == [b"value"]


@pytest.mark.parametrize(("way", "count"), [("restore", 50), ("restore without metadata", 50), ("adoption", 7)])
def test_group_offsets_are_found_when_partitions_of_their_topic_are_missing(way, count, move, start_broker, tmp_path):
    groups = [f"group-{i}" for i in range(12) if wire.offsets_partition(f"group-{i}", count) != count - 1]
    old = start_broker("old", settings={"offsets.topic.num.partitions": count})
    with Client(old) as client:
        wire.create_topic(client, "mail")
        for offset, group in enumerate(groups):
            client.commit(group, "mail", offset)
    old.stop()
    shutil.rmtree(tmp_path / f"old/__consumer_offsets-{count - 1}")
    move(way, "mail", "--with-groups")
    with Client(start_broker("new")) as client:
        assert [client.committed(group, "mail") for group in groups] == list(range(len(groups)))


@pytest.mark.parametrize("case", ["zookeeper", "no meta.properties", "one partition has an id", "adoption"])
def test_a_topic_without_an_id_gets_one(case, cordwood, golden, start_broker):
    old = golden("idempotent", "old")
    shutil.copytree(old / "g-idem-0", old / "g-idem-1")
    (old / "g-idem-0/partition.metadata").unlink()
    if case != "one partition has an id":
        (old / "g-idem-1/partition.metadata").unlink()
    if case == "zookeeper":
        (old / "meta.properties").write_text("version=0\nbroker.id=1\ncluster.id=Z29sZGVuLXNldC1vbmUtMQ\n")
    if case == "no meta.properties":
        (old / "meta.properties").unlink()
    new = old
    if case != "adoption":
        new = old.with_name("new")
        cordwood("backup", old, "saved")
        cordwood("restore", "saved", new, "g-idem")
    broker = start_broker(new)
    with Client(broker) as client:
        assert [client.end_offset("g-idem", partition) for partition in (0, 1)] == [67, 67]
    broker.stop()
    assert (new / "g-idem-0/partition.metadata").read_text() == (new / "g-idem-1/partition.metadata").read_text()


@pytest.mark.parametrize("limit", ["retention.ms", "retention.bytes"])
def test_retain_does_not_guess_the_cleanup_policy(limit, cordwood, start_broker, tmp_path):
    write_old_topic(start_broker, {limit: "0"})
    done = cordwood("retain", "old", check=False)
    assert done.returncode == 1
    assert "cleanup.policy" in done.stderr
    assert "--config" in done.stderr
    for settings, left in (("log.cleanup.policy=compact\n", "1\n"), ("", "0\n")):
        (tmp_path / "server.properties").write_text(settings)
        cordwood("retain", "old", "--config", "server.properties")
        assert cordwood("find", "old", "users", "--count").stdout == left


def test_retain_leaves_a_partition_that_the_metadata_does_not_name(cordwood, start_broker, tmp_path):
    start_broker().stop()
    LogWriter(tmp_path / "data/dropped-in-0").append(0, [(None, b"old")], timestamp=1)
    (tmp_path / "server.properties").touch()
    assert cordwood("retain", "data", "--config", "server.properties", check=False).returncode == 1
    assert cordwood("find", "data", "dropped-in", "--count").stdout == "1\n"


def modes(*roots):
    paths = [path for root in roots for path in (root, *root.rglob("*"))]
    return {(path.is_dir(), oct(stat.S_IMODE(path.stat().st_mode))) for path in paths}


@pytest.mark.parametrize(("directory_mode", "file_mode"), [(0o700, 0o600), (0o770, 0o660)])
def test_copies_keep_the_modes_of_their_source(directory_mode, file_mode, cordwood, start_broker, tmp_path):
    write_old_topic(start_broker, {})
    start_broker("other").stop()
    for path in (tmp_path / "old", *(tmp_path / "old").rglob("*")):
        path.chmod(directory_mode if path.is_dir() else file_mode)
    cordwood("backup", "--copy", "old", "saved", umask=0o022)
    cordwood("restore", "saved", "whole", umask=0o022)
    cordwood("restore", "saved", "topic", "users", umask=0o022)
    cordwood("import", "other", "old/users-0", umask=0o022)
    for copy in ("saved/0", "whole", "topic", "other/users-0"):
        assert modes(tmp_path / copy) == {(True, oct(directory_mode)), (False, oct(file_mode))}, copy
    assert stat.S_IMODE((tmp_path / "saved").stat().st_mode) == directory_mode
    assert stat.S_IMODE((tmp_path / "saved/manifest.jsonl").stat().st_mode) == file_mode


def test_a_read_only_backup_is_restored_writable(cordwood, golden, tmp_path):
    golden("idempotent")
    cordwood("backup", "--copy", "data", "saved")
    for path in (tmp_path / "saved").rglob("*"):
        path.chmod(0o700 if path.is_dir() else 0o400)
    cordwood("restore", "saved", "new")
    assert modes(tmp_path / "new") == {(True, "0o700"), (False, "0o600")}


def test_topics_are_restored_from_several_directories(cordwood, start_broker, tmp_path):
    def start(name):
        metadata_dir = tmp_path / f"{name}-metadata"
        return start_broker(f"{name}-a", f"{name}-b", settings={"metadata.log.dir": metadata_dir})

    old = start("old")
    with Client(old) as client:
        wire.create_topic(client, "users", 2, {"cleanup.policy": "compact"})
        producer = client.new_producer()
        for partition in (0, 1):
            producer.send(client, "users", [(b"key", b"old")], partition)
    old.stop()
    cordwood("backup", "old-a,old-b,old-metadata", "saved")
    cordwood("restore", "saved", "new-a,new-b,new-metadata", "users")
    with Client(start("new")) as client:
        assert client.own_configs("users")["cleanup.policy"] == "compact"
        producer = client.new_producer()
        assert [producer.send(client, "users", [(b"key", b"new")], partition) for partition in (0, 1)] == [1, 1]


def test_import_follows_a_link_to_the_settings_and_copes_with_a_corrupt_topic_id(cordwood, start_broker, tmp_path):
    write_old_topic(start_broker, {"max.message.bytes": "5000"})
    (tmp_path / "links").mkdir()
    (tmp_path / "links/users-0").symlink_to(tmp_path / "old/users-0")
    for target in ("linked", "corrupt"):
        start_broker(target).stop()
    cordwood("import", "linked", "links/users-0")
    with Client(start_broker("linked")) as client:
        assert client.own_configs("users")["max.message.bytes"] == "5000"
    (tmp_path / "old/users-0/partition.metadata").write_bytes(bytes(43))
    assert "old/users-0/partition.metadata" in cordwood("import", "corrupt", "old/users-0").stderr
    with Client(start_broker("corrupt")) as client:
        assert client.own_configs("users")["max.message.bytes"] == "5000"
        assert client.values("users") == [b"value"]


def test_retain_accepts_the_settings_of_another_broker(cordwood, start_broker, tmp_path):
    write_old_topic(start_broker, {})
    (tmp_path / "server.properties").write_text("node.id=2\nlog.retention.ms=1\n")
    cordwood("retain", "old", "--config", "server.properties")
    assert cordwood("find", "old", "users", "--count", check=False).stdout == "0\n"


def test_offsets_of_topics_that_were_not_restored_are_named_and_can_be_deleted(move, cordwood, start_broker):
    old = start_broker("old", settings={"offsets.topic.num.partitions": 3})
    with Client(old) as client:
        for topic in ("mail", "news"):
            wire.create_topic(client, topic, 2)
            client.commit("readers", topic, 7, partition=1)
    old.stop()
    (warning,) = (line for line in move("restore", "mail", "--with-groups").splitlines() if "not restored" in line)
    assert "news was not restored, but has committed offsets of 1 group: readers" in warning
    assert "create news with 2 partitions" in warning

    new = start_broker("new")
    with Client(new) as client:
        assert client.committed("readers", "news", 1) == -1
    new.stop()
    cordwood("import", "new", "old/news-0", "old/news-1")
    new = start_broker("new")
    groups = ["consumer-groups", "--bootstrap-server", f"127.0.0.1:{new.port}", "--group", "readers"]
    with Client(new) as client:
        assert client.committed("readers", "news", 1) == 7
    cordwood(*groups, "--delete-offsets", "--topic", "news")
    described = cordwood(*groups, "--describe").stdout
    assert "mail" in described and "news" not in described
