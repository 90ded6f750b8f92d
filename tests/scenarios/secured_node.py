"""One broker with an authorizer and every way to log in, for the tests with real clients.

With CORDWOOD_SCENARIO_BROKER=kafka it is Apache Kafka, which has no metrics here.
"""

import base64
import contextlib
import os
import re
import secrets
import time
import urllib.request

import harness
import security_keys
from applications import BROKER_SETTINGS, TIMEOUT_SECONDS
from identity_provider import IdentityProvider, SigningKey, java_option
from sasl_client import PLAIN_MODULE, SCRAM_HASHES, SCRAM_MODULE, SaslConnection, salted_password
from slow_relay import slow_relay
from token_client import Client, running, secured_broker

KIND = os.environ.get("CORDWOOD_SCENARIO_BROKER", "cordwood")
TOPIC, GROUP, TRANSACTIONAL_ID = 2, 3, 5
READ, WRITE, DESCRIBE = 3, 4, 8

LISTENERS = {
    "SSL": "SSL",
    "SASL_SSL": "SASL_SSL",
    "SASL_PLAINTEXT": "SASL_PLAINTEXT",
    "SLOW": "SASL_SSL",  # Clients reach it through slow_relay().
    # These two have short sessions. Each counts its own renewals.
    "RENEW_TLS": "SASL_SSL",
    "RENEW_TCP": "SASL_PLAINTEXT",
}
SESSION_MS = {"SCRAM-SHA-256": 1500, "SCRAM-SHA-512": 2500, "PLAIN": 2500, "OAUTHBEARER": 2500}


