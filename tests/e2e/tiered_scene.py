"""A broker with the tiered topic `events`, for the inspector's page. Its segments are in every local state."""

import contextlib
import json
import time
import urllib.request
from collections.abc import Iterator
from typing import Any

import harness
import live_files
import wire

SEGMENT_BYTES = 65536
TOPIC_SETTINGS = {
    "remote.storage.enable": "true",
    "internal.segment.bytes": str(SEGMENT_BYTES),
    "local.retention.bytes": str(7 * SEGMENT_BYTES),
    "remote.copy.lag.ms": "-1",
    "remote.copy.lag.bytes": str(3 * SEGMENT_BYTES),
    "file.delete.delay.ms": "0",
}


def is_settled(broker: harness.Cordwood) -> bool:
    def load(view: str) -> Any:
        url = f"http://127.0.0.1:{broker.inspector_port()}/api/v1/topics/events/partitions/0/{view}"
        with urllib.request.urlopen(url, timeout=harness.TIMEOUT_SECONDS) as response:
            return json.load(response)

    reasons = [span["says"] for span in load("tiers")["local"] if span["state"] == "waiting"]
    return all("remote.copy.lag" in each for each in reasons) and load("retention")["goes_segments"] == 0


@contextlib.contextmanager
def play(folder: str) -> Iterator[harness.Cordwood]:
    """The store is the directory folder/archive."""
    settings = {
        "cordwood.inspector.listener": "127.0.0.1:0",
        "cordwood.remote.storage": f"file://{folder}/archive",
        "rlmm.config.remote.log.metadata.topic.num.partitions": "1",
        "remote.log.manager.task.interval.ms": "100",
        "log.retention.check.interval.ms": "100",
        "log.initial.task.delay.ms": "0",
    }
    with harness.Cordwood(folder, ["tiered-data"], settings, name="tiered") as broker:
        broker.start()
        with wire.Connection(broker.port) as connection:
            wire.create_topic(connection, "events", 1, TOPIC_SETTINGS)
            for number in range(365):
                records = [(b"sensor-%d" % key, b"reading %d " % number + b"." * 480) for key in range(10)]
                error, _ = wire.produce(connection, "events", 0, wire.batch(records, int(time.time() * 1000)))
                harness.check_equal(error, 0, "a produce")
        harness.wait_until(lambda: is_settled(broker), "the uploads and local retention")
        yield broker


def remove_second_segment(folder: str) -> None:
    live_files.paths(folder, "archive/**/*.log")[1].unlink()
