"""S3 servers on loopback with throwaway credentials, and a proxy that makes one of them slow or faulty.

    with s3_servers.Minio(folder).start() as server, s3_servers.Proxy(server) as proxy:
        proxy.latency = 0.05
        broker = start_broker(settings=server.settings(through=proxy))

moto checks neither signatures nor payloads. MinIO checks both, but only the long tests may rely on having it.
"""

import contextlib
import fcntl
import hashlib
import http.client
import os
import re
import secrets
import shutil
import socket
import struct
import sys
import threading
import time
from pathlib import Path
from urllib.parse import quote, urlencode
from xml.etree import ElementTree

import harness
import probes
from checks import check, skip_if, wait_until
from processes import Process

REGION = "us-east-1"
PREFIX = "rsm.config.storage."


def without_aws_settings(home):
    """Returns this process's environment without the user's AWS variables, files and proxies."""
    kept = {name: value for name, value in os.environ.items() if not re.match(r"(?i)aws_|minio_|\w+_proxy$", name)}
    return kept | {"HOME": str(home), "AWS_EC2_METADATA_DISABLED": "true"}


class S3Server(Process):
    """A server with one bucket, which start() creates. The methods for objects use that bucket."""

    stops_on_close = False

    def __init__(self, folder, name):
        self.folder = Path(folder) / name
        self.folder.mkdir(parents=True, exist_ok=True)
        super().__init__(self.folder / f"{name}.log")
        self.port = harness.free_port()
        self.bucket = "archive"
        self.access_key = "key" + secrets.token_hex(8)
        self.secret_key = "secret" + secrets.token_hex(16)
        self.tls_context = None

    @property
    def url(self):
        return f"{'https' if self.tls_context else 'http'}://127.0.0.1:{self.port}"

    def settings(self, prefix="", through=None):
        """Returns the broker settings for this bucket. `through` is a Proxy."""
        return {
            "cordwood.remote.storage": f"s3://{self.bucket}/{prefix}",
            PREFIX + "s3.endpoint.url": (through or self).url,
            PREFIX + "s3.region": REGION,
            PREFIX + "aws.access.key.id": self.access_key,
            PREFIX + "aws.secret.access.key": self.secret_key,
        }

    def variables(self, through=None):
        """Returns the environment variables for this server, to be added to without_aws_settings()."""
        return {
            "AWS_ENDPOINT_URL": (through or self).url,
            "AWS_REGION": REGION,
            "AWS_ACCESS_KEY_ID": self.access_key,
            "AWS_SECRET_ACCESS_KEY": self.secret_key,
            "AWS_EC2_METADATA_DISABLED": "true",
        }

    def own_variables(self):
        return {}

    def start(self, seconds=harness.TIMEOUT_SECONDS):
        self.launch(env=without_aws_settings(self.folder) | self.own_variables())

        def has_bucket():
            with contextlib.suppress(OSError):
                return self.request("PUT", f"/{self.bucket}")[0] in (200, 409)

        wait_until(has_bucket, lambda: f"{self} to create a bucket\n{self.tail()}", seconds, watch=[self], interval=0.1)
        return self

    def signed_headers(self, method, target, body=b"", through=None, service="s3"):
        """Returns the headers for a request. `target` is the encoded path and query. A Range header may be added."""
        from botocore.auth import SigV4Auth  # Only the tests that use S3 pay for these imports.
        from botocore.awsrequest import AWSRequest
        from botocore.credentials import Credentials

        class Signer(SigV4Auth):
            def _normalize_url_path(self, path):  # S3 signs the path as it is sent.
                return path

        headers = {"x-amz-content-sha256": hashlib.sha256(body).hexdigest()}
        request = AWSRequest(method, (through or self).url + target, headers, body)
        Signer(Credentials(self.access_key, self.secret_key), service, REGION).add_auth(request)
        return dict(request.headers)

    def request(self, method, target, body=b"", service="s3", headers=None):
        """Sends a signed request, and returns the status and the body of the response."""
        if self.tls_context:
            connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=self.tls_context)
        else:
            connection = http.client.HTTPConnection("127.0.0.1", self.port)
        with contextlib.closing(connection):
            signed = self.signed_headers(method, target, body, service=service)
            connection.request(method, target, body, signed | (headers or {}))
            response = connection.getresponse()
            return response.status, response.read()

    def _call(self, method, key="", query=None, body=b""):
        target = f"/{self.bucket}/{quote(key)}" + ("?" + urlencode(query, quote_via=quote) if query else "")
        status, response = self.request(method, target, body)
        check(status < 300, f"{method} {target} failed with {status}: {response[:500]!r}")
        return response

    def get(self, key):
        return self._call("GET", key)

    def put(self, key, body):
        self._call("PUT", key, body=body)

    def delete(self, key):
        self._call("DELETE", key)

    def objects(self, prefix=""):
        """Returns the size of each object by its key."""
        sizes, query = {}, {"list-type": "2", "prefix": prefix}
        while True:
            page = ElementTree.fromstring(self._call("GET", query=query))
            sizes |= {item.findtext("{*}Key"): int(item.findtext("{*}Size")) for item in page.findall("{*}Contents")}
            if page.findtext("{*}IsTruncated") != "true":
                return sizes
            query["continuation-token"] = page.findtext("{*}NextContinuationToken")

    def unfinished_uploads(self):
        """Returns the keys of the multipart uploads that were neither completed nor aborted."""
        page = ElementTree.fromstring(self._call("GET", query={"uploads": ""}))
        return [upload.findtext("{*}Key") for upload in page.findall("{*}Upload")]