class SecuredNode:
    """Each way to log in has a user of its own, who starts without any ACL. `stack` ends all that this starts."""

    def __init__(self, folder, stack):
        self.password = security_keys.password()
        self.provider = stack.enter_context(IdentityProvider([SigningKey(folder)]))
        self.jwt = self.provider.keys[0].token(sub="oauthbearer")
        self.authority = security_keys.authority(folder)
        self.client_key = self.authority.client("certified").key_store()["ssl.keystore.location"]
        self.http_port, self.http_token = harness.free_port(), secrets.token_hex(16)

        self.broker = secured_broker(KIND, folder, LISTENERS, self._settings(), java_option(self.provider.jwks_url))
        self.ports = {**self.broker.ports, "SLOW": stack.enter_context(slow_relay(self.broker.ports["SLOW"]))}
        advertised = ",".join(f"{name}://127.0.0.1:{port}" for name, port in self.ports.items())
        self.broker.overrides["advertised.listeners"] = advertised
        stack.enter_context(running(self.broker))

        self.admin = stack.enter_context(contextlib.closing(SaslConnection(self.ports["SASL_PLAINTEXT"])))
        assert self.admin.log_in("PLAIN", "admin", self.password)["error_code"] == 0
        with Client(self.ports["SASL_PLAINTEXT"]) as client:
            self.token = client.plain("admin", self.password).create_token(owner="User:owner")
        assert self.token.error == 0
        for number, mechanism in enumerate(SCRAM_HASHES, 1):
            salt = secrets.token_bytes(16)
            user = {"name": mechanism.lower(), "mechanism": number, "iterations": 4096, "salt": salt}
            user["salted_password"] = salted_password(mechanism, self.password, salt, 4096)
            self._change("AlterUserScramCredentials", 0, "results", upsertions=[user])

    def _settings(self):
        settings = {
            **BROKER_SETTINGS,
            **self.authority.server().key_store(),
            **self.authority.trust_store(),
            "listener.name.ssl.ssl.client.auth": "required",
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            # Kafka connects to its own controller without a login.
            "super.users": "User:admin;User:ANONYMOUS" if KIND == "kafka" else "User:admin",
            "delegation.token.secret.key": security_keys.password(),
            "message.max.bytes": 16 << 20,
            "quota.window.num": 2,  # A new client has one second's worth of its quota free.
            "cordwood.inspector.listener": f"127.0.0.1:{self.http_port}",
            "cordwood.inspector.token": self.http_token,
        }
        users = f'user_admin="{self.password}" user_plain="{self.password}"'
        for listener in LISTENERS.keys() - {"SSL"}:
            own = {f"{mechanism.lower()}.sasl.jaas.config": f"{SCRAM_MODULE} required;" for mechanism in SCRAM_HASHES}
            own["plain.sasl.jaas.config"] = f"{PLAIN_MODULE} required {users};"
            own["sasl.enabled.mechanisms"] = ",".join(SESSION_MS)
            if listener.startswith("RENEW"):
                own |= {f"{mechanism.lower()}.connections.max.reauth.ms": ms for mechanism, ms in SESSION_MS.items()}
            settings |= self.provider.broker_properties(listener) | security_keys.prefixed(listener, own)
        return settings

    def credentials(self, method):
        """Returns the user and the fields of a job for "certificate", a SASL mechanism, or "token-" and a mechanism."""
        if method == "certificate":
            return "CN=certified", {"key": self.client_key}
        if method.startswith("token-"):
            token = {"user": self.token.id, "password": base64.b64encode(self.token.hmac).decode(), "is_token": True}
            return "owner", {"mechanism": method.removeprefix("token-"), **token}
        fields = {"mechanism": method, "user": method.lower(), "password": self.password}
        if method == "OAUTHBEARER":
            fields |= {"password": self.provider.secret, "token_url": self.provider.token_url, "jwt": self.jwt}
        return method.lower(), fields

    def endpoint(self, listener):
        """Returns the fields of a job that connects to the listener."""
        address = f"127.0.0.1:{self.ports[listener]}"
        return {"address": address, "protocol": LISTENERS[listener], "ca": self.authority.certificate}

    def _change(self, schema, version, results, **request):
        response = self.admin.call(schema, version, **request)
        assert {result["error_code"] for result in response[results]} == {0}, response
        if KIND == "kafka":
            time.sleep(0.3)  # Kafka's broker applies a change after its controller has responded.

    def create_topic(self, name):
        self._change("CreateTopics", 4, "topics", topics=[{"name": name, "num_partitions": 1, "replication_factor": 1}])

    def allow(self, user, *permissions):
        """Each permission is (operation, resource type, name)."""
        rule = {"principal": f"User:{user}", "host": "*", "permission_type": 3}
        rules = [
            {**rule, "operation": op, "resource_type": kind, "resource_name": name} for op, kind, name in permissions
        ]
        self._change("CreateAcls", 1, "results", creations=rules)

    def set_quota(self, user, client_id, key, value):
        entity = [{"entity_type": "user", "entity_name": user}, {"entity_type": "client-id", "entity_name": client_id}]
        entry = {"entity": entity, "ops": [{"key": key, "value": float(value)}]}
        self._change("AlterClientQuotas", 1, "entries", entries=[entry])

    def committed_offset(self, group, topic):
        """Returns None while a transaction holds the offset."""
        topics = [{"name": topic, "partition_indexes": [0]}]
        response = self.admin.call("OffsetFetch", 7, group_id=group, topics=topics, require_stable=True)
        (partition,) = response["topics"][0]["partitions"]
        return None if partition["error_code"] else partition["committed_offset"]

    def end_offset(self, topic):
        topics = [{"name": topic, "partitions": [{"partition_index": 0, "timestamp": -1}]}]
        response = self.admin.call("ListOffsets", 2, replica_id=-1, topics=topics)
        return response["topics"][0]["partitions"][0]["offset"]

    def metric(self, series):
        """Returns the value of a counter such as `name{label="value"}`, or 0 if it has counted nothing yet."""
        headers = {"Authorization": f"Bearer {self.http_token}"}
        request = urllib.request.Request(f"http://127.0.0.1:{self.http_port}/metrics", headers=headers)
        with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as page:
            match = re.search(rf"^{re.escape(series)} (\S+)$", page.read().decode(), re.MULTILINE)
        return float(match[1]) if match else 0
