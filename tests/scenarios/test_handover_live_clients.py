"""A data directory goes back and forth between Apache Kafka and Cordwood while groups are stable and transactions open.

The clients keep their ids, epochs and sequence numbers. Each broker checks what its predecessor left, finishes it, and
leaves the same for its successor.
"""

import contextlib
import shutil
from pathlib import Path

import harness
import pytest
from handover_clients import LONG_MS, ClassicGroup, Cluster, ConsumerGroup, Producer, offsets

TOPIC, PARTITIONS = "input", 8
SETTINGS = {
    "offsets.topic.num.partitions": 3,
    "transaction.state.log.num.partitions": 3,
    "group.initial.rebalance.delay.ms": 0,
    "group.consumer.assignment.interval.ms": 0,
    "group.consumer.session.timeout.ms": LONG_MS,
    "group.consumer.max.session.timeout.ms": LONG_MS,
    "log.cleaner.dedupe.buffer.size": 2 << 20,
    "controller.quorum.append.linger.ms": 0,
}
TIMEOUT_CHECK = "transaction.abort.timed.out.transaction.cleanup.interval.ms"
INVALID_PRODUCER_EPOCH, PRODUCER_FENCED = 47, 90


class Clients:
    def __init__(self):
        self.cluster = cluster = Cluster()
        self.groups = [
            ClassicGroup(cluster, "classic", TOPIC, PARTITIONS),
            ConsumerGroup(cluster, "uniform", TOPIC, PARTITIONS),
            ConsumerGroup(cluster, "range", TOPIC, PARTITIONS, server_assignor="range"),
            ConsumerGroup(
                cluster, "regex", TOPIC, PARTITIONS, subscribed_topic_names=[], subscribed_topic_regex="in.*"
            ),
        ]
        # This group is always handed over in the middle of a reconciliation.
        self.reconciling = ConsumerGroup(cluster, "reconciling", TOPIC, PARTITIONS)
        self.producers = {}  # fate of the open transaction -> a producer of each generation
        self.overdue = []  # producers whose open transaction is past its timeout
        self.descriptions = None
        self.term = 0

    def start(self, port):
        self.cluster.connect(port)
        self.cluster.create_topic(TOPIC, PARTITIONS)
        for key_type in (0, 1):
            self.cluster.call("FindCoordinator", 3, key="any", key_type=key_type)
        for group in [*self.groups, self.reconciling]:
            group.add_member()
        for number, fate in enumerate(["commit", "abort", "fence", "carry", "decided"]):
            self.producers[fate] = [
                Producer(self.cluster, f"{fate}-{generation}", generation, self.groups[(number + generation) % 2])
                for generation in (1, 2)
            ]

    def open_producers(self):
        return [producer for fate, pair in self.producers.items() if fate != "decided" for producer in pair]

    def describe(self):
        return [client.describe() for client in [*self.groups, self.reconciling, *self.open_producers()]]

    def leave_work(self, overdue=False):
        """Changes every group and opens a transaction for every fate. With `overdue`, some are past their timeout."""
        self.term += 1
        for group in self.groups:
            group.add_member()
            commit = {"group_id": group.group_id, "topics": offsets(TOPIC, self.term), **group.commit_identity()}
            self.cluster.call("OffsetCommit", 9, **commit)
        self.reconciling.start_adding_member()
        self.reconciling.heartbeat("member-0")
        if overdue:
            names = {generation: f"overdue-{generation}-{self.term}" for generation in (1, 2)}
            self.overdue = [
                Producer(self.cluster, name, g, self.groups[g - 1], timeout_ms=1) for g, name in names.items()
            ]
        for producer in [*self.open_producers(), *self.producers["decided"], *self.overdue]:
            producer.write(f"opened in term {self.term}")
            producer.check_visible()
        self.descriptions = self.describe()

    def commit_at_the_last_moment(self, wait):
        """Without `wait`, the markers may be left to the next broker."""
        for producer in self.producers["decided"]:
            producer.end(commit=True)
        for producer in self.producers["decided"] if wait else []:
            producer.wait_for_state("CompleteCommit")

    def take_over(self, port):
        self.cluster.connect(port)
        assert self.describe() == self.descriptions
        for group in self.groups:
            group.check_members()
            assert self.cluster.stable_offset(group.group_id, TOPIC) == self.term
        assert self.describe() == self.descriptions, "a heartbeat changed a group"
        self.reconciling.reconcile()
        for producer in self.open_producers():
            producer.check_visible()
            producer.repeat_last_batch()
            producer.write(f"continued after term {self.term}")
        self.finish("commit", lambda producer: producer.end(commit=True), "CompleteCommit")
        self.finish("abort", lambda producer: producer.end(commit=False), "CompleteAbort")
        self.finish("fence", Producer.init, "Empty")
        self.finish("decided", lambda producer: None, "CompleteCommit")
        for producer in self.overdue:
            producer.wait_for_state("CompleteAbort")
            assert producer.try_to_end(commit=True)["error_code"] in (INVALID_PRODUCER_EPOCH, PRODUCER_FENCED, 48)
            producer.pending = []
            producer.check_visible()
        self.overdue = []

    def finish(self, fate, action, state):
        for producer in self.producers[fate]:
            action(producer)
            producer.wait_for_state(state)
            producer.check_visible()

    def finish_carried(self):
        """Commits the transactions that every broker has added to."""
        self.finish("carry", lambda producer: producer.end(commit=True), "CompleteCommit")
        assert all(len(producer.committed) == 2 * self.term for producer in self.producers["carry"])


