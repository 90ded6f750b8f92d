"""cordwood repair on directories that Kafka wrote, read back through a broker with kcat.

src/offline/check/repair_matrix_test.cc covers every position of a fault. These tests add the commands and a client.
"""

import json
import subprocess

import harness
import pytest
import wire

KAFKA_STORAGE_ERROR = 56
KEEP_RECORDS = {"log.retention.ms": "-1"}


def put(path, position, value):
    with open(path, "r+b") as file:
        file.seek(position)
        file.write(bytes([value]))


def segment(data, topic, base, suffix=".log"):
    return data / f"{topic}-0" / f"{base:020d}{suffix}"


def logs(data):
    return {path.name: path.read_bytes() for path in data.glob("g-*/*.log")}


def json_lines(done):
    return [json.loads(line) for line in done.stdout.splitlines()]


def repair(cordwood, data, exit_code):
    """Repairs `data`, checks that it is clean afterwards, and returns the lost offsets as (first, end) pairs."""
    done = cordwood("repair", "--json", data, check=False)
    assert (done.returncode, done.stderr) == (exit_code, ""), done.stdout
    cordwood("verify", data)
    return [(line["first_offset"], line.get("end_offset")) for line in json_lines(done) if line["action"] == "lose"]


def consume_committed(broker, topic):
    """What a consumer of committed records gets up to the end of the partition. Fails if it never gets there."""
    command = ["kcat", "-C", "-b", f"127.0.0.1:{broker.port}", "-t", topic, "-e", "-q", "-f", "%o "]
    done = subprocess.run([*command, "-X", "fetch.wait.max.ms=10"], capture_output=True, timeout=60, check=True)
    return [int(word) for word in done.stdout.split()]


def committed_offsets(start_broker, data, topic):
    broker = start_broker(data, settings=KEEP_RECORDS)
    offsets = consume_committed(broker, topic)
    assert broker.stop() == 0
    return offsets


def forget_all_but_the_batches(data):
    for pattern in ("*-0/*index", "*-0/*.snapshot", ".kafka_cleanshutdown", "recovery-point-offset-checkpoint"):
        for path in data.glob(pattern):
            if "__cluster_metadata" not in str(path):
                path.unlink()


@pytest.mark.parametrize(
    ("base", "position", "value"),
    [
        pytest.param(0, 1164, 22, id="last batch, one too high"),
        pytest.param(0, 1164, 20, id="last batch, one too low"),
        pytest.param(43, 1235, 0x10, id="last batch, high bit"),
        pytest.param(23, 7, 22, id="first batch, too low"),
        pytest.param(0, 0, 0x80, id="first batch of the log, negative"),
        pytest.param(65, 7, 66, id="only batch of the last segment"),
    ],
)
def test_a_wrong_offset_at_the_edge_of_a_segment_is_corrected(cordwood, golden, base, position, value):
    data = golden("idempotent")
    original = logs(data)
    put(segment(data, "g-idem", base), position, value)
    assert cordwood("verify", data, check=False).returncode == 1
    assert repair(cordwood, data, 0) == []
    assert logs(data) == original


def test_a_segment_with_overflowing_offsets_is_split_as_by_a_start(cordwood, golden, start_broker):
    started, repaired = golden("plain", "started"), golden("plain", "repaired")
    for data in (started, repaired):
        (data / ".kafka_cleanshutdown").unlink()
        (data / "recovery-point-offset-checkpoint").write_text("0\n0\n")
        put(segment(data, "g-plain", 0), 15735, 0x80)
        put(segment(data, "g-plain", 0), 15810, 0x90)
    findings = json_lines(cordwood("verify", "--json", repaired, check=False))
    of_the_log = [(f["finding"], f["at_next_start"]) for f in findings if f.get("file", "").endswith(".log")]
    assert of_the_log == [("offset overflow", "split")]
    assert repair(cordwood, repaired, 0) == []
    assert committed_offsets(start_broker, started, "g-plain")[-3:] == [197, 2147483846, 2415919303]
    assert logs(repaired) == logs(started)


