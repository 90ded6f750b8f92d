"""Sends requests by API name and receives their responses, both as dictionaries."""

import harness
import schema_wire

CLOSED = {"closed": True}
# COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR
COORDINATOR_NOT_READY = {14, 15, 16}


def poll(condition, description):
    """Polls more often than the default, because a sequence waits after every step."""
    return harness.wait_until(condition, description, interval=0.005)


class Connection:
    """A connection with at most one request in flight. It reconnects after the broker has closed it."""

    def __init__(self, port):
        self.port = port
        self.connect()

    def connect(self):
        self.wire = schema_wire.Connection(self.port, harness.TIMEOUT_SECONDS, client="tester")
        self.call("ApiVersions", 0)  # Only a connection that the broker has accepted is read in order with others.

    def close(self):
        if self.wire.socket:
            self.wire.close()
        self.wire.socket = None

    def send(self, api, version, request, client="tester"):
        if self.wire.socket is None:
            self.connect()
        self.wire.send_raw(schema_wire.encode_request(api, version, request, client=client))
        self.latest = api, version  # An earlier Produce with acks=0 has no response.

    def has_response(self):
        return self.wire.has_response()

    def receive(self):
        """Returns CLOSED if the broker closes the connection instead of responding."""
        try:
            return schema_wire.decode_response(*self.latest, self.wire.receive_frame())
        except schema_wire.Closed:
            self.close()
            return CLOSED

    def call(self, api, version, **request):
        self.send(api, version, request)
        response = self.receive()
        if response is CLOSED:
            raise ConnectionError(f"the broker closed the connection after {api} v{version} {request}")
        return response
