"""The metrics, the alert rules and the dashboard, under a real Prometheus and promtool.

`./dev test long broker` unpacks both programs into build/tools/prometheus.
"""

import contextlib
import json
import os
import re
import shutil
import subprocess
import threading
import urllib.parse
from pathlib import Path

import harness
import pytest
import wire
import yaml
from confluent_kafka import Consumer, Producer
from monitored_cluster import DIRECT, MonitoredCluster, page, records, scrape, url_of

pytestmark = pytest.mark.long

ROOT = Path(harness.ROOT)
RULES_FILE = ROOT / "examples/prometheus/alerts.yml"
RULES = {rule["alert"]: rule for rule in yaml.safe_load(RULES_FILE.read_text())["groups"][0]["rules"]}
DASHBOARD = json.loads((ROOT / "examples/grafana/cordwood.json").read_text())
METRIC_NAME = r"\b(?:cordwood|kafka|process)_\w+"

REPLICAS = "kafka_server_replicamanager_"
STORAGE_ERRORS = 'kafka_network_requestmetrics_errors_total{request="Produce",error="KAFKA_STORAGE_ERROR"}'
PRODUCE_BUCKET = r'kafka_network_requestmetrics_totaltimems_bucket\{request="Produce",le='
DEVICE_BUSY = 'cordwood_log_directory_device_busy_ratio{directory="/data",device="sda"}'
TIME_UNTIL_FULL = 'cordwood_log_directory_time_until_full_seconds{directory="/data"}'
MINUTES = 70


def steady(value):
    return f"{value}+0x{MINUTES}"


def from_minute_20(value, before=0):
    return f"{before}+0x19 {value}+0x{MINUTES - 20}"


# For each alert, a pattern of series and their values in trouble. All other series keep a healthy broker's values.
TROUBLES = {
    "CordwoodDown": {"up$": from_minute_20(0, before=1)},
    "CordwoodLogDirectoryOffline": {"cordwood_log_directory_offline": from_minute_20(1)},
    "CordwoodDiskFullSoon": {"cordwood_log_directory_time_until_full": from_minute_20(3600, before=10**6)},
    "CordwoodDiskUsageHigh": {"cordwood_log_directory_used_ratio": from_minute_20(0.81, before=0.79)},
    "CordwoodDiskBusy": {"cordwood_log_directory_device_busy_ratio": from_minute_20(0.82, before=0.78)},
    "CordwoodStorageErrors": {re.escape(STORAGE_ERRORS): f"0+0x{MINUTES - 3} 1 1 1"},
    "CordwoodTopicProblems": {"cordwood_topic_problems": from_minute_20(1)},
    "CordwoodOfflinePartitions": {".*offlinepartitionscount": from_minute_20(1)},
    "CordwoodUnderMinIsr": {REPLICAS + "underminisr": from_minute_20(1)},
    "CordwoodUnderReplicated": {REPLICAS + "underreplicated": from_minute_20(1)},
    "CordwoodIsrFlapping": {REPLICAS + "isrshrinks": f"0+0x19 0+1x{MINUTES - 20}"},
    "CordwoodFollowerFailed": {".*failedpartitionscount": from_minute_20(1)},
    "CordwoodReplicaNeedsOperator": {'cordwood_replicas.state="needs_operator"': from_minute_20(1)},
    "CordwoodRepairStuck": {'cordwood_replicas.state="waiting"': from_minute_20(1)},
    "CordwoodReplicaDiskFull": {'cordwood_replicas.state="disk_full"': from_minute_20(1)},
    "CordwoodRecordsLost": {"cordwood_replica_losses_total": from_minute_20(1)},
    "CordwoodReplicaRepaired": {"cordwood_replica_repairs_total": from_minute_20(1)},
    # The time of a test starts at 0, so the last pass was before that.
    "CordwoodScrubOverdue": {"cordwood_scrub_last_pass": from_minute_20(-31 * 86400)},
    "CordwoodRemoteCopyLag": {"cordwood_remote_copy_lag_seconds": from_minute_20(901, before=899)},
    "CordwoodRemoteMetadataUnavailable": {"cordwood_remote_partitions_without_catalog": from_minute_20(1)},
    "CordwoodControllerUnreachable": {"cordwood_controller_reachable": from_minute_20(0, before=1)},
    "CordwoodCoordinatorFailed": {'cordwood_coordinator_partitions.*"failed"': from_minute_20(1)},
    "CordwoodHangingTransaction": {REPLICAS + "partitionswithlate": from_minute_20(1)},
    "CordwoodGroupAboutToLoseRecords": {"cordwood_group_lag_expiring": from_minute_20(5)},
    "CordwoodGroupLostRecords": {"cordwood_group_lag_deleted": from_minute_20(5)},
    "CordwoodSlowProduce": {PRODUCE_BUCKET + r'"(\d{4,}|\+Inf)"': f"1+0x19 1+100x{MINUTES - 20}"},
    "CordwoodMemoryLow": {'cordwood_memory_used_bytes.use="requests"': from_minute_20(2**50)},
    "CordwoodFileDescriptorsLow": {"process_open_fds": from_minute_20(2**40)},
}


