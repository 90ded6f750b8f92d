"""docs/reference/monitoring.md and the alert rules agree with /metrics, and the storage metrics with the disk."""

import contextlib
import json
import os
import re
import urllib.request
from pathlib import Path

import group_types_scene
import harness
import pytest
import wire
from sasl_client import SCRAM_MODULE, SaslConnection
from security_keys import authority, password

PAGE = (Path(harness.ROOT) / "docs/reference/monitoring.md").read_text()
OPERATIONS = (Path(harness.ROOT) / "docs/guide/operations.md").read_text()
RULES = (Path(harness.ROOT) / "examples/prometheus/alerts.yml").read_text()
DASHBOARD = json.loads((Path(harness.ROOT) / "examples/grafana/cordwood.json").read_text())
QUERIES = "\n".join(target["expr"] for panel in DASHBOARD["panels"] for target in panel.get("targets", []))
INSPECTOR = {"cordwood.inspector.listener": "127.0.0.1:0"}
TOPIC_AUTHORIZATION_FAILED = 29

# Name -> (type, label names)
DOCUMENTED = {
    name: (kind, set(re.findall(r"`(\w+)`", labels)))
    for name, kind, labels in re.findall(r"^\| `(\w+)` \| (counter|gauge|histogram) \|(.*?)\| \S", PAGE, re.MULTILINE)
}
SECURITY_SECTION = PAGE.partition("\n## Security metrics\n")[2].partition("\n## ")[0]
ONLY_WHEN_SECURED = set(re.findall(r"^\| `(\w+)` \|", SECURITY_SECTION, re.MULTILINE))
SHARE_SECTION = PAGE.partition("\n## Share group metrics\n")[2].partition("\n## ")[0]
ONLY_WITH_SHARE_CONSUMERS = set(re.findall(r"^\| `(\w+)` \|", SHARE_SECTION, re.MULTILINE))
TIERED_SECTION = PAGE.partition("\n## Tiered storage metrics\n")[2].partition("\n## ")[0]
ONLY_WITH_REMOTE_STORAGE = set(re.findall(r"^\| `(\w+)` \|", TIERED_SECTION, re.MULTILINE))


def scrape(broker, token=None):
    url = re.search(r"http://[\d.]+:\d+", broker.output())[0]
    request = urllib.request.Request(f"{url}/metrics", headers={"Authorization": f"Bearer {token}"} if token else {})
    with urllib.request.urlopen(request, timeout=60) as response:
        return response.read().decode()


def families(text):
    """Maps each family's name to its type and the label names of its samples. The set is None without samples."""
    found = {}
    for line in text.splitlines():
        if line.startswith("# TYPE"):
            name, kind = line.split()[2:]
            assert name not in found, f"{name} is declared twice"
            found[name] = (kind, None)
        elif not line.startswith("#"):
            found[name] = (kind, (found[name][1] or set()) | set(re.findall(r'(\w+)="', line)) - {"le", "quantile"})
    return found


def test_the_page_lists_exactly_the_metrics_of_a_broker(start_broker):
    broker = start_broker(settings=group_types_scene.SETTINGS)
    assert not ONLY_WITH_SHARE_CONSUMERS & families(scrape(broker)).keys()
    with group_types_scene.play(broker), wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders")
        wire.produce(connection, "orders", 0, wire.batch([(b"key", b"value")]))
        connection.send_raw(wire.raw_request(999, 0, b""))
        assert connection.is_closed()
    with wire.Connection(broker.port) as connection:
        connection.send_raw(wire.raw_request(0, 7, b"x"))
        assert connection.is_closed()

    served = families(scrape(broker))
    absent = ONLY_WHEN_SECURED | ONLY_WITH_REMOTE_STORAGE
    expected = {name: kind for name, (kind, _) in DOCUMENTED.items() if name not in absent}
    assert {name: kind for name, (kind, _) in served.items()} == expected
    labels = {name: labels for name, (_, labels) in served.items() if labels is not None}
    assert labels == {name: DOCUMENTED[name][1] for name in labels}
    # These need a throttle, 30 seconds of history, a file system with a fixed number of inodes, a faulty replica,
    # a block device, or a kernel that counts a process's disk traffic.
    may_be_empty = "throttle|growth|until_full|inodes|replica_state|device_busy|linux_disk"
    assert all(re.search(may_be_empty, name) for name in served.keys() - labels.keys())


