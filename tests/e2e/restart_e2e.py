#!/usr/bin/env python3
"""What a broker has accepted holds after kill -9, and never keeps it from starting again."""
import json
import pathlib
import re
import subprocess
import time

import harness
import wire
from harness import check, check_equal

SETTINGS = {"offsets.topic.num.partitions": "1", "log.initial.task.delay.ms": "0", "log.retention.check.interval.ms": "50",
            "log.cleaner.backoff.ms": "50"}


def own(broker, command, *words):
    done = subprocess.run([harness.binary(), command, "--bootstrap-server", broker.address(), *words], capture_output=True, text=True,
                          timeout=120, check=False)
    check_equal(done.returncode, 0, f"{command}: {done.stdout} {done.stderr}")
    return done.stdout


def produce(connection, topic):
    return wire.produce(connection, topic, 0, wire.batch([(b"key", b"value")] * 10, base_timestamp=int(time.time() * 1000)))[0]


def fill(broker):
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t")
        check_equal(produce(connection, "t"), 0, "produce")


def deleted_records_stay_deleted(broker):
    fill(broker)
    plan = pathlib.Path(broker.log).with_name("delete.json")
    plan.write_text(json.dumps({"version": 1, "partitions": [{"topic": "t", "partition": 0, "offset": 7}]}))
    own(broker, "delete-records", "--offset-json-file", str(plan))
    broker.kill()
    check_equal(own(broker.start(), "get-offsets", "--topic", "t", "--time", "earliest"), "t:0:7\n", "the log start")


def a_damaged_commit_is_not_believed(broker):
    fill(broker)
    for offset in ("3", "6"):
        own(broker, "consumer-groups", "--group", "g", "--topic", "t", "--reset-offsets", "--to-offset", offset, "--execute")
    broker.stop()
    log = pathlib.Path(broker.dirs[0], "__consumer_offsets-0", f"{0:020}.log")
    data = bytearray(log.read_bytes())
    data[data.rindex((6).to_bytes(8, "big")) + 7] = 9
    log.write_bytes(data)
    told = own(broker.start(), "consumer-groups", "--describe", "--group", "g")
    check(re.search(r"^g +t +0 +3 ", told, re.M), f"the commit before the damaged one: {told}")
    check("its checksum is wrong" in broker.output(), "a warning")


def extreme_settings():
    """The smallest and the largest value of each whole number that a topic can be given."""
    table = pathlib.Path(harness.ROOT, "src/broker/configs/topic_config_table.inc").read_text()
    for key, bits, least in re.findall(r'TOPIC_CONFIG\("([\w.]+)", int(32|64), [^,]+, at_least\((-?\d+)\)', table):
        if not key.startswith(("local.", "remote.")):  # their bounds are other settings
            yield from ((key, least), (key, str(2 ** (int(bits) - 1) - 1)))


def no_setting_ends_the_broker(broker):
    settings = list(extreme_settings())
    check(("segment.index.bytes", "4") in settings and len(settings) > 20, f"the table is read: {settings}")
    refusals = {"max.message.bytes": 10, "message.timestamp.before.max.ms": 32, "message.timestamp.after.max.ms": 32}
    for is_new in (True, False):
        with wire.Connection(broker.port) as connection:
            for key, value in settings:
                topic = f"{key}-{value}"
                if is_new:
                    wire.create_topic(connection, topic, 1, {"cleanup.policy": "compact,delete", "internal.segment.bytes": "300", key: value})
                codes = {produce(connection, topic) for _ in range(4)}
                check(codes <= {0, refusals.get(key)}, f"produce to {topic}: {codes}")
        broker.kill()
        broker.start()
    check("offline" not in broker.output(), broker.output()[-2000:])


def main():
    for case in (deleted_records_stay_deleted, a_damaged_commit_is_not_believed, no_setting_ends_the_broker):
        with harness.workspace("restart") as folder, harness.Cordwood(folder, overrides=SETTINGS) as broker:
            case(broker.start())
            check_equal(broker.stop(), 0, f"exit code after {case.__name__}")


if __name__ == "__main__":
    harness.run(main)
