"""Our console consumer with group.protocol=consumer (KIP-848), against Cordwood and against Apache Kafka."""

import json
import signal
import subprocess
import uuid

import harness
import pytest

SETTINGS = {
    "offsets.topic.num.partitions": "1",
    "group.consumer.min.heartbeat.interval.ms": "100",
    "group.consumer.heartbeat.interval.ms": "100",
    "group.consumer.min.session.timeout.ms": "1000",
    "group.consumer.assignment.interval.ms": "0",
    "group.initial.rebalance.delay.ms": "0",
}
PARTITIONS = 4


@pytest.fixture(scope="module", params=["cordwood", pytest.param("kafka", marks=[pytest.mark.kafka, pytest.mark.long])])
def server(request, tmp_path_factory):
    folder = str(tmp_path_factory.mktemp(request.param))
    if request.param == "kafka":
        process = harness.Kafka(folder, overrides=SETTINGS).format(release="4.4-IV2")
    else:
        process = harness.Cordwood(
            folder, overrides={**SETTINGS, "cordwood.inspector.listener": ""}, port=harness.free_port()
        )
    with process:
        process.start()
        yield process


class Group:
    """A topic, a group of the same name, and the console consumers that were started in it."""

    def __init__(self, server, cordwood, wait_until, folder):
        self.name = f"t{uuid.uuid4().hex}"
        self.address = server.address()
        self.cordwood = cordwood
        self.wait_until = wait_until
        self.folder = folder
        self.consumers = []
        self.sent = []

    def run(self, command, *args, **options):
        return self.cordwood(command, "--bootstrap-server", self.address, *args, **options)

    def create_topic(self, suffix=""):
        self.run("topics", "--create", "--topic", self.name + suffix, "--partitions", PARTITIONS)

    def produce(self, suffix=""):
        """Sends keyed records, which reach every partition."""
        values = [str(len(self.sent) + i) for i in range(40)]
        self.sent += values
        lines = "".join(f"{i}\t{value}\n" for i, value in enumerate(values))
        self.run("console-producer", "--topic", self.name + suffix, "--reader-property", "parse.key=true", input=lines)

    def start(self, *properties, include=None):
        """Starts a consumer that commits only when it gives up partitions, unless `properties` say otherwise."""
        command = [harness.binary(), "console-consumer", "--bootstrap-server", self.address, "--group", self.name]
        command += ["--from-beginning", *(["--include", include] if include else ["--topic", self.name])]
        for setting in ["group.protocol=consumer", "auto.commit.interval.ms=3600000", *properties]:
            command += ["--command-property", setting]
        with open(self.folder / f"{len(self.consumers)}.out", "w") as out:
            self.consumers.append(subprocess.Popen(command, stdout=out, stderr=subprocess.PIPE, text=True))
        return self.consumers[-1]

    def stop(self, consumer):
        consumer.send_signal(signal.SIGINT)
        errors = consumer.communicate(timeout=60)[1]
        assert "ERROR" not in errors and "Sanitizer" not in errors, errors

    def describe(self, *args):
        done = self.run("consumer-groups", "--describe", "--group", self.name, "--json", *args, check=False)
        return [json.loads(line) for line in done.stdout.splitlines() if line.startswith("{")]

    def wait_for_members(self, *partition_counts):
        def counts():
            return tuple(sorted(int(member["partitionCount"]) for member in self.describe("--members")))

        self.wait_until(lambda: counts() == partition_counts, f"members with {partition_counts} partitions")

    def received(self):
        return [line for path in self.folder.glob("*.out") for line in path.read_text().split()]

    def expect_each_record_once(self):
        self.wait_until(lambda: set(self.received()) >= set(self.sent), "all records")
        assert sorted(self.received()) == sorted(self.sent)


@pytest.fixture
def group(server, cordwood, wait_until, tmp_path):
    group = Group(server, cordwood, wait_until, tmp_path)
    group.create_topic()
    yield group
    for consumer in group.consumers:
        consumer.kill()
        consumer.communicate()


def test_partitions_change_hands_without_duplicates(group):
    first = group.start()
    group.produce()
    group.expect_each_record_once()

    second = group.start()
    group.wait_for_members(2, 2)
    group.produce()
    group.expect_each_record_once()

    group.stop(first)
    group.wait_for_members(4)
    group.produce()
    group.expect_each_record_once()

    group.stop(second)
    assert group.describe("--state")[0]["groupState"] == "Empty"
    assert [int(row["lag"]) for row in group.describe()] == [0] * PARTITIONS


def test_fenced_member_joins_again_and_reads_from_the_committed_offsets(group):
    config = ["configs", "--group", group.name, "--alter"]
    group.run(*config, "--add-config", "consumer.session.timeout.ms=3000")
    consumer = group.start()
    group.produce()
    group.wait_until(lambda: set(group.received()) == set(group.sent), "all records")

    consumer.send_signal(signal.SIGSTOP)
    group.wait_for_members()
    group.run(*config, "--delete-config", "consumer.session.timeout.ms")
    before = len(group.received())
    consumer.send_signal(signal.SIGCONT)

    # A member that has lost its partitions must not commit them, so it reads everything again.
    group.wait_until(lambda: set(group.received()[before:]) == set(group.sent), "all records again")
    group.stop(consumer)


def test_static_member_keeps_its_partitions_while_it_restarts(group):
    first = group.start("group.instance.id=one", "group.remote.assignor=range")
    group.produce()
    group.expect_each_record_once()
    assert group.describe("--state")[0]["assignorName"] == "range"

    assert "UnreleasedInstanceIdException" in group.start("group.instance.id=one").communicate(timeout=60)[1]

    group.stop(first)
    group.wait_for_members(4)
    group.start("group.instance.id=one", "group.remote.assignor=range")
    group.produce()
    group.expect_each_record_once()


def test_include_picks_up_a_new_topic(group):
    group.start("metadata.max.age.ms=200", include=f"{group.name}.*")
    group.wait_for_members(4)
    group.create_topic("-more")
    group.produce("-more")
    group.expect_each_record_once()


def test_member_keeps_its_positions_while_the_broker_restarts(group, server):
    consumer = group.start()
    group.produce()
    group.expect_each_record_once()
    server.stop()
    server.start()
    group.produce()
    group.expect_each_record_once()

    # The handover shows that the member has found the coordinator again, and can still commit.
    group.start()
    group.wait_for_members(2, 2)
    group.produce()
    group.expect_each_record_once()
    group.stop(consumer)
