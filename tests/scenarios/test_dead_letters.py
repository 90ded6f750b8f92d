"""Dead-letter topics of share groups (KIP-1191). The single-node cases also run on Apache Kafka."""

import itertools
import sys
import time
from pathlib import Path

import harness
import pytest
import wire
from record_batch import read_batches
from sequences import brokers
from sequences.connection import Connection, poll

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
from cordwood import Cluster

GAP, ACCEPT, RELEASE, REJECT = range(4)
ARCHIVING = 3
TOPIC, GROUP = 2, 32
ENABLE = "errors.deadletterqueue.group.enable"
AUTO_CREATE = {"errors.deadletterqueue.auto.create.topics.enable": "true"}
REJECTED = "Offset rejected by client."
EXHAUSTED = "Offset delivery count exceeded the threshold."


def create_topic(connection, name, configs=None, replicas=((1,),)):
    topic = {
        "name": name,
        "num_partitions": -1,
        "replication_factor": -1,
        "assignments": [{"partition_index": i, "broker_ids": list(ids)} for i, ids in enumerate(replicas)],
        "configs": [{"name": key, "value": value} for key, value in (configs or {}).items()],
    }
    result = connection.call("CreateTopics", 7, topics=[topic], timeout_ms=60_000)["topics"][0]
    assert result["error_code"] == 0, result
    return result["topic_id"]


def describe_configs(connection, kind, name):
    resource = {"resource_type": kind, "resource_name": name, "configuration_keys": None}
    return connection.call("DescribeConfigs", 4, resources=[resource])["results"][0]["configs"]


def decode_letters(content):
    for batch in read_batches(content or b""):
        for record, _, headers in batch.records_in_full():
            yield record.key, record.value, [(name.decode(), value.decode()) for name, value in headers]


def wait_for_letters(connection, topic, partition, count):
    def read():
        wanted = [{"topic": topic, "partitions": [{"partition": partition, "partition_max_bytes": 1 << 20}]}]
        response = connection.call("Fetch", 12, replica_id=-1, max_bytes=1 << 20, topics=wanted)
        letters = list(decode_letters(response["responses"][0]["partitions"][0]["records"]))
        return letters if len(letters) >= count else None

    return poll(read, f"{count} dead letters in {topic}")


