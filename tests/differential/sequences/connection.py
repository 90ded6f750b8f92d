"""Sends requests by API name and receives their responses, both as dictionaries."""

import functools
import select
import socket
import struct
import time
from pathlib import Path

import schema_wire
from schema_language import parse

TIMEOUT_SECONDS = 60
CLOSED = {"closed": True}
# COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR
COORDINATOR_NOT_READY = {14, 15, 16}


@functools.cache
def schemas():
    """Maps (kind, name) to each request, response and record that a .schema file under src/ declares."""
    source = Path(schema_wire.ROOT) / "src"
    files = sorted(path for path in source.rglob("*.schema") if "inspector" not in path.relative_to(source).parts)
    return {(message.kind, message.name): message for path in files for message in parse(str(path))}


class Coder(schema_wire.Coder):
    """Remembers which fields a version has, which halves the time to decode."""

    def __init__(self, message, version):
        super().__init__(message, version)
        self.message = message
        self.known = {}

    def fields(self, structure, tagged):
        key = id(structure), tagged
        if key not in self.known:
            self.known[key] = super().fields(structure, tagged)
        return self.known[key]

    def encode(self, values):
        return self.write(self.message.body, values)

    def decode(self, data):
        values = self.read(self.message.body, data)
        if data.at != len(data.content):
            raise ValueError(f"{len(data.content) - data.at} bytes follow {self.message.name} v{self.version}")
        return values


@functools.cache
def coder(kind, name, version):
    return Coder(schemas()[kind, name], version)


def poll(condition, description):
    """Returns the first truthy value of condition()."""
    deadline = time.monotonic() + TIMEOUT_SECONDS
    pause = 0.001
    while not (value := condition()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"waited {TIMEOUT_SECONDS} s for {description}")
        time.sleep(pause)
        pause = min(pause * 1.5, 0.05)
    return value


class Connection:
    """A connection with at most one request in flight. Fields that the request's version lacks are not sent."""

    def __init__(self, port):
        self.wire = schema_wire.Client(port)
        self.reader = None
        self.connect()

    def connect(self):
        self.wire.socket = socket.create_connection(("127.0.0.1", self.wire.port), TIMEOUT_SECONDS)
        self.wire.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.call("ApiVersions", 0)  # Only a connection that the broker has accepted is read in order with others.

    def close(self):
        self.wire.close()

    def send(self, api, version, request, client="tester"):
        if self.wire.socket is None:
            self.connect()
        writer = coder("request", api, version)
        frame = struct.pack(">hhih", writer.message.number, version, 0, len(client.encode())) + client.encode()
        frame += (b"\0" if writer.flexible else b"") + writer.encode(request)
        self.wire.socket.sendall(struct.pack(">i", len(frame)) + frame)
        self.reader = coder("response", api, version)

    def has_response(self):
        return bool(select.select([self.wire.socket], [], [], 0)[0])

    def receive(self):
        """Returns CLOSED if the broker closes the connection instead of responding."""
        try:
            data = schema_wire.Data(self.wire.receive())
        except schema_wire.Closed:
            return CLOSED
        data.take(4)
        if self.reader.flexible:
            data.uvarint()
        return self.reader.decode(data)

    def call(self, api, version, **request):
        self.send(api, version, request)
        response = self.receive()
        if response is CLOSED:
            raise ConnectionError(f"the broker closed the connection after {api} v{version} {request}")
        return response
