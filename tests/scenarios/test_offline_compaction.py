"""`cordwood compact` without --config changes only the logs that no setting of the broker could protect."""

import wire
from log_client import Client, now_ms

REPLACED = [(b"key", b"old"), (b"key", b"new")]
DELETED = [(b"key", b"old"), (b"key", None)]
NO_LAG = {"min.compaction.lag.ms": 0}
TOPICS = {
    "unique": ({}, [(b"a", b"old"), (b"b", b"new")]),
    "unknown-lag": ({}, REPLACED),
    "known-lag": (NO_LAG, REPLACED),
    "unknown-horizon": (NO_LAG, DELETED),
    "known-horizon": ({**NO_LAG, "delete.retention.ms": 60_000}, DELETED),
}


def test_compact_asks_for_the_settings_that_matter(start_broker, cordwood, tmp_path):
    broker = start_broker()
    with Client(broker) as client:
        for topic, (settings, records) in TOPICS.items():
            wire.create_topic(client, topic, 1, {"cleanup.policy": "compact", **settings})
            client.append(topic, wire.batch(records, now_ms()))
    broker.stop()
    cordwood("roll", "data")

    def counts():
        return [int(cordwood("find", "data", topic, "--count").stdout) for topic in TOPICS]

    assert cordwood("compact", "data", "--dry-run").stdout.count("would compact") == len(TOPICS)
    partly = cordwood("compact", "data", check=False)
    assert (partly.returncode, partly.stdout.count("compacted up to")) == (1, 3)
    assert "unknown-lag-0: compaction may remove records under the default min.compaction.lag.ms" in partly.stderr
    assert "unknown-horizon-0: compaction may remove records under the default delete.retention.ms" in partly.stderr
    assert counts() == [2, 2, 1, 2, 1]

    (tmp_path / "server.properties").write_text("log.cleaner.min.compaction.lag.ms=86400000\n")
    cordwood("compact", "data", "--config", "server.properties")
    assert counts() == [2, 2, 1, 1, 1]
    cordwood("compact", "data", "--config", "/dev/null")
    assert counts() == [2, 1, 1, 1, 1]
