"""Quotas of users and client ids with the real binary, and compared with Apache Kafka.

The everyday cases hold on a machine of any speed. They look at a client's first request, whose pause does not depend
on the time, or they use windows and rates under which nothing is forgotten or refilled for hours.
"""

import contextlib
import math
import time

import harness
import pytest
import wire
from harness import wait_until
from schema_wire import decode_response
from sequences.connection import Connection

LONG_WINDOWS = {"quota.window.size.seconds": "1000"}
THROTTLING_QUOTA_EXCEEDED = 89
ADMIN = "admin"


def entity(**parts):
    return [{"entity_type": kind.replace("_", "-"), "entity_name": name} for kind, name in parts.items()]


def change(parts, **values):
    """An entry of AlterClientQuotas. None removes a key."""
    ops = [{"key": key, "value": value or 0.0, "remove": value is None} for key, value in values.items()]
    return {"entity": parts, "ops": ops}


def produce_request(topic, size, acks=1):
    records = wire.batch([(None, b"x" * size)], base_timestamp=int(time.time() * 1000))
    return {**wire.produce_request(topic, 0, records, acks), "timeout_ms": 60_000}


def fetch_request(topic, offset=0, **fields):
    return {**wire.fetch_request(topic, 0, offset, min_bytes=0), **fields}


def records_in(response):
    return sum(1 for topic in response["responses"] for p in topic["partitions"] for _ in wire.batches(p["records"]))


class Server:
    """Sends each request on a new connection, because a throttled one is muted."""

    def __init__(self, port, settle_seconds=0):
        self.port = port
        self.settle_seconds = settle_seconds

    def connect(self):
        return contextlib.closing(Connection(self.port))

    def call(self, client, api, version, request):
        with self.connect() as connection:
            connection.send(api, version, request, client=client)
            return connection.receive()

    def alter(self, *entries, **fields):
        response = self.call(ADMIN, "AlterClientQuotas", 1, {"entries": list(entries), **fields})
        time.sleep(self.settle_seconds)  # Kafka's brokers apply a change after its controller has responded.
        return response

    def set_quota(self, parts, **values):
        assert self.alter(change(parts, **values))["entries"][0]["error_code"] == 0

    def describe(self, *components, strict=False):
        keys = ("entity_type", "match_type", "match")
        components = [dict(zip(keys, component, strict=True)) for component in components]
        return self.call(ADMIN, "DescribeClientQuotas", 1, {"components": components, "strict": strict})

    def create(self, client, version, validate_only=False, **partitions):
        topics = [{"name": name, "num_partitions": n, "replication_factor": 1} for name, n in partitions.items()]
        return self.call(client, "CreateTopics", version, {"topics": topics, "validate_only": validate_only})

    def add_topic(self, name, *sizes):
        with wire.Connection(self.port) as connection:
            wire.create_topic(connection, name)
            wait_until(lambda: wire.is_served(connection, name, 0), f"a leader for {name}")
        for size in sizes:
            self.produce(ADMIN, name, size)

    def produce(self, client, topic, size):
        """Returns the throttle time."""
        response = self.call(client, "Produce", 9, produce_request(topic, size))
        assert response["responses"][0]["partition_responses"][0]["error_code"] == 0
        return response["throttle_time_ms"]

    def end_offset(self, topic):
        response = self.call(ADMIN, "Fetch", 12, fetch_request(topic, replica_id=-2))
        return response["responses"][0]["partitions"][0]["high_watermark"]

    def topics(self, client=ADMIN, names=None):
        asked = None if names is None else [{"name": name} for name in names]
        response = self.call(client, "Metadata", 9, {"topics": asked, "allow_auto_topic_creation": True})
        return {topic["name"]: topic["error_code"] for topic in response["topics"]}


def test_a_produce_over_quota_is_stored_and_mutes_its_connection(start_broker):
    server = Server(start_broker().port)
    server.add_topic("t")
    server.set_quota(entity(client_id=None), producer_byte_rate=1000)
    assert server.produce("within", "t", 9000) == 0

    # At 1,000 bytes per second, each byte beyond the first 10,000 costs a millisecond.
    request = wire.encode_request("Produce", 8, produce_request("t", 10_200), client="over")
    with wire.Connection(server.port) as connection:
        sent = time.monotonic()
        connection.send_raw(request + wire.encode_request("ApiVersions", 0, {}, client="over"))
        pause = decode_response("Produce", 8, connection.receive_frame())["throttle_time_ms"]
        assert pause == len(request) - 4 - 10_000
        connection.receive_frame()
        assert time.monotonic() - sent >= pause / 1000
    assert server.end_offset("t") == 2


