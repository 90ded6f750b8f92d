"""KAFKA_* variables, CLUSTER_ID, placeholders, and the defaults of the container image."""

import json
import subprocess
import sys
import urllib.request

import harness
import probes
import pytest
from broker_process import TIMEOUT, BrokerProcess, environment

JSON_LOG = ["--log-format", "json"]
NO_INSPECTOR = {"KAFKA_CORDWOOD_INSPECTOR_LISTENER": ""}
SECRET = "hunter2-Secret"

UNRELATED = {
    "KAFKA_HOME": "/opt/kafka",
    "KAFKA_OPTS": f"-Dpassword={SECRET}",
    "KAFKA_VERSION": "4.4.0",
    "KAFKA_PORT": "tcp://127.0.0.1:9092",
    "KAFKA_PORT_9092_TCP_ADDR": "127.0.0.1",
    "KAFKA_SERVICE_HOST": "127.0.0.1",
    "KAFKA_BROKERS": "localhost:9092",
    "KAFKA_LISTENER": "one letter away from a setting",
    "KAFKA_REQUEST_TIMEOUT_MS": "30s",
    "KAFKA_COMPRESSION_TYPE": "none",
    "KAFKA_SSL_KEY_PASSWORD": SECRET,
    "KAFKA_SASL_JAAS_CONFIG": f"{SECRET}\\u12",
    "KAFKA_": "",
}


def describe_broker(broker):
    return broker.tool("configs", "--describe", "--all", "--entity-type", "brokers", "--entity-name", "1")


def test_unrelated_variables_change_nothing(tmp_path):
    with BrokerProcess(tmp_path, "--ephemeral", env={**UNRELATED, "TMPDIR": str(tmp_path)}) as broker:
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(broker.ready["inspector_url"] + "api/v1/about") as response:
            assert json.load(response)["actions"] is True
        assert SECRET not in broker.output() + describe_broker(broker)
        assert "did you mean KAFKA_LISTENERS?" in broker.output()
        assert "ignoring variables that are not broker settings: KAFKA_, KAFKA_BROKERS, KAFKA_HOME," in broker.output()


def test_variables_configure_a_broker_without_a_file(tmp_path, cordwood):
    variables = {
        **NO_INSPECTOR,
        "CLUSTER_ID": "not-a-uuid",
        "KAFKA_LISTENERS": "PLAINTEXT://127.0.0.1:0",
        "KAFKA_LOG_DIRS": "data",
        "KAFKA_NUM_PARTITIONS": "4",
        "KAFKA_LOG_RETENTION_HOURS": "5",
    }
    with BrokerProcess(tmp_path, *JSON_LOG, "--override", "log.retention.hours=6", env=variables) as broker:
        assert broker.ready["cluster_id"] == "not-a-uuid"
        assert "KAFKA_LISTENERS, KAFKA_LOG_DIRS, KAFKA_LOG_RETENTION_HOURS, KAFKA_NUM_PARTITIONS" in broker.output()
        settings = describe_broker(broker)
        assert "  num.partitions=4 " in settings
        assert "  log.retention.hours=6 " in settings
        broker.stop()
    done = cordwood(check=False, env=environment(**{**variables, "CLUSTER_ID": "other"}))
    assert done.returncode == 1
    assert "set CLUSTER_ID=not-a-uuid" in done.stderr.splitlines()[-1]


def test_a_properties_file_turns_the_variables_off(tmp_path):
    (tmp_path / "server.properties").write_text("listeners=PLAINTEXT://127.0.0.1:0\ncordwood.inspector.listener=\n")
    variables = {"KAFKA_NUM_PARTITIONS": "many", "CLUSTER_ID": "unused"}
    with BrokerProcess(tmp_path, "server.properties", *JSON_LOG, env=variables) as broker:
        assert broker.ready["cluster_id"] != "unused"


