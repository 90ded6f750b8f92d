"""The container image, run in a chroot with the settings from its archive and from a compose file."""

import gzip
import hashlib
import json
import os
import re
import shlex
import shutil
import ssl

import pytest
import security_keys as keys
import yaml
from chroots import ROOT, Chroot, stop
from package_testing import (
    BASE_NAME,
    DIST,
    MACHINE,
    SOURCES,
    VERSION,
    check_round_trip,
    consume,
    documented_commands,
    members_of,
    needs_root,
    output_of,
    packages_from,
    unpack,
)

EXAMPLE = yaml.safe_load((ROOT / "examples/compose/compose.yaml").read_text())["services"]["cordwood"]

# A typical single-node file for the apache/kafka image.
KAFKA_COMPOSE = yaml.safe_load("""
broker:
  environment:
    CLUSTER_ID: Q29yZHdvb2RUZXN0MDAwMQ
    KAFKA_NODE_ID: 7
    KAFKA_PROCESS_ROLES: broker,controller
    KAFKA_LISTENERS: INTERNAL://broker:29092,CONTROLLER://broker:29093,HOST://0.0.0.0:9092
    KAFKA_ADVERTISED_LISTENERS: INTERNAL://broker:29092,HOST://localhost:9092
    KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: CONTROLLER:PLAINTEXT,INTERNAL:PLAINTEXT,HOST:PLAINTEXT
    KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
    KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
    KAFKA_CONTROLLER_QUORUM_VOTERS: 7@broker:29093
    KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
    KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
    KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
    KAFKA_HEAP_OPTS: -Xmx512m
    KAFKA_LOG_DIRS: /tmp/kraft-combined-logs
  healthcheck:
    test: ["CMD-SHELL", "/opt/kafka/bin/kafka-broker-api-versions.sh --bootstrap-server localhost:9092 >/dev/null 2>&1"]
init-with-bash:
  entrypoint: ["/bin/bash", "-c"]
  command:
    - |
      set -euo pipefail
      topics=(orders payments)
      for topic in "${topics[@]}"; do
        /opt/kafka/bin/kafka-topics.sh --bootstrap-server broker:29092 --create --if-not-exists --topic "$topic"
      done
init-with-command:
  command: /opt/kafka/bin/kafka-topics.sh --bootstrap-server broker:29092 --create --topic audit --partitions 2
init-with-sh:
  command: sh -c "cd /opt/kafka/bin && sleep 0.1 && ./kafka-topics.sh --bootstrap-server broker:29092 --list | sort"
""")
OTHER_HEALTH_CHECKS = [
    "nc -z localhost 9092",
    "bash -c 'echo > /dev/tcp/localhost/9092'",
    "pgrep -f kafka.Kafka && pgrep java && pgrep -x cordwood && ! pgrep -f 'zoo[k]eeper'",
    "getent hosts broker && nohup printenv PATH",
    "netstat -ltn | grep -q :9092",
    "/opt/kafka/bin/kafka-cluster.sh cluster-id --bootstrap-server localhost:9092",
    "/opt/kafka/bin/kafka-topics.sh --bootstrap-server broker:29092 --list",
    "/opt/kafka/bin/kafka-metadata-quorum.sh --bootstrap-server localhost:9092 describe --status",
]


class Image:
    """An image archive. Reading it checks every digest."""

    def __init__(self, archive, directory):
        self.directory = unpack(archive, directory)
        (self.entry,) = json.loads((directory / "index.json").read_text())["manifests"]
        manifest = json.loads(self.blob(self.entry).read_text())
        self.description = json.loads(self.blob(manifest["config"]).read_text())
        self.config = self.description["config"]
        (self.layer,) = map(self.blob, manifest["layers"])

    def blob(self, descriptor):
        path = self.directory / "blobs" / descriptor["digest"].replace(":", "/")
        assert (hashlib.sha256(path.read_bytes()).hexdigest(), path.stat().st_size) == (path.name, descriptor["size"])
        return path

    def command(self, service):
        """Combines entry point and command as Compose does: a service's entry point discards the image's command."""
        command = service.get("command", [] if "entrypoint" in service else self.config["Cmd"])
        entrypoint = service.get("entrypoint", self.config["Entrypoint"])
        return entrypoint + (shlex.split(command) if isinstance(command, str) else command)

    def environment(self, service):
        return dict(pair.split("=", 1) for pair in self.config["Env"]) | service.get("environment", {})

    def health_check(self, service):
        kind, *command = (
            service["healthcheck"]["test"] if "healthcheck" in service else self.config["Healthcheck"]["Test"]
        )
        return ["/bin/sh", "-c", *command] if kind == "CMD-SHELL" else command


