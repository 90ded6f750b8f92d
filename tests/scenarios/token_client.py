"""A raw-socket client for OAUTHBEARER and delegation tokens, and a broker for it that is either Cordwood or Kafka."""

import base64
import contextlib
import hashlib
import hmac
import os
import secrets
import struct
from types import SimpleNamespace
from unittest import mock

import harness
import pytest
import wire

BROKERS = ["cordwood", pytest.param("kafka", marks=[pytest.mark.kafka, pytest.mark.long])]


def secured_broker(kind, directory, listeners, settings, java_option=""):
    """Returns a broker that has not started yet. `listeners` maps names to protocols, and `ports` to ports."""
    protocols = {"PLAINTEXT": "PLAINTEXT", **listeners}
    ports = {name: harness.free_port() for name in protocols}
    addresses = ",".join(f"{name}://127.0.0.1:{port}" for name, port in ports.items())
    controller = f"127.0.0.1:{harness.free_port()}"
    settings = {
        "listeners": f"{addresses},CONTROLLER://{controller}",
        "advertised.listeners": addresses,
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.bootstrap.servers": controller,
        "listener.security.protocol.map": ",".join(f"{n}:{p}" for n, p in protocols.items()) + ",CONTROLLER:PLAINTEXT",
        "connection.failed.authentication.delay.ms": "0",
        "cordwood.authentication.timeout.ms": "3600000",  # A test that waits for a close must not see this one.
        **settings,
    }
    if kind == "kafka":
        broker = harness.Kafka(str(directory), overrides=settings)
        broker.port = ports["PLAINTEXT"]
    else:
        broker = harness.Cordwood(str(directory), overrides={"cordwood.inspector.listener": "", **settings})
    broker.kind, broker.ports, broker.java_option = kind, ports, java_option
    return broker


@contextlib.contextmanager
def running(broker):
    with broker:
        with mock.patch.dict(os.environ, JAVA_TOOL_OPTIONS=broker.java_option):
            if broker.kind == "kafka" and not os.path.exists(broker.dirs[0]):
                broker.format()
            broker.start()
        yield broker
        code = broker.stop()
        assert broker.kind == "kafka" or code == 0, broker.output()


class Reader:
    def __init__(self, data, flexible=False):
        self.data, self.flexible = data, flexible

    def take(self, count):
        taken, self.data = self.data[:count], self.data[count:]
        assert len(taken) == count
        return taken

    def number(self, size):
        return int.from_bytes(self.take(size), signed=True)

    def length(self, size):
        if not self.flexible:
            return self.number(size)
        value = shift = 0
        while (byte := self.take(1)[0]) & 0x80:
            value, shift = value | (byte & 0x7F) << shift, shift + 7
        return (value | byte << shift) - 1

    def bytes(self):
        return self.take(self.length(4))

    def string(self):
        size = self.length(2)
        return None if size < 0 else self.take(size).decode()

    def principal(self):
        return f"{self.string()}:{self.string()}"

    def structs(self, read):
        items = []
        for _ in range(self.length(4)):
            items.append(read())
            assert not self.flexible or self.take(1) == b"\0"
        return items


def compact(data):
    """Encodes a short value for a flexible version."""
    return b"\0" if data is None else bytes([len(data) + 1]) + data


def principals(names, flexible):
    if names is None:
        return b"\0" if flexible else struct.pack(">i", -1)
    pairs = [name.encode().split(b":") for name in names]
    if flexible:
        return bytes([len(pairs) + 1]) + b"".join(compact(kind) + compact(name) + b"\0" for kind, name in pairs)
    return struct.pack(">i", len(pairs)) + b"".join(wire.string(kind) + wire.string(name) for kind, name in pairs)