def test_requests_sent_behind_a_throttled_produce_wait(start_broker):
    server = Server(start_broker(settings=LONG_WINDOWS).port)
    server.set_quota(entity(client_id=None), producer_byte_rate=1)
    for acks in (0, 1, -1):
        topic = f"acks{acks}"
        server.add_topic(topic)
        # The requests arrive in one segment, so the broker could write them together.
        requests = [
            wire.encode_request("Produce", 8, produce_request(topic, size, acks), client=topic)
            for size in (100, 15_000, 100)
        ]
        with wire.Connection(server.port) as connection:
            connection.send_raw(b"".join(requests))
            wait_until(lambda topic=topic: server.end_offset(topic) >= 2, "the throttled request")
            assert server.end_offset(topic) == 2
            # Another connection of the client is served, and shares the count.
            assert server.produce(topic, topic, 1) > 0
            assert server.end_offset(topic) == 3


def test_a_throttled_fetch_is_empty_and_keeps_its_session(start_broker):
    server = Server(start_broker(settings=LONG_WINDOWS).port)
    server.add_topic("t", 6000, 6000)
    server.set_quota(entity(client_id="reader"), consumer_byte_rate=1)

    # The window allows 10,000 bytes, so only one of the two batches is sent.
    first = server.call("reader", "Fetch", 12, fetch_request("t", session_epoch=0))
    assert (first["throttle_time_ms"], records_in(first)) == (0, 1)
    session = first["session_id"]
    second = server.call("reader", "Fetch", 12, fetch_request("t", 1, session_id=session, session_epoch=1))
    assert second["throttle_time_ms"] > 0
    assert (second["error_code"], second["session_id"], second["responses"]) == (0, session, [])

    server.set_quota(entity(client_id="reader"), consumer_byte_rate=None)
    third = server.call("reader", "Fetch", 12, {"session_id": session, "session_epoch": 2})
    assert (third["throttle_time_ms"], records_in(third)) == (0, 1)


def test_request_time_is_throttled_for_at_most_one_window(start_broker):
    server = Server(start_broker().port)
    server.set_quota(entity(client_id="busy"), request_percentage=1e-12)
    assert server.call("busy", "Metadata", 9, {"topics": None})["throttle_time_ms"] == 1000
    assert server.call("other", "Metadata", 9, {"topics": None})["throttle_time_ms"] == 0


def test_a_client_in_debt_cannot_create_or_delete_topics(start_broker):
    server = Server(start_broker().port)
    server.set_quota(entity(client_id="app"), controller_mutation_rate=1e-4)
    assert [topic["error_code"] for topic in server.create("app", 7, a=2)["topics"]] == [0]
    rejected = server.create("app", 7, b=1)
    assert rejected["topics"][0]["error_code"] == THROTTLING_QUOTA_EXCEEDED
    assert rejected["throttle_time_ms"] > 0
    deletion = server.call("app", "DeleteTopics", 5, {"topic_names": ["a"], "timeout_ms": 60_000})
    assert deletion["responses"][0]["error_code"] == THROTTLING_QUOTA_EXCEEDED

    server.topics("app", ["automatic"])
    # The controller decides in order, so it has dealt with the automatic creation when this returns.
    old_version = server.create("app", 5, c=1)
    assert old_version["topics"][0]["error_code"] == 0
    assert old_version["throttle_time_ms"] > 0
    assert server.topics().keys() == {"a", "c"}


def test_quotas_set_with_kafka_configs_survive_a_restart(start_broker, cordwood):
    broker = start_broker()

    def configs(*arguments):
        return cordwood("kafka-configs", "--bootstrap-server", broker.address(), *arguments).stdout

    configs("--user", "ANONYMOUS", "--alter", "--add-config", "producer_byte_rate=100")
    configs("--client-defaults", "--alter", "--add-config", "request_percentage=250.5")
    configs("--ip", "127.0.0.1", "--alter", "--add-config", "connection_creation_rate=10000")
    broker.stop()
    broker = start_broker()
    server = Server(broker.port)
    server.add_topic("t")
    assert server.produce("any", "t", 2000) > 0
    assert "'ANONYMOUS' are producer_byte_rate=100.0" in configs("--entity-type", "users", "--describe")
    assert "default client-id are request_percentage=250.5" in configs("--entity-type", "clients", "--describe")
    assert "'127.0.0.1' are connection_creation_rate=10000.0" in configs("--entity-type", "ips", "--describe")