@pytest.fixture(scope="module")
def programs():
    path = f"{ROOT}/build/tools/prometheus/usr/bin{os.pathsep}{os.environ['PATH']}"
    found = {name: shutil.which(name, path=path) for name in ("prometheus", "promtool")}
    if not all(found.values()):
        pytest.skip("not installed: prometheus, promtool; ./dev test long broker unpacks them")
    return found


def promtool(programs, *arguments, stdin=""):
    command = [programs["promtool"], *map(str, arguments)]
    return subprocess.run(command, input=stdin, text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


@pytest.fixture
def used_broker(start_broker, wait_until, tmp_path):
    settings = {"cordwood.inspector.listener": "127.0.0.1:0", "offsets.topic.num.partitions": "1"}
    broker = start_broker(settings={**settings, "cordwood.remote.storage": f"file://{tmp_path}/archive"})
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t")
        wire.produce(connection, "t", 0, records(3))
        wire.fetch(connection, "t", 0, 0)
        wait_until(lambda: wire.find_coordinator(connection, "g") == 0, "the coordinator")
        wait_until(lambda: wire.commit_offset(connection, "g", "t", 0, 1) == 0, "a commit")
        assert wire.commit_offset(connection, '"\\\n\x00\r' + "ü" * 500, "t", 0, 1) == 0
    return broker


def test_promtool_parses_the_metrics_and_remarks_only_on_kafkas_names(programs, used_broker):
    text = page(url_of(used_broker))
    assert 'kafka_network_requestmetrics_totaltimems{request="Produce",quantile="0.99"}' in text
    checked = promtool(programs, "check", "metrics", stdin=text)
    assert checked.returncode in (0, 3), checked.stdout  # 3 stands for remarks on style, and 1 for a parse error.
    assert [line for line in checked.stdout.splitlines() if not re.match(r"kafka_\w+ ", line)] == []


def healthy_series(broker):
    """The series of a real broker that the rules use. Those that depend on the machine get fixed values."""
    used = {name for rule in RULES.values() for name in re.findall(METRIC_NAME, rule["expr"])}
    real = {series: value for series, value in scrape(url_of(broker)).items() if series.partition("{")[0] in used}
    values = {series: value for series, value in real.items() if not re.search("device_busy|until_full", series)}
    values |= {series: 0.5 for series in values if series.startswith("cordwood_log_directory_used_ratio")}
    values |= {"up": 1, DEVICE_BUSY: 0.5, TIME_UNTIL_FULL: 10**6, "cordwood_uptime_seconds": 40 * 86400}
    values["cordwood_scrub_last_pass_timestamp_seconds"] = 0
    # The unused series of other requests would only slow promtool down.
    return {series: value for series, value in values.items() if not re.search('request="(?!Produce")', series)}


def rule_test(name, series, firing):
    """A case for promtool. `firing` maps a minute to the names of the alerts that must fire then."""

    def with_target(text):
        metric, _, labels = text.rstrip("}").partition("{")
        return f'{metric}{{job="cordwood",instance="a",{labels}}}'

    checks = [
        {
            "expr": 'group by (alertname) (ALERTS{alertstate="firing"})',
            "eval_time": f"{minute}m",
            "exp_samples": [{"labels": f'{{alertname="{alert}"}}', "value": 1} for alert in alerts],
        }
        for minute, alerts in firing.items()
    ]
    inputs = [{"series": with_target(text), "values": values} for text, values in series.items()]
    return {"name": name, "interval": "1m", "input_series": inputs, "promql_expr_test": checks}


def test_each_alert_fires_for_its_trouble_and_none_without(programs, used_broker, tmp_path):
    assert list(TROUBLES) == list(RULES)
    healthy = {series: value for series, value in healthy_series(used_broker).items() if "\ufffd" not in series}
    assert healthy[STORAGE_ERRORS] == 0
    cases = []
    for alert, changes in TROUBLES.items():
        series = {text: steady(value) for text, value in healthy.items()}
        for pattern, values in changes.items():
            matching = [text for text in series if re.match(pattern, text)]
            assert matching, pattern
            series |= dict.fromkeys(matching, values)
        cases.append(rule_test(alert, series, {19: [], MINUTES: [alert]}))

    # This broker has had errors and repairs, but long ago.
    counters = [text for text in healthy if text.partition("{")[0].endswith("_total")]
    scarred = healthy | dict.fromkeys(counters, 3)
    never = {minute: [] for minute in range(MINUTES + 1)}
    cases.append(rule_test("healthy", {text: steady(value) for text, value in scarred.items()}, never))

    def interrupted(after):
        series = {text: f"{value}+0x29 stale {after[text]}+0x{MINUTES}" for text, value in scarred.items()}
        return series | {"up": f"1+0x29 0 1+0x{MINUTES}"}

    cases.append(rule_test("a failed scrape", interrupted(scarred), never))
    restarted = healthy | {"cordwood_uptime_seconds": 30} | {text: 0 for text in healthy if "_bucket" in text}
    cases.append(rule_test("a restart", interrupted(restarted), never))

    tests = tmp_path / "alerts_test.yml"
    tests.write_text(yaml.safe_dump({"rule_files": [str(RULES_FILE)], "evaluation_interval": "1m", "tests": cases}))
    result = promtool(programs, "test", "rules", tests)
    assert result.returncode == 0, result.stdout


class Prometheus(harness.Process):
    """Scrapes `urls` and evaluates the rules every second. It listens on loopback."""

    ready_pattern = "Server is ready to receive web requests"

    def __init__(self, program, directory, urls):
        super().__init__(directory / "prometheus.log")
        targets = [urllib.parse.urlsplit(url).netloc for url in urls]
        config = {
            "global": {"scrape_interval": "1s", "evaluation_interval": "1s"},
            "scrape_configs": [{"job_name": "cordwood", "static_configs": [{"targets": targets}]}],
            "rule_files": [str(RULES_FILE)],
        }
        (directory / "prometheus.yml").write_text(yaml.safe_dump(config))
        options = ["--config.file=prometheus.yml", "--storage.tsdb.path=tsdb", "--web.listen-address=127.0.0.1:0"]
        self.launch([program, *options], self.ready_pattern)
        self.address = self.wait_until_ready(r'Listening on" .*address=(127\.0\.0\.1:\d+)')[1]

    def api(self, path, **parameters):
        url = f"http://{self.address}/api/v1/{path}?{urllib.parse.urlencode(parameters)}"
        with DIRECT.open(url, timeout=harness.TIMEOUT_SECONDS) as response:
            return json.load(response)["data"]

    def values(self, query):
        """The values of an instant query, without those that are not numbers."""
        return [float(row["value"][1]) for row in self.api("query", query=query)["result"] if row["value"][1] != "NaN"]


@contextlib.contextmanager
def load_on(cluster):
    """A producer and a consumer group on a replicated topic, and a client that makes errors."""
    common = {"bootstrap.servers": cluster.ready["bootstrap_servers"], "log_level": 0}
    producer = Producer(common)
    consumer = Consumer({**common, "group.id": "readers", "auto.commit.interval.ms": 200})
    consumer.subscribe(["orders"])
    done = threading.Event()

    def run():
        with wire.Connection(cluster.ports[1]) as connection:
            while not done.wait(0.1):
                for number in range(30):
                    producer.produce("orders", b"x" * 500, partition=number % 3)
                producer.flush(harness.TIMEOUT_SECONDS)
                consumer.consume(1000, 0.01)
                wire.fetch(connection, "orders", 99, 0)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
        consumer.close()


def dashboard_queries():
    variables = {"$job": "cordwood", "$instance": ".+", "$__rate_interval": "1m"}
    for panel in DASHBOARD["panels"]:
        for target in panel.get("targets", []):
            yield re.sub(r"\$\w+", lambda match: variables[match[0]], target["expr"])


def test_prometheus_runs_every_query_and_rule_on_a_cluster_under_load(programs, tmp_path, wait_until):
    device = tmp_path.stat().st_dev
    # These need half a minute of growth, or something of the machine.
    optional = ["time_until_full"]
    optional += [] if os.path.exists(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}") else ["device_busy"]
    optional += [] if os.path.exists("/proc/self/io") else ["linux_disk"]

    with MonitoredCluster(tmp_path, "--remote-storage", f"file://{tmp_path}/archive") as cluster:
        cluster.stage_lagging_groups()
        cluster.create("orders", "1:2:3,2:3:1,3:1:2")
        with load_on(cluster), Prometheus(programs["prometheus"], tmp_path, cluster.urls.values()) as prometheus:
            queries = [
                *dashboard_queries(),
                *(name for rule in RULES.values() for name in re.findall(METRIC_NAME, rule["expr"])),
                'cordwood_group_lag{group="readers",topic="orders"}',
                'kafka_network_requestmetrics_totaltimems{request="FetchConsumer",quantile="0.99"} > 0',
                'rate(kafka_server_brokertopicmetrics_totalproducerequests_total{topic="orders"}[1m]) > 0',
                "sum(kafka_controller_kafkacontroller_activecontrollercount) == 1",
                "sum(up) == 3",
            ]
            for query in queries:
                if any(word in query for word in optional):
                    prometheus.values(query)
                else:
                    wait_until(lambda query=query: prometheus.values(query), query, interval=0.5)

            def rules():
                return prometheus.api("rules")["groups"][0]["rules"]

            wait_until(lambda: {rule["health"] for rule in rules()} == {"ok"}, "every rule to run", interval=0.5)
            assert [rule["name"] for rule in rules()] == list(RULES)

            def alerts():
                """Those that are pending or firing, except for the ones about this machine's disks and speed."""
                active = [alert["labels"] for rule in rules() for alert in rule["alerts"]]
                found = {(labels["alertname"], labels.get("group")) for labels in active}
                return {alert for alert in found if not re.search("Disk|Slow", alert[0])}

            expected = {
                ("CordwoodGroupAboutToLoseRecords", "late"),
                ("CordwoodGroupAboutToLoseRecords", "lost"),
                ("CordwoodGroupLostRecords", "lost"),
            }
            wait_until(lambda: alerts() == expected, lambda: f"only the groups' alerts: {alerts()}", interval=0.5)
            assert not re.search("duplicate|out of order|out-of-order", prometheus.output(), re.IGNORECASE)
        cluster.stop()
