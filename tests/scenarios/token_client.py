"""A client for OAUTHBEARER and delegation tokens, and a broker for it that is either Cordwood or Kafka."""

import base64
import contextlib
import os
from types import SimpleNamespace
from unittest import mock

import harness
import pytest
import wire
from sasl_client import Scram, plain_token
from secured_session import ALLOW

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
        broker.stop()


def principals(names):
    if names is None:
        return None
    return [dict(zip(("principal_type", "principal_name"), name.split(":"), strict=True)) for name in names]


def principal_of(values, prefix=""):
    return f"{values[prefix + 'principal_type']}:{values[prefix + 'principal_name']}"


def token_of(values, suffix, **more):
    """`suffix` ends the names of the timestamps, which differ between the two APIs that return tokens."""
    return SimpleNamespace(
        owner=principal_of(values),
        requester=principal_of(values, "token_requester_") if "token_requester_principal_type" in values else None,
        issued=values["issue" + suffix],
        expires=values["expiry" + suffix],
        max=values["max" + suffix],
        id=values["token_id"],
        hmac=values["hmac"],
        **more,
    )


class Client(wire.Connection):
    def handshake(self, mechanism):
        assert self.call("SaslHandshake", 1, mechanism=mechanism)["error_code"] == 0
        return self

    def authenticate(self, message):
        response = self.call("SaslAuthenticate", 1, auth_bytes=message)
        return SimpleNamespace(
            error=response["error_code"],
            message=response["error_message"],
            data=response["auth_bytes"].decode(),
            lifetime=response["session_lifetime_ms"],
        )

    def bearer(self, token, authorization="", extensions=""):
        return self.handshake("OAUTHBEARER").authenticate(
            f"n,{authorization},\x01auth=Bearer {token}\x01{extensions}\x01"
        )

    def plain(self, user, password):
        assert self.handshake("PLAIN").authenticate(plain_token(user, password)).error == 0
        return self

    def token_login(self, token, bits=256, extension=",tokenauth=true"):
        """Logs in by SCRAM with the id and HMAC of a token, and returns the last response."""
        scram = Scram(f"SCRAM-SHA-{bits}", token.id, base64.b64encode(token.hmac).decode(), extensions=extension)
        challenge = self.handshake(scram.mechanism).authenticate(scram.first)
        return challenge if challenge.error else self.authenticate(scram.final(challenge.data.encode()))

    def is_served(self):
        return not self.is_closed(after=wire.encode_request("Metadata", 1, {"topics": []}))

    def create_token(self, renewers=(), max_lifetime=-1, owner=None, version=3):
        request = {f"owner_{key}": value for key, value in principals([owner])[0].items()} if owner else {}
        request |= {"renewers": principals(renewers), "max_lifetime_ms": max_lifetime}
        response = self.call("CreateDelegationToken", version, request)
        return token_of(response, "_timestamp_ms", error=response["error_code"])

    def renew_token(self, secret, period=-1):
        """Returns the error code and the new expiry."""
        response = self.call("RenewDelegationToken", 1, hmac=secret, renew_period_ms=period)
        return response["error_code"], response["expiry_timestamp_ms"]

    def expire_token(self, secret, period=-1):
        response = self.call("ExpireDelegationToken", 1, hmac=secret, expiry_time_period_ms=period)
        return response["error_code"], response["expiry_timestamp_ms"]

    def describe_tokens(self, owners=None, version=3):
        """Returns the error code and the tokens by id."""
        response = self.call("DescribeDelegationToken", version, owners=principals(owners))
        tokens = [
            token_of(t, "_timestamp", renewers=list(map(principal_of, t["renewers"]))) for t in response["tokens"]
        ]
        return response["error_code"], {token.id: token for token in tokens}

    def allow(self, principal, operation, resource_type, name):
        entry = {"resource_type": resource_type, "resource_name": name, "principal": principal, "host": "*"}
        response = self.call("CreateAcls", 1, creations=[{**entry, "operation": operation, "permission_type": ALLOW}])
        assert (response["throttle_time_ms"], wire.only(response, "results")["error_code"]) == (0, 0)
