"""The broker stays within its memory budget and its connection limits, and recovers when the load ends."""

import re

import harness
import pytest
import wire
from overload import (
    BUDGET,
    INSPECTOR,
    MIB,
    UnfinishedRequest,
    describe_broker_request,
    memory_used,
    own_memory,
    stalled_reader,
    wide_fetch,
)
from schema_wire import encode_request, error_codes

pytestmark = pytest.mark.usefixtures("release_binary")
INVALID_REQUEST = 42


@pytest.fixture
def address_space(monkeypatch):
    """address_space(bytes) limits the brokers that are started afterwards."""
    command = harness.Cordwood.command
    return lambda size: monkeypatch.setattr(
        harness.Cordwood, "command", lambda s: ["prlimit", f"--as={size}", *command(s)]
    )


def assert_serves(broker, topic):
    """The request is too large to be admitted without the budget."""
    with wire.Connection(broker.port) as connection:
        assert wire.produce(connection, topic, 0, wire.batch([(b"k", bytes(200_000))]))[0] == 0
        assert wire.fetch(connection, topic, 0, 0)[2]


def wait_until_released(broker):
    def is_released():
        used = memory_used(broker)
        return used["requests"] == used["responses"] == used["large_work"] == 0

    harness.wait_until(is_released, "the release of all memory", watch=[broker])


def create_topic(broker, name, partitions=1, configs=None):
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, name, partitions, configs)


def test_unfinished_large_requests_fit_into_a_limited_address_space(start_broker, address_space):
    address_space(512 * MIB)
    broker = start_broker(settings=INSPECTOR)
    assert "the memory budget is 256 MiB (half of the address space limit)" in broker.output()
    create_topic(broker, "t")
    clients = [UnfinishedRequest(broker.port, 60 * MIB) for _ in range(8)]

    def second_has_arrived():
        for client in clients:
            client.push()
        assert own_memory(broker) < 128 * MIB
        return sum(client.missing == 0 for client in clients) >= 2

    harness.wait_until(second_has_arrived, "the closing of a stalled request", watch=[broker], interval=0.001)
    assert "stalled while other connections were waiting for memory" in broker.output()
    assert_serves(broker, "t")
    for client in clients:
        client.close()
    wait_until_released(broker)


def test_queued_max_request_bytes_bounds_unfinished_requests(start_broker):
    sizes = {"queued.max.request.bytes": 16 * MIB, "socket.request.max.bytes": 8 * MIB}
    broker = start_broker(settings={**INSPECTOR, **sizes})
    clients = [UnfinishedRequest(broker.port, size) for size in [8 * MIB] * 8 + [MIB] * 30]

    def is_full():
        for client in clients:
            client.push()
        used = memory_used(broker)
        assert used["requests"] + used["large_work"] <= 17 * MIB
        return used["requests"] + used["large_work"] >= 14 * MIB

    harness.wait_until(is_full, "a full budget", watch=[broker])
    for client in clients:
        client.close()
    wait_until_released(broker)


def test_unread_responses_stay_within_the_budget(start_broker):
    broker = start_broker(settings={**INSPECTOR, BUDGET: 64 * MIB})
    create_topic(broker, "t")
    # With different sizes, some responses are mostly unsent, whatever the size of the socket buffer.
    readers = [stalled_reader(broker.port, describe_broker_request(size), times=20) for size in range(40, 64, 2)]

    def has_closed_one():
        assert own_memory(broker) < 64 * MIB
        return re.search("response of .* stalled|unread responses have used up", broker.output())

    harness.wait_until(has_closed_one, "the closing of a stalled reader", watch=[broker])
    for reader in readers:
        reader.close()
    assert_serves(broker, "t")
    wait_until_released(broker)


