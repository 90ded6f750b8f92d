"""Kafka Connect carries records from java/NumberSource.java through a topic to java/LineSink.java."""

import contextlib
import http.client
import json
import random

import harness
import pytest
from applications import SEED, Child, Node, Progress, compile_java, java_command
from confluent_kafka import ConsumerGroupType

TASKS = 2
SOURCE = {"name": "source", "connector.class": "NumberSource", "tasks.max": TASKS, "key": "first"}
SINK = {"name": "sink", "connector.class": "LineSink", "tasks.max": TASKS, "topics": "numbers"}
WORKER = {
    "key.converter": "org.apache.kafka.connect.storage.StringConverter",
    "value.converter": "org.apache.kafka.connect.storage.StringConverter",
    "plugin.discovery": "service_load",  # Scanning the class path takes several seconds.
    "offset.flush.interval.ms": 200,
    "consumer.group.protocol": "consumer",
    "consumer.isolation.level": "read_committed",
}
DISTRIBUTED = {
    "group.id": "connect",
    "exactly.once.source.support": "enabled",
    "session.timeout.ms": 4000,
    "heartbeat.interval.ms": 200,
    "scheduled.rebalance.max.delay.ms": 0,
    "offset.storage.partitions": 2,
    "status.storage.partitions": 1,
    **{f"{store}.storage.topic": f"connect-{store}" for store in ("config", "offset", "status")},
    **{f"{store}.storage.replication.factor": 1 for store in ("config", "offset", "status")},
}
BROKER = {"group.consumer.min.session.timeout.ms": 4000, "group.consumer.session.timeout.ms": 4000}


@pytest.fixture(scope="module")
def classes(tmp_path_factory):
    folder = tmp_path_factory.mktemp("classes")
    compile_java(folder, "NumberSource.java", "LineSink.java")
    services = folder / "META-INF/services"
    services.mkdir(parents=True)
    (services / "org.apache.kafka.connect.source.SourceConnector").write_text("NumberSource\n")
    (services / "org.apache.kafka.connect.sink.SinkConnector").write_text("LineSink\n")
    return folder


@pytest.fixture
def node(tmp_path):
    with Node(tmp_path, BROKER) as started:
        started.create_topic("numbers", TASKS)
        yield started


@pytest.fixture
def sink_file(tmp_path):
    path = tmp_path / "sink.txt"
    path.touch()
    return path


def write_properties(path, settings):
    path.write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
    return path


