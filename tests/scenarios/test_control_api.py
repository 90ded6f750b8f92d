"""The control API of an ephemeral process: its guards, and rolls, retention and compaction on demand."""

import contextlib
import http.client
import json
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from urllib.parse import urlsplit

import live_files
import pytest
import record_batch
import wire
from broker_process import TIMEOUT, BrokerProcess
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition

LATEST, EARLIEST, EARLIEST_LOCAL = -1, -2, -4
COMPACT = {"cleanup.policy": "compact"}
AUTHORIZER = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer"


class Ephemeral(BrokerProcess):
    """Its methods work on the topic "t". In a cluster, all brokers have a replica and broker 1 leads."""

    def __init__(self, directory, *flags, env=None):
        super().__init__(directory, "--ephemeral", "--override", "cordwood.inspector.listener=", *flags, env=env)
        brokers = self.ready.get("brokers", [{"id": 1, "address": self.ready["bootstrap_servers"]}])
        self.ports = {broker["id"]: int(broker["address"].rpartition(":")[2]) for broker in brokers}

    def send(self, path, body="{}", method="POST", **headers):
        """Returns the HTTP connection, without waiting for the response."""
        usual = {"Authorization": f"Bearer {self.ready['control_token']}", "Content-Type": "application/json"}
        connection = http.client.HTTPConnection(urlsplit(self.ready["control_url"]).netloc, timeout=TIMEOUT)
        connection.request(method, path, body, usual | {key.replace("_", "-"): text for key, text in headers.items()})
        return connection

    def request(self, *arguments, **options):
        with contextlib.closing(self.send(*arguments, **options)) as connection:
            response = connection.getresponse()
            return response.status, response.read().decode()

    def run(self, task, topic="t", **fields):
        assert self.request(f"/topics/{topic}/{task}", json.dumps(fields)) == (200, "{}")

    def control_broker(self, broker_id, action):
        assert self.request(f"/brokers/{broker_id}/{action}") == (200, "done\n")

    def create(self, configs, partitions=1):
        assignments = [{"partition_index": index, "broker_ids": list(self.ports)} for index in range(partitions)]
        request = wire.create_topics_request(["t"], -1, configs, replication_factor=-1, assignments=assignments)
        with wire.Connection(self.ports[1]) as connection:
            assert wire.only(connection.call("CreateTopics", 4, **request), "topics")["error_code"] == 0
        # This changes nothing, and returns when every broker has the topic.
        self.run("roll")

    def alter(self, configs):
        with wire.Connection(self.ports[1]) as connection:
            assert wire.alter_configs(connection, wire.TOPIC, "t", configs)[0] == 0

    def produce(self, *records, partition=0, age_ms=0):
        """With acks=1, so that the followers may not have the records yet."""
        batch = wire.batch(records, base_timestamp=int(time.time() * 1000) - age_ms)
        with wire.Connection(self.ports[1]) as connection:
            assert wire.produce(connection, "t", partition, batch)[0] == 0

    def offset(self, timestamp, partition=0, broker_id=1):
        with wire.Connection(self.ports[broker_id]) as connection:
            code, _, offset = wire.list_offset(connection, "t", partition, timestamp, version=8)
        assert code == 0
        return offset

    def segments(self, partition=0, broker_id=None, topic="t"):
        folder = Path(self.ready["data_dir"], f"broker-{broker_id}" if broker_id else "", f"{topic}-{partition}")
        return live_files.paths(folder, "*.log")

    def bases(self, *arguments, **options):
        return [int(path.stem) for path in self.segments(*arguments, **options)]

    def stored(self, *arguments, **options):
        """The keys and values in the files of a replica, without transaction markers."""
        data = live_files.retrying(lambda: b"".join(map(Path.read_bytes, self.segments(*arguments, **options))))
        batches = [batch for batch in record_batch.read_batches(data) if not batch.attributes & record_batch.CONTROL]
        return [(record.key, record.value) for batch in batches for record in batch.records()]

    def consumer(self, **settings):
        common = {"bootstrap.servers": self.ready["bootstrap_servers"], "group.id": "g", "enable.partition.eof": True}
        consumer = Consumer(common | {"log_level": 0, "fetch.wait.max.ms": 10} | settings)
        consumer.assign([TopicPartition("t", 0, 0)])
        return contextlib.closing(consumer)

    def consume(self):
        records = []
        with self.consumer() as consumer:
            while not (message := consumer.poll(TIMEOUT)).error():
                records.append((message.key(), message.value()))
        assert message.error().code() == KafkaError._PARTITION_EOF
        return records