def test_an_invalid_value_names_its_variable(cordwood, tmp_path):
    done = cordwood(check=False, env=environment(KAFKA_NUM_PARTITIONS="many"))
    assert done.returncode == 1
    assert done.stderr.splitlines()[-1] == (
        "cordwood: Invalid value many for configuration num.partitions: Not a number of type INT; "
        "change it in KAFKA_NUM_PARTITIONS"
    )
    assert not list(tmp_path.iterdir())


def test_the_broker_and_the_tools_resolve_placeholders(tmp_path, cordwood):
    (tmp_path / "secrets").write_text(f"token={SECRET}\npartitions=3\n")
    (tmp_path / "server.properties").write_text(
        "config.providers=vars,file\n"
        "config.providers.vars.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"
        "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
        "process.roles=broker,controller\nnode.id=${vars:NODE}\ncontroller.listener.names=CONTROLLER\n"
        "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:9093\ncontroller.quorum.voters=1@127.0.0.1:9093\n"
        "log.dirs=${vars:DATA}/logs\nnum.partitions=${file:secrets:partitions}\n"
        "cordwood.inspector.listener=127.0.0.1:0\ncordwood.inspector.token=${file:secrets:token}\n"
    )
    variables = {"DATA": "volume", "NODE": "1"}
    cordwood("storage", "format", "-c", "server.properties", "-t", "A" * 21 + "Q", env=environment(**variables))
    with BrokerProcess(tmp_path, "server.properties", *JSON_LOG, "--topic", "t", env=variables) as broker:
        assert broker.ready["cluster_id"] == "A" * 21 + "Q"
        assert (tmp_path / "volume/logs/t-2").is_dir()
        settings = describe_broker(broker)
        broker.stop()
        assert SECRET not in broker.line + broker.output() + settings

    verify = ["verify", "volume/logs", "--config", "server.properties"]
    cordwood(*verify, env=environment(**variables))
    done = cordwood(*verify, check=False, env=environment(NODE="1"))
    assert done.returncode != 0
    assert "the environment variable DATA is not set" in done.stdout + done.stderr
    done = cordwood(*verify, check=False, env=environment(DATA="volume", NODE=SECRET))
    assert done.returncode != 0
    assert "Invalid value ${vars:NODE}" in done.stdout + done.stderr
    assert SECRET not in done.stdout + done.stderr


