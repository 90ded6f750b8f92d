"""The preflight check (docs/reference/preflight.md) stops the broker and the tools before they change a byte."""

import json
import os
import re
import shutil
import uuid
import zipfile
from pathlib import Path

import harness
import pytest
import wire
from record_batch import next_batch
from schema_wire import metadata_record

METADATA_LOG = "__cluster_metadata-0/00000000000000000000.log"
TOPIC = "g.first"


def topic_setting(key, value):
    return metadata_record("Config", 0, resource_type=wire.TOPIC, resource_name=TOPIC, name=key, value=value)


def feature_level(name, level):
    return metadata_record("FeatureLevel", 0, name=name, feature_level=level)


def deny_all_acl(number):
    resource = {"resource_type": 2, "resource_name": "secret", "pattern_type": 3}
    denial = {"principal": "User:*", "host": "*", "operation": 2, "permission_type": 2}
    return metadata_record("AccessControlEntry", 0, id=uuid.UUID(bytes=bytes([number] * 16)), **resource, **denial)


def append_metadata(directory, *records):
    """Appends one batch to the metadata log, as Kafka's controller would."""
    append_batch(directory / METADATA_LOG, [(None, record) for record in records])


def append_batch(path, records):
    log = path.read_bytes()
    path.write_bytes(log + next_batch(log, records))


def separate_metadata(data):
    """Moves the metadata log of `data` into a metadata.log.dir of its own, which takes over the directory id."""
    metadata = data.with_name("metadata")
    metadata.mkdir()
    shutil.move(data / "__cluster_metadata-0", metadata)
    identity = (data / "meta.properties").read_text()
    (metadata / "meta.properties").write_text(identity)
    (data / "meta.properties").write_text(re.sub(r"directory.id=.*", "directory.id=AQEBAQEBAQEBAQEBAQEBAQ", identity))
    return metadata


@pytest.fixture
def data(golden):
    """A whole directory that Kafka wrote. The repository omits its two preallocated metadata index files."""
    directory = golden("fresh-kraft")
    for suffix in (".index", ".timeindex"):
        (directory / METADATA_LOG).with_suffix(suffix).write_bytes(bytes(120))
    return directory


@pytest.fixture
def rejection(start_broker):
    """rejection(*log_dirs, settings=None): the output of a broker that must not start."""

    def run(*log_dirs, settings=None):
        with pytest.raises(harness.TestFailure, match="ended with 1 before it was ready") as failure:
            start_broker(*log_dirs, settings=settings)
        return str(failure.value)

    return run


UNSAFE_METADATA = {
    "feature level": (feature_level("metadata.version", 99), "metadata.version at level 99"),
    "unknown feature": (feature_level("future.version", 1), "future.version at level 1"),
    "record type": (bytes([1, 99, 0, 0]), "record id 99"),
    "record version": (metadata_record("NoOp", 7), "NoOpRecord version 7"),
    "retention value": (topic_setting("retention.ms", "forever"), "retention.ms=forever"),
}


@pytest.mark.parametrize("case", UNSAFE_METADATA)
def test_unsafe_metadata_stops_every_writer(case, data, golden, rejection, cordwood, fingerprint, tmp_path):
    record, cause = UNSAFE_METADATA[case]
    source = golden("plain", "source")
    append_metadata(data, record)
    before = fingerprint(data)
    assert cause in rejection(data)
    for command in (["roll"], ["reindex"], ["retain"], ["compact"], ["repair"], ["import", source / "g-plain-0"]):
        done = cordwood(command[0], data, *command[1:], check=False)
        assert done.returncode != 0 and cause in done.stderr, done
    verified = cordwood("verify", data, check=False)
    assert verified.returncode == 1
    (line,) = (line for line in verified.stdout.splitlines() if line.startswith("the broker would not start: "))
    assert cause in line
    assert line in cordwood("explain", "start", data).stdout
    assert fingerprint(data) == before
    assert not (tmp_path / "data.quarantine").exists()


def test_tiered_topic_stops_a_broker_without_a_store_but_no_tool(data, rejection, cordwood, fingerprint, tmp_path):
    append_metadata(data, topic_setting("remote.storage.enable", "true"))
    before = fingerprint(data)
    assert f"for 1 topic: {TOPIC}" in rejection(data)
    (tmp_path / "server.properties").touch()
    verified = cordwood("verify", data, "--config", "server.properties", check=False)
    assert verified.returncode == 1 and "no remote storage is configured" in verified.stdout
    cordwood("verify", data)
    assert fingerprint(data) == before
    cordwood("roll", data)
    cordwood("backup", data, "saved")
    cordwood("restore", "saved", "whole")
    assert "remote.storage.enable=true is not carried over" in cordwood("restore", "saved", "part", TOPIC).stderr


def test_tiered_log_is_recognized_without_its_metadata(golden, rejection, cordwood, fingerprint):
    data = golden("retention-bytes")
    (partition,) = data.glob("g-*-0")
    (data / "log-start-offset-checkpoint").write_text(f"0\n1\n{partition.name[:-2]} 0 0\n")
    before = fingerprint(data)
    assert "tiered storage" in rejection(data)
    assert "tiered storage" in cordwood("roll", data, check=False).stderr
    assert fingerprint(data) == before


