"""The real broker under the tracer and a manual clock, with connections whose requests arrive at known moments."""

import contextlib
import os
import socket
import ssl
import struct
import subprocess
from pathlib import Path

import harness
from schema_wire import decode_response, encode_request, error_codes
from tracer import TIMEOUT_SECONDS, Events, Tracer, spin_until

WALL_CLOCK_START_SECONDS = 1_800_000_000
SETTINGS = {"cordwood.inspector.listener": "", "num.network.threads": 1, "transaction.state.log.num.partitions": 1}
# jemalloc would otherwise return memory to the kernel at random moments.
JEMALLOC_SETTINGS = "background_thread:false,dirty_decay_ms:-1"


def frame(api, version, values):
    """A request with its length. Its client id is too long for the small-string buffer."""
    return encode_request(api, version, values, client="a-client-id-that-fits-into-no-small-string")


def build_preloads(folder):
    """Compiles each C file beside this one into folder/NAME.so."""
    for source in Path(__file__).parent.glob("*.c"):
        options = ["-shared", "-fPIC", "-fno-builtin", f"-DWALL_CLOCK_START_SECONDS={WALL_CLOCK_START_SECONDS}"]
        subprocess.run(["cc", *options, "-o", folder / f"{source.stem}.so", source], check=True)


def unread_bytes(local_port, remote_port):
    """Asks the kernel how many bytes wait in the receive queue of a TCP socket on 127.0.0.1 (see sock_diag(7))."""
    netlink_sock_diag, sock_diag_by_family, request_flag, any_state, no_cookie = 4, 20, 1, -1, -1
    loopback = socket.inet_aton("127.0.0.1")
    body = struct.pack("=BBxxi", socket.AF_INET, socket.IPPROTO_TCP, any_state)
    body += struct.pack(">HH16s16siq", local_port, remote_port, loopback, loopback, 0, no_cookie)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, netlink_sock_diag) as kernel:
        kernel.send(struct.pack("=IHHII", 16 + len(body), sock_diag_by_family, request_flag, 0, 0) + body)
        reply = kernel.recv(4096)
    assert struct.unpack_from("=H", reply, 4)[0] == sock_diag_by_family, f"sock_diag failed: {reply.hex()}"
    # Until the handshake is complete, the reply describes the listening socket.
    is_connection = struct.unpack_from(">H", reply, 22)[0] == remote_port
    return struct.unpack_from("=I", reply, 72)[0] if is_connection else 0


class Connection:
    def __init__(self, broker, port):
        self._broker = broker
        self._socket = broker.resources.enter_context(socket.create_connection(("127.0.0.1", port), TIMEOUT_SECONDS))
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self._ports = (port, self._socket.getsockname()[1])
        self._received = b""

    def send(self, data):
        """Returns once the bytes are in the broker's socket. The broker does not run meanwhile."""
        expected = unread_bytes(*self._ports) + len(data)
        self._socket.sendall(data)
        spin_until(lambda: unread_bytes(*self._ports) == expected, "the request to arrive")

    def _receive_some(self):
        data = self._socket.recv(1 << 20)
        assert data, f"the broker closed the connection:\n{self._broker.output()}"
        return data

    def _take(self, size):
        while len(self._received) < size:
            self._received += self._receive_some()
        data, self._received = self._received[:size], self._received[size:]
        return data

    def receive(self, api, version, check=True):
        """Returns the next response. With `check`, it must have no error."""
        response = decode_response(api, version, self._take(int.from_bytes(self._take(4))))
        assert not (check and error_codes(response)), response
        return response

    def fileno(self):
        return self._socket.fileno()

    def has_response(self):
        return bool(self._received) or unread_bytes(*reversed(self._ports)) > 0

    def call(self, api, version, values, check=True):
        self._broker.deliver({self: frame(api, version, values)})
        return self.receive(api, version, check)


class TlsConnection(Connection):
    def __init__(self, broker, port, context):
        super().__init__(broker, port)
        self._incoming, self._outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
        self._tls = context.wrap_bio(self._incoming, self._outgoing, server_hostname="localhost")
        while True:
            try:
                self._tls.do_handshake()
                break
            except ssl.SSLWantReadError:
                if self._outgoing.pending:
                    broker.deliver({self: b""})
                self._incoming.write(super()._receive_some())
        broker.deliver({self: b""})

    def send(self, data):
        if data:
            self._tls.write(data)
        super().send(self._outgoing.read())

    def _receive_some(self):
        while True:
            try:
                return self._tls.read(1 << 20)
            except ssl.SSLWantReadError:
                self._incoming.write(super()._receive_some())


class TracedBroker(harness.Cordwood):
    """The broker runs only inside deliver() and expire_timers(), each time until all of its threads sleep.

    `events` has what it did inside counting() blocks since end_warm_up().
    """

    def __init__(self, folder, preloads, settings, environment, with_stacks):
        super().__init__(str(folder), overrides={**SETTINGS, **settings}, name="broker")
        self.resources = contextlib.ExitStack()
        self.events = Events()
        self._with_stacks = with_stacks
        self._is_warm = False
        self._tracer = None
        self._elapsed_ms = 0
        own = {"LD_PRELOAD": ":".join(map(str, preloads)), "MALLOC_CONF": JEMALLOC_SETTINGS}
        self._environment = os.environ | own | environment

    def start(self):
        self.port = int(self.launch(ready=self.ready_pattern, env=self._environment)[1])
        self._tracer = Tracer(self.process)
        [self._clock_address] = self._tracer.symbols.exported("manual_clock.so", ["manual_clock_elapsed_ns"])
        return self

    def kill(self):
        if self._tracer and self.is_running:
            self._tracer.kill()  # Only the tracer may wait for a traced process.
            self.discard()
        super().kill()

    def close(self):
        self.resources.close()
        self.kill()

    def connect(self):
        """Consecutive connections go to consecutive event loops."""
        connection = Connection(self, self.port)
        connection.call("ApiVersions", 0, {})
        return connection

    def deliver(self, requests):
        """Lets the broker find all `requests` (connection -> bytes) at once."""
        self._tracer.hold_event_loops()
        for connection, data in requests.items():
            connection.send(data)
        self._tracer.run_until_idle()

    def now_ms(self):
        return WALL_CLOCK_START_SECONDS * 1000 + self._elapsed_ms

    def advance_clock(self, ms):
        self._elapsed_ms += ms
        self._tracer.write(self._clock_address, struct.pack("=q", self._elapsed_ms * 1_000_000))

    def expire_timers(self):
        """Wakes the event loops, so that they run their timers that are due."""
        self._tracer.interrupt_event_loops()
        self._tracer.run_until_idle()

    def end_warm_up(self):
        self._is_warm = True

    def counting(self):
        return self._tracer.recording(self.events, self._with_stacks) if self._is_warm else contextlib.nullcontext()
