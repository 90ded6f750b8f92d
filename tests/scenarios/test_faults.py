"""Fault injection, with real sockets and real clients. src/broker/pipeline/faults has the tests for each API."""

import contextlib
import secrets
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import harness
import log_client
import pytest
import wire
from applications import LIBRDKAFKA_SETTINGS
from client_driver import Driver
from confluent_kafka import KafkaError, KafkaException, Producer
from confluent_kafka.admin import AdminClient, NewTopic
from harness import wait_until
from sasl_client import SaslConnection

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
from cordwood import Broker, Cluster

SETTINGS = {"cordwood.inspector.listener": "", "num.network.threads": 2}
HOUR = 3600
NETWORK_EXCEPTION = 13  # No handler returns it.
NOT_COORDINATOR = 16
JAVA = "java-4.4.0"


def start(kind=Broker, topics=("t",), settings=None):
    return kind(topics, faults=True, binary=harness.binary(), timeout=120, settings={**SETTINGS, **(settings or {})})


def produce_request(value, acks=-1):
    return wire.produce_request("t", 0, wire.batch([(None, value)]), acks)


def values_of(broker):
    with log_client.Client(broker) as client:
        return client.values("t")


@pytest.fixture
def node():
    with start() as broker:
        yield broker


@pytest.mark.parametrize(("action", "written"), [("disconnect", [b"first"]), ("drop_response", [b"first", b"second"])])
def test_a_closed_connection_gets_earlier_responses_and_applies_no_later_request(node, action, written):
    node.delay(0, api="Produce")  # Lets the first request pass.
    fault = getattr(node, action)(api="Produce")
    with wire.Connection(node.port) as connection:
        connection.send("Produce", 7, *map(produce_request, [b"first", b"second", b"third"]))
        assert wire.produce_result(connection.receive()) == (0, 0)
        with pytest.raises(wire.Closed):
            connection.receive()
    assert fault.hits == 1
    assert values_of(node) == written


def test_a_delay_holds_its_connection_until_the_rule_is_removed(node):
    fault = node.delay(HOUR, api="Produce")
    with wire.Connection(node.port) as connection, wire.Connection(node.port) as other:
        connection.send("Produce", 7, produce_request(b"held"), produce_request(b"pipelined"))
        wait_until(lambda: fault.hits == 1, "the request to be held")
        assert wire.produce_result(other.call("Produce", 7, produce_request(b"other"))) == (0, 0)
        assert not connection.has_response()
        fault.remove()
        assert [wire.produce_result(connection.receive()) for _ in range(2)] == [(0, 1), (0, 2)]
    assert values_of(node) == [b"other", b"held", b"pipelined"]


def test_a_delayed_request_outlives_its_client_but_does_not_hold_up_a_stop(node):
    abandoned, at_stop = node.delay(HOUR, api="Produce"), node.delay(HOUR, api="Produce")
    with wire.Connection(node.port) as connection:
        connection.send("Produce", 7, produce_request(b"abandoned"))
        wait_until(lambda: abandoned.hits == 1, "the request to be held")
    abandoned.remove()
    wait_until(lambda: values_of(node) == [b"abandoned"], "the request to be applied")
    with wire.Connection(node.port) as connection:
        connection.send("Produce", 7, produce_request(b"discarded"))
        wait_until(lambda: at_stop.hits == 1, "the request to be held")
        node.stop()
        assert connection.is_closed()


def test_concurrent_connections_share_the_count(node):
    fault = node.return_error("NETWORK_EXCEPTION", api="Produce", count=3)

    def produce(_):
        with wire.Connection(node.port) as connection:
            return [error for error, _ in wire.produce_many(connection, [produce_request(b"value")] * 5)]

    with ThreadPoolExecutor(8) as pool:
        errors = [error for some in pool.map(produce, range(8)) for error in some]
    assert (errors.count(NETWORK_EXCEPTION), errors.count(0), fault.hits) == (3, 37, 3)
    assert len(values_of(node)) == 37
    assert "Fault rule 1, hit 3: error NETWORK_EXCEPTION for a Produce request" in node.log