@pytest.fixture
def node(tmp_path):
    with Ephemeral(tmp_path) as process:
        yield process


def slow_follower(wait_ms):
    """The flags of a cluster whose broker 3 gets new records only after this time."""
    own = {"replica.fetch.min.bytes": 1 << 20, "replica.fetch.wait.max.ms": wait_ms}
    own |= {"replica.socket.timeout.ms": 900_000}
    flags = ["--brokers", "3", "--override", "replica.lag.time.max.ms=900000"]
    return flags + [f"--broker-override=3:{key}={value}" for key, value in own.items()]


@pytest.mark.parametrize(
    ("flags", "env"),
    [([], {}), (["--override", AUTHORIZER], {}), (["--port", "0"], {"CORDWOOD_CONTAINER": "1"})],
    ids=["plain", "secured", "container"],
)
def test_the_port_is_on_loopback_and_guarded(flags, env, tmp_path):
    loopback = ["--override", "listeners=PLAINTEXT://127.0.0.1:0"]
    with Ephemeral(tmp_path, "--topic", "t", *loopback, *flags, env=env) as node:
        assert urlsplit(node.ready["control_url"]).hostname == "127.0.0.1"
        assert node.request("/topics/t/roll", Authorization="")[0] == 401
        assert node.request("/topics/t/roll", Authorization="Bearer " + "0" * 32)[0] == 401
        assert node.request("/faults", None, "GET", Authorization="")[0] == 401
        assert node.request("/topics/t/roll", Origin="http://example.com")[0] == 403
        assert node.request("/topics/t/roll", Content_Type="text/plain")[0] == 415
        node.run("roll")
        node.stop()
        assert node.ready["control_token"] not in node.output()


def test_a_permanent_broker_has_no_control_port(tmp_path):
    flags = ["--port", "0", "--log-format", "json", "--override", "cordwood.inspector.listener="]
    with BrokerProcess(tmp_path, *flags) as broker:
        assert "control_url" not in broker.ready


def test_bad_requests_get_their_reason(node):
    node.create({"retention.ms": 1})
    node.produce((b"k", b"v"))
    for path, body, status, reason in [
        ("/topics/other/roll", "{}", 404, "there is no topic 'other'"),
        ("/topics/a%1b%0ab/roll", "{}", 404, r"'a\x1b\nb'"),
        ("/topics/__cluster_metadata/retain", "{}", 404, "there is no topic"),
        ("/topics/t/retain", '{"partition": 1}', 404, "its partitions are 0 to 0"),
        ("/topics/t/retain", '{"partition": -1}', 400, "partition: must be a whole number from 0"),
        ("/topics/t/retain", '{"partition": 4294967296}', 400, "partition: must be a whole number"),
        ("/topics/t/retain", '{"partition": "0"}', 400, "partition: must be a whole number"),
        ("/topics/t/retain", '{"partitions": 0}', 400, "partitions: unknown field; this request takes partition"),
        ("/topics/t/retain", "[]", 400, "must be a JSON object"),
        ("/topics/t/retain", "[" * 10_000, 400, "not valid JSON"),
        ("/topics/t/compact", "{}", 409, "the cleanup.policy of topic 't' does not include compact"),
        ("/topics/t/delete", "{}", 404, "/topics/NAME/retain"),
        ("/brokers/1/stop", "{}", 409, "--brokers"),
        ("/faults/clear", "{}", 409, "--faults"),
        ("/", "{}", 404, "no such route"),
    ]:
        response = node.request(path, body)
        assert response[0] == status and reason in response[1], (path, body[:30], response)
    assert node.request("/topics/t/retain", None, "GET")[0] == 404
    node.alter(COMPACT)
    assert node.request("/topics/t/retain") == (
        409,
        "the cleanup.policy of topic 't' does not include delete; add it first\n",
    )
    assert (node.bases(), node.stored()) == ([0], [(b"k", b"v")])


def test_a_roll_starts_a_segment_in_the_chosen_partitions_that_have_records(node):
    node.create({}, partitions=3)
    for partition in (0, 1):
        node.produce((None, b"v"), partition=partition)
    node.run("roll", partition=1)
    assert [node.bases(partition) for partition in range(3)] == [[0], [0, 1], [0]]
    node.run("roll")
    assert [node.bases(partition) for partition in range(3)] == [[0, 1], [0, 1], [0]]