@pytest.mark.parametrize(
    "key", ["authorizer.class.name", "create.topic.policy.class.name", "alter.config.policy.class.name"]
)
def test_protection_that_is_not_enforced_stops_the_broker(key, data, rejection, cordwood, fingerprint, tmp_path):
    before = fingerprint(data)
    assert f"{key}=org.example.Guard" in rejection(data, settings={key: "org.example.Guard"})
    assert fingerprint(data) == before
    (tmp_path / "server.properties").write_text(f"{key}=org.example.Guard\n")
    verified = cordwood("verify", data, "--config", "server.properties", check=False)
    assert verified.returncode == 1 and key in verified.stdout
    explained = cordwood("explain", "start", data, "--config", "server.properties", "--json")
    outcome = json.loads(explained.stdout.splitlines()[0])
    assert outcome["refused"] and key in outcome["findings"][0]["why"]


def test_acls_are_reported_once_and_do_not_stop_the_broker(data, start_broker, cordwood):
    append_metadata(data, deny_all_acl(1), deny_all_acl(2))
    broker = start_broker(data, settings={"authorizer.class.name": ""})
    assert broker.stop() == 0
    for output in (broker.output(), cordwood("verify", data).stdout, cordwood("explain", "start", data).stdout):
        assert output.count("2 ACLs") == 1, output


@pytest.mark.parametrize("directory", ["consumer-offsets", "share-group-state"])
def test_share_and_streams_groups_of_kafka_cause_no_warning(directory, golden, cordwood):
    output = cordwood("verify", golden(directory)).stdout
    assert "does not support" not in output and "preserved" not in output, output


def test_groups_of_unknown_types_are_reported_by_verify(golden, cordwood):
    data = golden("consumer-offsets")
    path = max(data.glob("__consumer_offsets-*/*.log"), key=lambda segment: segment.stat().st_size)
    append_batch(max(path.parent.glob("*.log")), [(b"\0\x63\0\1g", b"\0\0")])
    output = cordwood("verify", data, check=False).stdout
    assert output.count("groups of a type that Cordwood does not support: g.") == 1, output


def test_placeholder_is_not_taken_for_a_directory_name(rejection, cordwood, tmp_path):
    assert "cannot resolve ${env:DATA} in log.dirs" in rejection("${env:DATA}", settings={"config.providers": "env"})
    (tmp_path / "server.properties").write_text(
        "config.providers=env\nlog.dirs=${env:DATA}\nnode.id=1\nprocess.roles=broker,controller\n"
        "controller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n"
    )
    done = cordwood("storage", "format", "-c", "server.properties", "-t", "A" * 21 + "Q", "--standalone", check=False)
    assert done.returncode == 1 and "the environment variable DATA is not set" in done.stderr
    assert not (tmp_path / "${env:DATA}").exists()


def test_tools_find_a_separate_metadata_directory(data, cordwood, fingerprint, tmp_path):
    metadata = separate_metadata(data)
    untouched = fingerprint(metadata)
    cordwood("roll", f"{data},{metadata}")
    assert fingerprint(metadata) == untouched
    assert f"metadata in {metadata}" in cordwood("explain", "start", f"{data},{metadata}").stdout
    append_metadata(metadata, topic_setting("retention.ms", "forever"))
    (tmp_path / "server.properties").write_text(f"metadata.log.dir={metadata}\n")
    for directories in ([f"{data},{metadata}"], [data, "--config", "server.properties"]):
        for command in ("roll", "repair", "verify"):
            done = cordwood(command, *directories, check=False)
            assert done.returncode != 0 and "retention.ms=forever" in done.stdout + done.stderr, done


def test_golden_record_types_are_those_in_the_jars_of_kafka():
    libs = Path(os.environ.get("CORDWOOD_KAFKA_LIBS", Path(harness.ROOT) / "build/tools/kafka-libs"))
    jars = {
        "__cluster_metadata": "metadata",
        "__consumer_offsets": "group-coordinator",
        "__transaction_state": "transaction-coordinator",
        "__share_group_state": "share-coordinator",
        "__remote_log_metadata": "storage",
    }
    lines = []
    for topic, module in jars.items():
        (path,) = libs.glob(f"kafka-{module}-[0-9]*[0-9].jar")
        with zipfile.ZipFile(path) as jar:
            definitions = [jar.read(name).decode() for name in jar.namelist() if name.endswith(".json")]
        types = {
            (int(key[1]), re.search(r'"name":\s*"(\w+?)(Record|Key|Value)?"', text)[1])
            for text in definitions
            if (key := re.search(r'"apiKey":\s*(\d+)', text))
        }
        lines += [f"{topic}\t{number}\t{name}" for number, name in sorted(types)]
    assert (Path(harness.ROOT) / "tests/golden/metadata/record_types.tsv").read_text().splitlines() == lines


def test_import_puts_no_partition_into_a_separate_metadata_directory(data, golden, cordwood, start_broker):
    metadata = separate_metadata(data)
    cordwood("import", f"{metadata},{data}", golden("plain", "source") / "g-plain-0")
    assert (data / "g-plain-0").is_dir() and not (metadata / "g-plain-0").exists()
    cordwood("verify", data, metadata)
    with wire.Connection(start_broker(data, settings={"metadata.log.dir": metadata}).port) as connection:
        assert wire.list_offset(connection, "g-plain", 0, -1)[2] == 200
