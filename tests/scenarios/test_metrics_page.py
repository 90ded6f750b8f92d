"""docs/monitoring.md and the example alert rules agree with /metrics, and the storage metrics with the file system."""

import os
import re
import urllib.request
from pathlib import Path

import harness
import pytest
import wire

PAGE = (Path(harness.ROOT) / "docs/monitoring.md").read_text()
RULES = (Path(harness.ROOT) / "examples/prometheus/alerts.yml").read_text()
INSPECTOR = {"cordwood.inspector.listener": "127.0.0.1:0"}

# Name -> (type, label names)
DOCUMENTED = {
    name: (kind, set(re.findall(r"`(\w+)`", labels)))
    for name, kind, labels in re.findall(r"^\| `(\w+)` \| (counter|gauge|histogram) \|(.*?)\| \S", PAGE, re.MULTILINE)
}


def scrape(broker):
    url = re.search(r"http://[\d.]+:\d+", broker.output())[0]
    with urllib.request.urlopen(f"{url}/metrics", timeout=60) as response:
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
            found[name] = (kind, (found[name][1] or set()) | set(re.findall(r'(\w+)="', line)) - {"le"})
    return found


def test_the_page_lists_exactly_the_metrics_of_a_broker(start_broker):
    broker = start_broker(settings=INSPECTOR)
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders")
        wire.produce(connection, "orders", 0, wire.batch([(b"key", b"value")]))
        connection.send(wire.request(999, 0, b""))
        assert connection.is_closed()
    with wire.Connection(broker.port) as connection:
        connection.send(wire.request(0, 7, b"x"))
        assert connection.is_closed()

    served = families(scrape(broker))
    assert {name: kind for name, (kind, _) in served.items()} == {name: kind for name, (kind, _) in DOCUMENTED.items()}
    labels = {name: labels for name, (_, labels) in served.items() if labels is not None}
    assert labels == {name: DOCUMENTED[name][1] for name in labels}
    # These need a throttle, 30 seconds of history, or a file system with a fixed number of inodes.
    assert all(re.search("throttle|growth|until_full|inodes", name) for name in served.keys() - labels.keys())


@pytest.mark.parametrize("text", [RULES, PAGE], ids=["rules", "page"])
def test_expressions_name_only_real_metrics_and_labels(text):
    selectors = re.findall(r"\b((?:cordwood|kafka|process)_\w*[a-z])\b(?:\{(\w+)[=!])?", text)
    assert len(selectors) >= 10
    for name, label in selectors:
        _, labels = DOCUMENTED[name.removesuffix("_bucket")]
        assert label in {"", "job", *labels}, name


def test_the_page_lists_the_rules():
    assert re.findall(r"^\| `(Cordwood\w+)`", PAGE, re.MULTILINE) == re.findall(r"alert: (\w+)", RULES)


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
