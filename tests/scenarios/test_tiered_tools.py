"""The offline tools on tiered topics: they cover the remote records, and never delete or skip one."""

import json
import os
import shutil
from dataclasses import dataclass
from pathlib import Path

import harness
import live_files
import pytest
import s3_servers
import tiered
import wire
from aiven_format import KeyPair
from log_client import Client
from record_batch import batches, read_batches

LOCAL_BYTES = 9000  # Three segments stay local.
MARK = ".cordwood_shared_store"


@dataclass
class Node:
    """A stopped broker. Its topic has segments that are only remote, in both tiers, and only local."""

    folder: Path
    topic: tiered.Topic

    def __post_init__(self):
        self.data = self.folder / "data"
        self.archive = self.folder / "archive"
        self.partition = self.data / "events-0"
        self.store = ["--remote-storage", self.archive.as_uri()]

    def local_logs(self):
        return sorted(self.partition.glob("*.log"))

    def remote_logs(self):
        return tiered.stored_files(self.archive, "events", ".log")

    def local_start(self):
        return int(self.local_logs()[0].stem)

    def offsets(self, committed=False):
        return [
            each.offset for each in self.topic.written if not committed or each.offset not in self.topic.uncommitted
        ]

    def start(self, data=None, store=None):
        broker = tiered.single_node(self.folder, store=store)
        broker.dirs = [str(data or self.data)]
        self.topic.broker = broker.start()
        return broker

    def assert_serves_everything(self, data=None, store=None):
        with self.start(data, store):
            self.topic.assert_complete()


def base_of(remote_log):
    return int(remote_log.name[:20])


def objects_of(remote_log):
    return list(remote_log.parent.glob(f"{remote_log.stem}.*"))


def flip(path, position=100):
    content = bytearray(path.read_bytes())
    content[position] ^= 1
    path.write_bytes(content)


def lines(done):
    return [json.loads(line) for line in done.stdout.splitlines()]


def fill(folder, store=None, product=tiered.CORDWOOD):
    with tiered.single_node(folder, product, store=store).start() as broker:
        topic = tiered.Topic(broker).create({"local.retention.bytes": LOCAL_BYTES})
        topic.fill_with_transactions(rounds=3)
        topic.append()

        def has_settled():
            sizes = live_files.sizes(folder / "data/events-0", "*.log")
            is_uploaded = topic.offset(tiered.LATEST_TIERED) + 1 == int(max(sizes).stem)
            return is_uploaded and sum(sizes.values()) - sizes[min(sizes)] < LOCAL_BYTES

        topic.wait_for(has_settled, "the uploads and local retention")
    return topic


@pytest.fixture(scope="module")
def original(tmp_path_factory):
    folder = tmp_path_factory.mktemp("tiered")
    return folder, fill(folder)


@pytest.fixture
def node(original, tmp_path):
    folder, written = original
    for name in ("data", "archive"):
        shutil.copytree(folder / name, tmp_path / name)
    topic = tiered.Topic(None)
    topic.written, topic.uncommitted = list(written.written), set(written.uncommitted)
    topic.timestamps, topic.next_timestamp = dict(written.timestamps), written.next_timestamp
    return Node(tmp_path, topic)


@pytest.fixture
def untouched_store(node, fingerprint):
    before = fingerprint(node.archive)
    yield
    assert fingerprint(node.archive) == before


@pytest.fixture
def empty(golden):
    return golden("fresh-formatted", "empty")


def find_offsets(cordwood, *words):
    return [each["offset"] for each in lines(cordwood("find", *words, "--json"))]


def uploaded_end(node):
    return read_batches(node.remote_logs()[-1].read_bytes())[-1].last_offset + 1


# Reading


