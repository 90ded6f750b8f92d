"""Transactional clients in processes of their own work through kills, restarts, segment rolls and compaction.

history_clients.py has the clients, and history_checker.py judges what they and the consumers saw.
"""

import contextlib
import random
import signal
import sys
import time
from collections import Counter

import history_checker
import pytest
from applications import HERE, SEED, Child, Node, Reader
from history_checker import History, Outcome
from history_clients import GROUP, PARTITIONS, read_journals

BROKER = {
    "log.cleaner.backoff.ms": 100,
    "log.segment.delete.delay.ms": 100,
    "group.consumer.min.session.timeout.ms": 2000,
    "group.consumer.session.timeout.ms": 2000,
}
ROLLING = {"segment.ms": "300", "segment.index.bytes": "4096"}
# The short delete.retention.ms also lets the cleaner remove transaction markers.
COMPACTING = {**ROLLING, "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0.01", "delete.retention.ms": "500"}
INTERNAL_TOPICS = ["__consumer_offsets", "__transaction_state"]

QUICK_FAULTS = ["kill_broker", "kill_writer", "kill_broker", "kill_copier", "restart_broker"]
ALL_FAULTS = [*QUICK_FAULTS, "kill_broker", "kill_everything", "abandon_writer", "pause_copier", "pause_writer"]


class Run:
    """Two writers, two copiers, a live consumer, and the faults that can strike them."""

    def __init__(self, node, folder, stack, protocols):
        self.node = node
        self.folder = folder
        self.stack = stack
        self.random = random.Random(SEED)
        self.journals = []
        self.group_offsets = []
        self.reader = stack.enter_context(Reader(node, PARTITIONS))
        self.writers = [self.start("writer") for _ in range(2)]
        self.commit_start_offsets()
        self.copiers = [self.start("copier", protocol) for protocol in protocols]

    def commit_start_offsets(self):
        """Spares the copiers an offset reset, which librdkafka may repeat later if a rebalance interrupts it."""
        with self.node.connect() as client:
            for partition in range(PARTITIONS["events"]):
                client.commit(GROUP, "events", 0, partition)

    def start(self, role, *args):
        name = f"{role}{len(self.journals)}"
        journal = self.folder / f"{name}.journal"
        journal.touch()
        self.journals.append(journal)
        command = [sys.executable, HERE / "history_clients.py", role, self.node.address, name, journal, *args]
        return self.stack.enter_context(Child(self.folder / f"{name}.log", command).start())

    def wait_for(self, condition, description):
        self.node.wait_for(condition, description, self.writers + self.copiers)

    def wait_for_progress(self):
        """Waits until the live consumer has read more of every partition and the group has advanced in each."""
        self.reader.poll()
        read_before = dict(self.reader.last_offsets)
        offsets_before = self.sample_group_offsets()

        def has_advanced(before, after, count):
            return sum(offset > before.get(partition, -1) for partition, offset in after.items()) == count

        def has_read_more():
            self.reader.poll()
            return has_advanced(read_before, self.reader.last_offsets, sum(PARTITIONS.values()))

        self.wait_for(has_read_more, "new records in every partition")
        self.wait_for(lambda: has_advanced(offsets_before, self.sample_group_offsets(), PARTITIONS["events"]), "copies")

    def sample_group_offsets(self):
        self.group_offsets.append(self.node.committed_offsets(GROUP))
        return self.group_offsets[-1]

    def kill_broker(self):
        self.node.kill_and_restart()

    def restart_broker(self):
        self.node.restart()

    def kill_writer(self):
        self.random.choice(self.writers).kill_and_restart()

    def kill_copier(self):
        self.random.choice(self.copiers).kill_and_restart()

    def kill_everything(self):
        for victim in [self.node, *self.writers, *self.copiers]:
            victim.kill_and_restart()

    def abandon_writer(self):
        """The successor has another transactional id, so only the timeout can end an open transaction."""
        self.writers.pop(0).kill()
        self.writers.append(self.start("writer"))

    def pause(self, child):
        """The others can only make progress once the child is fenced. It then wakes up as a zombie."""
        child.process.send_signal(signal.SIGSTOP)
        for _ in range(3):  # The first rounds may be satisfied by work from before the pause.
            self.wait_for_progress()
        child.process.send_signal(signal.SIGCONT)

    def pause_copier(self):
        self.pause(self.random.choice(self.copiers))

    def pause_writer(self):
        self.pause(self.random.choice(self.writers))

    def finish(self):
        """Lets the copiers catch up, stops all clients and returns the History."""
        while self.writers:
            assert self.writers.pop().stop() in (0, -signal.SIGTERM)
        self.wait_for(lambda: not self.node.has_open_transaction("events"), "the writers' transactions to end")
        ends = {(record.topic, record.partition): record.offset + 1 for record in self.node.read("events")}
        self.wait_for(lambda: self.sample_group_offsets() == ends, f"the copiers to reach {ends}")
        while self.copiers:
            assert self.copiers.pop().stop() in (0, -signal.SIGTERM)
        self.wait_for(lambda: not self.node.has_open_transaction(*PARTITIONS), "all transactions to end")
        # The final state must come from the log, not from the coordinators' memory.
        self.kill_broker()
        self.sample_group_offsets()
        self.reader.poll()
        transactions, _ = read_journals(self.journals)
        final_read = self.node.read(*PARTITIONS)
        return History(
            transactions, final_read, [self.reader.records], frozenset({"latest"}), "events", self.group_offsets
        )