# A container of our own: the broker is process 1, has only loopback, and sees empty /tmp, /mnt and /var/lib. The
# binary may lie below one of them, so it is opened first. A subshell uses the broker and then stops it.
CONTAINER = ["unshare", "--map-root-user", "--mount", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"]
CONTAINER_SCRIPT = r"""
set -e
[ $$ = 1 ]
python=$1; exec 7<"$2"; shift 2
"$python" -c 'import fcntl, socket, struct; fcntl.ioctl(socket.socket(), 0x8914, struct.pack("16sH22x", b"lo", 1))'
for directory in /tmp /mnt /var/lib; do mount -t tmpfs tmpfs $directory; done
mkdir -p /mnt/bin /mnt/shared/config /var/lib/kafka/data/lost+found
ln -s /proc/self/fd/7 /mnt/bin/cordwood
printf '127.0.0.1 localhost broker\n' >/mnt/hosts && mount --bind /mnt/hosts /etc/hosts
[ -z "$MOUNTED" ] || printf '%s' "$MOUNTED" >/mnt/shared/config/server.properties
PATH=/mnt/bin:$PATH
(
  trap 'kill 1' EXIT
  until [ -s /mnt/ready ]; do sleep 0.02; done
  cordwood health --timeout-ms 60000
  echo hello | cordwood console-producer --bootstrap-server $ADDRESS --topic t
  cordwood console-consumer --bootstrap-server $ADDRESS --topic t --from-beginning --max-messages 1
  cat /mnt/ready
) &
exec cordwood "$@" >/mnt/ready
"""

SINGLE_NODE = {
    "KAFKA_NODE_ID": "1",
    "KAFKA_PROCESS_ROLES": "broker,controller",
    "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
    "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@broker:29093",
    "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,HOST:PLAINTEXT,SSL:SSL",
    "KAFKA_LISTENERS": "CONTROLLER://broker:29093,INTERNAL://broker:19092,HOST://:9092",
    "KAFKA_ADVERTISED_LISTENERS": "HOST://localhost:9092, INTERNAL://broker:19092",
    "KAFKA_INTER_BROKER_LISTENER_NAME": "INTERNAL",
    "KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR": "1",
    "KAFKA_TRANSACTION_STATE_LOG_MIN_ISR": "1",
    "KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR": "1",
    "KAFKA_SHARE_COORDINATOR_STATE_TOPIC_REPLICATION_FACTOR": "1",
    "KAFKA_SHARE_COORDINATOR_STATE_TOPIC_MIN_ISR": "1",
    "KAFKA_LOG_DIRS": "/tmp/kraft-combined-logs",
    "KAFKA_JMX_PORT": "9101",
    "CLUSTER_ID": "4L6g3nShT-eMCtK--X86sw",
    **NO_INSPECTOR,
}


@pytest.mark.parametrize(
    ("variables", "flags", "address", "in_ready_line"),
    [
        (
            {},
            [],
            "localhost:9092",
            "5L6g3nShT-eMCtK--X86sw, data in /var/lib/kafka/data; inspector at http://localhost:9192/?token=",
        ),
        ({}, ["--port", "9999"], "localhost:9999", ":9999, cluster id"),
        (SINGLE_NODE, [], "broker:19092", "4L6g3nShT-eMCtK--X86sw, data in /tmp/kraft-combined-logs\n"),
        (
            {"MOUNTED": "listeners=PLAINTEXT://:7000\r\nlog.dirs=/tmp/file\r\n", "KAFKA_LOG_DIRS": "/tmp/variable"},
            [],
            "localhost:7000",
            "data in /tmp/variable;",
        ),
    ],
    ids=["no settings", "port flag", "compose file", "mounted file"],
)
def test_the_container_serves_clients_and_is_healthy(variables, flags, address, in_ready_line):
    harness.skip_if(probes.why_no_namespaces(*CONTAINER))
    quick = {"KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS": "0", "KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS": "1"}
    done = subprocess.run(
        [*CONTAINER, "sh", "-c", CONTAINER_SCRIPT, "sh", sys.executable, harness.binary(), *flags],
        env=environment(CORDWOOD_CONTAINER="1", ADDRESS=address, **quick, **variables),
        cwd="/",
        capture_output=True,
        text=True,
        timeout=TIMEOUT,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    assert "is ready.\nhello\n" in done.stdout, done.stderr
    assert in_ready_line in done.stdout


@pytest.mark.kafka
def test_variables_give_the_keys_that_the_kafka_image_gives_them(tmp_path, cordwood):
    # Names below this prefix are free, so the broker names each of them in a warning.
    names = ["KAFKA_CONFLUENT_A__B___C____D_____E", "KAFKA_CONFLUENT_lower_KAFKA_Case", "KAFKA_CONFLUENT_X9_"]
    env = environment(CLUSTER_ID="id", **dict.fromkeys(names, "1"))
    for name in ["log4j2.yaml", "tools-log4j2.yaml"]:
        (tmp_path / name).touch()
    (tmp_path / "final").mkdir()
    wrapper = ["kafka.docker.KafkaDockerWrapper", "setup", "-D", tmp_path, "-M", tmp_path, "-F", tmp_path / "final"]
    # The wrapper writes the file, and then fails to format a directory with these settings.
    command = [*harness.JAVA, "-cp", f"{harness.kafka_libs()}/*", *wrapper]
    subprocess.run(command, env=env, capture_output=True, timeout=TIMEOUT, check=False)
    keys = [line.removesuffix("=1") for line in (tmp_path / "final/server.properties").read_text().split()]
    assert len(keys) == len(names)
    log = cordwood("--override", "num.partitions=0", check=False, env=env).stderr
    assert all(f"unknown key '{key}' in KAFKA_CONFLUENT" in log for key in keys), (keys, log)
