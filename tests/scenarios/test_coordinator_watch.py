"""The clients of the history tests may restart themselves only after CoordinatorWatch has seen a coordinator leave."""

import threading

import harness
import history_clients
from coordinator_watch import CoordinatorWatch


def test_a_stuck_client_restarts_only_after_its_coordinator_has_left(broker, tmp_path, monkeypatch):
    restarted = threading.Event()
    polls = []

    def find_coordinators(watch, address):
        polls.append(find(watch, address))
        return polls[-1]

    find = CoordinatorWatch.find_coordinators
    monkeypatch.setattr(CoordinatorWatch, "find_coordinators", find_coordinators)
    monkeypatch.setattr("coordinator_watch.RESPONSE_TIMEOUT_SECONDS", harness.TIMEOUT_SECONDS)
    monkeypatch.setattr(history_clients, "STUCK_SECONDS", 0.01)
    monkeypatch.setattr(history_clients.Client, "restart", lambda _: restarted.set())
    with open(tmp_path / "journal", "wb", buffering=0) as journal:
        client = history_clients.Copier(f"{broker.address()},{broker.address()}", "copier", journal, "classic")
        with client.restart_if_stuck():
            harness.wait_until(lambda: sum(len(found) == 2 for found in polls) >= 4, "both coordinators")
            assert not restarted.is_set()
            broker.stop()
            harness.wait_until(restarted.is_set, "the restart")
