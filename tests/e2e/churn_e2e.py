"""All that renames or removes the files of a log, at once and beside writers and readers, on disks that are well.

No directory goes offline, nobody reads anything but what was acknowledged, and the latest value of each key survives a restart.
"""
import collections
import concurrent.futures
import os
import random
import re
import resource
import subprocess
import threading

import wire
from record_batch import read_batches
from harness import Cordwood, binary, check, check_equal, run, workspace

SECONDS = 12
DESCRIPTORS = 128
SETTINGS = {"log.retention.check.interval.ms": 10, "log.initial.task.delay.ms": 0, "log.cleaner.backoff.ms": 10,
            "log.cleaner.threads": 2, "log.cleaner.dedupe.buffer.size": 4 << 20, "num.network.threads": 3}
TINY = {"internal.segment.bytes": "1024", "index.interval.bytes": "200", "file.delete.delay.ms": "0",
        "min.cleanable.dirty.ratio": "0.01", "retention.bytes": "20000", "retention.ms": "-1"}
POLICIES = {"compacted": "compact", "expiring": "delete", "trimmed": "compact,delete", "reborn": "compact"}
LOGGED = {"cleaning": "compacted offsets", "move": "has moved to"}
ACTIONS = {"produce", "fetch", "by time", "max timestamp", "delete records", "retention", "recreate", *LOGGED}
T = 1_700_000_000_000  # the timestamp of a record is this plus the base offset of its batch
OUT_OF_RANGE = 1
ABSENT = (3, 6, 9, 56)  # what a topic may answer while it is deleted or made


def records_in(data):
    """Offset and (key, value) of each."""
    for batch in read_batches(data):
        check(batch.is_intact(), f"CRC of the batch at {batch.base_offset}")
        yield from ((offset, (key, value)) for offset, key, value in batch.records())