def test_find_reads_both_tiers_once_and_knows_outcomes_across_them(node, cordwood, untouched_store):
    assert base_of(node.remote_logs()[-1]) >= node.local_start() > 0, "the tiers must overlap"
    assert find_offsets(cordwood, node.data, "events", *node.store) == node.offsets()
    assert find_offsets(cordwood, node.data, "events", "--committed", *node.store) == node.offsets(committed=True)
    some = [offset for offset in node.offsets() if 27 <= offset < 63]
    assert find_offsets(cordwood, node.data, "events", "--from-offset", 27, "--to-offset", 63, *node.store) == some
    times = ["--from-time", node.topic.timestamps[some[0]], "--to-time", node.topic.timestamps[some[-1]] + 1]
    assert find_offsets(cordwood, node.data, "events", *times, *node.store) == some


def test_find_without_a_store_names_the_records_that_it_leaves_out(node, cordwood):
    done = cordwood("find", node.data, "events", "--json")
    assert [each["offset"] for each in lines(done)] == [each for each in node.offsets() if each >= node.local_start()]
    assert f"left out offsets 0 to {node.local_start() - 1}" in done.stderr
    assert cordwood("find", node.data, "events", "--from-offset", node.local_start()).stderr == ""


@pytest.mark.parametrize("damage", [Path.unlink, flip])
def test_find_reports_a_bad_object_and_goes_on(node, cordwood, damage):
    bad, following = node.remote_logs()[1:3]
    damage(bad)
    done = cordwood("find", node.data, "events", "--json", *node.store, check=False)
    assert done.returncode == 2 and f"offsets {base_of(bad)} to {base_of(following) - 1} of events-0" in done.stderr
    kept = [each for each in node.offsets() if not base_of(bad) <= each < base_of(following)]
    assert [each["offset"] for each in lines(done)] == kept


def test_find_takes_the_catalog_from_beside_a_partition_directory(node, cordwood):
    assert find_offsets(cordwood, node.partition, *node.store) == node.offsets()


def test_a_record_that_a_client_wrote_to_the_catalog_is_skipped(node, cordwood):
    with node.start() as broker:
        for partition in range(tiered.METADATA_PARTITIONS):
            tiered.Topic(broker, tiered.METADATA_TOPIC, partition).append(1)
    assert find_offsets(cordwood, node.data, "events", *node.store) == node.offsets()


def test_find_decodes_the_catalog(node, cordwood):
    done = cordwood("find", node.data, tiered.METADATA_TOPIC, "--field", "state=COPY_SEGMENT_FINISHED", "--count")
    assert int(done.stdout) == len(node.remote_logs())
    catalog = max(node.data.glob(f"{tiered.METADATA_TOPIC}-*/*.log"), key=lambda path: path.stat().st_size)
    dumped = cordwood("dump-log", "--files", catalog, "--remote-log-metadata-decoder").stdout
    assert dumped.count("state=COPY_SEGMENT_FINISHED") == len(node.remote_logs())


def test_du_and_stat_show_local_and_remote_bytes(node, cordwood):
    local, remote = (sum(path.stat().st_size for path in logs) for logs in (node.local_logs(), node.remote_logs()))
    (usage,) = (each for each in lines(cordwood("du", node.data, "--json", *node.store)) if each["name"] == "events")
    assert (usage["log_bytes"], usage["remote_bytes"]) == (local, remote)
    assert usage["stored_bytes"] == sum(path.stat().st_size for path in tiered.stored_files(node.archive))
    assert "REMOTE" in cordwood("du", node.data).stdout
    (without,) = lines(cordwood("stat", node.data, "events", "--json"))
    assert (without["local_bytes"], without["remote_bytes"], without["size_bytes"]) == (local, remote, local)
    (whole,) = lines(cordwood("stat", node.data, "events", "--json", *node.store))
    assert (whole["records"], whole["aborted_records"]) == (len(node.offsets()), len(node.topic.uncommitted))
    assert (whole["local_bytes"], whole["remote_bytes"], whole["first_offset"]) == (local, remote, 0)


