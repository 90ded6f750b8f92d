"""Dynamic broker settings act while the broker runs and after a restart."""

import contextlib
import time

import wire


def alter(connection, key, value):
    """Sets a cluster-wide dynamic setting with IncrementalAlterConfigs v0, or deletes it if `value` is None."""
    assert wire.alter_configs(connection, wire.BROKER, "", {key: value})[0] == 0


def served_connections(broker, attempts):
    """Opens connections that stay open together, and returns how many of them get a response."""
    served = 0
    with contextlib.ExitStack() as stack:
        for _ in range(attempts):
            with contextlib.suppress(ConnectionError):
                stack.enter_context(wire.Connection(broker.port)).call("ApiVersions", 0)
                served += 1
    return served


def test_a_dynamic_connection_limit_applies_at_once_and_after_a_restart(start_broker):
    broker = start_broker()
    with wire.Connection(broker.port) as admin:
        alter(admin, "max.connections.per.ip", "3")
        assert served_connections(broker, 6) == 2
    assert broker.stop() == 0

    broker = start_broker()
    with wire.Connection(broker.port) as admin:
        assert served_connections(broker, 6) == 2
        alter(admin, "max.connections.per.ip.overrides", "localhost:100")
        assert served_connections(broker, 6) == 6
        alter(admin, "max.connections.per.ip.overrides", None)
        assert served_connections(broker, 6) <= 2
        alter(admin, "max.connections.per.ip", None)
        assert served_connections(broker, 6) == 6
    assert "has no effect" not in broker.output()


def test_a_dynamic_key_without_effect_is_reported_at_the_change_and_at_each_start(start_broker):
    warning = "dynamic setting 'num.io.threads' of all brokers has no effect"
    broker = start_broker()
    with wire.Connection(broker.port) as admin:
        alter(admin, "num.io.threads", "9")
        alter(admin, "log.retention.ms", "1000000")
    assert broker.stop() == 0
    assert broker.output().count("has no effect") == broker.output().count(warning) == 1
    assert start_broker().output().count(warning) == 1


def produce_idempotently(connection, age_ms):
    """Creates a topic and stores the first batch of a producer. Returns the batch, for retries."""
    wire.create_topic(connection, "orders")
    timestamp = int(time.time() * 1000) - age_ms
    batch = wire.batch([(b"k", b"v")], base_timestamp=timestamp, producer_id=7, producer_epoch=0, base_sequence=0)
    assert wire.produce(connection, "orders", 0, batch) == (0, 0)
    return batch


def test_a_shorter_producer_id_expiration_applies_at_once(start_broker, wait_until):
    broker = start_broker(settings={"producer.id.expiration.check.interval.ms": "20"})
    with wire.Connection(broker.port) as connection:
        batch = produce_idempotently(connection, age_ms=60_000)
        assert wire.produce(connection, "orders", 0, batch) == (0, 0)
        alter(connection, "producer.id.expiration.ms", "1000")
        wait_until(lambda: wire.produce(connection, "orders", 0, batch) != (0, 0), "the producer to expire")


def test_a_longer_producer_id_expiration_applies_before_the_logs_load(start_broker):
    day_ms = 86_400_000
    broker = start_broker()
    with wire.Connection(broker.port) as connection:
        alter(connection, "producer.id.expiration.ms", str(10 * day_ms))
        batch = produce_idempotently(connection, age_ms=2 * day_ms)
    assert broker.stop() == 0
    with wire.Connection(start_broker().port) as connection:
        assert wire.produce(connection, "orders", 0, batch) == (0, 0)
