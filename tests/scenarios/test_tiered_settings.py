"""The settings of tiered storage, and what a tiered log survives between two starts."""

import secrets

import harness
import pytest
import tiered
import wire

BROKER = 4  # The resource type.


def run_broker(cordwood, *arguments, settings):
    overrides = {"cordwood.inspector.listener": "", **settings}
    words = [word for key, value in overrides.items() for word in ("--override", f"{key}={value}")]
    return cordwood("broker", "--data-dir", "data", "--port", "0", *arguments, *words, check=False, timeout=60)


@pytest.fixture
def stopped_topic(tmp_path):
    """A topic with transactions whose first records are only remote, on a broker that has stopped cleanly."""
    broker = tiered.single_node(tmp_path).start()
    try:
        topic = tiered.Topic(broker).create()
        topic.fill_with_transactions(rounds=1)
        topic.fill(segments=1)
        topic.wait_for_offset(tiered.EARLIEST_LOCAL, 1)
    finally:
        broker.stop()
    return topic


@pytest.mark.parametrize(
    ("settings", "cause"),
    [
        ({"remote.log.storage.manager.class.name": "org.example.Store"}, "org.example.Store"),
        ({"remote.log.metadata.manager.class.name": "org.example.Catalog"}, "remote.log.metadata.manager.class.name"),
        ({"rlmm.config.remote.log.metadata.topic.num.partitions": "many"}, "topic.num.partitions"),
        ({"rsm.config.dir": "${env:CORDWOOD_TEST_UNSET}"}, "cannot resolve"),
        ({"log.retention.ms": 5, "log.local.retention.ms": 6}, "log.local.retention.ms"),
    ],
)
def test_a_bad_setting_stops_the_start_before_anything_is_written(settings, cause, cordwood, tmp_path):
    done = run_broker(cordwood, settings={**tiered.directory_store(tmp_path / "archive"), **settings})
    assert done.returncode != 0
    assert cause in done.stderr
    assert list(tmp_path.iterdir()) == []


def test_the_flag_names_itself_in_an_error(cordwood):
    done = run_broker(cordwood, "--remote-storage", "gs://bucket", settings={})
    assert done.returncode != 0
    assert "--remote-storage" in done.stderr


def test_the_values_of_plugin_settings_are_never_shown(start_broker, cordwood, tmp_path):
    secret = secrets.token_hex(12)
    keys = [
        "rsm.config.storage.aws.secret.access.key",
        "rlmm.config.remote.log.metadata.common.client.sasl.jaas.config",
    ]
    store = {"cordwood.remote.storage": f"file://{tmp_path}/archive"}
    broker = start_broker(settings={**tiered.fast_settings(), **store, **dict.fromkeys(keys, secret)})
    arguments = ["--bootstrap-server", broker.address(), "--entity-type", "brokers", "--entity-name", "1"]
    described = cordwood("configs", *arguments, "--describe", "--all").stdout
    assert all(f"{key}=null sensitive=true" in described for key in keys)
    assert "remote.log.storage.system.enable=true" in described
    assert secret not in described + broker.output()


def test_requests_that_would_lose_remote_records_are_rejected(start_broker, tmp_path):
    broker = start_broker(settings={**tiered.fast_settings(), **tiered.directory_store(tmp_path / "archive")})
    topic = tiered.Topic(broker).create()
    for change, cause in [
        ({"remote.storage.enable": None}, "without deleting remote data"),
        ({"cleanup.policy": "compact"}, "only supports topics with cleanup.policy=delete"),
        ({"remote.log.copy.disable": "true"}, "must be set to the identical value"),
    ]:
        error, message = topic.alter(change)
        assert error == tiered.INVALID_CONFIG
        assert cause in message
    assert topic.alter({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})[0] == 0
    with topic.connect() as connection:
        _, message = wire.alter_configs(connection, BROKER, "", {"log.local.retention.ms": -1})
    assert "Value must not be -1 as log.retention.ms" in message


def test_a_start_without_the_store_changes_nothing(stopped_topic, fingerprint, tmp_path):
    before = fingerprint(tmp_path / "data")
    with pytest.raises(harness.TestFailure, match=r"events, but no remote storage is configured.*--remote-storage"):
        tiered.single_node(tmp_path, store={}).start()
    assert fingerprint(tmp_path / "data") == before


@pytest.mark.parametrize(
    "lost",
    [
        ["log-start-offset-checkpoint", "events-0/leader-epoch-checkpoint"],
        pytest.param(["events-0/leader-epoch-checkpoint", "events-0/remote-epoch-checkpoint"], marks=pytest.mark.long),
    ],
)
def test_corrupt_checkpoints_do_not_discard_the_remote_log(lost, stopped_topic, tmp_path):
    assert "events 0 0\n" in (tmp_path / "data/log-start-offset-checkpoint").read_text()
    for name in lost:
        (tmp_path / "data" / name).write_text("garbage")
    stopped_topic.broker = tiered.single_node(tmp_path).start()
    try:
        assert stopped_topic.offset(tiered.EARLIEST) == 0
        stopped_topic.assert_complete()
    finally:
        stopped_topic.broker.stop()