def test_the_page_lists_exactly_the_metrics_of_a_secured_broker(start_broker, tmp_path):
    token = password()
    settings = {
        **INSPECTOR,
        **authority(tmp_path).server().key_store(),
        "cordwood.inspector.token": token,
        "listeners": "PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256",
        "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": f"{SCRAM_MODULE} required;",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    }
    broker = start_broker(settings=settings)
    ports = {name: int(port) for name, port in re.findall(r"([A-Z_]+)://127\.0\.0\.1:(\d+)", broker.output())}
    with wire.Connection(ports["PLAINTEXT"]) as connection:
        wire.create_topic(connection, "orders", expect=TOPIC_AUTHORIZATION_FAILED)
    with contextlib.closing(SaslConnection(ports["SASL_PLAINTEXT"])) as connection:
        assert connection.log_in("SCRAM-SHA-256", "nobody", password())["error_code"] != 0
    with wire.Connection(ports["SSL"]) as connection, contextlib.suppress(ConnectionResetError):
        connection.send_raw(wire.raw_request(18, 0, b""))
        while connection.socket.recv(100):
            pass

    served = families(scrape(broker, token))
    assert served.keys() == DOCUMENTED.keys() - ONLY_WITH_SHARE_CONSUMERS - ONLY_WITH_REMOTE_STORAGE
    for name in ONLY_WHEN_SECURED:
        kind, labels = DOCUMENTED[name]
        # These have no samples until a session is renewed or expires, or a login times out.
        is_idle = re.search("reauthentications|expired|unauthenticated", name)
        assert served[name] == (kind, None if is_idle else labels), name


def test_the_page_lists_exactly_the_metrics_of_a_broker_with_remote_storage(start_broker, tmp_path):
    broker = start_broker(settings={**INSPECTOR, "cordwood.remote.storage": f"file://{tmp_path}/archive"})
    served = families(scrape(broker))
    assert served.keys() == DOCUMENTED.keys() - ONLY_WITH_SHARE_CONSUMERS - ONLY_WHEN_SECURED
    for name in ONLY_WITH_REMOTE_STORAGE:
        kind, labels = DOCUMENTED[name]
        # A counter with labels has no samples until it has counted something.
        assert served[name] == (kind, None if labels else labels), name


@pytest.mark.parametrize("text", [RULES, PAGE, QUERIES], ids=["rules", "page", "dashboard"])
def test_expressions_name_only_real_metrics_and_labels(text):
    selectors = re.findall(r"\b((?:cordwood|kafka|process)_\w*[a-z])\b(?:\{(\w+)[=!])?", text)
    assert len(selectors) >= 10
    for name, label in selectors:
        _, labels = DOCUMENTED[name.removesuffix("_bucket")]
        assert label in {"", "job", *labels}, name


def test_the_page_lists_the_rules():
    assert re.findall(r"^\| `(Cordwood\w+)`", OPERATIONS, re.MULTILINE) == re.findall(r"alert: (\w+)", RULES)


def test_every_replica_state_is_documented_and_has_an_alert(start_broker):
    served = set(re.findall(r'^cordwood_replicas\{state="(\w+)"\} 0$', scrape(start_broker(settings=INSPECTOR)), re.M))
    table = PAGE.partition("\n| State | Meaning |\n")[2].partition("\n\n")[0]
    assert served == set(re.findall(r"^\| `(\w+)` \|", table, re.MULTILINE))
    selected = "|".join(re.findall(r'cordwood_replicas\{state=~?"([\w|]+)"', RULES))
    assert set(selected.split("|")) == served - {"intact"}


def test_storage_metrics_describe_every_directory(start_broker, tmp_path):
    data, metadata = f"{tmp_path}/data/", f"{tmp_path}/metadata"
    broker = start_broker(data, settings={**INSPECTOR, "metadata.log.dir": metadata})
    batch = wire.batch([(b"key", b"value" * 1000)])
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders")
        assert wire.produce(connection, "orders", 0, batch) == (0, 0)

    samples = re.findall(r'^cordwood_log_directory_(\w+)\{directory="([^"]+)"\} (\S+)', scrape(broker), re.MULTILINE)
    value = {(name, directory): float(number) for name, directory, number in samples}
    assert value["size_bytes", data] == len(batch)
    assert value["size_bytes", metadata] > 0
    status = os.statvfs(tmp_path)
    for directory in (data, metadata):
        assert value["offline", directory] == 0
        assert 0 < value["free_bytes", directory] <= value["capacity_bytes", directory]
        assert (("inodes", directory) in value) == (status.f_files > 0)
        assert value["capacity_bytes", directory] == pytest.approx(status.f_blocks * status.f_frsize, rel=0.1)


def test_min_insync_replicas_is_capped_at_the_replication_factor(start_broker):
    broker = start_broker(settings=INSPECTOR)
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders", configs={"min.insync.replicas": "2"})
        assert wire.produce(connection, "orders", 0, wire.batch([(b"key", b"value")]), acks=-1) == (0, 0)
    assert "\nkafka_server_replicamanager_underminisrpartitioncount 0\n" in scrape(broker)