@pytest.fixture(scope="module", params=SOURCES)
def packages(request, tmp_path_factory):
    return packages_from(request.param, tmp_path_factory.mktemp("packages"), "image")


@pytest.fixture(scope="module")
def image(packages, tmp_path_factory):
    return Image(packages / f"{BASE_NAME}-image.tar", tmp_path_factory.mktemp("image"))


@pytest.fixture
def create(image, tmp_path):
    """create(service): starts a new container for a service of a compose file. Volumes last for the whole test."""
    containers = []

    def start(service):
        root = unpack(image.layer, tmp_path / f"container-{len(containers)}")
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n127.0.0.2 broker cordwood\n")
        mounts = {}
        for volume in service.get("volumes", []):
            source, target = volume.split(":")
            mounts[target] = tmp_path / source
            if not mounts[target].exists():  # An engine fills a new volume from the image, owner included.
                output_of("cp", "-a", f"{root}{target}", mounts[target])
        container = Chroot(
            root,
            image.command(service),
            user=service.get("user", image.config["User"]),
            env=image.environment(service),
            mounts=mounts,
            workdir=image.config["WorkingDir"],
            read_only=service.get("read_only", False),
        )
        containers.append(container)
        return container

    yield start
    for container in containers:
        container.__exit__()


@pytest.fixture
def up(image, create, wait_until):
    """up(service): starts a container and waits until its health check passes."""

    def start(service):
        container = create(service)
        wait_until(lambda: container.run(*image.health_check(service), check=False).returncode == 0, "a healthy broker")
        return container

    return start


def test_archive_describes_its_layer_and_the_documented_name(image):
    digest = hashlib.sha256(gzip.decompress(image.layer.read_bytes())).hexdigest()
    assert image.description["rootfs"]["diff_ids"] == [f"sha256:{digest}"]
    (for_docker,) = json.loads((image.directory / "manifest.json").read_text())
    assert [image.directory / layer for layer in for_docker["Layers"]] == [image.layer]
    assert for_docker["RepoTags"] == [EXAMPLE["image"]] == [f"localhost/cordwood:{VERSION}"]
    documented = "".join(documented_commands("Container image"))
    assert set(re.findall(r"localhost/cordwood\S*", documented)) == {EXAMPLE["image"]}
    assert f"dist/cordwood-{VERSION}-linux-x86_64-image.tar" in documented


def test_user_owns_the_volume_and_cannot_change_programs(image):
    members = members_of(image.layer)
    assert image.config["User"] == "1000:1000"
    assert [members[path[1:]].uid for path in image.config["Volumes"]] == [1000]
    files = [member for name, member in members.items() if member.isfile() and not name.startswith("opt/kafka/config/")]
    assert {(member.uid, member.mode & 0o6022) for member in files} == {(0, 0)}
    assert {port.rpartition(":")[2] + "/tcp" for port in EXAMPLE["ports"]} == set(image.config["ExposedPorts"])


def test_image_trusts_the_public_certificate_authorities(image, tmp_path):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.load_verify_locations(unpack(image.layer, tmp_path / "root") / "etc/ssl/certs/ca-certificates.crt")
    assert "ISRG Root X1" in str(context.get_ca_certs())


@needs_root
def test_documented_run_command_serves_as_a_user_and_keeps_its_data(up):
    words = shlex.split(documented_commands("Container image")[0].splitlines()[-1])
    service = {"volumes": [words[words.index("-v") + 1]]}
    container = up(service)
    assert container.run("id", "-un").stdout == "appuser\n"
    assert container.run("cat", "/proc/1/comm").stdout == "cordwood\n"
    assert container.run("wget", "-qO-", "http://127.0.0.2:9192/ready").returncode == 0
    container.run_on_host("kcat", "-P", "-b", "127.0.0.2:9092", "-t", "orders", input="kept\n")
    assert stop(container.process) == 0, container.output()
    assert consume(up(service)) == ["kept"]


