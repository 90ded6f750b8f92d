"""A broker with more partitions, stalled readers or clients than it has file descriptors."""

import contextlib
import random
import re
import socket
import subprocess
import urllib.request

import harness
import live_files
import pytest
import wire

LIMIT = 256
COMPLAINTS = ("Too many open files", "run out of file descriptors", "offline", "ERROR")

pytestmark = pytest.mark.usefixtures("release_binary")  # sanitizers need descriptors of their own


@pytest.fixture
def start_limited(start_broker, monkeypatch):
    command = harness.Cordwood.command
    monkeypatch.setattr(harness.Cordwood, "command", lambda self: ["prlimit", f"--nofile={LIMIT}", *command(self)])
    settings = {"cordwood.inspector.listener": "127.0.0.1:0", "num.network.threads": "2"}
    return lambda **more: start_broker(settings=settings | more)


def open_segments(broker):
    return sum("/t-" in target and ".log" in target for target in live_files.open_by(broker.pid))


def assert_ready(broker):
    with urllib.request.urlopen(f"http://127.0.0.1:{broker.inspector_port()}/ready", timeout=120) as response:
        assert response.status == 200


def stop_without_complaints(broker):
    assert broker.stop() == 0
    assert [word for word in COMPLAINTS if word in broker.output()] == []


def fill(connection, partitions, value_bytes):
    """Writes one batch to each partition in a single request, and returns the batches."""
    wire.create_topic(connection, "t", partitions, {"retention.ms": "-1"})
    harness.wait_until(lambda: wire.is_served(connection, "t", partitions - 1), "the topic")
    # A few different values are enough, and checksums are slow in Python.
    values = [wire.batch([(b"key", random.Random(seed).randbytes(value_bytes))]) for seed in range(7)]
    batches = [values[index % len(values)] for index in range(partitions)]
    data = [{"index": index, "records": batch} for index, batch in enumerate(batches)]
    request = wire.produce_request("t", 0, b"") | {"topic_data": [{"name": "t", "partition_data": data}]}
    (topic,) = connection.call("Produce", 7, request)["responses"]
    assert {partition["error_code"] for partition in topic["partition_responses"]} == {0}
    return batches


def fetch_all(partitions):
    positions = [{"partition": index, "fetch_offset": 0, "partition_max_bytes": 1 << 20} for index in range(partitions)]
    return wire.fetch_request("t", 0, 0, max_bytes=50 << 20) | {"topics": [{"topic": "t", "partitions": positions}]}


def assert_has_batches(response, batches):
    (topic,) = response["responses"]
    assert {partition["error_code"] for partition in topic["partitions"]} == {0}
    # The broker writes the leader epoch, which ends at byte 16.
    assert [partition["records"][16:] for partition in topic["partitions"]] == [batch[16:] for batch in batches]


def stalled_reader(broker, partitions):
    reader = wire.Connection(broker.port)
    reader.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 64 << 10)
    reader.send("Fetch", 4, fetch_all(partitions))
    harness.wait_until(reader.has_response, "the start of the response")
    return reader


def test_one_fetch_returns_more_partitions_than_there_are_descriptors(start_limited):
    broker = start_limited()
    with wire.Connection(broker.port) as connection:
        batches = fill(connection, 300, 10)
        assert_has_batches(connection.call("Fetch", 4, fetch_all(300)), batches)
    assert open_segments(broker) <= LIMIT // 2
    stop_without_complaints(broker)


@pytest.mark.long
def test_stalled_readers_hold_no_descriptors(start_limited):
    broker = start_limited()
    with contextlib.ExitStack() as stack:
        connection = stack.enter_context(wire.Connection(broker.port))
        batches = fill(connection, 500, 30_000)
        readers = [stack.enter_context(stalled_reader(broker, 500)) for _ in range(24)]
        assert open_segments(broker) <= LIMIT // 2
        assert_ready(broker)
        assert_has_batches(connection.call("Fetch", 4, fetch_all(500)), batches)
        for partition in range(0, 500, 10):
            assert wire.produce(connection, "t", partition, batches[0]) == (0, 1)
        for reader in readers[:3]:
            assert_has_batches(reader.receive(), batches)
    stop_without_complaints(broker)


@pytest.mark.long
@pytest.mark.parametrize("partitions", [20, 300])
def test_a_stalled_reader_never_gets_the_records_of_a_later_topic(start_limited, wait_until, partitions):
    broker = start_limited(**{"log.segment.delete.delay.ms": "0"})
    value_bytes = 16_000_000 // partitions
    with wire.Connection(broker.port) as connection:
        batches = fill(connection, partitions, value_bytes)
        with stalled_reader(broker, partitions) as reader:
            assert wire.delete_topic(connection, "t") == 0
            fill(connection, partitions, value_bytes + 1)
            assert open_segments(broker) <= LIMIT // 2
            if partitions == 20:
                assert_has_batches(reader.receive(), batches)
            else:  # too many deleted files to keep
                assert reader.is_closed()
    wait_until(
        lambda: not any("-delete" in target for target in live_files.open_by(broker.pid)),
        "the deleted files to be closed",
    )
    stop_without_complaints(broker)


class BusyConnection(wire.Connection):
    """Has always sent the first byte of its next request, so it is never idle enough to lose its slot."""

    def __init__(self, port):
        super().__init__(port)
        self.socket.sendall(b"\0")

    def send_raw(self, data):
        assert data[0] == 0
        self.socket.sendall(data[1:] + b"\0")


def test_clients_beyond_the_budget_wait_while_the_broker_works(start_limited, wait_until):
    broker = start_limited()
    with contextlib.ExitStack() as stack:
        connection = stack.enter_context(BusyConnection(broker.port))
        with contextlib.ExitStack() as crowd:
            for _ in range(LIMIT):
                crowd.enter_context(BusyConnection(broker.port))
                browser = crowd.enter_context(socket.create_connection(("127.0.0.1", broker.inspector_port()), 120))
                browser.sendall(b"GET / HT")
            wait_until(lambda: "Raise ulimit -n" in broker.output(), "the warning")
            late = stack.enter_context(wire.Connection(broker.port))
            late.send("ApiVersions", 0, {})
            assert_ready(broker)
            batches = fill(connection, 60, 10)
            assert_has_batches(connection.call("Fetch", 4, fetch_all(60)), batches)
            assert not late.has_response()
            assert len(live_files.open_by(broker.pid)) <= LIMIT - 24
        assert late.receive()["error_code"] == 0
    wait_until(
        lambda: sum("socket" in target for target in live_files.open_by(broker.pid)) < 8, "the sockets to be closed"
    )
    stop_without_complaints(broker)


@pytest.mark.long
def test_silent_clients_give_their_slots_to_new_ones(start_limited):
    broker = start_limited()
    with contextlib.ExitStack() as stack:
        for _ in range(LIMIT):
            stack.enter_context(socket.create_connection(("127.0.0.1", broker.port), 120))
        assert stack.enter_context(wire.Connection(broker.port)).call("ApiVersions", 0)["api_keys"]
    assert "another client waits for its slot" in broker.output()
    stop_without_complaints(broker)


def test_a_cluster_that_cannot_fit_names_the_limit_that_it_needs():
    command = ["prlimit", f"--nofile={LIMIT}", harness.binary(), "--ephemeral", "--brokers", "16"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 1
    assert re.search(
        r"16 brokers cannot run with a limit of 256 open files; raise it with ulimit -n \d{4}", done.stderr
    )