class Churn:
    """Each action is repeated by a thread of its own, and answers what it has brought about, if anything."""

    def __init__(self, broker):
        self.broker = broker
        self.records = {topic: [] for topic in POLICIES}  # by offset; a topic has one writer, who notes them before it sends
        self.deleted_below = 0
        self.done = []

    def create(self, c, topic):
        self.records[topic] = []
        wire.create_topic(c, topic, 1, {**TINY, "cleanup.policy": POLICIES[topic]})

    def succeeded(self, topic, code, what, *allowed):
        check(code in (0, *allowed) or (topic == "reborn" and code in ABSENT), f"{what} of {topic}: error {code}")
        return code == 0

    def produce(self, c, topic):
        end = len(self.records[topic])
        fresh = [(b"%d" % random.expovariate(0.2), os.urandom(40)) for _ in range(random.randint(1, 4))]  # some keys are rare
        self.records[topic] += fresh
        check_equal(wire.produce(c, topic, 0, wire.batch(fresh, T + end), acks=-1), (0, end), f"produce to {topic}")
        return "produce"

    def recreate(self, c, topic):
        if len(self.records[topic]) < 100:
            return self.produce(c, topic)
        check_equal(wire.delete_topic(c, topic), 0, "DeleteTopics")
        self.create(c, topic)
        return "recreate"

    def fetch(self, c, topic):
        records, start = self.records[topic], wire.list_offset(c, topic, 0, -2)[2]
        code, _, data = wire.fetch(c, topic, 0, random.randint(start, max(start, len(records))))
        if not self.succeeded(topic, code, "Fetch", OUT_OF_RANGE) or not data or records is not self.records[topic]:
            return None
        for offset, record in records_in(data):
            check_equal([record], records[offset:offset + 1], f"offset {offset} of {topic}")
        return "retention" if topic == "expiring" and start > 0 else "fetch"

    def look_up(self, c, topic):
        target = random.choice([-3, T + random.randint(0, len(self.records[topic]))])
        code, timestamp, offset = wire.list_offset(c, topic, 0, target, version=7)  # The first version with -3.
        if not self.succeeded(topic, code, "ListOffsets") or offset < 0:
            return None
        check(timestamp >= target and 0 <= T + offset - timestamp < 4, f"{topic} at {target}: offset {offset} of {timestamp}")
        return "max timestamp" if target == -3 else "by time"

    def delete_records(self, c, topic):
        below = max(0, wire.list_offset(c, topic, 0, -1)[2] - random.randrange(100))
        check_equal(wire.delete_records(c, topic, 0, below), 0, "DeleteRecords")
        self.deleted_below = max(self.deleted_below, below)
        return "delete records" if below else None

    def move(self, c, topic):
        target = min(self.broker.dirs, key=lambda d: os.path.isdir(os.path.join(d, f"{topic}-0")))
        self.succeeded(topic, wire.alter_log_dir(c, topic, 0, target), "AlterReplicaLogDirs")

    def run_for(self, seconds, pause):
        def repeat(action, topics, longest_pause):
            with wire.Connection(self.broker.port) as c:
                while not ended.wait(random.uniform(0, longest_pause)):
                    self.done.append(action(c, random.choice(topics)))
        ended, every = threading.Event(), list(POLICIES)
        jobs = [(self.recreate if topic == "reborn" else self.produce, [topic], pause) for topic in every]
        jobs += [(self.fetch, every, 0), (self.look_up, every, 0), (self.look_up, every, 0),
                 (self.delete_records, ["trimmed"], 0.3), (self.move, every, 0.2)]
        with concurrent.futures.ThreadPoolExecutor(len(jobs)) as pool:
            running = [pool.submit(repeat, *job) for job in jobs]
            concurrent.futures.wait(running, seconds, concurrent.futures.FIRST_EXCEPTION)
            ended.set()
        check_equal(re.findall(".*taking log directory .* offline.*", self.broker.output()), [], "directories that failed")
        for thread in running:
            thread.result()

    def counts(self):
        logged = {action: self.broker.output().count(words) for action, words in LOGGED.items()}
        return collections.Counter(filter(None, self.done)) + collections.Counter(logged)

    def check_survivors(self, c, topic):
        records, start = self.records[topic], wire.list_offset(c, topic, 0, -2)[2]
        check_equal(wire.list_offset(c, topic, 0, -1)[2], len(records), f"end of {topic}")
        # Retention leaves 20,000 bytes, which are more than 150 records.
        lowest = self.deleted_below if topic == "trimmed" else 0
        check(lowest <= start <= max(lowest, len(records) - 150 if "delete" in POLICIES[topic] else 0), f"{topic} starts at {start}")
        kept = range(start, len(records))
        for offset in {records[at][0]: at for at in kept}.values() if "compact" in POLICIES[topic] else kept:
            check_equal(dict(records_in(wire.fetch(c, topic, 0, offset)[2])).get(offset), records[offset], f"offset {offset} of {topic}")


def main():
    resource.setrlimit(resource.RLIMIT_NOFILE, (DESCRIPTORS, DESCRIPTORS))  # the broker inherits it
    with workspace("churn") as folder, Cordwood(folder, [os.path.join(folder, d) for d in ("one", "two")], SETTINGS) as broker:
        churn = Churn(broker.start())
        with wire.Connection(broker.port) as c:
            for topic in POLICIES:
                churn.create(c, topic)
        churn.run_for(SECONDS, pause=0.03)
        for _ in range(30):  # a slow machine gets more time, and slower writers for a move to catch up with
            if ACTIONS - set(churn.counts()):
                churn.run_for(3, pause=0.3)
        check_equal(ACTIONS - set(churn.counts()), set(), "what never happened")
        check_equal(broker.stop(), 0, "exit code")
        broker.overrides = {"log.cleaner.enable": "false", "log.initial.task.delay.ms": 3_600_000}  # log starts stand still
        with wire.Connection(broker.start().port) as c:
            for topic in POLICIES:
                churn.check_survivors(c, topic)
        check_equal(broker.stop(), 0, "exit code after the restart")
        check_equal(re.findall(".*ERROR.*", broker.output()), [], "errors in the broker's log")
        verified = subprocess.run([binary(), "verify", *broker.dirs], capture_output=True, text=True)
        check_equal(verified.returncode, 0, f"cordwood verify: {verified.stdout} {verified.stderr}")
        print(dict(churn.counts()))


if __name__ == "__main__":
    run(main)