@pytest.mark.parametrize("limit", [{"retention.ms": 1}, {"retention.ms": 0}, {"retention.bytes": 0}], ids=str)
def test_retention_deletes_what_was_just_produced(limit, node):
    node.create(limit)
    for count in range(1, 21):
        node.produce((None, b"v"))
        node.run("retain")
        assert node.offset(EARLIEST) == node.offset(LATEST) == count
    with node.consumer(**{"auto.offset.reset": "error"}) as consumer:
        assert "Offset out of range" in consumer.poll(TIMEOUT).error().str()


def test_retention_keeps_what_the_settings_keep(node):
    node.create({"retention.ms": 3_600_000})
    for age_ms in (7_200_000, 0, 7_200_000):
        node.produce((None, b"v"), age_ms=age_ms)
        node.run("roll")
    node.run("retain")
    assert node.offset(EARLIEST) == 1


def test_a_tombstone_survives_one_compaction_and_then_expires(node):
    node.create(COMPACT | {"delete.retention.ms": 0, "min.cleanable.dirty.ratio": 1})
    node.run("compact")
    node.produce((b"a", b"1"), (b"b", b"1"), (b"a", b"2"))
    node.produce((b"b", None))
    node.run("compact")
    assert node.consume() == [(b"a", b"2"), (b"b", None)]
    node.run("compact")
    assert node.consume() == [(b"a", b"2")]


def test_compaction_keeps_what_the_settings_keep(node):
    node.create(COMPACT | {"min.compaction.lag.ms": 3_600_000})
    records = [(b"a", b"1"), (b"a", None)]
    node.produce(*records)
    node.run("compact")
    assert node.stored() == records
    node.alter({"min.compaction.lag.ms": 0})
    for _ in range(2):
        node.run("compact")
        assert node.stored() == records[1:]


def test_compaction_takes_over_from_a_throttled_cleaner(tmp_path):
    slow = ["--override", "log.cleaner.io.max.bytes.per.second=1", "--override", "log.cleaner.backoff.ms=1"]
    with Ephemeral(tmp_path, *slow) as node:
        node.create(COMPACT)
        for count in range(1, 6):
            node.produce(*[(b"a", b"x" * 1000)] * 100, (b"a", b"%d" % count))
            node.run("roll")
            node.run("compact")
            assert node.stored() == [(b"a", b"%d" % count)]


def test_calls_at_the_same_time_do_not_disturb_each_other(node):
    node.create({"cleanup.policy": "compact,delete"})
    node.produce(*[(b"a", b"x" * 1000)] * 100, (b"a", b"last"))
    with ThreadPoolExecutor(12) as pool:
        list(pool.map(node.run, ["compact", "retain", "roll"] * 12))
    assert node.stored() == [(b"a", b"last")]


def test_committed_offsets_can_be_compacted(node, wait_until):
    node.create({})
    with wire.Connection(node.ports[1]) as connection:
        wait_until(lambda: wire.find_coordinator(connection, "g") == 0, "a coordinator")
        wait_until(lambda: wire.commit_offset(connection, "g", "t", 0, 1) == 0, "a commit")
        assert wire.commit_offset(connection, "g", "t", 0, 2) == 0
        before = len(node.stored(topic="__consumer_offsets"))
        node.run("compact", "__consumer_offsets")
        assert len(node.stored(topic="__consumer_offsets")) == before - 1
        assert wire.committed_offset(connection, "g", "t", 0) == (0, 2)


@pytest.mark.parametrize("brokers", [0, pytest.param(3, marks=pytest.mark.long)])
def test_compaction_waits_for_markers_and_stops_at_an_open_transaction(brokers, tmp_path):
    with Ephemeral(tmp_path, *(["--brokers", str(brokers)] if brokers else [])) as node:
        node.create(COMPACT)
        settings = {"transactional.id": "writer", "log_level": 0, "retry.backoff.ms": 5, "linger.ms": 0}
        producer = Producer({"bootstrap.servers": node.ready["bootstrap_servers"], **settings})
        producer.list_topics("t", TIMEOUT)
        producer.init_transactions(TIMEOUT)
        for value in (b"1", b"2", b"3", b"open"):
            producer.begin_transaction()
            producer.produce("t", value, b"a")
            if value != b"open":
                producer.commit_transaction(TIMEOUT)
                node.run("compact")
                assert node.stored(broker_id=brokers) == [(b"a", value)]
        assert producer.flush(TIMEOUT) == 0
        node.run("compact")
        assert node.stored(broker_id=brokers) == [(b"a", b"3"), (b"a", b"open")]
        producer.abort_transaction(TIMEOUT)
        node.run("compact")
        assert node.stored(broker_id=brokers) == [(b"a", b"3")]


