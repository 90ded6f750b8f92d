"""The clients of the history tests may restart themselves only after CoordinatorWatch has seen a coordinator leave."""

import contextlib
import sys
import threading
from pathlib import Path

import harness
import history_clients
import pytest
import wire
from applications import BROKER_SETTINGS
from coordinator_watch import CoordinatorWatch

sys.path.insert(0, str(Path(harness.ROOT) / "python"))
from cordwood import Broker

SETTINGS = {
    **BROKER_SETTINGS,
    "cordwood.inspector.listener": "",
    # A consumer that is closed during the restart cannot leave its group, so its successor waits this long.
    "group.consumer.min.session.timeout.ms": 6000,
    "group.consumer.session.timeout.ms": 6000,
}


@pytest.fixture
def wait_for_polls(monkeypatch):
    """wait_for_polls() returns once the watches have found both coordinators four more times."""
    polls = []

    def find_coordinators(watch, connection):
        polls.append(find(watch, connection))
        return polls[-1]

    def wait():
        start = len(polls)
        harness.wait_until(lambda: sum(len(found) == 2 for found in polls[start:]) >= 4, "both coordinators")

    find = CoordinatorWatch.find_coordinators
    monkeypatch.setattr(CoordinatorWatch, "find_coordinators", find_coordinators)
    monkeypatch.setattr("coordinator_watch.RESPONSE_TIMEOUT_SECONDS", harness.TIMEOUT_SECONDS)
    return wait


def test_a_stuck_client_restarts_only_after_its_coordinator_has_left(broker, tmp_path, monkeypatch, wait_for_polls):
    restarted = threading.Event()
    monkeypatch.setattr(history_clients, "STUCK_SECONDS", 0.01)
    monkeypatch.setattr(history_clients.Client, "restart", lambda _: restarted.set())
    with open(tmp_path / "journal", "wb", buffering=0) as journal:
        client = history_clients.Copier(f"{broker.address()},{broker.address()}", "copier", journal, "classic")
        with contextlib.closing(client.coordinators), client.restart_if_stuck():
            wait_for_polls()
            assert not restarted.is_set()
            broker.stop()
            harness.wait_until(restarted.is_set, "the restart")


def test_a_consumer_without_offsets_is_replaced_only_after_its_coordinator_has_left(tmp_path, wait_for_polls):
    """Uses the consumer protocol, because a restart of the broker would make a classic member rejoin in any case."""
    path = tmp_path / "journal"
    options = {"binary": harness.binary(), "timeout": harness.TIMEOUT_SECONDS, "settings": SETTINGS}
    broker = Broker(history_clients.PARTITIONS, data_dir=tmp_path / "data", faults=True, **options)
    with broker, open(path, "wb", buffering=0) as journal:
        with wire.Connection(broker.port) as connection:
            assert wire.produce(connection, "events", 0, wire.batch([(None, b"event")])) == (0, 0)
        broker.return_error("NOT_COORDINATOR", api="OffsetFetch")
        copier = history_clients.Copier(broker.bootstrap_servers, "copier", journal, "consumer")
        thread = threading.Thread(target=copier.run, daemon=True)
        thread.start()
        try:
            harness.wait_until(lambda: "poll: NOT_COORDINATOR" in path.read_text(), "the error")
            wait_for_polls()
            assert "begin" not in path.read_text()
            broker.restart()
            harness.wait_until(lambda: "committed" in path.read_text(), "a copy of the event")
        finally:
            copier.stopping = True
            copier.coordinators.close()
            thread.join(harness.TIMEOUT_SECONDS)