@needs_root
def test_compose_example(up):
    container = up(EXAMPLE)
    described = container.run("kafka-topics", "--bootstrap-server", "cordwood:19092", "--describe", "--topic", "orders")
    assert "PartitionCount: 3" in described.stdout
    assert "broker 1 at cordwood:19092" in container.run_on_host("kcat", "-L", "-b", "127.0.0.2:19092")
    assert container.run("touch", "/tmp/file", check=False).returncode != 0
    container.run_on_host("kcat", "-P", "-b", "localhost:9092", "-t", "orders", input="kept\n")
    assert stop(container.process) == 0, container.output()
    assert consume(up(EXAMPLE)) == ["kept"]


@needs_root
def test_compose_file_for_apache_kafka(image, up):
    container = up(KAFKA_COMPOSE["broker"])
    for name in ("init-with-bash", "init-with-command", "init-with-sh"):
        done = container.run(*image.command(KAFKA_COMPOSE[name]), env=image.environment(KAFKA_COMPOSE[name]))
    assert done.stdout.split() == ["audit", "orders", "payments"]
    container.run(*image.health_check({}))
    for check in OTHER_HEALTH_CHECKS:
        container.run("/bin/sh", "-c", check)
    check_round_trip(container)
    identity = (container.root / "tmp/kraft-combined-logs/meta.properties").read_text()
    assert "cluster.id=Q29yZHdvb2RUZXN0MDAwMQ" in identity and "node.id=7" in identity


@needs_root
def test_start_script_can_be_called_by_name_with_a_mounted_file(up, tmp_path):
    (tmp_path / "config").mkdir()
    (tmp_path / "config/server.properties").write_text("listeners=PLAINTEXT://:9999\nnode.id=4\n")
    command = ["sh", "-c", "exec /__cacert_entrypoint.sh /etc/kafka/docker/run KAFKA_NODE_ID=5"]
    container = up({"command": command, "volumes": ["config:/mnt/shared/config"], "user": "123456:0"})
    assert "broker 5 at" in container.run_on_host("kcat", "-L", "-b", "localhost:9999")


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    return keys.authority(tmp_path_factory.mktemp("keys"))


@pytest.fixture
def secured(ca, tmp_path):
    """secured(variables): a service with a key store and a trust store in /etc/kafka/secrets."""
    secrets = tmp_path / "secrets"
    secrets.mkdir()
    for name, settings in (("keystore", ca.server().key_store()), ("truststore", ca.trust_store())):
        shutil.copyfile(settings[f"ssl.{name}.location"], secrets / f"{name}.pem")
    output_of("chmod", "-R", "a+rX", secrets)
    stores = {
        "KAFKA_SSL_KEYSTORE_TYPE": "PEM",
        "KAFKA_SSL_KEYSTORE_FILENAME": "keystore.pem",
        "KAFKA_SSL_TRUSTSTORE_TYPE": "PEM",
        "KAFKA_SSL_TRUSTSTORE_FILENAME": "truststore.pem",
    }
    return lambda variables: {"volumes": ["secrets:/etc/kafka/secrets"], "environment": stores | variables}


def is_served(container, ca, client=None):
    """Whether kcat gets metadata over TLS, with the certificate `client` or without one."""
    options = {"security.protocol": "SSL", "ssl.ca.location": ca.certificate}
    if client:
        options |= {"ssl.certificate.location": client.certificate, "ssl.key.location": client.key}
    flags = [word for key, value in options.items() for word in ("-X", f"{key}={value}")]
    # A rejected client retries until its timeout, so the first report of the broker's alert ends it.
    script = 'grep -m1 -E "1 brokers|certificate required" <(exec kcat "$@" 2>&1); kill -KILL $! 2>/dev/null; true'
    output = container.run_on_host("bash", "-c", script, "bash", "-L", "-m", "60", "-b", "localhost:9092", *flags)
    assert output, container.output()
    return "1 brokers" in output


HYPHENATED = {"KAFKA_LISTENERS": "SSL-EXT://localhost:9092", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "SSL-EXT:SSL"}
DEMAND = "KAFKA_LISTENER_NAME_SSL-EXT_SSL_CLIENT_AUTH"


