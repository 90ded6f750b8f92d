"""Relays connections on loopback: as an HTTP proxy, or as a load balancer in front of one port."""

import contextlib
import select
import socket
import socketserver
import threading
import time


class _Handler(socketserver.BaseRequestHandler):
    def handle(self):
        relay, first = self.server.relay, b""
        if not relay.is_open:
            return
        if relay.is_proxy:
            while b"\r\n\r\n" not in first:
                if not (piece := self.request.recv(65536)):
                    return
                first += piece
            method, target, _ = first.split(b" ", 2)
            relay.requests.append(f"{method.decode()} {target.decode()}")
            if method == b"CONNECT":
                self.request.sendall(b"HTTP/1.1 %d Tunnel\r\nContent-Length: 9\r\n\r\n" % relay.tunnel_status)
                first = b""
            else:
                first = first.replace(target, b"/" + target.split(b"/", 3)[3], 1)
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", relay.target_port)) as server:
            server.sendall(first)
            while True:
                source = select.select([self.request, server], [], [])[0][0]
                if not (data := source.recv(65536)):
                    return
                if source is server:
                    time.sleep(relay.response_delay)
                (server if source is self.request else self.request).sendall(data)


class TcpRelay:
    """Leads every connection to `target_port`, whatever host a request names.

    A proxy lists the start of each request in `requests`. Without `is_open`, new connections are closed at once.
    Each piece of a response is held for `response_delay` seconds.
    """

    def __init__(self, target_port, *, is_proxy=False):
        self.target_port, self.is_proxy = target_port, is_proxy
        self.is_open = True
        self.response_delay = 0
        self.tunnel_status = 200
        self.requests = []
        self.server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), _Handler)
        self.server.daemon_threads = True
        self.server.relay = self
        self.port = self.server.server_address[1]
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()