def unordered(value):
    """Sorts all lists, whose order comes from Kafka's hash maps."""
    if isinstance(value, list):
        return sorted(map(unordered, value), key=repr)
    return {key: unordered(item) for key, item in value.items()} if isinstance(value, dict) else value


def observe_administration(server):
    user, ip = entity(user="u"), entity(ip="10.0.0.1")
    alterations = {
        "valid": [
            change(user, producer_byte_rate=10, request_percentage=0.5),
            change(entity(user=None, client_id="c"), consumer_byte_rate=2.0**63),
            change(entity(user="u", client_id=None), controller_mutation_rate=1e300),
            change(entity(client_id="<default>"), producer_byte_rate=1 + 1e-7),
            change(ip, connection_creation_rate=2**31 - 1),
            change(entity(ip="localhost"), connection_creation_rate=10_000),
            change(entity(ip="[::2]"), connection_creation_rate=5),
            change(entity(ip=None), connection_creation_rate=10_000),
        ],
        "nothing": [],
        "no operations": [change(entity(user="idle"))],
        "empty entity": [change([], producer_byte_rate=1)],
        "empty name": [change(entity(user="", client_id=""), producer_byte_rate=1)],
        "unknown type": [change(entity(group="g", user=""), producer_byte_rate=1)],
        "type twice": [change(entity(user="first") + entity(user="last"), producer_byte_rate=1)],
        "ip and user": [change(ip + user, connection_creation_rate=1)],
        "malformed ip": [change(entity(ip="1:2:3"), connection_creation_rate=1)],
        "key of an ip": [change(user, connection_creation_rate=1), change(ip, producer_byte_rate=1)],
        "unknown key removed": [change(user, unknown=None)],
        "several errors": [change(user, producer_byte_rate=-1, consumer_byte_rate=0.5, x=1, request_percentage=2)],
        "key twice": [{"entity": entity(user=None, client_id="d"), "ops": [{"key": "request_percentage"}] * 2}],
        "entity twice": [change(entity(user="w"), producer_byte_rate=rate) for rate in (1, 2)],
        "too many": [change(entity(user=f"u{i}"), producer_byte_rate=1, consumer_byte_rate=1) for i in range(5001)],
        "removal": [change(user, request_percentage=None, consumer_byte_rate=None)],
    }
    for value in (0, -1, 1.5, 2.0**31, 1e19, math.inf, math.nan):
        alterations[f"value {value}"] = [
            change(entity(user="v"), producer_byte_rate=value),
            change(entity(client_id="v"), request_percentage=value),
            change(entity(ip="10.0.0.2"), connection_creation_rate=value),
        ]
    seen = {name: server.alter(*entries) for name, entries in alterations.items()}
    seen["validate only"] = server.alter(change(entity(user="dry"), producer_byte_rate=1), validate_only=True)
    filters = [
        [],
        [("user", 0, "u")],
        [("user", 1, None)],
        [("user", 2, None), ("client-id", 1, None)],
        [("ip", 2, None)],
        [("client-id", 0, "absent")],
        [("", 0, "x")],
        [("group", 0, "x")],
        [("user", 0, None)],
        [("user", 1, "x")],
        [("user", 2, "x")],
        [("user", 7, None)],
        [("user", 2, None), ("user", 0, "u")],
        [("ip", 2, None), ("user", 2, None)],
    ]
    for components in filters:
        for strict in (False, True):
            seen[f"describe {components} {strict}"] = server.describe(*components, strict=strict)
    return unordered(seen)


