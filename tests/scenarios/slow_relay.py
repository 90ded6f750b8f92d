"""A TCP relay on loopback that makes a client a slow reader."""

import contextlib
import socket
import socketserver
import threading
import time

# Less than a TLS record and no divisor of one, so that records arrive in parts.
PIECE_BYTES = 11_111


def _forward(source, target, pause_seconds):
    with contextlib.suppress(OSError):
        while piece := source.recv(PIECE_BYTES):
            target.sendall(piece)
            time.sleep(pause_seconds)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_RDWR)


class _Handler(socketserver.BaseRequestHandler):
    def handle(self):
        with socket.socket() as broker:
            # With a small window, the broker's sends are cut short and must wait.
            broker.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65_536)
            for each in (broker, self.request):
                each.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            broker.connect(("127.0.0.1", self.server.broker_port))
            requests = threading.Thread(target=_forward, args=(self.request, broker, 0), daemon=True)
            requests.start()
            _forward(broker, self.request, 0.0003)
            requests.join()


@contextlib.contextmanager
def slow_relay(broker_port):
    """Yields the port of the relay."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), _Handler) as server:
        server.daemon_threads = True
        server.broker_port = broker_port
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()
