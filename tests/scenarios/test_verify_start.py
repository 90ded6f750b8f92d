"""`cordwood verify` is clean only if a start succeeds, and notices records that are gone as whole files."""

import json
import re
import shutil

import harness
import pytest
import wire


@pytest.fixture
def data(start_broker, tmp_path):
    """A cleanly stopped directory with the topic `orders`: three records in partition 0, and an empty partition 1."""
    broker = start_broker()
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders", 2, {"retention.ms": "-1", "internal.segment.bytes": "100"})
        for _ in range(3):
            assert wire.produce(connection, "orders", 0, wire.batch([(None, b"value")]))[0] == 0
    assert broker.stop() == 0
    return tmp_path / "data"


def remove_segment(partition, base_offset):
    for file in partition.glob(f"{base_offset:020}.*"):
        file.unlink()


@pytest.mark.parametrize("content", [bytes(104), b"", b'{"leaderId":1,"leaderEp', b'{"leaderEpoch":"x"}'])
def test_unreadable_quorum_state_counts_as_missing(content, data, cordwood, start_broker):
    state = data / "__cluster_metadata-0/quorum-state"
    state.write_bytes(content)
    assert "quorum-state" in cordwood("verify", data).stdout
    assert start_broker(data).output().count("quorum-state") == 1
    assert json.loads(state.read_text())["leaderEpoch"] == 2


def test_lost_meta_properties_is_found_and_the_way_out_works(data, cordwood, start_broker, fingerprint):
    (data / "meta.properties").unlink()
    before = fingerprint(data)
    verified = cordwood("verify", data, check=False)
    assert verified.returncode == 1 and str(data / "meta.properties") in verified.stdout
    with pytest.raises(harness.TestFailure) as failure:
        start_broker(data)
    assert fingerprint(data) == before
    lines = re.findall(r"`([\w.]+=[\w-]+)`", str(failure.value))
    (data / "meta.properties").write_text("\n".join(lines) + "\n")
    cordwood("verify", data)
    with wire.Connection(start_broker(data).port) as connection:
        assert wire.list_offset(connection, "orders", 0, -1)[2] == 3


SMALL_FILES = [
    "meta.properties",
    "bootstrap.checkpoint",
    ".kafka_cleanshutdown",
    "__cluster_metadata-0/00000000000000000000-0000000000.checkpoint",
    "__cluster_metadata-0/leader-epoch-checkpoint",
    "__cluster_metadata-0/partition.metadata",
    "__cluster_metadata-0/quorum-state",
    "orders-0/partition.metadata",
]


def change_ids(content):
    return re.sub(rb"(directory.id=|topic_id: )[\w-]+", rb"\1AQEBAQEBAQEBAQEBAQEBAQ", content)


@pytest.mark.parametrize("damage", [lambda content: bytes(len(content)), change_ids], ids=["zeros", "other id"])
def test_verify_foretells_whether_a_start_succeeds(damage, data, cordwood, start_broker, tmp_path):
    for number, name in enumerate(SMALL_FILES):
        content = (data / name).read_bytes()
        if damage(content) == content:
            continue
        copy = shutil.copytree(data, tmp_path / f"copy-{number}")
        (copy / name).write_bytes(damage(content))
        verified = cordwood("verify", copy, check=False)
        try:
            start_broker(copy).kill()
        except harness.TestFailure:
            assert verified.returncode == 1, name
            assert re.search(f"the broker would not start: .*{re.escape(name)}", verified.stdout), verified.stdout
        else:
            assert "the broker would not start" not in verified.stdout, name


def test_partition_in_two_directories_is_found_by_the_trial_start(start_broker, cordwood, tmp_path):
    first, second = tmp_path / "a", tmp_path / "b"
    broker = start_broker(first, second)
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders", 2)
    assert broker.stop() == 0
    for directories in ([first, second], [first], [second]):
        cordwood("verify", *directories)
    (partition,) = first.glob("orders-*")
    shutil.copytree(partition, second / partition.name)
    verified = cordwood("verify", first, second, check=False)
    assert verified.returncode == 1 and f"{partition.name} exists in both" in verified.stdout


def test_deleted_last_segment(golden, cordwood):
    data = golden("rolled-time")
    remove_segment(data / "g-time-0", 12)
    for place in (data, data / "g-time-0"):
        verified = cordwood("verify", place, check=False)
        assert verified.returncode == 1 and "g-time-0: missing, offsets 12 to 12" in verified.stdout


