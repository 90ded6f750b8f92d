"""Transactions and the consumer protocol of KIP-848, as the client libraries of four languages use them.

Every client runs the same steps through client_driver.py. Clients that need further downloads are marked `long`.
"""

import contextlib
import itertools
import re
import subprocess

import harness
import pytest
from applications import Node
from client_driver import ClientError, Driver
from confluent_kafka import ConsumerGroupState, ConsumerGroupType, Producer

INSTALLED = ["java-4.4.0", "librdkafka", "kafka-python", "aiokafka", "kafkajs"]
DOWNLOADED = ["java-2.1.1", "java-2.8.2", "java-3.9.1", "franz-go", "sarama"]
WITH_CONSUMER_PROTOCOL = ["java-4.4.0", "librdkafka", "java-3.9.1", "franz-go"]
# Java 3.9 cannot send a regular expression to the broker.
WITH_BROKER_SIDE_REGEX = ["java-4.4.0", "librdkafka", "franz-go"]
FENCED = re.compile("fence|epoch", re.IGNORECASE)

serial_numbers = itertools.count()


def for_clients(names):
    values = [pytest.param(name, marks=[pytest.mark.long] if name in DOWNLOADED else []) for name in names]
    return pytest.mark.parametrize("client_name", values)


def features(node, *args):
    command = [harness.binary(), "features", "--bootstrap-server", node.address, *args]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


class Bench:
    """Starts brokers and drivers on first use and shares them between tests, because a JVM is slow to start."""

    def __init__(self, folders, stack):
        self.folders = folders
        self.stack = stack
        self.classes = folders.mktemp("classes")
        self.nodes = {}
        self.drivers = {}

    def node(self, transaction_version):
        if transaction_version not in self.nodes:
            node = self.stack.enter_context(Node(self.folders.mktemp("broker")))
            if transaction_version != 2:
                features(node, "downgrade", "--feature", f"transaction.version={transaction_version}")
            level = rf"transaction\.version\s.*FinalizedVersionLevel: {transaction_version}\s"
            node.wait_for(lambda: re.search(level, features(node, "describe")), "the level of transaction.version")
            self.nodes[transaction_version] = node
        return self.nodes[transaction_version]

    def driver(self, client, node):
        if (client, node) not in self.drivers:
            log = self.folders.mktemp(client) / "driver.log"
            self.drivers[client, node] = self.stack.enter_context(Driver(client, self.classes, log, node.address))
        return self.drivers[client, node]