@pytest.mark.parametrize(
    ("base", "position", "lost"),
    [
        pytest.param(25, 1150, (43, 44), id="abort marker"),
        pytest.param(25, 1070, (42, 43), id="commit marker before an aborted transaction"),
        pytest.param(47, 380, (52, 54), id="batch before an open transaction"),
    ],
)
def test_transactions_keep_their_outcome(cordwood, golden, start_broker, base, position, lost):
    data = golden("kill-txn-before")
    assert committed_offsets(start_broker, data, "g-kill-txn") == list(range(25, 33))
    put(segment(data, "g-kill-txn", base), position, 0xFF)
    assert repair(cordwood, data, 1) == [lost]
    assert committed_offsets(start_broker, data, "g-kill-txn") == list(range(25, 33))
    forget_all_but_the_batches(data)
    assert committed_offsets(start_broker, data, "g-kill-txn") == list(range(25, 33))


def test_a_transaction_stays_aborted_when_the_file_with_its_marker_is_missing(cordwood, golden, start_broker):
    data = golden("transactions")
    before = committed_offsets(start_broker, data, "g-txn")
    segment(data, "g-txn", 61).unlink()
    assert repair(cordwood, data, 1) == [(61, 79)]
    forget_all_but_the_batches(data)
    assert [o for o in committed_offsets(start_broker, data, "g-txn") if o < 61] == [o for o in before if o < 61]


def test_a_transaction_may_lose_its_first_batches_and_its_marker(cordwood, golden, start_broker):
    data = golden("transactions")
    before = committed_offsets(start_broker, data, "g-txn")
    index = segment(data, "g-txn", 8, ".txnindex").read_bytes()
    for base, position in ((0, 62), (0, 226), (8, 62)):
        put(segment(data, "g-txn", base), position, 0xFF)
    assert repair(cordwood, data, 1) == [(0, 5), (8, 9)]
    assert segment(data, "g-txn", 8, ".txnindex").read_bytes() == index
    assert committed_offsets(start_broker, data, "g-txn") == [offset for offset in before if offset >= 5]


def test_verify_finds_a_zeroed_first_offset_in_a_transaction_index(cordwood, golden):
    data = golden("compacted-txn-after-1")
    put(segment(data, "g-compacttxn", 44, ".txnindex"), 17, 0)
    done = cordwood("verify", data, check=False)
    assert done.returncode == 1 and "00000000000000000044.txnindex: wrong entries" in done.stdout
    assert repair(cordwood, data, 0) == []


def test_a_transaction_is_hidden_when_its_marker_and_its_index_are_both_corrupt(cordwood, golden, start_broker):
    data = golden("kill-txn-before")
    put(segment(data, "g-kill-txn", 25), 1150, 0xFF)
    put(segment(data, "g-kill-txn", 25, ".txnindex"), 1, 7)
    assert "may have been committed" in cordwood("repair", data, check=False).stdout
    assert committed_offsets(start_broker, data, "g-kill-txn") == list(range(25, 33))


@pytest.mark.parametrize("fault", ["flipped", "truncated between batches", "flipped in the active segment"])
def test_a_consumer_reaches_the_end_after_the_last_batch_is_lost(cordwood, golden, start_broker, fault):
    data = golden("idempotent")
    committed_offsets(start_broker, data, "g-idem")
    if "active" not in fault:
        cordwood("roll", data, "g-idem")
    if fault == "truncated between batches":
        segment(data, "g-idem", 65).write_bytes(b"")
    else:
        put(segment(data, "g-idem", 65), 100, 0xFF)
    assert repair(cordwood, data, 1) == [(65, 67)]
    assert committed_offsets(start_broker, data, "g-idem") == list(range(65))


def test_a_last_segment_that_is_gone_with_all_its_files_is_reported(cordwood, golden):
    data = golden("rolled-time")
    for path in data.glob("g-time-0/00000000000000000012.*"):
        path.unlink()
    assert repair(cordwood, data, 1) == [(12, 13)]


@pytest.mark.long
def test_kafka_rebuilds_the_same_outcomes_from_a_repaired_log(cordwood, golden, start_broker, tmp_path, wait_until):
    data = golden("kill-txn-before")
    committed_offsets(start_broker, data, "g-kill-txn")
    # A commit marker, an abort marker, and the batch before an open transaction.
    for base, position in ((25, 1070), (25, 1150), (47, 380)):
        put(segment(data, "g-kill-txn", base), position, 0xFF)
    assert repair(cordwood, data, 1) == [(42, 44), (52, 54)]
    forget_all_but_the_batches(data)
    with harness.Kafka(str(tmp_path), overrides=KEEP_RECORDS) as kafka:
        kafka.start()
        with wire.Connection(kafka.port) as connection:
            wait_until(lambda: wire.list_offset(connection, "g-kill-txn", 0, -1)[0] == 0, "the partition's leader")
        assert consume_committed(kafka, "g-kill-txn") == list(range(25, 33))