def test_deleted_middle_segment_is_an_error_until_it_is_repaired(data, cordwood):
    remove_segment(data / "orders-0", 1)
    verified = cordwood("verify", data, check=False)
    assert verified.returncode == 1 and verified.stdout.count("missing, offsets 1 to 1") == 1
    repaired = cordwood("repair", data, check=False)
    assert repaired.returncode == 1 and "offset 1 is lost\n" in repaired.stdout
    assert "offset 1 is filled with an empty batch" in repaired.stdout
    assert "missing" not in cordwood("verify", data).stdout
    assert cordwood("find", data, "orders", "--count").stdout == "2\n"


def test_gap_below_the_cleaner_offset_is_a_note(data, cordwood):
    (data / "orders-0/cordwood-manifest.deleted").unlink()  # As Kafka does before it compacts.
    remove_segment(data / "orders-0", 1)
    (data / "cleaner-offset-checkpoint").write_text("0\n1\norders 0 2\n")
    assert "orders-0: missing, offsets 1 to 1" in cordwood("verify", data).stdout
    assert "no corruption found" in cordwood("repair", data).stdout


def test_directories_joined_with_commas_must_start_together(data, golden, cordwood, start_broker):
    other = golden("plain", "other")
    cordwood("verify", data, other)
    verified = cordwood("verify", f"{data},{other}", check=False)
    assert verified.returncode == 1 and "belongs to cluster" in verified.stdout
    with pytest.raises(harness.TestFailure, match="belongs to cluster"):
        start_broker(data, other)


def test_zookeeper_directory_is_sound_but_cannot_be_started(data, golden, cordwood):
    old = golden("plain", "old")
    (old / "meta.properties").write_text("version=0\nbroker.id=1\ncluster.id=Z29sZGVuLXNldC1vbmUtMQ\n")
    assert "Cordwood cannot start" in cordwood("verify", old).stdout.splitlines()[-1]
    assert cordwood("verify", f"{data},{old}", check=False).returncode == 1


def test_repair_prints_no_plan_for_the_metadata_log(data, cordwood, fingerprint):
    log = data / f"__cluster_metadata-0/{0:020}.log"
    content = bytearray(log.read_bytes())
    content[62] ^= 0xFF
    log.write_bytes(content)
    before = fingerprint(log.parent)
    repaired = cordwood("repair", "--json", data, check=False)
    assert repaired.returncode == 2 and "the metadata log cannot be repaired" in repaired.stderr
    assert {json.loads(line)["action"] for line in repaired.stdout.splitlines()} == {"found"}
    assert fingerprint(log.parent) == before


@pytest.mark.parametrize("also_gone", ["nothing", "__cluster_metadata-0", "*-offset-checkpoint"])
def test_deleted_partition(also_gone, data, cordwood):
    for path in [data / "orders-0", *data.glob(also_gone)]:
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    verified = cordwood("verify", data, "--json", check=False)
    assert verified.returncode == 1
    (finding,) = (line for line in map(json.loads, verified.stdout.splitlines()) if line.get("weight") == "damage")
    assert (finding["file"], finding["finding"]) == ("orders-0", "missing")
    assert finding.get("end_offset") == (None if "checkpoint" in also_gone else "3")


def test_deleted_topic_is_not_missing_after_a_kill(data, cordwood, start_broker):
    checkpoint = (data / "recovery-point-offset-checkpoint").read_bytes()
    broker = start_broker(data)
    cordwood("topics", "--bootstrap-server", f"127.0.0.1:{broker.port}", "--delete", "--topic", "orders")
    broker.kill()
    (data / "recovery-point-offset-checkpoint").write_bytes(checkpoint)
    assert "missing" not in cordwood("verify", data).stdout


def test_open_transaction_is_named(golden, cordwood):
    data = golden("kill-txn-before")
    for place in (data, data / "g-kill-txn-0"):
        output = cordwood("verify", place).stdout
        assert len(re.findall(r"g-kill-txn-0 has an open transaction .* starts at offset 54", output)) == 1, output


def test_a_partition_that_a_start_would_not_serve_is_named(data, cordwood):
    assert "stray" not in cordwood("verify", data).stdout
    shutil.copytree(data / "orders-0", data / "late-0")
    assert "late-0 is not in the metadata log" in cordwood("verify", data).stdout


def test_repair_is_not_recommended_for_a_missing_partition(data, cordwood):
    shutil.rmtree(data / "orders-0")
    advice = cordwood("verify", data, check=False).stderr
    assert "Restore it from a backup" in advice and "--dry-run" not in advice


@pytest.mark.parametrize("options", [[], ["--json"]])
def test_a_start_does_not_restore_a_missing_partition(options, data, cordwood):
    shutil.rmtree(data / "orders-0")
    output = cordwood("verify", data, *options, check=False).stdout
    (line,) = (line for line in output.splitlines() if "its directory is missing" in line)
    assert "not restored" in line and "passed over" not in line and "left unchanged" not in line
