"""A log's manifest survives kills and copies, but not a run of Apache Kafka."""

import shutil

import harness
import pytest
import wire
from log_client import Client

MANIFEST = "notes-0/cordwood-manifest.deleted"
VALUES = [b"%d" % i for i in range(10)]


@pytest.fixture
def trimmed(start_broker):
    """A broker whose topic has several segments and starts at offset 1. It writes no checkpoint by itself."""
    hour = 3_600_000
    settings = {"replica.high.watermark.checkpoint.interval.ms": hour, "log.initial.task.delay.ms": hour}
    broker = start_broker(settings=settings)
    with Client(broker) as client:
        wire.create_topic(client, "notes", configs={"internal.segment.bytes": "250", "retention.ms": "-1"})
        for value in VALUES:
            client.append("notes", wire.batch([(None, value)]))
        wire.delete_records(client, "notes", 0, 1)
    return broker


def test_a_changed_checkpoint_deletes_nothing_in_a_copy_of_a_killed_broker(trimmed, start_broker, cordwood, tmp_path):
    trimmed.kill()
    shutil.copytree(tmp_path / "data", tmp_path / "copy", copy_function=shutil.copy)
    (tmp_path / "copy/log-start-offset-checkpoint").write_text("0\n1\nnotes 0 9\n")
    warning = "starts at offset 9, but the log's checksummed manifest says 1"
    assert warning in cordwood("stat", "copy").stderr
    broker = start_broker("copy")
    with Client(broker) as client:
        assert client.values("notes") == VALUES[1:]
    broker.stop()
    assert broker.output().count(warning) == 1
    assert "cordwood-manifest" not in cordwood("verify", "copy").stdout


@pytest.mark.parametrize("way", ["restore", "restore one topic", "import"])
def test_a_live_backup_keeps_a_log_start_that_no_checkpoint_has(way, trimmed, start_broker, cordwood, tmp_path):
    cordwood("backup", "data", "saved")
    assert "notes" not in (tmp_path / "saved/0/log-start-offset-checkpoint").read_text()
    if way == "import":
        start_broker("new").stop()
        cordwood("import", "new", "saved/0/notes-0")
    else:
        cordwood("restore", "saved", "new", *([] if way == "restore" else ["notes"]))
    with Client(start_broker("new")) as client:
        assert client.values("notes") == VALUES[1:]


@pytest.mark.kafka
def test_a_kafka_that_is_killed_leaves_no_stale_manifest(trimmed, start_broker, wait_until, tmp_path):
    trimmed.stop()
    data = tmp_path / "data"
    assert (data / MANIFEST).exists()
    settings = {"log.initial.task.delay.ms": 0, "log.flush.start.offset.checkpoint.interval.ms": 100}
    kafka = harness.Kafka(str(tmp_path), [str(data)], settings).start()
    assert not (data / MANIFEST).exists()
    with Client(kafka) as client:
        assert client.start_offset("notes") == 1
        wire.delete_records(client, "notes", 0, 7)
    wait_until(lambda: "notes 0 7" in (data / "log-start-offset-checkpoint").read_text(), "Kafka's checkpoint")
    kafka.kill()
    with Client(start_broker()) as client:
        assert client.values("notes") == VALUES[7:]