class Moto(S3Server):
    def __init__(self, folder):
        super().__init__(folder, "moto")

    def command(self):
        return [sys.executable, "-m", "moto.server", "-H", "127.0.0.1", "-p", self.port]


class Minio(S3Server):
    """Skips the test if `minio` is not on the path. `certificate` is from security_keys, and switches TLS on."""

    def __init__(self, folder, certificate=None, authority=None):
        skip_if(probes.why_no_programs("minio"))
        super().__init__(folder, "minio")
        (self.folder / "certs").mkdir(exist_ok=True)
        if certificate:
            shutil.copyfile(certificate.chain, self.folder / "certs/public.crt")
            shutil.copyfile(certificate.key, self.folder / "certs/private.key")
            self.tls_context = authority.client_context()

    def command(self):
        return ["minio", "server", "--certs-dir", "certs", "--address", f"127.0.0.1:{self.port}", "data"]

    def own_variables(self):
        return {
            "MINIO_ROOT_USER": self.access_key,
            "MINIO_ROOT_PASSWORD": self.secret_key,
            "MINIO_SITE_REGION": REGION,  # Without it, MinIO accepts every region.
            "MINIO_UPDATE": "off",
            "MINIO_BROWSER": "off",
            "MINIO_CALLHOME_ENABLE": "off",
        }


class _Peer:
    """One side of a proxied connection."""

    def __init__(self, connection):
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = connection
        self.buffered = b""

    def _fill(self):
        if not (more := self.socket.recv(16384)):
            raise ConnectionError("the connection has ended")
        self.buffered += more

    def read_through(self, end):
        while end not in self.buffered:
            self._fill()
        text, _, self.buffered = self.buffered.partition(end)
        return text + end

    def read(self, count):
        pieces = []
        while count:
            if not self.buffered:
                self._fill()
            pieces.append(self.buffered[:count])
            self.buffered = self.buffered[count:]
            count -= len(pieces[-1])
        return b"".join(pieces)

    def forward(self, count, to, pipe):
        """Moves `count` bytes to another peer. splice(2) keeps most of them out of this process."""
        first = self.read(min(count, len(self.buffered)))
        to.socket.sendall(first)
        count -= len(first)
        while count:
            if not (in_pipe := os.splice(self.socket.fileno(), pipe[1], count)):
                raise ConnectionError("the connection has ended")
            count -= in_pipe
            while in_pipe:
                in_pipe -= os.splice(pipe[0], to.socket.fileno(), in_pipe)


def _content_length(head):
    match = re.search(rb"(?im)^content-length: *(\d+)", head)
    return int(match[1]) if match else None


