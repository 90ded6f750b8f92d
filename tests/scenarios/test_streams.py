"""Kafka Streams with exactly_once_v2 produces the exact result although the application and the broker are killed."""

import random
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

            def feed_until(condition, description):
                limit = source.output_size() + MAX_BACKLOG

                def feed():
                    # The application may be waiting for input, so the limit rises with its progress.
                    if source.output_size() < max(limit, progress.committed.poll() + MAX_BACKLOG):
                        source.step()
                    return condition()

                node.wait_for(feed, description, [streams])

            for victim in randomness.sample([streams, node] * kills, 2 * kills):
                feed_until(progress.mark(), "the application to commit and to begin another transaction")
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
