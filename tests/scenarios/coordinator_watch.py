"""Notices when the coordinator of a group or of a transactional id moves or stops."""

import contextlib
import threading
import time

from schema_wire import Connection

GROUP_KEY, TRANSACTION_KEY = 0, 1
GROUP_ID_NOT_FOUND = 69
POLL_SECONDS = 0.2
RESPONSE_TIMEOUT_SECONDS = 2


class CoordinatorWatch:
    """Polls every broker from a thread of its own, until close() or the end of the process.

    A coordinator has left when a broker that named it names another one or none, or when it stops responding itself.
    The connections stay open, so even a restart between two polls is noticed.
    """

    def __init__(self, bootstrap_servers, group_id, transactional_id):
        self.keys = {GROUP_KEY: group_id, TRANSACTION_KEY: transactional_id}
        self.last_departures = dict.fromkeys(self.keys, float("-inf"))
        addresses = [address.rsplit(":", 1) for address in bootstrap_servers.split(",")]
        self.brokers = [(host, int(port)) for host, port in addresses]
        self.closed = threading.Event()
        for broker in self.brokers:
            threading.Thread(target=self.watch, args=[broker], daemon=True).start()

    def close(self):
        self.closed.set()

    def has_left_since(self, moment, key_types=(GROUP_KEY, TRANSACTION_KEY)):
        """`moment` is a value of time.monotonic()."""
        return any(self.last_departures[key_type] >= moment for key_type in key_types)

    def has_classic_group(self):
        """Waits until a coordinator says whether the group exists and uses the classic protocol."""
        while True:
            for host, port in self.brokers:
                with contextlib.suppress(OSError), Connection(port, RESPONSE_TIMEOUT_SECONDS, host=host) as connection:
                    [group] = connection.call("DescribeGroups", 6, groups=[self.keys[GROUP_KEY]])["groups"]
                    if group["error_code"] in (0, GROUP_ID_NOT_FOUND):
                        return group["error_code"] == 0
            time.sleep(POLL_SECONDS)

    def find_coordinators(self, connection):
        """Maps each key type to the (host, port) that the broker names. Leaves out those that have no coordinator."""
        found = {t: connection.call("FindCoordinator", 1, key=key, key_type=t) for t, key in self.keys.items()}
        return {t: (entry["host"], entry["port"]) for t, entry in found.items() if entry["error_code"] == 0}

    def watch(self, broker):
        known = {}

        def update(current):
            nonlocal known
            for key_type, _ in known.items() - current.items():
                self.last_departures[key_type] = time.monotonic()
            known = current
            time.sleep(POLL_SECONDS)

        while not self.closed.is_set():
            with contextlib.suppress(OSError), Connection(broker[1], RESPONSE_TIMEOUT_SECONDS, host=broker[0]) as link:
                while not self.closed.is_set():
                    update(self.find_coordinators(link))
            update({key_type: address for key_type, address in known.items() if address != broker})