@needs_root
@pytest.mark.parametrize(
    ("variables", "start"),
    [
        ({DEMAND: "required"}, {}),
        ({DEMAND: "required"}, {"command": "--topic orders"}),
        ({DEMAND: "required"}, {"entrypoint": ["/bin/sh", "-c", "true; /etc/kafka/docker/run"]}),
        ({"KAFKA_listener.name.ssl-ext.ssl.client.auth": "required"}, {"command": "ash -c /etc/kafka/docker/launch"}),
        ({}, {"command": f"/etc/kafka/docker/run {DEMAND}=required"}),
    ],
    ids=["default", "options", "sh", "dots", "argument"],
)
def test_variable_with_a_hyphen_reaches_the_broker(variables, start, up, secured, ca):
    container = up(secured(HYPHENATED | variables) | start)
    assert is_served(container, ca, ca.client("alice"))
    assert not is_served(container, ca)


@needs_root
def test_scram_variable_with_hyphens_reaches_the_broker(up):
    module = "org.apache.kafka.common.security.scram.ScramLoginModule"
    variables = {
        "KAFKA_LISTENERS": "EXTERNAL://:9092",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "EXTERNAL:SASL_PLAINTEXT",
        "KAFKA_SASL_ENABLED_MECHANISMS": "SCRAM-SHA-512",
        "KAFKA_LISTENER_NAME_EXTERNAL_SCRAM-SHA-512_SASL_JAAS_CONFIG": f"{module} required;",
    }
    assert "EXTERNAL_SCRAM-SHA-512_SASL" in up({"environment": variables}).output()


@needs_root
@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ({"KAFKA_CFG_LISTENERS": "SASL_PLAINTEXT://:9092"}, "rename KAFKA_CFG_LISTENERS to KAFKA_LISTENERS"),
        ({"KAFKA_CLIENT_USERS": "alice"}, "KAFKA_CLIENT_USERS is a variable of Bitnami's image"),
        ({"kafka.authorizer.class.name": "a.B"}, "rename it to KAFKA_AUTHORIZER_CLASS_NAME"),
        (
            {**HYPHENATED, "KAFKA_LISTENER_NAME_SSL__EXT_SSL_CLIENT_AUTH": "required"},
            "only as KAFKA_LISTENER_NAME_SSL___EXT_SSL_CLIENT_AUTH",
        ),
    ],
)
def test_protection_that_would_be_ignored_stops_the_start(variables, message, create):
    container = create({"environment": variables})
    assert container.process.wait(60) == 1
    assert message in container.output().splitlines()[-1]
    assert os.listdir(container.root / "var/lib/kafka/data") == []


@needs_root
def test_secret_files_are_read_as_the_script_of_apache_kafka_reads_them(up, secured, ca):
    variables = {
        "KAFKA_ADVERTISED_LISTENERS": "SSL://localhost:9092",
        "KAFKA_SSL_KEYSTORE_LOCATION": "/stale.jks",
        "KAFKA_SSL_TRUSTSTORE_CREDENTIALS": "absent",
    }
    assert is_served(up(secured(variables)), ca)


@needs_root
def test_mapping_rule_changes_the_case_of_any_letter(up, secured, ca):
    variables = {
        "KAFKA_ADVERTISED_LISTENERS": "SSL://localhost:9092",
        "KAFKA_SSL_CLIENT_AUTH": "required",
        "KAFKA_SSL_PRINCIPAL_MAPPING_RULES": "RULE:^CN=(.*)$/$1/L",
    }
    assert is_served(up(secured(variables)), ca, ca.client("Jürgen"))