class Queue:
    """A share group with one consumer, and a topic of the same name whose partition 1 has five records."""

    def __init__(self, port, name, settings=None):
        self.connection = Connection(port)
        self.name = name
        self.epochs = itertools.count()
        self.topic_id = create_topic(self.connection, name, replicas=[[1], [1]])
        batch = wire.batch([(b"k%d" % i, b"v%d" % i) for i in range(5)], int(time.time() * 1000))
        data = [{"name": name, "partition_data": [{"index": 1, "records": batch}]}]

        def produce():
            response = self.connection.call("Produce", 9, acks=-1, timeout_ms=60_000, topic_data=data)
            return response["responses"][0]["partition_responses"][0]["error_code"] == 0

        poll(produce, "the topic's leader")
        self.configure(
            {
                "share.delivery.count.limit": "2",
                "errors.deadletterqueue.topic.name": f"dlq.{name}",
                **(settings or {}),
            }
        )
        offsets = [{"topic_name": name, "partitions": [{"partition_index": 1, "start_offset": 0}]}]

        def reset():
            response = self.coordinator().call("AlterShareGroupOffsets", 0, group_id=name, topics=offsets)
            return response["error_code"] == 0 and response["responses"][0]["partitions"][0]["error_code"] == 0

        poll(reset, "the group coordinator")

    def configure(self, settings):
        configs = [{"name": key, "value": value} for key, value in settings.items()]
        resource = {"resource_type": GROUP, "resource_name": self.name, "configs": configs}
        result = self.connection.call("IncrementalAlterConfigs", 1, resources=[resource])["responses"][0]
        assert result["error_code"] == 0, result

        def is_in_force():
            shown = {entry["name"]: entry["value"] for entry in describe_configs(self.connection, GROUP, self.name)}
            return settings.items() <= shown.items()

        poll(is_in_force, "the group configs")

    def coordinator(self):
        def find():
            found = self.connection.call("FindCoordinator", 3, key=self.name)
            return found["error_code"] == 0 and found["port"]

        return Connection(poll(find, "the group coordinator"))

    def call(self, api, batches=(), **fields):
        partitions = [{"partition_index": 1, "acknowledgement_batches": list(batches)}]
        topics = [{"topic_id": self.topic_id, "partitions": partitions}]
        session = {"group_id": self.name, "member_id": "consumer", "share_session_epoch": next(self.epochs)}
        response = self.connection.call(api, 2, topics=topics, **session, **fields)
        assert response["error_code"] == 0, response
        return [partition for topic in response["responses"] for partition in topic["partitions"]]

    def fetch(self):
        def acquire():
            partitions = self.call("ShareFetch", max_wait_ms=500, min_bytes=1, max_records=100, batch_size=100)
            return [tuple(each.values()) for partition in partitions for each in partition["acquired_records"]]

        return poll(acquire, "records")

    def acknowledge(self, first, last, *types):
        batch = {"first_offset": first, "last_offset": last, "acknowledge_types": list(types)}
        assert self.call("ShareAcknowledge", [batch])[0]["error_code"] == 0

    def wait_for_lag(self, lag):
        coordinator = self.coordinator()
        groups = [{"group_id": self.name, "topics": [{"topic_name": self.name, "partitions": [1]}]}]

        def has_lag():
            group = coordinator.call("DescribeShareGroupOffsets", 1, groups=groups)["groups"][0]
            return group["error_code"] == 0 and group["topics"][0]["partitions"][0]["lag"] == lag

        poll(has_lag, f"a lag of {lag}")

    def letter(self, offset, delivery_count, message, is_copy=False):
        headers = {
            "topic": self.name,
            "partition": 1,
            "offset": offset,
            "group": self.name,
            "delivery.count": delivery_count,
            "message": message,
        }
        original = (b"k%d" % offset, b"v%d" % offset) if is_copy else (None, None)
        return *original, [(f"__dlq.errors.{name}", str(value)) for name, value in headers.items()]


@pytest.fixture(scope="module", params=["cordwood", pytest.param("kafka", marks=[pytest.mark.kafka, pytest.mark.long])])
def port(request, tmp_path_factory):
    prepared = brokers.prepare_directory(tmp_path_factory.mktemp("prepared") / "node", ["unused"])
    with brokers.create(request.param, prepared, tmp_path_factory.mktemp(request.param), AUTO_CREATE) as broker:
        brokers.wait_for_coordinators(broker.start().port)
        yield broker.port
        assert broker.stop() == 0 or request.param == "kafka", broker.output()


@pytest.mark.parametrize("is_copy", [False, True])
def test_rejected_and_exhausted_records_become_dead_letters(port, is_copy):
    name = f"orders-{is_copy}"
    queue = Queue(port, name, {"errors.deadletterqueue.copy.record.enable": str(is_copy).lower()})
    create_topic(queue.connection, f"dlq.{name}", {ENABLE: "true"}, replicas=[[1]] * 3)
    poll(lambda: describe_configs(queue.connection, TOPIC, f"dlq.{name}"), "the dead-letter topic")
    assert queue.fetch() == [(0, 4, 1)]
    queue.acknowledge(0, 4, ACCEPT, REJECT, GAP, RELEASE, RELEASE)
    wait_for_letters(queue.connection, f"dlq.{name}", 1, 1)
    assert queue.fetch() == [(3, 4, 2)]
    queue.acknowledge(3, 4, RELEASE)
    queue.wait_for_lag(0)
    assert sorted(wait_for_letters(queue.connection, f"dlq.{name}", 1, 3), key=repr) == [
        queue.letter(1, 1, REJECTED, is_copy),
        queue.letter(3, 2, EXHAUSTED, is_copy),
        queue.letter(4, 2, EXHAUSTED, is_copy),
    ]