@pytest.fixture
def clients():
    created = Clients()
    with contextlib.closing(created.cluster):
        yield created


@pytest.fixture
def hand_over(clients, start_broker, cordwood, tmp_path):
    """hand_over(terms): runs one broker after the other on tmp_path/data. A term is (product, how it stops, flags)."""

    def start(product, settings):
        if product == "cordwood":
            return start_broker(settings=settings)
        kafka = harness.Kafka(str(tmp_path), overrides=settings, name=f"kafka-{clients.term}")
        stack.enter_context(kafka)
        return (kafka if (tmp_path / "data").exists() else kafka.format(release="4.4")).start()

    def run(terms):
        for number, (product, stop, *flags) in enumerate(terms):
            # A broker that leaves overdue transactions does not check for timeouts, so its successor aborts them.
            broker = start(product, {**SETTINGS, TIMEOUT_CHECK: LONG_MS if "overdue" in flags else 100})
            (clients.take_over if number else clients.start)(broker.port)
            if number == len(terms) - 1:
                clients.finish_carried()
            else:
                clients.leave_work(overdue="overdue" in flags)
                # Kafka skips the markers of a transaction that it ends while it is fenced, which it is during a
                # shutdown and during its first seconds after a kill.
                is_fenced = product == "kafka" if stop == "stop" else terms[number + 1][0] == "kafka"
                clients.commit_at_the_last_moment(wait=is_fenced)
            if stop == "kill":
                broker.kill()
            else:
                assert broker.stop() == (0 if product == "cordwood" else 143)
        cordwood("verify", "data")

    with contextlib.ExitStack() as stack:
        yield run


@pytest.mark.kafka
def test_directory_of_kafka(hand_over):
    hand_over(
        [
            ("kafka", "kill", "overdue"),
            ("cordwood", "kill"),
            ("kafka", "stop"),
            ("cordwood", "stop", "overdue"),
            ("kafka", "kill"),
            ("cordwood", "stop"),
        ]
    )


@pytest.mark.kafka
@pytest.mark.long
def test_directory_of_cordwood(hand_over):
    hand_over(
        [
            ("cordwood", "stop", "overdue"),
            ("kafka", "kill"),
            ("cordwood", "kill"),
            ("kafka", "stop", "overdue"),
            ("cordwood", "stop"),
        ]
    )


def test_directory_of_3ac6aae(hand_over, clients, start_broker, tmp_path):
    """That version had neither transactions nor consumer groups. Its directory gets both without a manual step."""
    shutil.copytree(Path(harness.ROOT) / "tests/golden/cordwood-3ac6aae/data", tmp_path / "data")
    hand_over([("cordwood", "kill", "overdue"), ("cordwood", "stop"), ("cordwood", "stop")])

    cluster = clients.cluster
    cluster.connect(start_broker(settings=SETTINGS).port)
    billing = ConsumerGroup(cluster, "billing", "orders", 2)
    billing.add_member()
    assert cluster.stable_offset("billing", "orders") == 4
    producer = Producer(cluster, "invoices", 2, billing)
    assert producer.identity["producer_id"] != 0, "the old directory's producer has this id"
    producer.write("invoice")
    producer.end(commit=True)
    producer.wait_for_state("CompleteCommit")
    producer.check_visible()
