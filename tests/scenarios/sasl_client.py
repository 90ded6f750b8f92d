"""A connection that logs in with SASL over a raw socket, one step at a time. It works with Cordwood and with Kafka."""

import base64
import functools
import hashlib
import hmac
import secrets
import socket
import struct
from typing import Any

import schema_wire

Values = dict[str, Any]
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule"
SCRAM_HASHES = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}
TIMEOUT = 120


@functools.cache
def messages(schema: str) -> Any:
    return schema_wire.Client(0).messages(schema)


def framed(content: bytes) -> bytes:
    return struct.pack(">i", len(content)) + content


def request_frame(schema: str, version: int, values: Values) -> bytes:
    request = messages(schema)["request"]
    coder = schema_wire.Coder(request, version)
    header = struct.pack(">hhih", request.number, version, 7, 4) + b"sasl" + (b"\0" if coder.flexible else b"")
    return framed(header + coder.write(request.body, values))


def plain_token(user: str, password: str, authorization_id: str = "") -> bytes:
    return f"{authorization_id}\0{user}\0{password}".encode()


def salted_password(mechanism: str, password: str, salt: bytes, iterations: int) -> bytes:
    return hashlib.pbkdf2_hmac(SCRAM_HASHES[mechanism], password.encode(), salt, iterations)


class Scram:
    """The client's messages of one SCRAM exchange."""

    def __init__(self, mechanism: str, user: str, password: str, header: str = "n,,", extensions: str = "") -> None:
        self.mechanism, self.password, self.header = mechanism, password, header
        self.nonce = secrets.token_hex(12)
        self.bare = f"n={user.replace('=', '=3D').replace(',', '=2C')},r={self.nonce}{extensions}"
        self.first = (header + self.bare).encode()
        self.expected_signature = b""

    def final(self, server_first: bytes, nonce_prefix: str = "") -> bytes:
        fields = dict(field.split("=", 1) for field in server_first.decode().split(","))
        digest = SCRAM_HASHES[self.mechanism]
        salted = salted_password(self.mechanism, self.password, base64.b64decode(fields["s"]), int(fields["i"]))
        without_proof = f"c={base64.b64encode(self.header.encode()).decode()},r={nonce_prefix}{fields['r']}"
        message = f"{self.bare},{server_first.decode()},{without_proof}".encode()
        client_key = hmac.digest(salted, b"Client Key", digest)
        signature = hmac.digest(hashlib.new(digest, client_key).digest(), message, digest)
        server_key = hmac.digest(salted, b"Server Key", digest)
        self.expected_signature = b"v=" + base64.b64encode(hmac.digest(server_key, message, digest))
        proof = bytes(a ^ b for a, b in zip(client_key, signature, strict=True))
        return without_proof.encode() + b",p=" + base64.b64encode(proof)


class SaslConnection:
    """Methods that wait for a response raise schema_wire.Closed if the broker closes the connection instead."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), TIMEOUT)
        self.client = schema_wire.Client(port)
        self.client.socket = self.socket

    def close(self) -> None:
        self.socket.close()

    def send(self, data: bytes) -> None:
        try:
            self.socket.sendall(data)
        except ConnectionError as error:
            raise schema_wire.Closed from error

    def receive_frame(self) -> bytes:
        return bytes(self.client.receive())

    def receive(self, schema: str, version: int) -> Values:
        response = messages(schema)["response"]
        coder = schema_wire.Coder(response, version)
        has_header_tags = coder.flexible and schema != "18_api_versions"
        return dict(coder.read(response.body, schema_wire.Data(self.receive_frame()[5 if has_header_tags else 4 :])))

    def call(self, schema: str, version: int, **values: Any) -> Values:
        self.send(request_frame(schema, version, values))
        return self.receive(schema, version)

    def is_closed_after(self, data: bytes = b"") -> bool:
        """Sends `data`, and returns whether the broker then closes the connection without another response."""
        try:
            if data:
                self.send(data)
            self.receive_frame()
        except schema_wire.Closed:
            return True
        return False

    def is_usable(self) -> bool:
        return len(self.call("03_metadata", 4, topics=[])["brokers"]) > 0

    def handshake(self, mechanism: str, version: int = 1) -> Values:
        return self.call("17_sasl_handshake", version, mechanism=mechanism)

    def authenticate(self, token: bytes, version: int = 2) -> Values:
        return self.call("36_sasl_authenticate", version, auth_bytes=token)

    def log_in(self, mechanism: str, user: str, password: str, scram_extensions: str = "") -> Values:
        """Returns the last SaslAuthenticate response."""
        assert self.handshake(mechanism)["error_code"] == 0
        if mechanism == "PLAIN":
            return self.authenticate(plain_token(user, password))
        scram = Scram(mechanism, user, password, extensions=scram_extensions)
        response = self.authenticate(scram.first)
        if response["error_code"] == 0:
            response = self.authenticate(scram.final(response["auth_bytes"]))
            assert response["error_code"] != 0 or response["auth_bytes"] == scram.expected_signature
        return response
