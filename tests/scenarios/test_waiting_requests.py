"""Requests that wait in the broker stay within the memory budget, and do not keep it from others."""

import harness
import wire
from overload import BUDGET, INSPECTOR, MIB, http_get, memory_used, wide_fetch
from schema_wire import encode_request

REBALANCE_IN_PROGRESS = 27


def test_a_waiting_join_does_not_hold_the_memory_for_requests(start_broker):
    broker = start_broker(settings={**INSPECTOR, "group.initial.rebalance.delay.ms": 0})
    with wire.Connection(broker.port) as first, wire.Connection(broker.port) as second:
        wire.find_coordinator(first, "g")
        joins = []

        def has_joined():
            joins.append(wire.join_group(first, "g", session_timeout_ms=600_000))
            return joins[-1]["error_code"] == 0

        harness.wait_until(has_joined, "the first join", watch=[broker])
        member = {"group_id": "g", "generation_id": joins[-1]["generation_id"], "member_id": joins[-1]["member_id"]}
        assert first.call("SyncGroup", 0, **member)["error_code"] == 0
        join = {"group_id": "g", "session_timeout_ms": 600_000, "protocol_type": "consumer"}
        second.send("JoinGroup", 0, {**join, "protocols": [{"name": "range", "metadata": bytes(MIB)}]})

        def is_rebalancing():
            return first.call("Heartbeat", 0, **member)["error_code"] == REBALANCE_IN_PROGRESS

        harness.wait_until(is_rebalancing, "the second join", watch=[broker])
        assert memory_used(broker)["requests"] < MIB
        assert wire.join_group(first, "g", member["member_id"], 600_000)["error_code"] == 0
        assert second.receive()["error_code"] == 0


def test_an_incremental_fetch_waits_only_if_its_partitions_fit(start_broker):
    broker = start_broker(settings={BUDGET: 32 * MIB})
    partitions = 100
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t", partitions)
        # Unread records keep a partition from being idle.
        for partition in range(partitions):
            assert wire.produce(connection, "t", partition, wire.batch([(b"k", b"v")]))[0] == 0
    connections = [wire.Connection(broker.port) for _ in range(13)]
    for connection in connections:
        session = connection.call("Fetch", 7, wide_fetch("t", partitions, session_epoch=0))["session_id"]
        assert session != 0
        wait = {"max_wait_ms": 600_000, "min_bytes": MIB, "max_bytes": MIB}
        connection.send("Fetch", 7, {**wait, "session_id": session, "session_epoch": 1})
    # Eleven such fetches fit into a quarter of the memory for sessions.
    harness.wait_until(lambda: sum(c.has_response() for c in connections) == 2, "early responses", watch=[broker])
    assert [c.receive()["throttle_time_ms"] for c in connections if c.has_response()] == [100, 100]
    for connection in connections:
        connection.close()


def test_a_fetch_that_waits_for_memory_is_counted_once(start_broker):
    broker = start_broker(settings={**INSPECTOR, BUDGET: 32 * MIB, "num.network.threads": 2})
    connections = [wire.Connection(broker.port) for _ in range(4)]
    # Each of these takes all the memory for reading, so the two loops delay each other.
    request = encode_request("Fetch", 4, wide_fetch("t", 1500))
    for connection in connections:
        connection.send_raw(request * 20)
    for connection in connections:
        for _ in range(20):
            connection.receive_frame()
        connection.close()
    assert 'requests_total{request="FetchConsumer"} 80\n' in http_get(broker.inspector_port(), "/metrics")
