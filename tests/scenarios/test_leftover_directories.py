"""The directory of a deleted partition that is still there after a restart follows log.segment.delete.delay.ms."""

from pathlib import Path

import harness
import pytest
import wire

DELAY = "log.segment.delete.delay.ms"


def check_configured_delay_applies(broker):
    def leftovers():
        return list(Path(broker.dirs[0]).glob("t-0.*-delete"))

    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t", 1)
        harness.wait_until(lambda: wire.is_served(connection, "t", 0), "a leader")
        assert wire.delete_topic(connection, "t") == 0
    harness.wait_until(leftovers, "the renamed directory")
    broker.stop()
    assert leftovers()

    broker.overrides |= {DELAY: "100", "log.initial.task.delay.ms": "100"}
    broker.start()
    # This must stay below the default delay of a minute, which would delete the directory too.
    harness.wait_until(lambda: not leftovers(), "the deletion", 55)


def test_cordwood_uses_the_configured_delay(start_broker):
    check_configured_delay_applies(start_broker(settings={DELAY: "3600000"}))


@pytest.mark.kafka
@pytest.mark.long
def test_kafka_uses_the_configured_delay(tmp_path):
    with harness.Kafka(str(tmp_path), overrides={DELAY: "3600000"}).format(release="4.4").start() as kafka:
        check_configured_delay_applies(kafka)