def cleaned_topics(node):
    checkpoint = node.data / "cleaner-offset-checkpoint"
    lines = checkpoint.read_text().splitlines()[2:] if checkpoint.exists() else []
    return {topic for topic, _, offset in map(str.split, lines) if int(offset) > 0}


def run_and_check(folder, protocols, faults):
    print(f"CORDWOOD_SEED={SEED}")
    with Node(folder, BROKER) as node, contextlib.ExitStack() as stack:
        for topic, partitions in PARTITIONS.items():
            node.create_topic(topic, partitions, COMPACTING if topic == "latest" else ROLLING)
        run = Run(node, folder, stack, protocols)
        run.wait_for_progress()
        with node.connect() as client:
            for topic in INTERNAL_TOPICS:
                client.set_configs(topic, COMPACTING)
        run.wait_for(lambda: cleaned_topics(node) == {"latest", *INTERNAL_TOPICS}, "the first compactions")
        for fault in run.random.sample(faults, len(faults)):
            time.sleep(run.random.uniform(0, 0.2))  # Spreads the faults over the phases of a transaction.
            getattr(run, fault)()
            run.wait_for_progress()
        history = run.finish()
        segments = len(list(node.data.glob("events-*/*.log")))

    findings = history_checker.check(history)
    outcomes = Counter(transaction.outcome.value for transaction in history.transactions)
    committed = [w for t in history.transactions if t.outcome == Outcome.COMMITTED for w in t.writes]
    compacted = len({write.value for write in committed} - {record.value for record in history.final_read})
    print(f"{'+'.join(protocols)}: {len(findings)} anomalies after {dict(Counter(faults))}")
    print(f"transactions: {dict(outcomes)}; {len(committed)} records, {compacted} compacted; {segments} segments")
    print(f"client errors: {dict(Counter(read_journals(run.journals)[1]))}")
    assert not findings, "\n".join(f"{anomaly.value}: {detail}" for anomaly, detail in findings[:20])
    assert segments > PARTITIONS["events"], "no segment was rolled"


@pytest.mark.parametrize("protocol", ["classic", "consumer"])
def test_short_history(tmp_path, protocol):
    run_and_check(tmp_path, [protocol, protocol], QUICK_FAULTS)


@pytest.mark.long
@pytest.mark.timeout(3600)
@pytest.mark.parametrize("protocols", ["classic+classic", "consumer+consumer", "classic+consumer"])
def test_long_history(tmp_path, protocols):
    run_and_check(tmp_path, protocols.split("+"), ALL_FAULTS * 5)