@pytest.mark.parametrize("flags", [[], pytest.param(["--brokers", "3"], marks=pytest.mark.long)], ids=["one", "three"])
def test_retention_of_a_tiered_topic_covers_both_tiers(flags, tmp_path):
    with Ephemeral(tmp_path, "--remote-storage", f"file://{tmp_path}/archive", *flags) as node:
        node.create({"remote.storage.enable": "true", "local.retention.ms": 1})
        node.produce((b"a", b"1"))
        node.run("retain")
        assert (node.offset(EARLIEST), node.offset(EARLIEST_LOCAL)) == (0, 1)
        assert node.consume() == [(b"a", b"1")]
        node.alter({"retention.ms": 1})
        node.produce((b"a", b"2"))
        node.run("retain")
        assert node.offset(EARLIEST) == 2


def test_every_replica_is_changed_also_a_slow_one(tmp_path):
    with Ephemeral(tmp_path, *slow_follower(100)) as cluster:
        cluster.create({"delete.retention.ms": 0})
        cluster.produce((b"a", b"1"), (b"b", b"1"))
        cluster.run("roll")
        assert [cluster.bases(broker_id=each) for each in cluster.ports] == [[0, 2]] * 3

        cluster.produce((b"a", b"2"), (b"b", None))
        cluster.alter({"cleanup.policy": "compact,delete"})
        for expected in ([(b"a", b"2"), (b"b", None)], [(b"a", b"2")]):
            cluster.run("compact")
            assert [cluster.stored(broker_id=each) for each in cluster.ports] == [expected] * 3

        cluster.produce((b"c", b"1"))
        cluster.alter({"retention.ms": 1})
        cluster.run("retain")
        assert [cluster.bases(broker_id=each) for each in cluster.ports] == [[5]] * 3
        cluster.control_broker(1, "kill")
        assert cluster.offset(EARLIEST, broker_id=2) == 5


def test_a_call_does_not_wait_for_the_next_fetch_of_an_idle_follower(tmp_path):
    """That fetch would bring the high watermark only after the call has timed out."""
    waits = {"replica.fetch.wait.max.ms": 600_000, "replica.socket.timeout.ms": 900_000}
    flags = [f"--override={key}={value}" for key, value in (waits | {"replica.lag.time.max.ms": 900_000}).items()]
    with Ephemeral(tmp_path, "--brokers", "2", *flags) as cluster:
        cluster.create(COMPACT)
        cluster.produce((b"a", b"1"), (b"a", b"2"))
        cluster.run("compact")
        assert cluster.stored(broker_id=2) == [(b"a", b"2")]


def test_stopped_brokers_are_skipped_and_uncommitted_records_stay(tmp_path):
    with Ephemeral(tmp_path, "--brokers", "2") as cluster:
        cluster.create({"retention.ms": 1, "min.insync.replicas": 2})
        cluster.produce((None, b"committed"))
        cluster.run("roll")
        cluster.control_broker(2, "kill")
        cluster.produce((None, b"uncommitted"))
        cluster.run("retain")
        assert cluster.stored(broker_id=1) == [(None, b"uncommitted")]

        cluster.control_broker(2, "start")
        cluster.run("roll")
        assert cluster.stored(broker_id=2)[-1] == (None, b"uncommitted")

        with wire.Connection(cluster.ports[1]) as connection:
            assignment = {"replication_factor": -1, "assignments": [{"partition_index": 0, "broker_ids": [2]}]}
            connection.call("CreateTopics", 4, **wire.create_topics_request(["alone"], -1, **assignment))
        cluster.control_broker(2, "kill")
        status, reason = cluster.request("/topics/alone/roll")
        assert (status, reason.partition(";")[0]) == (409, "no running broker leads alone-0")
        cluster.control_broker(1, "kill")
        assert cluster.request("/topics/t/roll") == (409, "no broker is running; start one first\n")
        assert cluster.request("/brokers/3/stop")[0] == 404


def test_waiting_calls_hold_up_neither_other_calls_nor_the_stop(tmp_path):
    with Ephemeral(tmp_path, *slow_follower(600_000)) as cluster, contextlib.ExitStack() as stack:
        cluster.create({})
        cluster.produce((None, b"v"))
        waiting = [stack.enter_context(contextlib.closing(cluster.send("/topics/t/roll"))) for _ in range(3)]
        assert cluster.request("/topics/other/roll")[0] == 404
        assert cluster.stop() == 0
        for connection in waiting:
            with contextlib.suppress(ConnectionError):
                assert b"timed out" not in connection.getresponse().read()