def observe_byte_rates(server):
    server.add_topic("in")
    server.add_topic("out", 30_000)
    seen = {}
    server.set_quota(entity(client_id=None), producer_byte_rate=10_000, consumer_byte_rate=1000)
    for size in (90_000, 130_000, 200_000, 900_000):
        seen[f"produce {size}"] = server.produce(f"p{size}", "in", size)
    seen["empty client id"] = server.produce("", "in", 200_000)
    for version in (4, 11, 12):
        request = fetch_request("out", session_epoch=0)
        seen[f"fetch v{version}"] = server.call(f"f{version}", "Fetch", version, request)
    follower = server.call("follower", "Fetch", 12, fetch_request("out", replica_id=7))
    seen["follower"] = follower["throttle_time_ms"]

    # Each entity takes precedence over those before it, and has a new name or a new kind of sensor.
    anonymous = "ANONYMOUS"
    entities = [
        entity(client_id="c0"),
        entity(user=None),
        entity(user=None, client_id=None),
        entity(user=None, client_id="c3"),
        entity(user=anonymous, client_id=None),
        entity(user=anonymous, client_id="c5"),
    ]
    for index, parts in enumerate(entities):
        server.set_quota(parts, producer_byte_rate=100 * (index + 1))
        seen[f"precedence {parts}"] = server.produce(f"c{index}", "in", 20_000)
    for parts in [*entities, entity(client_id=None)]:
        server.set_quota(parts, producer_byte_rate=None, consumer_byte_rate=None)
    seen["removed"] = server.produce("c5", "in", 20_000)

    server.set_quota(entity(client_id="busy"), request_percentage=1e-12)
    seen["request time"] = server.call("busy", "Metadata", 9, {"topics": []})["throttle_time_ms"]
    seen["request time of a produce"] = server.produce("busy", "in", 1)
    seen["request time of a fetch"] = server.call("busy", "Fetch", 12, fetch_request("out"))
    seen["request time of a follower"] = server.call("busy", "Fetch", 12, fetch_request("out", replica_id=7))[
        "throttle_time_ms"
    ]
    seen["markers"] = is_muted_by(server, "busy", "WriteTxnMarkers", 1, {})
    seen["acks=0"] = is_muted_by(server, "busy", "Produce", 9, produce_request("in", 1, acks=0))
    seen["ApiVersions"] = is_muted_by(server, "busy", "ApiVersions", 0, {})
    return seen


def is_muted_by(server, client, api, version, request):
    """Whether the request delays the next one by a second. The fastest of three attempts counts."""
    delays = []
    for _ in range(3):
        with server.connect() as connection:
            sent = time.monotonic()
            connection.send(api, version, request, client=client)
            if request.get("acks") != 0:
                connection.receive()
            connection.call("ApiVersions", 0)
            delays.append(time.monotonic() - sent)
    return min(delays) > 0.9


def observe_mutations(server):
    def outcome(response):
        """A token takes 1,000 seconds, so the pause in tokens does not depend on the speed of the test."""
        (entries,) = (value for value in response.values() if isinstance(value, list))
        created = ("topic_id", "configs")
        entries = [{k: v for k, v in e.items() if e["error_code"] or k not in created} for e in entries]
        return round(response["throttle_time_ms"] / 1e6), unordered([{**e, "topic_id": None} for e in entries])

    def grow(client, version, topic, count):
        request = {"topics": [{"name": topic, "count": count, "assignments": None}], "timeout_ms": 60_000}
        return server.call(client, "CreatePartitions", version, request)

    def delete(client, version, *topics):
        return server.call(client, "DeleteTopics", version, {"topic_names": list(topics), "timeout_ms": 60_000})

    for client in ("strict", "permissive", "dry"):
        server.set_quota(entity(client_id=client), controller_mutation_rate=0.001)
    steps = {
        "into debt": lambda: server.create("strict", 7, a=3),
        "in debt": lambda: server.create("strict", 6, b=1, a=1, bad=0),
        "growth in debt": lambda: grow("strict", 3, "a", 5),
        "invalid growth in debt": lambda: grow("strict", 3, "a", 1),
        "deletion in debt": lambda: delete("strict", 5, "a", "absent"),
        "two in one request": lambda: server.create("permissive", 7, c=2, d=2),
        "old creation": lambda: server.create("permissive", 5, e=2),
        "old growth": lambda: grow("permissive", 2, "e", 5),
        "old deletion": lambda: delete("permissive", 4, "e"),
        "validation": lambda: server.create("dry", 7, validate_only=True, f=4),
        "after validation": lambda: server.create("dry", 7, g=1),
    }
    seen = {name: outcome(step()) for name, step in steps.items()}
    seen["automatic"] = server.topics("strict", ["rejected"])
    server.topics(ADMIN, ["created"])
    wait_until(lambda: "created" in server.topics(), "the automatic creation")
    seen["topics"] = sorted(server.topics())
    return seen


@pytest.mark.long
def test_responses_and_throttle_times_are_those_of_kafka(start_broker, tmp_path):
    def observe(server):
        return {**observe_byte_rates(server), **observe_mutations(server), **observe_administration(server)}

    ours = observe(Server(start_broker().port))
    with harness.Kafka(str(tmp_path), [str(tmp_path / "kafka")]).format().start() as kafka:
        kafkas = observe(Server(kafka.port, settle_seconds=0.3))
    differences = [f"{name}:\n  {ours[name]}\n  {kafkas[name]}"[:2000] for name in ours if ours[name] != kafkas[name]]
    assert not differences, "\n".join(differences)
