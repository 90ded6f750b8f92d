"""The offline tools keep a secured directory private and describe its settings correctly."""

import os
import stat

import pytest
import security_keys as keys
from broker_process import BrokerProcess

QUIET = ["--override", "cordwood.inspector.listener=", "--override", "num.network.threads=1"]


@pytest.fixture
def usual_umask():
    before = os.umask(0o022)
    yield
    os.umask(before)


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


@pytest.mark.usefixtures("usual_umask")
def test_repair_keeps_copies_of_a_private_directory_private(cordwood, tmp_path):
    data = tmp_path / "data"
    with BrokerProcess(tmp_path, "--data-dir", data, "--port", "0", "--topic", "orders", *QUIET) as broker:
        broker.stop()
    (data / "orders-0" / "00000000000000000000.log").write_bytes(b"not a record batch" * 10)
    data.chmod(0o700)
    (data / "orders-0").chmod(0o750)

    cordwood("repair", data, "--output", tmp_path / "copy", check=False)
    cordwood("repair", data / "orders-0", "--output", tmp_path / "part", check=False)
    cordwood("repair", data, check=False)
    for name in ("copy", "part", "data.quarantine/000001"):
        assert (mode_of(tmp_path / name), mode_of(tmp_path / name / "orders-0")) == (0o700, 0o750), name


def test_explain_start_does_not_call_a_dynamic_key_store_ineffective(cordwood, tmp_path):
    ca = keys.authority(tmp_path)
    store = ca.server().key_store()
    file, client = tmp_path / "server.properties", tmp_path / "client.properties"
    file.write_text(keys.properties_text({"log.dirs": "data", "listeners": "SSL://127.0.0.1:0", **store}))
    client.write_text(keys.properties_text({"security.protocol": "SSL", **ca.trust_store()}))
    with BrokerProcess(tmp_path, file, *QUIET) as broker:
        address = broker.line.split("SSL://")[1].split(",")[0]
        change = f"listener.name.ssl.ssl.keystore.location={store['ssl.keystore.location']}"
        connection = ["--bootstrap-server", address, "--command-config", client]
        cordwood("configs", *connection, "--alter", "--broker", "1", "--add-config", change)
        broker.stop()
    explained = cordwood("explain", "start", "data", "--config", file).stdout
    assert "would start" in explained
    assert "no effect" not in explained