@pytest.mark.parametrize("deleted", ["*index", "*.txnindex"])
def test_a_lost_abort_stays_hidden_although_the_index_files_were_deleted(cordwood, golden, deleted):
    data = golden("transactions")
    committed = cordwood("find", data, "--committed").stdout
    for path in data.glob(f"g-txn-0/{deleted}"):
        path.unlink()
    put(segment(data, "g-txn", 8), 626, 0xFF)  # the ABORT marker at offset 18
    assert "offset 18 is filled with an ABORT marker" in cordwood("repair", data, check=False).stdout
    assert cordwood("find", data, "--committed").stdout == committed


def test_a_start_writes_the_abort_marker_of_a_missing_segment_from_its_index(cordwood, golden, start_broker):
    data = golden("transactions")
    segment(data, "g-txn", 61).unlink()  # It held the ABORT marker of offsets 28 to 60.
    start_broker("target").stop()
    imported = cordwood("import", "target", data / "g-txn-0", check=False)
    assert imported.returncode == 1 and "would expose aborted records" in imported.stderr

    offsets = committed_offsets(start_broker, data, "g-txn")
    assert offsets and not set(offsets) & set(range(28, 61))


def remove_segment(data, topic, base):
    for path in data.glob(f"{topic}-0/{base:020d}.*"):
        path.unlink()


@pytest.mark.parametrize("deleted", ["the whole segment", "the whole segment, and then a start"])
def test_an_abort_stays_hidden_when_its_segment_is_deleted(cordwood, golden, start_broker, deleted):
    data = golden("transactions")
    before = committed_offsets(start_broker, data, "g-txn")
    remove_segment(data, "g-txn", 61)
    if deleted != "the whole segment":
        broker = start_broker(data, settings=KEEP_RECORDS)
        with wire.Connection(broker.port) as connection:
            assert wire.list_offset(connection, "g-txn", 0, -1)[0] == KAFKA_STORAGE_ERROR
            wire.create_topic(connection, "other", 1)
        cordwood("backup", data, "saved", check=False)
        assert broker.stop() == 0
        assert "g-txn-0 is offline, and no record is deleted: offsets 61 to 78 are lost" in broker.output()
        cordwood("restore", "saved", "restored")
        for place in (data, "restored"):
            assert "g-txn-0: would stay offline: offsets 61 to 78" in cordwood("explain", "start", place).stdout
        cordwood("roll", data, "other")
    found = json_lines(cordwood("find", data, "g-txn", "--committed", "--format", "json", check=False))
    assert [record["offset"] for record in found if record["offset"] < 61] == [o for o in before if o < 61]
    for place in (data, data / "g-txn-0"):
        verified = cordwood("verify", place, check=False)
        assert verified.returncode == 1 and "offsets 61 to 78 (a transaction of producer 3" in verified.stdout
    start_broker("target").stop()
    imported = cordwood("import", "target", data / "g-txn-0", check=False)
    assert imported.returncode == 1 and "could expose aborted records" in imported.stderr

    plan = cordwood("repair", "--dry-run", data, check=False).stdout
    assert "offset 61 is filled with an ABORT marker for producer 3" in plan and "leaves a gap" not in plan
    assert repair(cordwood, data, 1) == [(61, 79)]
    forget_all_but_the_batches(data)
    # The deleted segment also held the open transaction that kept consumers from the last, committed one.
    assert committed_offsets(start_broker, data, "g-txn") == [*(o for o in before if o < 61), 79, 80, 81]


def test_a_marker_in_a_deleted_last_segment_is_assumed_to_abort(cordwood, golden):
    data = golden("transactions")
    remove_segment(data, "g-txn", 82)
    lines = json_lines(cordwood("repair", "--json", data, check=False))
    assert [(line["offset"], line["batch"]) for line in lines if line["action"] == "add"] == [(82, "assumed-abort")]
    cordwood("verify", data)
