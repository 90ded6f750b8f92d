"""Kafka Streams with exactly_once_v2 produces the exact result although the application and the broker are killed."""

import random
import re
import time
from collections import Counter, defaultdict

import pytest
from applications import SEED, Child, Node, Progress, compile_java, java_command
from confluent_kafka import Producer

WORDS = ["ash", "beech", "birch", "cedar", "elm", "fir", "larch", "maple", "oak", "pine", "spruce", "yew"]
PARTITIONS = 2
OUTPUT_TOPICS = ["counts", "paid-orders"]
# An order is paid this many steps later, so that many pairs have a kill between their halves.
PAYMENT_DELAY = 50
# The input stays at most this many output records ahead of the application.
MAX_BACKLOG = 600
TASKS = 3 * PARTITIONS
STATEFUL_TASKS = 2 * PARTITIONS
STREAMS_GROUP_SETTINGS = {
    "group.streams.num.standby.replicas": 1,
    "group.streams.initial.rebalance.delay.ms": 0,
    "group.streams.min.heartbeat.interval.ms": 200,
    "group.streams.heartbeat.interval.ms": 200,
    "group.streams.min.session.timeout.ms": 4000,
    "group.streams.session.timeout.ms": 4000,
}


class Input:
    """Writes the input of java/StreamsApplication.java and keeps the output that it must lead to."""

    def __init__(self, node):
        self.producer = Producer({**node.client_settings, "enable.idempotence": True, "linger.ms": 0})
        self.random = random.Random(SEED)
        self.steps = 0
        self.words = Counter()
        self.paid = {}

    def step(self):
        line = self.random.choices(WORDS, k=3)
        self.words.update(line)
        self.producer.produce("lines", " ".join(line), partition=self.steps % PARTITIONS)
        self.producer.produce("orders", f"order{self.steps}", key=str(self.steps))
        if (order := self.steps - PAYMENT_DELAY) >= 0:
            self.producer.produce("payments", f"payment{order}", key=str(order))
            self.paid[str(order)] = [f"order{order}+payment{order}"]
        self.steps += 1
        assert self.producer.flush(120) == 0

    def output_size(self):
        return self.words.total() + len(self.paid)

    def check(self, records):
        output = {topic: defaultdict(list) for topic in OUTPUT_TOPICS}
        for record in records:
            output[record.topic][record.key].append(record.value)
        assert output["counts"] == {word: [str(n + 1) for n in range(count)] for word, count in self.words.items()}
        assert output["paid-orders"] == self.paid


def feed_until_in_transaction(node, source, progress, instances):
    limit = source.output_size() + MAX_BACKLOG
    is_in_transaction = progress.mark()

    def feed():
        # The application may be waiting for input, so the limit rises with its progress.
        if source.output_size() < max(limit, progress.committed.poll() + MAX_BACKLOG):
            source.step()
        return is_in_transaction()

    node.wait_for(feed, "the application to commit and to begin another transaction", instances)


@pytest.mark.parametrize("kills", [2, pytest.param(20, marks=[pytest.mark.long, pytest.mark.timeout(3600)])])
def test_word_count_and_join_are_exact(tmp_path, kills):
    print(f"CORDWOOD_SEED={SEED}")
    randomness = random.Random(SEED)
    compile_java(tmp_path, "StreamsApplication.java")
    with Node(tmp_path) as node:
        for topic in ["lines", "orders", "payments", *OUTPUT_TOPICS]:
            node.create_topic(topic, PARTITIONS)
        command = java_command(tmp_path, "StreamsApplication", node.address, tmp_path / "state")
        source = Input(node)
        with Child(tmp_path / "streams.log", command).start() as streams, Progress(node, OUTPUT_TOPICS) as progress:
            for victim in randomness.sample([streams, node] * kills, 2 * kills):
                feed_until_in_transaction(node, source, progress, [streams])
                # Streams commits every 100 ms. The delay spreads the kills over the phases of a transaction.
                time.sleep(randomness.choice([0, randomness.uniform(0, 0.1)]))
                victim.kill_and_restart()

            # A record that is processed twice would show before the output of this last input.
            for _ in range(2 * PAYMENT_DELAY):
                source.step()
            node.wait_for(lambda: progress.committed.poll() >= source.output_size(), "the whole output", [streams])
            streams.stop()
            source.check(progress.committed.records)

        source.check(node.read(*OUTPUT_TOPICS))
        aborted = len(node.read(*OUTPUT_TOPICS, isolation="read_uncommitted")) - source.output_size()

    failures = [line for line in streams.output().splitlines() if line.startswith("stream thread failed")]
    print(f"{kills} kills each of application and broker: {source.words.total()} counts and {len(source.paid)} joined")
    print(f"orders are exact; {aborted} records were aborted; {len(failures)} stream threads failed", *failures)
    if kills >= 20:
        assert aborted > 0, "no kill interrupted a transaction"


def reported_tasks(instance):
    """Returns the last report of an instance: its active tasks, its standby tasks and the hosts that it knows."""
    reports = re.findall(r"^tasks: (\d+) (\d+) (\d+)\n", instance.output(), re.MULTILINE)
    return tuple(map(int, reports[-1])) if reports else (0, 0, 0)


def test_streams_group_fails_over_to_standbys(tmp_path):
    compile_java(tmp_path, "StreamsApplication.java")
    with Node(tmp_path, STREAMS_GROUP_SETTINGS) as node:
        for topic in ["lines", "orders", "payments", *OUTPUT_TOPICS]:
            node.create_topic(topic, PARTITIONS)
        source = Input(node)

        def start(name):
            command = java_command(tmp_path, "StreamsApplication", node.address, tmp_path / name, f"{name}.invalid")
            return Child(tmp_path / f"{name}.log", command).start()

        with start("victim") as victim, start("survivor") as survivor, Progress(node, OUTPUT_TOPICS) as progress:
            both = [victim, survivor]

            def share_the_tasks():
                active, standby, hosts = zip(*map(reported_tasks, both), strict=True)
                return active == (TASKS // 2, TASKS // 2) and sum(standby) == STATEFUL_TASKS and hosts == (2, 2)

            node.wait_for(share_the_tasks, "both instances to have active and standby tasks", both)
            feed_until_in_transaction(node, source, progress, both)
            node.kill_and_restart()
            feed_until_in_transaction(node, source, progress, both)
            victim.kill()
            for _ in range(2 * PAYMENT_DELAY):
                source.step()
            node.wait_for(lambda: reported_tasks(survivor) == (TASKS, 0, 1), "the survivor to take over", [survivor])
            node.wait_for(lambda: progress.committed.poll() >= source.output_size(), "the whole output", [survivor])
            survivor.stop()

        source.check(node.read(*OUTPUT_TOPICS))