class Worker(Child):
    """A Connect worker whose REST API listens on loopback."""

    def __init__(self, node, classes, path, main, settings, *connector_files):
        self.rest_port = harness.free_port()
        listener = {"bootstrap.servers": node.address, "listeners": f"http://127.0.0.1:{self.rest_port}"}
        properties = write_properties(path.with_suffix(".properties"), {**WORKER, **listener, **settings})
        command = java_command(classes, f"org.apache.kafka.connect.cli.{main}", properties, *connector_files)
        super().__init__(path.with_suffix(".log"), command)

    def request(self, method, path, body=None):
        """Returns whether the request succeeded. It fails while the worker starts or rebalances."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.rest_port, timeout=120)) as connection:
            try:
                connection.request(method, path, body and json.dumps(body), {"Content-Type": "application/json"})
                return connection.getresponse().status < 300
            except OSError:
                return False


def sink_records(sink_file):
    complete_lines = sink_file.read_text().split("\n")[:-1]
    return {(int(partition), int(offset), value) for partition, offset, value in map(str.split, complete_lines)}


def wait_for_more(node, reader, sink_file, workers):
    """Waits until every source task has written further records, and the sink has received them."""
    reader.poll()
    before = dict(reader.last_offsets)

    def has_advanced():
        reader.poll()
        return all(
            reader.last_offsets.get(("numbers", n), -1) > before.get(("numbers", n), -1) + 20 for n in range(TASKS)
        )

    node.wait_for(has_advanced, "records of every source task", workers)
    written = {(record.partition, record.offset, record.value) for record in reader.records}
    node.wait_for(lambda: written <= sink_records(sink_file), "the sink to receive the records", workers)


def check_exactly_once(node, sink_file):
    """Every number is in the topic once and in order. The sink, which may see repeats, saw committed records only."""
    records = node.read("numbers")
    for task in range(TASKS):
        numbers = [int(record.value) for record in records if record.partition == task]
        assert numbers == list(range(len(numbers)))
    assert sink_records(sink_file) <= {(record.partition, record.offset, record.value) for record in records}
    assert node.describe_group("connect-sink").type == ConsumerGroupType.CONSUMER
    return len(records)


@pytest.mark.long
def test_standalone_resumes_after_a_restart(node, classes, tmp_path, sink_file):
    settings = {"offset.storage.file.filename": tmp_path / "offsets"}
    source = write_properties(tmp_path / "source.properties", SOURCE)
    sink = write_properties(tmp_path / "sink.properties", {**SINK, "file": sink_file})
    worker = Worker(node, classes, tmp_path / "worker", "ConnectStandalone", settings, source, sink)
    with worker, Progress(node, ["numbers"]) as progress:
        for _ in range(2):
            worker.start()
            wait_for_more(node, progress.committed, sink_file, [worker])
            worker.stop()
            node.restart()
            node.wait_for(lambda: progress.committed.poll() == len(node.read("numbers")), "the reader to catch up")
    count = check_exactly_once(node, sink_file)
    assert len(sink_file.read_text().splitlines()) == len(sink_records(sink_file)), "the sink lost its offsets"
    print(f"standalone: {count} records, each once, across a restart of worker and broker")


@pytest.mark.parametrize(
    ("worker_count", "kills"), [(1, 0), pytest.param(2, 4, marks=[pytest.mark.long, pytest.mark.timeout(1800)])]
)
def test_distributed_source_writes_exactly_once(node, classes, tmp_path, sink_file, worker_count, kills):
    print(f"CORDWOOD_SEED={SEED}")
    randomness = random.Random(SEED)
    source = {**SOURCE, "exactly.once.support": "required", "transaction.boundary": "interval"}
    with contextlib.ExitStack() as stack:
        workers = [
            stack.enter_context(
                Worker(node, classes, tmp_path / f"worker{n}", "ConnectDistributed", DISTRIBUTED).start()
            )
            for n in range(worker_count)
        ]
        progress = stack.enter_context(Progress(node, ["numbers"]))

        def call(method, path, body=None):
            node.wait_for(lambda: workers[0].request(method, path, body), f"{method} {path}", workers)

        call("PUT", "/connectors/source/config", source)
        call("PUT", "/connectors/sink/config", {**SINK, "file": str(sink_file)})
        wait_for_more(node, progress.committed, sink_file, workers)

        # New task settings make Connect fence the old tasks' producers through the admin client.
        call("PUT", "/connectors/source/config", {**source, "key": "second"})

        def all_tasks_have_restarted():
            progress.committed.poll()
            return len({record.partition for record in progress.committed.records if record.key == "second"}) == TASKS

        node.wait_for(all_tasks_have_restarted, "records of the new tasks", workers)
        wait_for_more(node, progress.committed, sink_file, workers)

        for victim in randomness.sample([node] * kills + randomness.choices(workers, k=kills), 2 * kills):
            node.wait_for(progress.mark(), "an open transaction", workers)
            victim.kill_and_restart()
            wait_for_more(node, progress.committed, sink_file, workers)
        for worker in workers:
            worker.kill()

    count = check_exactly_once(node, sink_file)
    aborted = len(node.read("numbers", isolation="read_uncommitted")) - count
    print(f"distributed, {kills} kills each of a worker and the broker: {count} records, each once; {aborted} aborted")
