"""Share consumers of several languages that work on one queue, and the checks of what they report.

A worker takes ADDRESS GROUP TOPIC as its arguments, and runs until it is killed. It accepts a record with the value
"ok", rejects "bad", releases "retry" at its first delivery and always releases "poison". It prints these lines:

    got PARTITION OFFSET DELIVERY_COUNT     for each delivery
    done PARTITION OFFSET DELIVERY_COUNT    once the broker has confirmed that the record is accepted or rejected
    error TEXT

All workers append to one file, which gives their lines an order. A worker must therefore write each line at once.
"""

import contextlib
import random
import re
import sys
from collections import defaultdict

from applications import HERE, LIBRDKAFKA_SETTINGS, SEED, Child, compile_java, java_command
from client_driver import GO_DRIVER, installed
from confluent_kafka import Producer
from sequences.connection import Connection, poll

GROUP, TOPIC, PARTITIONS = "workers", "jobs", 3
DELIVERY_LIMIT = 5
GROUP_RESOURCE = 32
OFFSET_RESET = "share.auto.offset.reset"
SETTINGS = {
    "share.coordinator.state.topic.num.partitions": 3,
    "group.share.min.heartbeat.interval.ms": 200,
    "group.share.heartbeat.interval.ms": 200,
    "group.share.assignment.interval.ms": 0,
    "group.share.max.record.lock.duration.ms": 600_000,
    "group.share.record.lock.duration.ms": 600_000,
}
# Only the end of its lock frees a record whose member has lost it.
SETTINGS_FOR_FAULTS = {
    **SETTINGS,
    "group.share.min.record.lock.duration.ms": 3000,
    "group.share.record.lock.duration.ms": 3000,
    "group.share.min.session.timeout.ms": 4000,
    "group.share.session.timeout.ms": 4000,
}


def connect(address):
    return contextlib.closing(Connection(int(address.rpartition(":")[2])))


def starts_at_earliest(address):
    resources = [{"resource_type": GROUP_RESOURCE, "resource_name": GROUP, "configuration_keys": [OFFSET_RESET]}]
    with connect(address) as connection:
        configs = connection.call("DescribeConfigs", 4, resources=resources)["results"][0]["configs"]
    return [config["value"] for config in configs] == ["earliest"]


class Queue(contextlib.ExitStack):
    """The topic must exist. Leaving the `with` statement kills the workers."""

    def __init__(self, folder, address):
        super().__init__()
        self.folder = folder
        self.address = address
        self.workers = []
        self.values = {}  # by partition and offset
        self.random = random.Random(SEED)
        self.producer = Producer({"bootstrap.servers": address, "enable.idempotence": True, **LIBRDKAFKA_SETTINGS})
        earliest = {"name": OFFSET_RESET, "config_operation": 0, "value": "earliest"}
        resources = [{"resource_type": GROUP_RESOURCE, "resource_name": GROUP, "configs": [earliest]}]
        with connect(address.split(",")[0]) as connection:
            assert connection.call("IncrementalAlterConfigs", 1, resources=resources)["responses"][0]["error_code"] == 0
        # A leader that does not have the config yet would skip the first records.
        poll(lambda: all(map(starts_at_earliest, address.split(","))), "the group config to reach every broker")

    def add_worker(self, client):
        if client == "java":
            if not (self.folder / "ShareWorker.class").exists():
                compile_java(self.folder, "ShareWorker.java")
            program = java_command(self.folder, "ShareWorker")
        elif client == "franz-go":
            program = [installed(GO_DRIVER), "share"]
        else:
            program = [sys.executable, HERE / "clients/librdkafka_share_worker.py"]
        worker = Child(self.folder / "workers.log", [*program, self.address, GROUP, TOPIC])
        self.workers.append(self.enter_context(worker.start()))
        return worker

    def produce(self, count):
        def note(error, message):
            assert error is None
            self.values[message.partition(), message.offset()] = message.value().decode()

        for index, value in enumerate(self.random.choices(["ok", "bad", "retry", "poison"], [16, 2, 2, 1], k=count)):
            self.producer.produce(TOPIC, value, partition=index % PARTITIONS, on_delivery=note)
        assert self.producer.flush(180) == 0

    def events(self):
        """Returns (event, record, delivery count) for the lines of all workers, in the order of writing."""
        lines = re.findall(r"^(got|done) (\d+) (\d+) (\d+)\n", self.workers[0].output(), re.MULTILINE)
        return [(event, (int(partition), int(offset)), int(count)) for event, partition, offset, count in lines]

    def reports(self, event):
        """Returns the delivery counts of the event for each partition and offset, ascending."""
        counts = defaultdict(list)
        for kind, record, count in self.events():
            if kind == event:
                counts[record].append(count)
        return {record: sorted(found) for record, found in counts.items()}

    def lags(self):
        """Returns the lag of each partition, or nothing while the coordinator is away."""
        for address in self.address.split(","):
            with contextlib.suppress(OSError), connect(address) as connection:
                groups = [{"group_id": GROUP, "topics": None}]
                for topic in connection.call("DescribeShareGroupOffsets", 1, groups=groups)["groups"][0]["topics"]:
                    return {one["partition_index"]: one["lag"] for one in topic["partitions"]}
        return {}

    def is_drained(self):
        return self.lags() == dict.fromkeys(range(PARTITIONS), 0)

    def check_without_faults(self):
        deliveries = {"ok": [1], "bad": [1], "retry": [1, 2], "poison": list(range(1, DELIVERY_LIMIT + 1))}
        assert self.reports("got") == {record: deliveries[value] for record, value in self.values.items()}
        finished = {record: deliveries[value][-1:] for record, value in self.values.items() if value != "poison"}
        poll(lambda: len(self.reports("done")) >= len(finished), "the workers to report their last confirmations")
        assert self.reports("done") == finished

    def is_late_confirmation(self, record, counts):
        """Whether a record that was confirmed with several delivery counts had its last delivery before any of that.

        A worker that pauses loses its lock, and another one finishes the record. The first worker's acknowledgement
        then succeeds too, because the broker ignores offsets below the start offset.
        """
        history = [(event, count) for event, which, count in self.events() if which == record]
        first_done = [event for event, _ in history].index("done")
        return len(set(counts)) == len(counts) and ("got", counts[-1]) in history[:first_done]

    def check_after_faults(self):
        """Call it once the queue is drained. Returns the number of records that a fault has had delivered again."""
        got, done = self.reports("got"), self.reports("done")
        assert got.keys() == self.values.keys()
        for record, counts in done.items():
            assert len(counts) == 1 or self.is_late_confirmation(record, counts), (
                f"{record} was delivered again after its acknowledgement was confirmed"
            )
        assert max(counts[-1] for counts in got.values()) == DELIVERY_LIMIT
        return sum(got[record] != [1] for record, value in self.values.items() if value == "ok")