class Proxy:
    """Passes plain HTTP on to `server`. Its attributes may be changed at any time.

    latency    Seconds that are added to each request.
    fault      None, the name of a fault, or a function of the method and the target that returns one of those:
               "hang" holds the request until the fault ends, "throttle" responds with 503 SlowDown, "reset" resets the
               connection, "cut" ends it in the middle of the response, and "corrupt" changes a byte in the body of a
               PUT or of the response to a GET.
    requests   The method and the target of every request so far.
    heads      The request line and the headers of each of them, as bytes.
    hanging    How many requests are being held.
    """

    SLOW_DOWN = b"<Error><Code>SlowDown</Code><Message>Please reduce your request rate.</Message></Error>"

    def __init__(self, server):
        self.latency = 0
        self.fault = None
        self.requests = []
        self.heads = []
        self._held = []
        self._server_port = server.port
        self._listener = socket.create_server(("127.0.0.1", 0), backlog=256)
        self.port = self._listener.getsockname()[1]
        self.url = f"http://127.0.0.1:{self.port}"
        self._is_closed = False
        threading.Thread(target=self._accept, daemon=True).start()

    @property
    def hanging(self):
        return len(self._held)

    def close(self):
        if not self._is_closed:
            self._is_closed = True
            self._listener.shutdown(socket.SHUT_RDWR)  # Wakes accept().
            self._listener.close()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def _accept(self):
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=self._serve, args=[self._listener.accept()[0]], daemon=True).start()

    def _serve(self, connection):
        with contextlib.ExitStack() as stack, contextlib.suppress(OSError):
            client = _Peer(stack.enter_context(connection))
            server = _Peer(stack.enter_context(socket.create_connection(("127.0.0.1", self._server_port))))
            pipe = os.pipe()
            for end in pipe:
                stack.callback(os.close, end)
            with contextlib.suppress(OSError):
                fcntl.fcntl(pipe[1], fcntl.F_SETPIPE_SZ, 1 << 20)
            while self._exchange(client, server, pipe):
                pass

    def _await_fault(self, method, target):
        """Returns the fault of a request, after holding it for as long as that is "hang"."""

        def current():
            fault = self.fault
            return fault(method, target) if callable(fault) else fault

        if (fault := current()) == "hang":
            self._held.append(target)
            while (fault := current()) == "hang" and not self._is_closed:
                time.sleep(0.05)
            self._held.remove(target)
        return fault

    def _exchange(self, client, server, pipe):
        """Serves one request, and returns whether the connection stays open."""
        head = client.read_through(b"\r\n\r\n")
        method, target = head.decode("latin-1").split(" ")[:2]
        self.requests.append((method, target))
        self.heads.append(head)
        fault = self._await_fault(method, target)
        if fault == "reset" or self._is_closed:
            client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            return False
        if self.latency:
            time.sleep(self.latency)
        size = _content_length(head) or 0
        head, expects = re.subn(rb"(?im)^expect: *100-continue\r\n", b"", head)
        if expects:
            client.socket.sendall(b"HTTP/1.1 100 Continue\r\n\r\n")
        if fault == "throttle":
            client.read(size)
            status = f"HTTP/1.1 503 Slow Down\r\nContent-Length: {len(self.SLOW_DOWN)}\r\n\r\n"
            client.socket.sendall(status.encode() + self.SLOW_DOWN)
            return True
        server.socket.sendall(head)
        self._pass_body(client, server, size, pipe, fault if (fault, method) == ("corrupt", "PUT") else None)
        return self._respond(client, server, method, pipe, fault if fault == "cut" or method == "GET" else None)

    def _respond(self, client, server, method, pipe, fault):
        head = server.read_through(b"\r\n\r\n")
        client.socket.sendall(head)
        if method == "HEAD" or head[9:12] == b"204":
            pass
        elif (size := _content_length(head)) is not None:
            self._pass_body(server, client, size, pipe, fault)
        else:  # Both servers use chunks for a body of unknown size.
            while size != 0:
                line = server.read_through(b"\r\n")
                size = int(line, 16)
                client.socket.sendall(line + server.read(size + 2))
        return fault != "cut" and not re.search(rb"(?im)^connection: *close", head)

    @staticmethod
    def _pass_body(source, to, size, pipe, fault):
        if size == 0 or fault is None:
            source.forward(size, to, pipe)
            return
        source.forward(size // 2, to, pipe)
        if fault == "corrupt":
            to.socket.sendall(bytes([source.read(1)[0] ^ 0x01]))
            source.forward(size - size // 2 - 1, to, pipe)