@pytest.fixture(scope="module")
def bench(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        yield Bench(tmp_path_factory, stack)


@pytest.fixture(params=[2, 1], ids=lambda level: f"tv{level}")
def node(request, bench):
    return bench.node(request.param)


@pytest.fixture
def client(bench, node, client_name):
    return bench.driver(client_name, node)


@pytest.fixture
def name():
    """A name for the test's topic, group and transactional id that no other test on the same broker uses."""
    return f"case{next(serial_numbers)}x"


def values(node, topic, partition=0, isolation="read_committed"):
    return [record.value for record in node.read(topic, isolation=isolation) if record.partition == partition]


def produce(node, topic, partition_values):
    producer = Producer({**node.client_settings, "enable.idempotence": False})
    producer.list_topics(topic)
    for partition, value in partition_values:
        producer.produce(topic, value, partition=partition)
    assert producer.flush(60) == 0


def wait_for_values(node, topic, partition, expected):
    """The broker responds to EndTxn before it writes the markers, so committed records appear a little later."""
    found = node.wait_for(lambda: (found := values(node, topic, partition))[-1:] == expected[-1:] and found, expected)
    assert found == expected


@for_clients(INSTALLED + DOWNLOADED)
def test_only_committed_records_are_read(node, client, name):
    node.create_topic(name, 2)
    client("init", "producer", name)
    for value, outcome in [("first", "commit"), ("aborted", "abort"), ("second", "commit"), ("last", None)]:
        client("begin", "producer")
        for partition in (0, 1):
            client("send", "producer", name, partition, value)
        if outcome:
            client(outcome, "producer")

    assert values(node, name, isolation="read_uncommitted") == ["first", "aborted", "second", "last"]
    assert values(node, name) == ["first", "second"]
    client("commit", "producer")
    assert client("read", name, "last") == ["first", "second", "last"]
    wait_for_values(node, name, 1, ["first", "second", "last"])


@for_clients(INSTALLED + DOWNLOADED)
@pytest.mark.parametrize("next_step", ["send", "commit"])
def test_new_producer_fences_the_old_one(node, client, name, next_step):
    node.create_topic(name, 1)
    client("init", "old", name)
    client("begin", "old")
    client("send", "old", name, 0, "zombie")
    client("init", "new", name)
    client("begin", "new")
    client("send", "new", name, 0, "successor")
    client("commit", "new")

    with pytest.raises(ClientError, match=FENCED):
        client(*{"send": ["send", "old", name, 0, "late"], "commit": ["commit", "old"]}[next_step])
    assert client("read", name, "successor") == ["successor"]
    assert values(node, name, isolation="read_uncommitted") == ["zombie", "successor"]


def check_offsets_follow_the_transaction(node, client, name, protocol):
    source, target = f"{name}-source", f"{name}-target"
    node.create_topic(source, 1)
    node.create_topic(target, 1)
    produce(node, source, [(0, value) for value in "abcde"])
    for count, outcome, offset in [(2, "commit", 2), (2, "abort", 2), (3, "commit", 5)]:
        client("copy", name, protocol, source, target, count, outcome)
        expected = {(source, 0): offset}
        node.wait_for(lambda expected=expected: node.committed_offsets(name) == expected, f"the offsets {expected}")
    assert node.describe_group(name).type == ConsumerGroupType[protocol.upper()]
    wait_for_values(node, target, 0, list("abcde"))
    assert values(node, target, isolation="read_uncommitted") == list("abcdcde")


@for_clients(INSTALLED + DOWNLOADED)
def test_offsets_of_a_classic_group_follow_the_transaction(node, client, name):
    check_offsets_follow_the_transaction(node, client, name, "classic")


@for_clients(WITH_CONSUMER_PROTOCOL)
def test_offsets_of_a_consumer_group_follow_the_transaction(node, client, name):
    check_offsets_follow_the_transaction(node, client, name, "consumer")


class Group:
    """The members that one driver runs in one group."""

    def __init__(self, node, client, name):
        self.node = node
        self.client = client
        self.name = name
        self.members = []
        self.sent = []
        self.received = {}

    def join(self, member, protocol, subscription):
        self.client("join", member, self.name, protocol, subscription)
        self.members.append(member)

    def leave(self, member):
        self.client("leave", member)
        self.members.remove(member)

    def is_balanced(self, partitions):
        """Whether the members share the partitions evenly, and the broker reports the same assignment."""
        owned = sorted(sorted(self.client("assignment", member)) for member in self.members)
        sizes = [len(assignment) for assignment in owned]
        if sorted(itertools.chain(*owned)) != sorted(partitions) or max(sizes) - min(sizes) > 1:
            return False
        group = self.node.describe_group(self.name)
        described = [sorted(f"{p.topic}:{p.partition}" for p in m.assignment.topic_partitions) for m in group.members]
        return group.state == ConsumerGroupState.STABLE and sorted(described) == owned

    def all_received(self):
        self.received |= {member: self.client("received", member) for member in self.members}
        return sorted(itertools.chain(*self.received.values()))

    def check(self, group_type, topics):
        """Waits for the rebalance, and checks that a new record in each partition reaches exactly one member."""
        partitions = [f"{topic}:{partition}" for topic in topics for partition in self.node.partitions[topic]]
        self.node.wait_for(lambda: self.is_balanced(partitions), f"{self.members} to share {partitions}", [self.client])
        assert self.node.describe_group(self.name).type == ConsumerGroupType[group_type.upper()]
        for topic in topics:
            records = [(p, f"record{len(self.sent) + p}") for p in self.node.partitions[topic]]
            produce(self.node, topic, records)
            self.sent += [value for _, value in records]
        self.node.wait_for(lambda: len(self.all_received()) >= len(self.sent), "the records", [self.client])
        assert self.all_received() == sorted(self.sent)


@pytest.fixture
def group(bench, client_name, name):
    node = bench.node(2)
    return Group(node, bench.driver(client_name, node), name)


@for_clients(WITH_CONSUMER_PROTOCOL)
def test_rolling_upgrade_to_the_consumer_protocol_and_back(group, name):
    group.node.create_topic(name, 6)
    # The first member commits in every partition before the second joins. librdkafka repeats an offset reset that a
    # rebalance has interrupted, even after it has fetched a committed offset (see Clients in docs/reference/compat.md).
    for member in ("classic1", "classic2"):
        group.join(member, "classic", name)
        group.check("classic", [name])
    for old, new, protocol, group_type in [
        ("classic1", "consumer1", "consumer", "consumer"),
        ("classic2", "consumer2", "consumer", "consumer"),
        ("consumer1", "classic3", "classic", "consumer"),
    ]:
        group.leave(old)
        group.join(new, protocol, name)
        group.check(group_type, [name])
    group.leave("consumer2")
    group.check("classic", [name])
    group.leave("classic3")


@for_clients(WITH_BROKER_SIDE_REGEX)
def test_regex_subscription(group, name):
    matching = [f"{name}-1", f"{name}-22"]
    for topic in [*matching, f"{name}-other"]:
        group.node.create_topic(topic, 2)
    for member in ("first", "second"):
        group.join(member, "consumer", f"^{name}-[0-9]+$")
        group.check("consumer", matching)
    group.leave("first")
    group.check("consumer", matching)
    group.leave("second")


@pytest.mark.long  # A broker resolves a group's regular expressions at most once in 10 seconds.
@for_clients(WITH_BROKER_SIDE_REGEX)
def test_regex_subscription_picks_up_a_new_topic(group, name):
    topics = [f"{name}-1", f"{name}-2"]
    group.node.create_topic(topics[0], 2)
    group.join("member", "consumer", f"^{name}-[0-9]+$")
    group.check("consumer", topics[:1])
    group.node.create_topic(topics[1], 3)
    group.check("consumer", topics)
    group.leave("member")
