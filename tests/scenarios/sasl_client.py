"""A connection that logs in with SASL over a raw socket, one step at a time. It works with Cordwood and with Kafka."""

import base64
import hashlib
import hmac
import secrets
from typing import Any

import wire

Values = dict[str, Any]
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule"
SCRAM_HASHES = {"SCRAM-SHA-256": "sha256", "SCRAM-SHA-512": "sha512"}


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


class SaslConnection(wire.Connection):
    def is_usable(self) -> bool:
        return len(self.call("Metadata", 4, topics=[])["brokers"]) > 0

    def handshake(self, mechanism: str, version: int = 1) -> Values:
        return self.call("SaslHandshake", version, mechanism=mechanism)

    def authenticate(self, token: bytes, version: int = 2) -> Values:
        return self.call("SaslAuthenticate", version, auth_bytes=token)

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