def test_diff_is_not_misled_by_different_local_starts(node, cordwood, tmp_path):
    shutil.copytree(node.data, tmp_path / "other")
    for path in (tmp_path / "other/events-0").glob(f"{node.local_logs()[0].stem}.*"):
        path.unlink()
    assert "did not compare offsets 0 to" in cordwood("diff", node.data, "other").stderr
    assert cordwood("diff", node.data, "other", *node.store).stderr == ""


def test_explain_covers_both_tiers(node, cordwood, untouched_store):
    verdicts = lines(cordwood("explain", "retention", node.data, "events", "--json"))
    remote = [each for each in verdicts if each["explains"] == "remote_retention"]
    assert [(each["base_offset"], each["hold"]) for each in remote[:1]] == [(0, "unlimited")]
    assert len(remote) == len(node.remote_logs())
    assert [each["hold"] for each in verdicts if each["explains"] == "upload"] == ["active"]

    offset = 17  # The markers after it have later timestamps than all records.
    lookup = ["explain", "lookup", node.data, "events", "--json"]
    (found,) = lines(cordwood(*lookup, "--offset", offset, *node.store))
    assert found["remote"] and found["base_offset"] <= offset <= found["last_offset"]
    (found,) = lines(cordwood(*lookup, "--timestamp", node.topic.timestamps[offset], *node.store))
    assert found["found_offset"] == offset
    assert "would search remote segment" in lines(cordwood(*lookup, "--offset", offset))[0]["says"]

    started = cordwood("explain", "start", node.data, *node.store).stdout
    assert "the broker would start" in started and f"log start 0, local start {node.local_start()}" in started


def test_get_offsets_has_the_tiered_times(node, cordwood):
    local_start, end = node.local_start(), uploaded_end(node)
    with node.start() as broker:
        node.topic.wait_for_offset(tiered.LATEST_TIERED, end - 1)
        times = {"earliest": 0, "earliest-local": local_start, "latest-tiered": end - 1, "earliest-pending-upload": end}
        for time, offset in times.items():
            done = cordwood("get-offsets", "--bootstrap-server", broker.address(), "--topic", "events", "--time", time)
            assert done.stdout == f"events:0:{offset}\n"


# verify


def findings(cordwood, node, *words, code):
    done = cordwood("verify", node.data, "--json", *words, check=False)
    assert done.returncode == code, done
    return [(each["finding"], Path(each["file"]).name) for each in lines(done) if "finding" in each]


def test_verify_accepts_a_sound_store_and_says_what_it_did_not_check(node, cordwood, untouched_store):
    count = len(node.remote_logs())
    assert f"{count} remote segments" in cordwood("verify", node.data, "--deep", *node.store).stdout
    assert f"the objects of {count} remote segments were not checked" in cordwood("verify", node.data).stderr


def test_verify_lists_missing_corrupt_and_orphaned_objects(node, cordwood):
    logs = node.remote_logs()
    orphan = logs[0].with_name(f"{0:020}-AAAAAAAAAAAAAAAAAAAAZA.log")
    shutil.copy(logs[0], orphan)
    assert findings(cordwood, node, *node.store, code=0) == [("orphaned_object", orphan.name)]
    orphan.unlink()

    logs[0].with_suffix(".snapshot").unlink()
    logs[1].write_bytes(logs[1].read_bytes()[:-1])
    flip(logs[2])
    flip(logs[3].with_suffix(".index"), 7)
    next(path for log in logs[4:] if (path := log.with_suffix(".txnindex")).exists()).write_bytes(b"")
    quick = [("missing_object", logs[0].with_suffix(".snapshot").name), ("corrupt_object", logs[1].name)]
    assert findings(cordwood, node, *node.store, "--no-download", code=1) == quick
    found = findings(cordwood, node, *node.store, code=1)
    assert found[:4] == [*quick, ("corrupt_object", logs[2].name), ("corrupt_object", logs[3].name)]
    assert [kind for kind, _ in found[4:]] == ["corrupt_object"]


