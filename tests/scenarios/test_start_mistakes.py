"""Common mistakes in starting a broker get a message with the cause and the remedy."""

import json
import subprocess
import sys
import urllib.request

import harness
import probes
import pytest
import wire
from broker_process import TIMEOUT, BrokerProcess, environment

QUIET = ["--port", "0", "--log-format", "json", "--override", "cordwood.inspector.listener="]
# Runs its arguments in a network namespace, where every fixed port is free.
OWN_NETWORK = [
    *["unshare", "--map-root-user", "--net", sys.executable, "-c"],
    "import fcntl, os, socket, struct, sys\n"
    "fcntl.ioctl(socket.socket(), 0x8914, struct.pack('16sH22x', b'lo', 1))\n"
    "os.execvp(sys.argv[1], sys.argv[1:])",
]


@pytest.fixture
def own_network():
    harness.skip_if(probes.why_no_namespaces(*OWN_NETWORK))
    return OWN_NETWORK


def log_of_start(directory, *arguments, env=None):
    with BrokerProcess(directory, *QUIET, *arguments, env=env) as broker:
        broker.stop()
    return broker.output()


@pytest.mark.parametrize(("log_dirs", "targets"), [("a", "DIR`"), ("a,b", "DIR,...` with 2 empty directories")])
def test_a_backup_is_not_a_data_directory(log_dirs, targets, tmp_path, cordwood, fingerprint):
    log_of_start(tmp_path, "--override", f"log.dirs={log_dirs}")
    cordwood("backup", log_dirs, "bk")
    before = fingerprint(tmp_path / "bk")
    for choice in (["--data-dir", "bk"], ["--data-dir", "new", "--override", "metadata.log.dir=bk"]):
        done = cordwood(*QUIET, *choice, check=False, env=environment())
        assert done.returncode == 1
        assert f"bk is a backup, not a data directory; run `cordwood restore bk {targets}" in done.stderr
    assert fingerprint(tmp_path / "bk") == before


@pytest.mark.parametrize(("folder", "flags"), [("copy", []), ("copy/controller", ["--brokers", "3"])])
def test_an_incomplete_copy_does_not_start(folder, flags, tmp_path, cordwood):
    (tmp_path / folder).mkdir(parents=True)
    (tmp_path / folder / "cordwood-copy-incomplete").touch()
    done = cordwood(*QUIET, "--data-dir", "copy", *flags, check=False, env=environment())
    assert done.returncode == 1
    assert f"{folder} is an incomplete copy" in done.stderr


def test_a_formatted_directory_starts_although_it_holds_a_backup(tmp_path, cordwood):
    log_of_start(tmp_path, "--data-dir", "data")
    cordwood("backup", "data", "bk")
    for name in ("0", "manifest.jsonl"):
        (tmp_path / "bk" / name).rename(tmp_path / "data" / name)
    assert "it is not a partition directory" in log_of_start(tmp_path, "--data-dir", "data")


@pytest.mark.parametrize(
    ("arguments", "has_inspector"),
    [
        (["--port", "9192"], False),
        (["--override", "listeners=PLAINTEXT://:9192"], False),
        (["--override", "listeners=PLAINTEXT://127.0.0.2:9192"], True),
    ],
)
def test_a_listener_wins_over_the_default_inspector_port(arguments, has_inspector, tmp_path, own_network):
    with BrokerProcess(tmp_path, *arguments, wrapper=own_network) as broker:
        assert ("inspector at" in broker.line) == has_inspector
        assert ("a Kafka listener uses their default port" in broker.output()) != has_inspector
        broker.stop()


def test_one_explicit_port_for_clients_and_inspector_is_an_error(tmp_path, own_network):
    command = [*own_network, harness.binary(), "--port=9000", "--override=cordwood.inspector.listener=127.0.0.1:9000"]
    options = {"cwd": tmp_path, "env": environment(), "capture_output": True, "text": True, "timeout": TIMEOUT}
    done = subprocess.run(command, check=False, **options)
    assert done.returncode == 1
    assert "the inspector uses this port" in done.stderr.splitlines()[-1]


@pytest.mark.parametrize("text", ["${HOME}", "${HOME:-x}", "$HOME", "~"])
def test_unexpanded_shell_syntax_gets_a_warning(text, tmp_path):
    log = log_of_start(tmp_path, "--override", f"log.dirs={text}/zz")
    assert f"{text} in log.dirs (--override) is used literally; write ${{env:HOME}}" in log
    assert (tmp_path / text / "zz").is_dir()


def test_text_from_a_placeholder_gets_no_warning(tmp_path):
    assert "literally" not in log_of_start(tmp_path, "--override", "log.dirs=${env:DATA}", env={"DATA": "a${b}"})