def test_a_producer_goes_on_although_its_failed_first_batch_never_comes_again(node):
    def send(sequence):
        batch = wire.batch([(None, b"value")], producer_id=7, producer_epoch=0, base_sequence=sequence)
        return wire.produce(connection, "t", 0, batch)[0]

    node.return_error("NETWORK_EXCEPTION", api="Produce")
    with wire.Connection(node.port) as connection:
        assert [send(0), send(1), send(2)] == [NETWORK_EXCEPTION] * 3
        # Another leader has taken the retries of the first two.
        assert [send(2), send(3), send(4)] == [0, 0, 0]


def test_a_throttled_fetch_gets_its_error(node):
    quota = {
        "entity": [{"entity_type": "client-id", "entity_name": "slow"}],
        "ops": [{"key": "consumer_byte_rate", "value": 1.0}],
    }
    with wire.Connection(node.port, client="slow") as connection:
        assert wire.error_codes(connection.call("AlterClientQuotas", 0, entries=[quota])) == set()
        node.return_error("NETWORK_EXCEPTION", api="Fetch")
        response = connection.call("Fetch", 11, **wire.fetch_request("t", 0, 0))
    assert response["throttle_time_ms"] > 0
    assert wire.error_codes(response) == {NETWORK_EXCEPTION}


def test_an_error_of_the_group_is_not_reported_for_a_partition(node):
    node.return_error("NOT_COORDINATOR", topic="t", count=3)
    fetched = {"group_id": "g", "topics": [{"name": "t", "partition_indexes": [0]}]}
    deleted = {"group_id": "g", "topics": [{"name": "t", "partitions": [{"partition_index": 0}]}]}
    with wire.Connection(node.port) as connection:
        results = [
            connection.call("OffsetFetch", 7, fetched),
            wire.only(connection.call("OffsetFetch", 9, groups=[fetched]), "groups"),
            connection.call("OffsetDelete", 0, deleted),
        ]
    assert [(result["error_code"], result["topics"]) for result in results] == [(NOT_COORDINATOR, [])] * 3


def test_a_login_uses_up_no_rule():
    password = secrets.token_hex(8)
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    settings = {
        "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": f'{module} required user_app="{password}";',
    }
    with start(settings=settings) as broker, SaslConnection(broker.port) as connection:
        fault = broker.disconnect()
        connection.call("ApiVersions", 0)
        assert connection.log_in("PLAIN", "app", password)["error_code"] == 0
        connection.call("ApiVersions", 0)
        assert fault.hits == 0
        with pytest.raises(wire.Closed):
            connection.is_usable()


def test_share_requests_match_their_session_by_topic_name():
    def failed(response, field="error_code"):
        assert response["error_code"] == 0
        partitions = [partition for topic in response["responses"] for partition in topic["partitions"]]
        return [each["partition_index"] for each in partitions if each[field] == NETWORK_EXCEPTION]

    with start(topics={"t": 2}) as broker, wire.Connection(broker.port) as connection:
        topic_id = wire.only(connection.call("Metadata", 12, topics=[{"name": "t"}]), "topics")["topic_id"]
        updates = [{"feature": "share.version", "max_version_level": 1}]
        assert connection.call("UpdateFeatures", 2, feature_updates=updates)["error_code"] == 0
        member = {"group_id": "g", "member_id": "m"}
        limits = {"max_records": 10, "batch_size": 10}

        def fetch(epoch, topics=()):
            return connection.call("ShareFetch", 1, **member, **limits, share_session_epoch=epoch, topics=list(topics))

        batches = [{"first_offset": 0, "last_offset": 0, "acknowledge_types": [1]}]
        both = [{"topic_id": topic_id, "partitions": [{"partition_index": index} for index in (0, 1)]}]
        partitions = [{"partition_index": index, "acknowledgement_batches": batches} for index in (0, 1)]
        acknowledged = [{"topic_id": topic_id, "partitions": partitions}]

        assert failed(fetch(0, both)) == []
        fault = broker.return_error("NETWORK_EXCEPTION", topic="t", partition=1, count=3)
        assert failed(fetch(1)) == [1]
        assert failed(fetch(2, acknowledged), "acknowledge_error_code") == [1]
        assert failed(connection.call("ShareAcknowledge", 1, **member, share_session_epoch=3, topics=acknowledged)) == [
            1
        ]
        assert failed(fetch(4)) == []
        assert fault.hits == 3