def test_verify_finds_changes_that_no_checksum_of_kafka_covers(node, cordwood):
    logs = node.remote_logs()
    flip(logs[0], 13)  # The leader epoch of the first batch.
    flip(next(path for log in logs[1:] if (path := log.with_suffix(".txnindex")).exists()), 9)  # A producer id.
    done = cordwood("verify", node.partition, *node.store, check=False)
    assert done.returncode == 1
    assert "has leader epoch" in done.stdout and "its transaction index has CRC" in done.stdout


def test_verify_finds_offsets_in_neither_tier(node, cordwood):
    for path in node.data.glob(f"{tiered.METADATA_TOPIC}-*/0*"):
        path.write_bytes(b"")
    done = cordwood("verify", node.partition, check=False)
    assert done.returncode == 1 and f"holds offsets 0 to {node.local_start() - 1}" in done.stdout


def test_no_object_is_called_orphaned_without_its_catalog(node, cordwood, tmp_path):
    (tmp_path / "elsewhere").mkdir()
    for directory in node.data.glob(f"{tiered.METADATA_TOPIC}-*"):
        shutil.move(directory, tmp_path / "elsewhere")
    assert {kind for kind, _ in findings(cordwood, node, *node.store, code=2)} <= {"missing", "start_warning"}
    done = cordwood("find", node.data, "events", *node.store, check=False)
    assert done.returncode == 2 and "which is not in the given directories" in done.stderr
    joined = ",".join(map(str, [node.data, *(tmp_path / "elsewhere").iterdir()]))
    assert find_offsets(cordwood, joined, "events", *node.store) == node.offsets()


def test_a_store_that_cannot_be_opened_is_an_error(node, cordwood, tmp_path):
    for url in ((tmp_path / "absent").as_uri(), "gs://bucket"):
        for command in ("find", "stat", "du", "verify", "repair"):
            assert cordwood(command, node.data, "--remote-storage", url, check=False).returncode != 0
    assert not (tmp_path / "absent").exists()


# Tools that write


@pytest.mark.parametrize("command", ["roll", "reindex", "retain", "compact", "repair"])
def test_maintenance_keeps_the_log_start_and_the_remote_records(node, cordwood, fingerprint, command):
    """KAFKA-15351."""
    before = fingerprint(node.archive)
    cordwood(command, node.data)
    assert fingerprint(node.archive) == before
    cordwood("verify", node.data, *node.store)
    node.assert_serves_everything()


def test_retain_deletes_only_uploaded_segments(node, cordwood):
    with node.start() as broker:
        broker.stop()
        broker.overrides["log.initial.task.delay.ms"] = 3_600_000
        broker.start()
        node.topic.change({"local.retention.bytes": 1})
    cordwood("roll", node.data)
    assert "only local copies are deleted" in cordwood("retain", node.data, "--config", "/dev/null").stderr
    assert node.local_start() == uploaded_end(node) < int(node.local_logs()[-1].stem)
    node.assert_serves_everything()


def test_repair_keeps_the_epochs_of_remote_records(node, cordwood):
    (node.partition / "leader-epoch-checkpoint").write_text("garbage\n")
    cordwood("repair", node.data)
    node.assert_serves_everything()


@pytest.mark.parametrize("damage", ["flip", "truncate", "delete", "snapshot"])
def test_repair_copies_records_back_from_the_store(node, cordwood, fingerprint, untouched_store, damage):
    victim = node.local_logs()[0].with_suffix(".snapshot") if damage == "snapshot" else node.local_logs()[1]
    content = victim.read_bytes()
    if damage == "delete":
        for suffix in (".log", ".index", ".timeindex", ".txnindex"):
            victim.with_suffix(suffix).unlink(missing_ok=True)
    elif damage == "truncate":
        victim.write_bytes(content[:1500])
    else:
        flip(victim, 20 if damage == "snapshot" else 100)
    before = fingerprint(node.data)
    if damage != "snapshot":
        unaided = cordwood("repair", node.data, "--dry-run", check=False)
        assert unaided.returncode == 1 and "remote storage has a copy" in unaided.stderr
    assert "from remote storage" in cordwood("repair", node.data, "--dry-run", *node.store).stdout
    assert fingerprint(node.data) == before
    assert "1 repaired" in cordwood("repair", node.data, *node.store).stdout
    assert victim.read_bytes() == content
    cordwood("verify", node.data, *node.store)
    assert find_offsets(cordwood, node.data, "events", "--committed", *node.store) == node.offsets(committed=True)