@needs_root
def test_testcontainers_sees_a_ready_broker(create, wait_until):
    """Does what Java's org.testcontainers.kafka.KafkaContainer does."""
    variables = {
        "CLUSTER_ID": "4L6g3nShT-eMCtK--X86sw",
        "KAFKA_LISTENERS": "PLAINTEXT://0.0.0.0:9092,BROKER://0.0.0.0:9093,CONTROLLER://0.0.0.0:9094",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "BROKER:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT",
        "KAFKA_INTER_BROKER_LISTENER_NAME": "BROKER",
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_LISTENER_NAMES": "CONTROLLER",
        "KAFKA_NODE_ID": "1",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": "1@localhost:9094",
        "KAFKA_LOG_FLUSH_INTERVAL_MESSAGES": str(2**63 - 1),
        "KAFKA_LOG4J_ROOT_LOGLEVEL": "WARN",
    }
    wait = "while [ ! -f /tmp/start.sh ]; do sleep 0.1; done; /tmp/start.sh"
    container = create({"environment": variables, "command": ["sh", "-c", wait]})
    script = container.root / "tmp/partial"
    advertised = "PLAINTEXT://localhost:9092,BROKER://broker:9093"
    script.write_text(f"#!/bin/bash\nexport KAFKA_ADVERTISED_LISTENERS={advertised}\n/etc/kafka/docker/run\n")
    script.chmod(0o777)
    script.rename(container.root / "tmp/start.sh")
    wait_until(lambda: "Kafka Server started" in container.output(), "Kafka's last line")
    assert container.output().count("Transitioning from RECOVERY to RUNNING") == 1
    check_round_trip(container)


START_SCRIPTS = {
    "sourced steps": """
        . /etc/kafka/docker/bash-config
        export KAFKA_LISTENERS=PLAINTEXT://localhost:9999
        . /etc/kafka/docker/configureDefaults
        . /etc/kafka/docker/configure
        kafka-storage.sh format --standalone -t "$CLUSTER_ID" -c /opt/kafka/config/server.properties
        . /etc/kafka/docker/launch
    """,
    "edited sample": """
        set -e
        cd /opt/kafka
        sed -i s/9092/9999/g config/kraft/server.properties
        echo num.partitions=2 >>config/kraft/server.properties
        id=$(bin/kafka-storage.sh random-uuid)
        bin/kafka-storage.sh format --standalone -t "$id" -c config/kraft/server.properties
        exec bin/kafka-server-start.sh config/kraft/server.properties
    """,
}


@needs_root
@pytest.mark.parametrize("name", START_SCRIPTS)
def test_start_script_for_apache_kafka_gives_a_healthy_broker(name, up):
    container = up({"command": ["bash", "-c", START_SCRIPTS[name], "bash", "an argument of the script"]})
    check_round_trip(container, address="localhost:9999")
    assert (container.root / "tmp/kraft-combined-logs/orders-0").is_dir()
    container.run("pkill", "-f", "kafka.Kafka", check=False)  # The container may end before the command does.
    assert container.process.wait(120) == 0, container.output()


@needs_root
def test_probes_reach_the_broker_over_ipv6(up):
    container = up({})
    if "::1" not in container.run_on_host("ip", "address", "show", "lo"):
        pytest.skip("the kernel has no IPv6")
    for host in ("[::1]", "127.0.0.2"):
        container.run("wget", "-qO-", f"http://{host}:9192/live")


@needs_root
def test_health_checks_fail_without_a_broker(image, create):
    container = create({"command": "sleep 600"})
    for command in (image.health_check({}), ["sh", "-c", OTHER_HEALTH_CHECKS[0]], ["pgrep", "-f", "kafka.Kafka"]):
        assert container.run(*command, check=False).returncode == 1


@needs_root
def test_unwritable_volume_is_reported(create, tmp_path):
    (tmp_path / "owned-by-root").mkdir(mode=0o755)
    container = create({"volumes": ["owned-by-root:/var/lib/kafka/data"]})
    assert container.process.wait(60) != 0
    assert "/var/lib/kafka/data" in container.output().splitlines()[-1] and "chown" in container.output()
    assert os.listdir(tmp_path / "owned-by-root") == []


@pytest.mark.long
@pytest.mark.skipif(MACHINE == "aarch64", reason="the other tests run this image without an emulator")
def test_programs_of_the_arm64_image_run_with_its_libraries(tmp_path):
    image = Image(DIST / f"cordwood-{VERSION}-linux-aarch64-image.tar", tmp_path / "image")
    assert image.description["architecture"] == "arm64"
    root = unpack(image.layer, tmp_path / "root")

    def run(program, *arguments):
        return output_of("qemu-aarch64", "-L", root, root / "usr/bin" / program, *arguments)

    assert run("cordwood", "--version").startswith(f"cordwood {VERSION}")
    assert run("bash", "-c", "echo $HOSTTYPE") == "aarch64\n"
    assert all((root / "usr/bin" / name).exists() for name in run("busybox", "--list").split())