class Client(wire.Connection):
    def ask(self, key, version, body, flexible=False):
        if not flexible:
            return Reader(self.call(key, version, body))
        return Reader(self.call(key, version, b"\0" + body + b"\0")[1:], flexible=True)

    def handshake(self, mechanism):
        assert self.ask(17, 1, wire.string(mechanism)).number(2) == 0
        return self

    def authenticate(self, message):
        data = message.encode()
        reply = self.ask(36, 1, struct.pack(">i", len(data)) + data)
        return SimpleNamespace(
            error=reply.number(2), message=reply.string(), data=reply.bytes().decode(), lifetime=reply.number(8)
        )

    def bearer(self, token, authorization="", extensions=""):
        return self.handshake("OAUTHBEARER").authenticate(
            f"n,{authorization},\x01auth=Bearer {token}\x01{extensions}\x01"
        )

    def plain(self, user, password):
        assert self.handshake("PLAIN").authenticate(f"\0{user}\0{password}").error == 0
        return self

    def token_login(self, token, bits=256, extension=",tokenauth=true"):
        """Logs in by SCRAM with the id and HMAC of a token, and returns the last response."""
        name = f"sha{bits}"
        first = f"n={token.id},r={secrets.token_hex(12)}{extension}"
        challenge = self.handshake(f"SCRAM-SHA-{bits}").authenticate(f"n,,{first}")
        if challenge.error:
            return challenge
        fields = dict(field.split("=", 1) for field in challenge.data.split(","))
        salted = hashlib.pbkdf2_hmac(
            name, base64.b64encode(token.hmac), base64.b64decode(fields["s"]), int(fields["i"])
        )
        final = f"c=biws,r={fields['r']}"
        key = hmac.digest(salted, b"Client Key", name)
        signature = hmac.digest(hashlib.new(name, key).digest(), f"{first},{challenge.data},{final}".encode(), name)
        proof = bytes(a ^ b for a, b in zip(key, signature, strict=True))
        return self.authenticate(f"{final},p={base64.b64encode(proof).decode()}")

    def is_served(self):
        try:
            self.call(3, 1, struct.pack(">i", 0))
        except wire.Closed:
            return False
        return True

    def create_token(self, renewers=(), max_lifetime=-1, owner=None, version=3):
        flexible = version >= 2
        owner_fields = owner.encode().split(b":") if owner else [None, None]
        body = b"".join(map(compact, owner_fields)) if version >= 3 else b""
        reply = self.ask(38, version, body + principals(renewers, flexible) + struct.pack(">q", max_lifetime), flexible)
        return SimpleNamespace(error=reply.number(2), **self._token(reply, version))

    @staticmethod
    def _token(reply, version):
        return {
            "owner": reply.principal(),
            "requester": reply.principal() if version >= 3 else None,
            "issued": reply.number(8),
            "expires": reply.number(8),
            "max": reply.number(8),
            "id": reply.string(),
            "hmac": reply.bytes(),
        }

    def _change_token(self, key, secret, period):
        reply = self.ask(key, 1, struct.pack(">i", len(secret)) + secret + struct.pack(">q", period))
        return reply.number(2), reply.number(8)

    def renew_token(self, secret, period=-1):
        """Returns the error code and the new expiry."""
        return self._change_token(39, secret, period)

    def expire_token(self, secret, period=-1):
        return self._change_token(40, secret, period)

    def describe_tokens(self, owners=None, version=3):
        """Returns the error code and the tokens by id."""
        reply = self.ask(41, version, principals(owners, version >= 2), version >= 2)
        error = reply.number(2)
        tokens = reply.structs(
            lambda: SimpleNamespace(**self._token(reply, version), renewers=reply.structs(reply.principal))
        )
        return error, {token.id: token for token in tokens}

    def allow(self, principal, operation, resource_type, name):
        body = struct.pack(">ib", 1, resource_type) + wire.string(name) + b"\x03"
        reply = self.ask(30, 1, body + wire.string(principal) + wire.string("*") + bytes([operation, 3]))
        assert (reply.number(4), reply.number(4), reply.number(2)) == (0, 1, 0)