def test_a_missing_topic_is_created(port):
    queue = Queue(port, "created")
    queue.fetch()
    queue.acknowledge(0, 4, REJECT)
    assert wait_for_letters(queue.connection, "dlq.created", 0, 5) == [queue.letter(i, 1, REJECTED) for i in range(5)]
    configs = describe_configs(queue.connection, TOPIC, "dlq.created")
    own = {entry["name"]: entry["value"] for entry in configs if entry["config_source"] == 1}
    assert own == {ENABLE: "true", "message.timestamp.type": "CreateTime"}


def test_records_are_archived_without_letters_if_the_topic_is_not_enabled(port):
    queue = Queue(port, "disabled")
    create_topic(queue.connection, "dlq.disabled")
    poll(lambda: describe_configs(queue.connection, TOPIC, "dlq.disabled"), "the dead-letter topic")
    queue.fetch()
    queue.acknowledge(0, 4, REJECT)
    queue.wait_for_lag(0)
    wanted = [{"name": "dlq.disabled", "partitions": [{"partition_index": 0, "timestamp": -1}]}]
    end = queue.connection.call("ListOffsets", 4, replica_id=-1, topics=wanted)["topics"][0]["partitions"][0]
    assert end["offset"] == 0


def test_a_leader_finishes_the_dead_letters_of_its_predecessor(port):
    queue = Queue(port, "resumed")
    batches = [
        {"first_offset": offset, "last_offset": offset, "delivery_state": ARCHIVING, "delivery_count": offset + 1}
        for offset in range(2)
    ]
    create_topic(queue.connection, "dlq.resumed", {ENABLE: "true"})
    poll(lambda: describe_configs(queue.connection, TOPIC, "dlq.resumed"), "the dead-letter topic")

    def call_share_coordinator(api, **fields):
        topics = [{"topic_id": queue.topic_id, "partitions": [{"partition": 1, "leader_epoch": 0, **fields}]}]
        result = queue.connection.call(api, 0, group_id="resumed", topics=topics)["results"][0]["partitions"][0]
        assert result["error_code"] == 0, result
        return result

    epoch = call_share_coordinator("ReadShareGroupStateSummary")["state_epoch"]
    call_share_coordinator("WriteShareGroupState", state_epoch=epoch, start_offset=0, state_batches=batches)
    assert queue.fetch() == [(2, 4, 1)]
    queue.wait_for_lag(3)
    letters = sorted(wait_for_letters(queue.connection, "dlq.resumed", 0, 2), key=repr)
    assert letters == [queue.letter(0, 1, REJECTED), queue.letter(1, 2, EXHAUSTED)]


def test_a_cluster_creates_the_topic_and_writes_to_another_leader():
    settings = {**AUTO_CREATE, "offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1}
    with Cluster(binary=harness.binary(), timeout=120, settings=settings) as cluster:
        ports = {node: int(address.rpartition(":")[2]) for node, address in cluster.addresses.items()}
        connection = Connection(ports[1])
        updates = [{"feature": "share.version", "max_version_level": 2, "upgrade_type": 1}]
        response = connection.call("UpdateFeatures", 2, timeout_ms=60_000, feature_updates=updates)
        assert response["error_code"] == 0, response
        create_topic(connection, "dlq.remote", {ENABLE: "true"}, replicas=[[2, 3]])

        remote, created = Queue(ports[1], "remote"), Queue(ports[1], "created")
        for queue in (remote, created):
            queue.fetch()
            queue.acknowledge(0, 4, ACCEPT, ACCEPT, ACCEPT, ACCEPT, REJECT)
            queue.wait_for_lag(0)
            topic = connection.call("Metadata", 9, topics=[{"name": f"dlq.{queue.name}"}])["topics"][0]
            leader = Connection(ports[topic["partitions"][0]["leader_id"]])
            assert wait_for_letters(leader, f"dlq.{queue.name}", 0, 1)[0] == queue.letter(4, 1, REJECTED)