@pytest.mark.parametrize(
    ("key", "topic"),
    [
        ("offsets.topic.replication.factor", "__consumer_offsets"),
        ("transaction.state.log.replication.factor", "__transaction_state"),
    ],
)
def test_an_impossible_replication_factor_gets_a_warning_until_the_topic_exists(key, topic, tmp_path):
    variables = {"KAFKA_" + key.upper().replace(".", "_"): "3"}
    assert log_of_start(tmp_path, env=variables).count(f"{key} is 3, so this single broker cannot create {topic}") == 1
    with BrokerProcess(tmp_path, *QUIET) as broker:
        broker.tool("topics", "--create", "--topic", topic, "--partitions", "1")
        broker.stop()
    assert "cannot create" not in broker.output()
    assert "cannot create" not in log_of_start(tmp_path, env=variables)


def test_a_new_data_directory_with_an_old_metadata_directory_names_both(tmp_path, cordwood):
    metadata = ["--override", "metadata.log.dir=meta"]
    log_of_start(tmp_path, "--data-dir", "old", *metadata)
    done = cordwood(*QUIET, "--data-dir", "new", *metadata, check=False, env=environment())
    assert done.returncode == 1
    assert "found in new, although metadata.log.dir meta holds a metadata log" in done.stderr


def test_a_partition_of_an_absent_directory_is_reported_once(tmp_path):
    log_of_start(tmp_path, "--override", "log.dirs=a,b", "--topic", "t:4")
    absent = [path.name for path in (tmp_path / "b").glob("t-*")]
    assert absent
    log = log_of_start(tmp_path, "--override", "log.dirs=a")
    assert [log.count(f"{name} is not served") for name in absent] == [1] * len(absent)
    assert "is not served" not in log_of_start(tmp_path, "--override", "log.dirs=a,b")


@pytest.mark.parametrize("value", ["", " "])
def test_an_empty_value_is_called_empty(value, cordwood):
    done = cordwood(check=False, env=environment(KAFKA_NUM_PARTITIONS=value))
    assert "Invalid empty value for configuration num.partitions" in done.stderr


@pytest.mark.parametrize(
    ("line", "flags"),
    [
        ("log.dirs=data  # the fast disk", []),
        ('log.dir="data"', []),
        ("metadata.log.dir=meta ; ssd", []),
        ("log.dirs=data # fast", ["--brokers", "2"]),
    ],
)
def test_a_comment_or_quotes_do_not_start_a_new_cluster(line, flags, tmp_path, cordwood):
    (tmp_path / "server.properties").write_text(f"node.id=1\n{line}\n")
    done = cordwood("server.properties", *QUIET, *flags, check=False, env=environment())
    assert done.returncode == 1
    assert f"{line.split('=')[0]} in server.properties line 2 names a new directory with" in done.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["server.properties"]


def test_variables_flags_and_the_format_command_reject_such_a_name_too(tmp_path, cordwood):
    assert "in KAFKA_LOG_DIRS names" in cordwood(*QUIET, check=False, env=environment(KAFKA_LOG_DIRS='"data"')).stderr
    assert "in --data-dir names" in cordwood(*QUIET, "--data-dir", "'data'", check=False, env=environment()).stderr
    (tmp_path / "s.properties").write_text("node.id=1\nprocess.roles=broker\nlog.dirs=data # fast\n")
    done = cordwood("storage", "format", "-c", "s.properties", "-t", "5L6g3nShT-eMCtK--X86sw", check=False)
    assert done.returncode == 1
    assert "log.dirs in s.properties line 3 names" in done.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["s.properties"]


def test_an_existing_directory_with_such_a_name_keeps_working(tmp_path):
    log_of_start(tmp_path, "--data-dir", "data", "--topic", "orders")
    (tmp_path / "data").rename(tmp_path / "data # fast")
    with BrokerProcess(tmp_path, *QUIET, "--data-dir", "data # fast") as broker:
        assert broker.tool("topics", "--list") == "orders\n"


def test_three_replicas_on_a_single_node_lead_to_a_cluster(broker, cordwood):
    for replicas in (["--replication-factor", "3"], ["--replica-assignment", "1:2:3"]):
        done = cordwood(
            "topics", "--bootstrap-server", broker.address(), "--create", "--topic", "t", *replicas, check=False
        )
        assert "--brokers 3" in done.stdout + done.stderr


def test_the_inspector_names_the_source_of_a_setting(tmp_path):
    flags = ["--ephemeral", "--topic", "t", "--override", "log.segment.ms=60000"]
    with BrokerProcess(tmp_path, *flags, env={"KAFKA_LOG_RETENTION_HOURS": "5"}) as broker:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(broker.ready["inspector_url"] + "api/v1/topics/t") as page:
            sources = {setting["name"]: setting["source"] for setting in json.load(page)["settings"]}
        broker.stop()
    assert (sources["retention.ms"], sources["segment.ms"]) == ("KAFKA_LOG_RETENTION_HOURS", "--override")


def test_a_misspelled_dynamic_setting_gets_a_hint_in_the_right_unit(broker):
    with wire.Connection(broker.port) as connection:
        assert wire.alter_configs(connection, 4, "", {"log.retention.days": 30})[0] == 0
    assert "did you mean 'log.retention.ms=2592000000'?" in broker.output()