def test_an_admin_client_gets_the_error_for_one_topic_only(node):
    node.return_error("POLICY_VIOLATION", api="CreateTopics", topic="bad")
    admin = AdminClient({"bootstrap.servers": node.bootstrap_servers, **LIBRDKAFKA_SETTINGS})
    results = admin.create_topics([NewTopic("bad", 1), NewTopic("good", 1)])
    results["good"].result()
    with pytest.raises(KafkaException, match="POLICY_VIOLATION.*injected by fault rule 1"):
        results["bad"].result()
    assert admin.list_topics(timeout=60).topics.keys() == {"t", "good"}


@pytest.mark.parametrize("action", ["error", "disconnect", "drop_response"])
def test_an_idempotent_producer_with_many_requests_in_flight_keeps_its_order(node, action):
    settings = {"enable.idempotence": True, "batch.num.messages": 1, "linger.ms": 0}
    producer = Producer({"bootstrap.servers": node.bootstrap_servers, **LIBRDKAFKA_SETTINGS, **settings})
    producer.list_topics("t", timeout=60)
    if action == "error":
        fault = node.return_error("NOT_ENOUGH_REPLICAS", api="Produce")
    else:
        fault = getattr(node, action)(api="Produce")
    values, errors = [b"%d" % number for number in range(20)], []
    for value in values:
        producer.produce("t", value, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(120) == 0
    assert errors == [None] * len(values)
    assert (values_of(node), fault.hits) == (values, 1)


def test_a_producer_reports_an_error_that_it_cannot_retry(node):
    node.return_error("TOPIC_AUTHORIZATION_FAILED", api="Produce", client_id="app")
    errors = []
    producer = Producer({"bootstrap.servers": node.bootstrap_servers, "client.id": "app", **LIBRDKAFKA_SETTINGS})
    producer.list_topics("t", timeout=60)
    producer.produce("t", b"lost", on_delivery=lambda error, _: errors.append(error.code()))
    assert producer.flush(120) == 0
    assert (errors, values_of(node)) == ([KafkaError.TOPIC_AUTHORIZATION_FAILED], [])


@pytest.mark.long
def test_followers_match_only_a_rule_with_their_client_id():
    with start(Cluster) as cluster:
        producer = Producer({"bootstrap.servers": cluster.bootstrap_servers, **LIBRDKAFKA_SETTINGS})
        topic = producer.list_topics("t", timeout=60).topics["t"]
        follower = next(each for each in topic.partitions[0].replicas if each != topic.partitions[0].leader)
        for_clients = cluster.disconnect(api="Fetch")
        for_follower = cluster.return_error("NETWORK_EXCEPTION", api="Fetch", client_id=f"broker-{follower}-fetcher-0")
        producer.produce("t", b"replicated")
        assert producer.flush(120) == 0
        wait_until(lambda: for_follower.hits == 1, "the follower to fetch")
        assert for_clients.hits == 0


@pytest.mark.long
@pytest.mark.parametrize("end", ["stop_broker", "kill_broker"])
def test_a_rule_survives_the_restart_of_a_broker_that_holds_a_request(end):
    with start(Cluster) as cluster:
        port = int(cluster.addresses[2].rpartition(":")[2])
        fault = cluster.delay(HOUR, api="ListGroups", broker_id=2, count=None)
        with wire.Connection(cluster.port) as other:
            other.call("ListGroups", 0)
        with wire.Connection(port) as connection:
            connection.send("ListGroups", 0, {})
            wait_until(lambda: fault.hits == 1, "the request to be held")
            getattr(cluster, end)(2)
            assert connection.is_closed()
        cluster.start_broker(2)
        with wire.Connection(port) as connection:
            connection.send("ListGroups", 0, {})
            wait_until(lambda: fault.hits == 2, "the rule to match after the restart")
            cluster.clear_faults()
            connection.receive()


@pytest.fixture(scope="module")
def classes(tmp_path_factory):
    return tmp_path_factory.mktemp("classes")


@pytest.fixture(
    scope="module",
    params=[
        pytest.param((client, kind), id=f"{client}-{kind.__name__}", marks=marks)
        for client, kind, marks in [
            ("librdkafka", Broker, []),
            ("librdkafka", Cluster, [pytest.mark.long]),
            (JAVA, Broker, [pytest.mark.long]),
            (JAVA, Cluster, [pytest.mark.long]),
        ]
    ],
)
def shared_system(request, tmp_path_factory, classes):
    client, kind = request.param
    log = tmp_path_factory.mktemp(client) / "driver.log"
    topics = ["plain", "idempotent", "transactions", "retried", "reset", "commits"]
    with start(kind, topics) as broker, Driver(client, classes, log, broker.bootstrap_servers) as driver:
        yield broker, driver


@pytest.fixture
def system(shared_system):
    """A broker or a cluster without rules, and a client's driver."""
    shared_system[0].clear_faults()
    return shared_system


@pytest.mark.parametrize(("kind", "written"), [("plain", ["a", "a", "end"]), ("idempotent", ["a", "end"])])
def test_a_dropped_response_makes_only_a_plain_producer_write_a_duplicate(system, kind, written):
    broker, client = system
    client("open", kind, kind)
    fault = broker.drop_response(api="Produce", topic=kind)
    client("send", kind, kind, 0, "a")
    client("send", kind, kind, 0, "end")
    assert fault.hits == 1
    assert client("read", kind, "end") == written


def test_a_retried_error_or_disconnect_writes_no_duplicate(system):
    broker, client = system
    client("open", "retried", "plain")
    faults = [broker.return_error("NOT_LEADER_OR_FOLLOWER", api="Produce"), broker.disconnect(api="Produce")]
    client("send", "retried", "retried", 0, "a")
    client("send", "retried", "retried", 0, "end")
    faults += [
        broker.return_error("NOT_LEADER_OR_FOLLOWER", api=api, topic="retried") for api in ("ListOffsets", "Fetch")
    ]
    assert client("read", "retried", "end") == ["a", "end"]
    assert [fault.hits for fault in faults] == [1, 1, 1, 1]


def test_a_transaction_ends_once_although_the_response_is_dropped(system):
    broker, client = system
    client("init", "transactional", "id")
    for value, end in [("a", "commit"), ("aborted", "abort"), ("end", "commit")]:
        client("begin", "transactional")
        client("send", "transactional", "transactions", 0, value)
        fault = broker.drop_response(api="EndTxn")
        client(end, "transactional")
        assert fault.hits == 1
    assert client("read", "transactions", "end") == ["a", "end"]


@contextlib.contextmanager
def member_of_group(client, topic):
    """Yields a function that waits until the member has received and committed exactly these values."""

    def expect(*values):
        wait_until(lambda: client("received", topic) == list(values), lambda: f"{values}: {client('received', topic)}")

    client("open", topic, "idempotent")
    client("send", topic, topic, 0, "a")
    client("join", topic, topic, "classic", topic)
    expect("a")
    yield expect
    client("leave", topic)


def test_a_consumer_resets_its_offset_after_offset_out_of_range(system):
    broker, client = system
    with member_of_group(client, "reset") as expect:
        fault = broker.return_error("OFFSET_OUT_OF_RANGE", api="Fetch", topic="reset", partition=0)
        expect("a", "a")
        assert fault.hits == 1


def test_a_consumer_finds_its_coordinator_again_after_not_coordinator(system):
    broker, client = system
    with member_of_group(client, "commits") as expect:
        faults = [broker.return_error("NOT_COORDINATOR", api=api) for api in ("OffsetCommit", "Heartbeat")]
        client("send", "commits", "commits", 0, "b")
        expect("a", "b")
        wait_until(lambda: [fault.hits for fault in faults] == [1, 1], "both errors")
        client("send", "commits", "commits", 0, "c")
        expect("a", "b", "c")
