"""The offline tools on the directory of a cluster member, whose controller they must not need."""

import json
import shutil

import pytest
from broker_process import BrokerProcess

NO_INSPECTOR = ["--port", "0", "--override", "cordwood.inspector.listener="]


@pytest.fixture(scope="module")
def stopped_member(tmp_path_factory):
    folder = tmp_path_factory.mktemp("member")
    with BrokerProcess(folder, "--brokers", "1", "--topic", "orders", "--log-format", "json", *NO_INSPECTOR) as cluster:
        for value in ("first", "second", "third"):
            cluster.tool("console-producer", "--topic", "orders", stdin=value + "\n")
        cluster.stop()
    return folder / "cordwood-cluster/broker-1"


@pytest.fixture
def data(stopped_member, tmp_path):
    return shutil.copytree(stopped_member, tmp_path / "data")


def clean_shutdown_epoch(data):
    return json.loads((data / ".kafka_cleanshutdown").read_text())["brokerEpoch"]


def test_reading_tools_work_and_change_nothing(data, cordwood, fingerprint):
    before = fingerprint(data)
    assert "no corruption found" in cordwood("verify", data).stdout
    explained = cordwood("explain", "start", data).stdout
    assert "the broker would join cluster" in explained
    assert "orders-0: log start 0, log end 3" in explained
    metadata = next((data / "__cluster_metadata-0").glob("*.log"))
    assert "REGISTER_BROKER_RECORD" in cordwood("dump-log", "--cluster-metadata-decoder", "--files", metadata).stdout
    cordwood("backup", data, "backup")
    cordwood("restore", "backup", "restored")
    assert "no corruption found" in cordwood("verify", "restored").stdout
    assert fingerprint(data) == before


def test_a_single_node_and_import_reject_it(data, stopped_member, cordwood, fingerprint):
    before = fingerprint(data)
    for arguments, message in (
        (["--data-dir", data, *NO_INSPECTOR], "node 1 cannot run it alone"),
        (["import", data, stopped_member / "orders-0"], "run `cordwood restore BACKUP DIR TOPIC`"),
    ):
        done = cordwood(*arguments, check=False)
        assert done.returncode != 0
        assert message in done.stderr
    assert fingerprint(data) == before


def test_a_repair_that_loses_records_withdraws_the_clean_shutdown_epoch(data, cordwood):
    cordwood("repair", data)
    assert clean_shutdown_epoch(data) >= 0
    segment = data / "orders-0/00000000000000000000.log"
    segment.write_bytes(segment.read_bytes().replace(b"second", b"broken"))
    repaired = cordwood("repair", data, check=False)
    assert repaired.returncode == 1
    assert clean_shutdown_epoch(data) == -1


def test_tools_on_the_whole_cluster_name_the_folder_of_a_broker(stopped_member, cordwood):
    for tool in ("verify", "du", "repair"):
        done = cordwood(tool, stopped_member.parent, check=False)
        assert done.returncode != 0
        assert f"pass the folder of a broker, such as {stopped_member}" in done.stderr


def test_a_tool_keeps_the_clean_shutdown_epoch_and_invents_none(tmp_path, cordwood):
    arguments = ["--brokers", "1", "--override", "log.dirs=a,b", "--topic", "orders:2", "--log-format", "json"]
    with BrokerProcess(tmp_path, *arguments, *NO_INSPECTOR) as cluster:
        cluster.stop()
    first, second = tmp_path / "a/broker-1", tmp_path / "b/broker-1"
    cordwood("roll", f"{first},{second}", "orders")
    assert clean_shutdown_epoch(first) == clean_shutdown_epoch(second) >= 0
    (second / ".kafka_cleanshutdown").unlink()
    cordwood("roll", f"{first},{second}", "orders")
    assert not (second / ".kafka_cleanshutdown").exists()
