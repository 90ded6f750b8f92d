"""Settings that large installations rely on: throttles, the compression of group records, and socket sizes."""

import re
import subprocess

import harness
import log_client
import probes
import pytest
import wire
from record_batch import read_batches

UNKNOWN_SERVER_ERROR, INVALID_REQUEST = -1, 42
THROTTLES = [
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
]
LARGE_ASSIGNMENT = b"a-topic-with-a-rather-long-name-00" * 40_000


def described(client, broker, key):
    resources = [{"resource_type": wire.BROKER, "resource_name": broker, "configuration_keys": None}]
    entries = wire.only(client.call("DescribeConfigs", 4, resources=resources), "results")["configs"]
    return [(each["value"], each["is_sensitive"], each["read_only"]) for each in entries if each["name"] == key]


@pytest.mark.parametrize("scope", ["1", ""])
def test_throttles_are_validated_and_described_as_in_kafka(broker, scope):
    with wire.Connection(broker.port) as client:
        for key in THROTTLES:
            assert described(client, scope, key) == []
            assert wire.alter_configs(client, wire.BROKER, scope, {key: "123"})[0] == 0
            for value, cause in [("10MB", "Not a number of type LONG"), ("-5", "Value must be at least 0")]:
                message = f"Invalid value {value} for configuration {key}: {cause}"
                assert wire.alter_configs(client, wire.BROKER, scope, {key: value}) == (INVALID_REQUEST, message)
            assert described(client, scope, key) == [("123", False, False)]
    assert "no effect" not in broker.output()


def test_a_static_throttle_is_reported(start_broker):
    assert "it is only a dynamic setting" in start_broker(settings={THROTTLES[0]: "10MB"}).output()


def sync_large_group(client):
    """Returns the error code of the leader's SyncGroup."""
    log_client.retry(lambda: (wire.find_coordinator(client, "large"), None))

    def join():
        response = wire.join_group(client, "large", session_timeout_ms=600_000)
        return response["error_code"], response

    joined = log_client.retry(join)
    member = {"group_id": "large", "generation_id": joined["generation_id"], "member_id": joined["member_id"]}
    assignments = [{"member_id": joined["member_id"], "assignment": LARGE_ASSIGNMENT}]
    return client.call("SyncGroup", 0, **member, assignments=assignments)["error_code"]


@pytest.mark.parametrize("codec", [1, 2, 3, 4])
def test_a_large_group_fits_with_compression_and_survives_a_restart(start_broker, cordwood, tmp_path, codec):
    broker = start_broker(settings={"offsets.topic.compression.codec": codec, "offsets.topic.num.partitions": 1})
    with log_client.Client(broker) as client:
        assert sync_large_group(client) == 0
        wire.create_topic(client, "t")
        client.commit("small", "t", 0)
    broker.stop()
    log = (tmp_path / "data/__consumer_offsets-0/00000000000000000000.log").read_bytes()
    assert {batch.attributes & 7 for batch in read_batches(log)} == {codec}
    cordwood("verify", tmp_path / "data")
    with log_client.Client(start_broker()) as client:
        assert client.committed("small", "t") == 0
        member = wire.only(client.call("DescribeGroups", 0, groups=["large"]), "groups", "members")
        assert member["member_assignment"] == LARGE_ASSIGNMENT


def test_a_group_that_does_not_fit_is_logged_with_the_setting_to_raise(start_broker, wait_until):
    broker = start_broker(settings={"offsets.topic.compression.codec": 9})
    assert "offsets.topic.compression.codec=9 is ignored" in broker.output()
    with wire.Connection(broker.port) as client:
        assert sync_large_group(client) == UNKNOWN_SERVER_ERROR
    line = r"__consumer_offsets-\d+: cannot store the state of 'large'.*Raise max\.message\.bytes"
    wait_until(lambda: re.search(line, broker.output()), "the error in the log")


@pytest.mark.long
def test_socket_settings_reach_the_kernel(tmp_path):
    """A network namespace has its own limits for the automatic tuning."""
    unshare = ["unshare", "--map-root-user", "--net"]
    harness.skip_if(probes.why_no_programs("ip", "ss", "nsenter") or probes.why_no_namespaces(*unshare))
    settings = {
        "socket.send.buffer.bytes": 70_000,
        "socket.receive.buffer.bytes": 80_000,
        "replica.socket.receive.buffer.bytes": 90_000,
        "socket.listen.backlog.size": 2000,
    }
    script = 'ip link set lo up && echo 4096 16384 65536 | tee /proc/sys/net/ipv4/tcp_[rw]mem && exec "$@"'
    overrides = [f"--override={key}={value}" for key, value in settings.items()]
    broker = [harness.binary(), "--brokers=3", f"--data-dir={tmp_path}/data", "--topic=t", *overrides]

    with subprocess.Popen([*unshare, "sh", "-c", script, "sh", *broker]) as process:

        def sockets(*selection):
            enter = ["nsenter", "--target", str(process.pid), "--user", "--preserve-credentials", "--net"]
            return subprocess.check_output([*enter, "ss", "-tnm", *selection], text=True)

        try:
            harness.wait_until(lambda: (tmp_path / "data/broker-1/t-0").exists(), "the topic")
            harness.wait_until(lambda: ",rb180000," in sockets(), "a follower's connection")
            assert re.search(r",rb160000,t\d+,tb140000,", sockets())
            assert re.search(r"LISTEN +\d+ +2000 ", sockets("--listening"))
        finally:
            process.terminate()