def test_wide_fetches_that_cannot_wait_are_paused_instead(start_broker):
    broker = start_broker(settings={BUDGET: 32 * MIB})
    create_topic(broker, "t", 300)
    connections = [wire.Connection(broker.port) for _ in range(20)]
    for connection in connections:
        connection.send("Fetch", 4, wide_fetch("t", 300, max_wait_ms=600_000))
    # Three such fetches fit into a quarter of the memory for sessions.
    harness.wait_until(lambda: sum(c.has_response() for c in connections) == 17, "early responses", watch=[broker])
    waiting = [connection for connection in connections if not connection.has_response()]
    for connection in set(connections) - set(waiting):
        response = connection.receive()
        assert not error_codes(response)
        assert response["throttle_time_ms"] == 100
    assert_serves(broker, "t")
    for connection in waiting:
        assert connection.receive()["responses"][0]["partitions"][0]["records"]
    for connection in connections:
        connection.close()


def test_fetch_sessions_get_only_their_share(start_broker):
    broker = start_broker(settings={BUDGET: 32 * MIB})
    with wire.Connection(broker.port) as connection:
        request = wide_fetch("t", 1000, session_epoch=0)
        has_session = [connection.call("Fetch", 7, request)["session_id"] != 0 for _ in range(5)]
    assert has_session == [True] * 3 + [False] * 2


def test_a_small_budget_lowers_the_request_limits_and_says_so(start_broker):
    broker = start_broker(settings={BUDGET: 128 * MIB})
    with wire.Connection(broker.port) as connection:
        assert error_codes(connection.call("Fetch", 7, wide_fetch("t", 7812))) == {INVALID_REQUEST}
        assert re.search("more than 7812 entries.*raise the broker's cordwood.max.memory.bytes", broker.output())
        assert connection.is_closed(after=(50 * MIB).to_bytes(4, "big"))
    assert re.search("WARN .*the memory budget allows requests of 34603008 bytes", broker.output())


def test_a_budget_in_the_wrong_unit_stops_the_start(start_broker):
    with pytest.raises(harness.TestFailure, match="cordwood.max.memory.bytes is 256, but it counts bytes"):
        start_broker(settings={BUDGET: 256})


def test_connections_beyond_the_budget_wait_for_a_slot(start_broker, cordwood):
    broker = start_broker(settings={BUDGET: 32 * MIB})
    assert "which allows 256 connections" in broker.output()
    connections = []
    for _ in range(256):
        connections.append(wire.Connection(broker.port))
        # With an unfinished request, a connection is never idle enough to lose its slot.
        connections[-1].socket.sendall(b"\0")
    connections.append(wire.Connection(broker.port))
    connections[256].send("ApiVersions", 0, {})
    harness.wait_until(lambda: "the memory budget allows only 256" in broker.output(), "the message", watch=[broker])
    assert not connections[256].has_response()
    assert "slots are in use" in cordwood("health", "--port", broker.port, "--timeout-ms", 60_000).stdout
    connections[0].close()
    assert connections[256].receive()["api_keys"]
    for connection in connections:
        connection.close()


def test_a_closed_connection_gives_up_its_slot_while_its_fetch_waits(start_broker):
    broker = start_broker(settings={"max.connections": 5, "connections.max.idle.ms": 1000})
    create_topic(broker, "t")
    for _ in range(5):
        with wire.Connection(broker.port) as connection:
            connection.send_raw(encode_request("Fetch", 4, wire.fetch_request("t", 0, 0, max_wait=3_600_000)))
    with wire.Connection(broker.port) as connection:
        assert connection.call("ApiVersions", 0)["api_keys"]


def test_lowering_max_connections_closes_the_least_recently_used(start_broker):
    broker = start_broker(settings={"num.network.threads": 2})
    connections = [wire.Connection(broker.port) for _ in range(8)]
    kept, closed = connections[0:6:2], connections[1:6:2] + connections[6:]
    for connection in closed + kept:
        connection.call("ApiVersions", 0)
    assert wire.alter_configs(kept[0], wire.BROKER, "1", {"max.connections": 3})[0] == 0
    assert all(connection.is_closed() for connection in closed)
    assert all(connection.call("ApiVersions", 0)["api_keys"] for connection in kept)
    for connection in connections:
        connection.close()
