"""backup, explain and retain on the directory of a running broker."""

import json

import pytest
from broker_process import BrokerProcess

ARGUMENTS = ["--port", "0", "--log-format", "json", "--override", "cordwood.inspector.listener=127.0.0.1:0"]


@pytest.fixture
def running(tmp_path):
    with BrokerProcess(tmp_path, *ARGUMENTS, "--data-dir", "data", "--topic", "t:1", "--topic", "empty:2") as broker:
        yield broker


def test_a_backup_leaves_out_the_unused_part_of_indexes(running, tmp_path, cordwood):
    records = "".join(f"{number:05000}\n" for number in range(20))
    running.tool("console-producer", "--topic", "t", stdin=records)
    assert json.loads(cordwood("backup", "data", "bk", "--json").stdout)["bytes"] < 1_000_000
    for suffix, entry_size in (("index", 8), ("timeindex", 12)):
        original = (tmp_path / f"data/t-0/{0:020}.{suffix}").read_bytes()
        copy = (tmp_path / f"bk/0/t-0/{0:020}.{suffix}").read_bytes()
        assert len(original) > 1_000_000
        assert len(copy) % entry_size == 0
        assert any(copy[-entry_size:])
        assert copy.ljust(len(original), b"\0") == original
    cordwood("backup", "--verify", "bk")
    cordwood("restore", "bk", "restored")
    cordwood("verify", "restored")
    with BrokerProcess(tmp_path, *ARGUMENTS, "--data-dir", "restored") as restored:
        assert "t-0 recovered: 1 segment checked, 0 bytes truncated" in restored.output()
        restored.tool("console-producer", "--topic", "t", stdin="more\n")
        read = ["console-consumer", "--topic", "t", "--partition", "0", "--offset", "0", "--max-messages", "21"]
        assert restored.tool(*read) == records + "more\n"
        restored.stop()
    cordwood("verify", "restored")


@pytest.mark.parametrize(("subject", "command"), [("retention", "retain"), ("compaction", "compact")])
def test_explain_says_which_settings_it_cannot_see(subject, command, running, cordwood):
    advice = cordwood("explain", subject, "data").stderr
    assert "KAFKA_* variables and --override are not read" in advice
    assert f"cordwood {command} --inspector" in advice
    done = cordwood(command, "--inspector", running.ready["inspector_url"], "--dry-run")
    assert f"3 partitions {'had nothing to delete' if command == 'retain' else 'skipped'}" in done.stderr


def test_a_segment_is_only_due_for_deletion_until_it_is_deleted(running, tmp_path, cordwood):
    running.tool("console-producer", "--topic", "t", stdin="old\n")
    running.stop()
    (tmp_path / "server.properties").write_text("log.retention.ms=1\n")
    target = ["data", "t", "--config", "server.properties"]
    assert ") is due for deletion: " in cordwood("explain", "retention", *target).stdout
    assert ") is due for deletion: " in cordwood("retain", *target, "--dry-run").stdout
    assert ") is deleted: " in cordwood("retain", *target).stdout
