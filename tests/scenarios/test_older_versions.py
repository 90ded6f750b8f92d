"""Data directories and backups that an earlier Cordwood wrote still open, with every record."""

import json
import shutil
from pathlib import Path

import harness
import pytest
from log_client import Client, Producer

WRITTEN_BY_3AC6AAE = Path(harness.ROOT) / "tests/golden/cordwood-3ac6aae"


@pytest.mark.parametrize("way", ["data directory", "whole backup", "topics of the backup"])
def test_files_of_3ac6aae_open(way, cordwood, start_broker, tmp_path):
    expected = json.loads((WRITTEN_BY_3AC6AAE / "expected.json").read_text())
    if way == "data directory":
        shutil.copytree(WRITTEN_BY_3AC6AAE / "data", tmp_path / "data")
    else:
        topics = ["orders", "prices", "events", "--with-groups"] if way == "topics of the backup" else []
        cordwood("backup", "--verify", WRITTEN_BY_3AC6AAE / "backup")
        cordwood("restore", WRITTEN_BY_3AC6AAE / "backup", "data", *topics)
    cordwood("verify", "data")

    broker = start_broker()
    with Client(broker) as client:
        for name, records in expected["records"].items():
            topic, partition = name.split("-")
            served = client.read(topic, int(partition))
            assert [[r.offset, r.key and r.key.decode(), r.value.decode()] for r in served] == records
        assert {group: client.committed(group, "orders") for group in expected["groups"]} == expected["groups"]
        assert client.own_configs("prices")["cleanup.policy"] == "compact"

        old_producer, new_producer = Producer(0), client.new_producer()
        old_producer.sequences["orders", 0] = 8
        assert new_producer.id != old_producer.id
        assert old_producer.send(client, "orders", [(None, b"of the old producer")]) == 8
        assert new_producer.send(client, "orders", [(None, b"of a new producer")]) == 9
    assert broker.stop() == 0

    cut = cordwood("find", "data/events-0/damaged/cut-000001", "--json", check=False).stdout
    assert [json.loads(line)["offset"] for line in cut.splitlines()] == [6, 7]