def test_repair_of_a_log_without_segments_loses_only_what_was_not_uploaded(node, cordwood):
    end = uploaded_end(node)
    for path in node.partition.glob("0*"):
        path.unlink()
    done = cordwood("repair", node.data, *node.store, check=False)
    assert f"offsets {end} to " in done.stdout and "offsets 0 to " not in done.stdout
    cordwood("verify", node.data, *node.store)
    assert find_offsets(cordwood, node.data, "events", *node.store) == [each for each in node.offsets() if each < end]


def test_adoption_keeps_the_remote_records(node):
    shutil.rmtree(node.data / "__cluster_metadata-0")
    node.assert_serves_everything()


# Copies


def restore(node, cordwood):
    assert "are not in the backup" in cordwood("backup", node.data, "saved").stderr
    assert MARK in cordwood("restore", "saved", "copy").stderr
    return node.folder / "copy"


@pytest.mark.parametrize("action", ["delete", "expire", "switch off"])
def test_a_restored_copy_deletes_only_its_own_objects(node, cordwood, action):
    copy, before = restore(node, cordwood), set(tiered.stored_files(node.archive))
    written = list(node.topic.written)
    with node.start(copy) as broker:
        node.topic.fill()
        node.topic.wait_for_offset(tiered.EARLIEST_LOCAL, written[-1].offset)
        assert set(tiered.stored_files(node.archive)) > before
        if action == "delete":
            node.topic.delete()
        elif action == "expire":
            node.topic.change({"retention.ms": 1})
            # Retention also rolls the active segment, which may be uploaded after the others have expired.
            node.topic.wait_for_offset(tiered.EARLIEST, node.topic.written[-1].offset + 1)
        else:
            node.topic.change({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
        node.topic.wait_for(
            lambda: not tiered.remote_segments(broker, "events") and set(tiered.stored_files(node.archive)) <= before,
            "the copy to delete its segments",
        )
    assert set(tiered.stored_files(node.archive)) == before
    node.topic.written = written
    node.assert_serves_everything()


def test_a_restored_copy_keeps_its_local_records_if_the_original_deleted_their_objects(node, cordwood):
    copy, local_start, end = restore(node, cordwood), node.local_start(), node.offsets()[-1]
    for path in tiered.stored_files(node.archive):
        path.unlink()
    with node.start(copy):
        node.topic.fill()
        node.topic.wait_for_offset(tiered.EARLIEST_LOCAL, end)
        assert node.topic.fetch(0)["error_code"] == tiered.UNKNOWN_SERVER_ERROR
        node.topic.delete_records(local_start)
        node.topic.assert_complete()


def test_lifting_the_mark_hands_the_objects_over(node, cordwood):
    copy = restore(node, cordwood)
    (copy / MARK).unlink()
    with node.start(copy):
        node.topic.assert_complete()
        node.topic.delete()
        node.topic.wait_for(lambda: not tiered.stored_files(node.archive), "an empty store")


def test_a_repaired_copy_is_marked_too(node, cordwood, tmp_path):
    flip(node.local_logs()[0])
    cordwood("repair", node.data, "--output", "copy", *node.store)
    assert (tmp_path / "copy" / MARK).exists()
    node.assert_serves_everything(tmp_path / "copy")


def test_a_single_topic_is_not_copied_without_its_remote_records(node, cordwood, empty, untouched_store):
    cordwood("backup", node.data, "saved")
    for words in (["restore", "saved", "part", "events"], ["import", empty, node.partition]):
        done = cordwood(*words, check=False)
        assert done.returncode == 1 and "only in the remote store" in done.stderr
    catalog = node.data / f"{tiered.METADATA_TOPIC}-0"
    assert "cannot be imported" in cordwood("import", empty, catalog, check=False).stderr
    cordwood("import", empty, "saved/0/events-0", *node.store)
    cordwood("diff", node.data, empty, "events", "--bytes", *node.store)
    node.assert_serves_everything(empty, store={})


def test_import_takes_only_the_local_records_if_the_loss_is_accepted(node, cordwood, empty):
    assert cordwood("import", empty, node.partition, "--accept-loss", check=False).returncode == 1
    node.topic.forget_before(node.local_start())
    node.assert_serves_everything(empty, store={})


# import from the store alone


def assert_serves_uploads(node, data, end, aborted, lost=range(0)):
    """`aborted` are the transactions that the import has reported."""
    topic = node.topic
    topic.written = [each for each in topic.written if each.offset < end and each.offset not in lost]
    with node.start(data, store={}):
        for transaction in aborted:
            for batch in topic.batches():
                is_inside = transaction["first_offset"] <= batch.base_offset < transaction["marker_offset"]
                if is_inside and batch.producer_id == transaction["producer_id"]:
                    topic.uncommitted.update(range(batch.base_offset, batch.last_offset + 1))
        topic.append()
        topic.assert_complete()


def test_import_rebuilds_a_topic_and_aborts_transactions_without_a_marker(node, cordwood, empty, fingerprint):
    for log in node.remote_logs()[4:]:
        for path in objects_of(log):
            path.unlink()
    shutil.rmtree(node.data)
    before = fingerprint(node.folder)
    preview = lines(cordwood("import", empty, "events", "--dry-run", "--json", *node.store))
    assert fingerprint(node.folder) == before
    store = fingerprint(node.archive)
    done = cordwood("import", empty, "events", "--json", *node.store)
    (result,) = lines(done)
    assert [result] == preview and fingerprint(node.archive) == store
    assert result["log_end_offset"] == uploaded_end(node) + len(result["aborted_transactions"]) > uploaded_end(node)
    assert "has no marker in the store" in done.stderr and "may return" in done.stderr
    cordwood("verify", empty)
    assert_serves_uploads(node, empty, uploaded_end(node), result["aborted_transactions"])


@pytest.mark.parametrize("damage", [Path.unlink, flip])
def test_import_rejects_a_gap_unless_it_is_accepted(node, cordwood, empty, damage):
    end, (bad, following) = uploaded_end(node), node.remote_logs()[2:4]
    damage(bad)
    done = cordwood("import", empty, "events", *node.store, check=False)
    assert done.returncode == 1 and "--accept-loss" in done.stderr and not list(empty.glob("events*"))
    done = cordwood("import", empty, "events", "--accept-loss", "--json", *node.store, check=False)
    assert done.returncode == 1 and f"lost offsets {base_of(bad)} to {base_of(following) - 1}" in done.stderr
    cordwood("verify", empty)
    assert_serves_uploads(
        node, empty, end, lines(done)[0]["aborted_transactions"], range(*map(base_of, (bad, following)))
    )


@pytest.mark.parametrize("keeps_index", [True, False])
def test_import_notices_an_object_under_the_name_of_an_earlier_one(node, cordwood, empty, keeps_index):
    victim, following = node.remote_logs()[2:4]
    shutil.copy(following, victim)
    if not keeps_index:
        victim.with_suffix(".index").write_bytes(b"")
    done = cordwood("import", empty, "events", *node.store, check=False)
    assert done.returncode == 1 and f"holds offsets {base_of(victim)} to {base_of(following) - 1}" in done.stderr


def test_import_needs_no_index(node, cordwood, empty):
    end, logs = uploaded_end(node), node.remote_logs()
    logs[1].with_suffix(".index").write_bytes(b"not an offset index, but text...")
    for suffix in (".index", ".timeindex", ".snapshot"):
        logs[-1].with_suffix(suffix).unlink()
    done = cordwood("import", empty, "events", "--json", *node.store)
    assert_serves_uploads(node, empty, end, lines(done)[0]["aborted_transactions"])


def test_import_tells_a_segment_that_compaction_emptied_from_a_truncated_one(node, cordwood, empty):
    first, second = node.remote_logs()[:2]
    first.write_bytes(b"")
    first.with_suffix(".index").write_bytes(b"")
    assert "is corrupt" in cordwood("import", empty, "events", *node.store, check=False).stderr
    first.with_suffix(".timeindex").write_bytes(b"")
    assert lines(cordwood("import", empty, "events", "--json", *node.store))[0]["log_start_offset"] == base_of(second)


def test_import_copes_with_duplicates_and_with_what_a_crash_leaves(node, cordwood, empty):
    end, logs = uploaded_end(node), node.remote_logs()
    for name in ("AAAAAAAAAAAAAAAAAAAAZA", "_____________________w"):
        for path in objects_of(logs[1]):
            shutil.copy(path, path.with_stem(f"{path.name[:20]}-{name}"))
        flip(logs[1].with_stem(f"{logs[1].name[:20]}-{name}"), 2000)
    shutil.copy(logs[-1], logs[-1].with_stem(f"{end:020}-AAAAAAAAAAAAAAAAAAAAZQ"))
    interrupted = empty / f"events-0.{0:032}-delete"
    interrupted.mkdir()
    (interrupted / f"{0:020}.log").write_bytes(b"partial")
    done = cordwood("import", empty, "events", "--json", *node.store)
    assert f"skipped the upload at offset {end}" in done.stderr and not interrupted.exists()
    assert_serves_uploads(node, empty, end, lines(done)[0]["aborted_transactions"])


def test_import_needs_a_choice_between_topics_of_one_name(node, cordwood, empty, start_broker):
    directory = node.remote_logs()[0].parent
    topic_id = directory.name[-22:]
    shutil.copytree(directory, directory.with_name("events-2-AAAAAAAAAAAAAAAAAAAAZA"))
    done = cordwood("import", empty, "events", *node.store, check=False)
    assert done.returncode == 1 and topic_id in done.stderr and "--topic-id" in done.stderr
    assert "no segment of a topic named" in cordwood("import", empty, "other", *node.store, check=False).stderr
    choice = ["events", "--topic-id", "AAAAAAAAAAAAAAAAAAAAZA", *node.store]
    assert "has partition 2" in cordwood("import", empty, *choice, "--partitions", 2, check=False).stderr
    results = lines(cordwood("import", empty, *choice, "--partitions", 4, "--json"))
    assert [each["log_end_offset"] > 0 for each in results] == [False, False, True, False]
    with Client(start_broker(empty)) as client:
        assert client.partition_count("events") == 4


def test_import_recovers_records_whose_offsets_were_used_again(node, cordwood, empty):
    def end(*options):
        done = cordwood("import", empty, "events", "--dry-run", "--json", *options, *node.store)
        return lines(done)[0]["log_end_offset"]

    def in_epoch_99(path):
        if path.suffix == ".log":
            return b"".join(
                batch[:12] + (99).to_bytes(4, "big") + batch[16:] for _, batch in batches(path.read_bytes())
            )
        return b"0\n1\n99 0\n" if "epoch" in path.suffix else path.read_bytes()

    lost_end = end()
    for path in objects_of(node.remote_logs()[0]):
        path.with_name(f"{0:020}-AAAAAAAAAAAAAAAAAAAAZA{path.suffix}").write_bytes(in_epoch_99(path))
    assert end() < lost_end == end("--max-leader-epoch", 98)


def test_import_renumbers_producers_of_a_broker_in_use(node, cordwood, start_broker, tmp_path):
    with start_broker(tmp_path / "used") as broker, Client(broker) as client:
        wire.create_topic(client, "own", 1)
        client.new_producer()
    cordwood("import", tmp_path / "used", "events", *node.store)
    records = lines(cordwood("find", tmp_path / "used", "events", "--json"))
    assert min(each["producer_id"] for each in records if each.get("transactional")) >= 1000
    visible = find_offsets(cordwood, tmp_path / "used", "events", "--committed")
    assert visible and set(visible) <= set(node.offsets(committed=True))


def rebuild_through_settings(tmp_path, cordwood, empty, store):
    node = Node(tmp_path, fill(tmp_path, store))
    end = int(node.local_logs()[-1].stem)
    settings = {**store, **tiered.fast_settings()}
    (tmp_path / "server.properties").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    config = ["--config", "server.properties"]
    assert "0 orphaned objects" in cordwood("verify", node.data, *config).stdout
    assert find_offsets(cordwood, node.data, "events", "--committed", *config) == node.offsets(committed=True)
    (result,) = lines(cordwood("import", empty, "events", "--json", *config))
    assert_serves_uploads(node, empty, end, result["aborted_transactions"])


def test_the_tools_read_compressed_and_encrypted_objects(tmp_path, cordwood, empty):
    keys = {"encryption.key.pair.id": "only", "encryption.key.pairs": "only", **KeyPair("only").save(tmp_path)}
    plugin = {"compression.enabled": "true", "encryption.enabled": "true", **keys}
    rebuild_through_settings(tmp_path, cordwood, empty, tiered.aiven_store(tmp_path / "bucket", plugin))


@pytest.mark.long
def test_the_tools_read_s3(tmp_path, cordwood, empty, monkeypatch):
    wanted = s3_servers.without_aws_settings(tmp_path)
    for name in set(os.environ) - set(wanted):
        monkeypatch.delenv(name)
    for name in ("HOME", "AWS_EC2_METADATA_DISABLED"):
        monkeypatch.setenv(name, wanted[name])
    (tmp_path / "s3").mkdir()
    with s3_servers.Minio(tmp_path / "s3").start() as server:
        rebuild_through_settings(tmp_path, cordwood, empty, server.settings("site/"))


@pytest.mark.long
@pytest.mark.kafka
def test_the_tools_read_what_kafka_has_uploaded(tmp_path, cordwood, empty):
    node = Node(tmp_path, fill(tmp_path, product=tiered.KAFKA))
    assert find_offsets(cordwood, node.data, "events", *node.store) == node.offsets()
    for command in ("reindex", "roll", "repair"):
        cordwood(command, node.data)
    assert "0 orphaned objects" in cordwood("verify", node.data, "--deep", *node.store).stdout
    assert find_offsets(cordwood, node.data, "events", "--committed", *node.store) == node.offsets(committed=True)
    (result,) = lines(cordwood("import", empty, "events", "--json", *node.store))
    assert_serves_uploads(node, empty, uploaded_end(node), result["aborted_transactions"])


@pytest.mark.long
def test_the_tools_on_the_members_of_a_cluster(tmp_path, cordwood):
    store = ["--remote-storage", (tmp_path / "archive").as_uri()]
    with tiered.cluster(tmp_path, [tiered.CORDWOOD] * 2) as cluster:
        topic = tiered.Topic(cluster).create({"local.retention.bytes": LOCAL_BYTES})
        topic.fill(segments=6)
        members = [broker.data for broker in cluster.nodes if (broker.data / "events-0").exists()]
        first_log = Path("events-0", f"{0:020}.log")
        harness.wait_until(lambda: not any((data / first_log).exists() for data in members), "local retention")
        cordwood("verify", members[0], *store, "--no-download")
        cluster.stop()
    cordwood("diff", *members, "events")
    for data in members:
        for command in ("roll", "reindex", "repair"):
            cordwood(command, data)
        assert not (data / "events-0/replica-health").exists()
        assert find_offsets(cordwood, data, "events", *store) == [each.offset for each in topic.written]
    cordwood("verify", *members, *store)
