"""TLS listeners of the real binary: stores, client certificates, reloads, stalled peers and connection quotas."""

import contextlib
import random
import re
import resource
import secrets
import socket
import ssl
import struct
import subprocess
import urllib.request

import harness
import pytest
import wire
from security_keys import authority, password, prefixed

CLUSTER_AUTHORIZATION_FAILED, INVALID_REQUEST = 31, 42
STORES = ["PEM", "INLINE", "JKS", "PKCS12", "LEGACY_PKCS12"]
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"


class TlsConnection(wire.Connection):
    def __init__(self, port, context):
        super().__init__(port)
        self.socket = context.wrap_socket(self.socket, server_hostname="localhost")

    def works(self):
        return self.call("ApiVersions", 0)["error_code"] == 0

    def certificate(self):
        return self.socket.getpeercert(binary_form=True)

    def is_super_user(self):
        any_acl = {"resource_type_filter": 1, "pattern_type_filter": 1, "operation": 1, "permission_type": 1}
        error = self.call("DescribeAcls", 1, any_acl)["error_code"]
        assert error in (0, CLUSTER_AUTHORIZATION_FAILED)
        return error == 0


def listeners(**protocols):
    protocols = {"PLAINTEXT": "PLAINTEXT", **protocols}
    return {
        "listeners": ",".join(f"{name}://127.0.0.1:0" for name in protocols),
        "listener.security.protocol.map": ",".join(f"{name}:{kind}" for name, kind in protocols.items()),
    }


def port_of(broker, listener):
    return int(re.search(rf"ready in .*\b{listener}://127\.0\.0\.1:(\d+)", broker.output())[1])


def is_let_in(port, context):
    try:
        with TlsConnection(port, context) as connection:
            return connection.works()
    except (ssl.SSLError, ConnectionError, wire.Closed):
        return False


def read_to_end(peer):
    data = b""
    with contextlib.suppress(ConnectionResetError):
        while piece := peer.recv(65536):
            data += piece
    return data


def client_hello(context):
    outgoing = ssl.MemoryBIO()
    with contextlib.suppress(ssl.SSLWantReadError):
        context.wrap_bio(ssl.MemoryBIO(), outgoing, server_hostname="localhost").do_handshake()
    return outgoing.read()


def alter(connection, settings, broker_id="1"):
    """Returns the error code of IncrementalAlterConfigs v0."""
    return wire.alter_configs(connection, wire.BROKER, broker_id, settings)[0]


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    return authority(tmp_path_factory.mktemp("keys"))


@pytest.fixture(scope="module")
def server_key(ca):
    """Clients trust only the root, so they need the intermediate certificate from the broker."""
    return ca.intermediate().server()


@pytest.fixture(scope="module")
def dave(ca):
    return ca.issue("/C=DE/O=Acme, Inc./CN=dave")


@pytest.fixture(scope="module")
def shared(tmp_path_factory, ca, server_key):
    """One broker with a listener for each case. Its super users show which principal a client has."""
    names = [*STORES, "REQUESTED", "REQUIRED", "MAPPED", "ONE_SUITE"]
    settings = {
        **listeners(**dict.fromkeys(names, "SSL"), SASL="SASL_SSL"),
        **ca.trust_store("PEM"),
        "cordwood.inspector.listener": "",
        "cordwood.authentication.timeout.ms": "3600000",  # A test that waits for a close must not see this one.
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:CN=dave,O=Acme\\, Inc.,C=DE;User:billing-svc",
        "ssl.client.auth": "required",
        "listener.name.requested.ssl.client.auth": "requested",
        "listener.name.mapped.ssl.principal.mapping.rules": "RULE:^CN=(.*?),OU=Services,.*$/$1-svc/L",
        "listener.name.one_suite.ssl.cipher.suites": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
        "listener.name.one_suite.ssl.enabled.protocols": "TLSv1.2",
        "sasl.enabled.mechanisms": "PLAIN",
        "listener.name.sasl.plain.sasl.jaas.config": f'{PLAIN_MODULE} required user_bob="{password()}";',
    }
    for name in [*names, "SASL"]:
        settings |= prefixed(name, server_key.key_store(name if name in STORES else "PEM"))
    with harness.Cordwood(str(tmp_path_factory.mktemp("broker")), overrides=settings) as broker:
        yield broker.start()
        assert broker.stop() == 0, broker.output()


@pytest.fixture
def start_tls_broker(start_broker, ca, server_key):
    store = server_key.key_store("PEM")

    def start(settings=None):
        return start_broker(settings={**listeners(SSL="SSL"), **store, **ca.trust_store("PEM"), **(settings or {})})

    return start


@pytest.mark.parametrize("store", STORES)
def test_each_kind_of_key_store_serves_its_whole_chain(shared, ca, dave, server_key, store):
    with TlsConnection(port_of(shared, store), ca.client_context(dave)) as connection:
        assert connection.works()
        assert connection.certificate() == server_key.der()


@pytest.mark.filterwarnings("ignore:ssl.TLSVersion")
def test_versions_and_cipher_suites(shared, ca, dave):
    def limited_to(version):
        context = ca.client_context(dave)
        context.set_ciphers("ALL:@SECLEVEL=0")
        context.minimum_version = context.maximum_version = version
        return context

    for version, name in [(ssl.TLSVersion.TLSv1_2, "TLSv1.2"), (ssl.TLSVersion.TLSv1_3, "TLSv1.3")]:
        with TlsConnection(port_of(shared, "PEM"), limited_to(version)) as connection:
            assert connection.works()
            assert connection.socket.version() == name
    with pytest.raises(ssl.SSLError, match="ALERT_PROTOCOL_VERSION"):
        TlsConnection(port_of(shared, "PEM"), limited_to(ssl.TLSVersion.TLSv1_1))
    with TlsConnection(port_of(shared, "ONE_SUITE"), ca.client_context(dave)) as connection:
        assert connection.socket.cipher()[:2] == ("ECDHE-ECDSA-AES128-GCM-SHA256", "TLSv1.2")


def test_client_certificates(shared, ca, dave, tmp_path):
    foreign = authority(tmp_path).client("mallory")
    expired = ca.client("old", days=-1)
    for listener, needs_certificate in [("REQUIRED", True), ("REQUESTED", False)]:
        port = port_of(shared, listener)
        assert is_let_in(port, ca.client_context(dave))
        assert is_let_in(port, ca.client_context()) != needs_certificate
        assert not is_let_in(port, ca.client_context(foreign))
        assert not is_let_in(port, ca.client_context(expired))
    # The bare ssl.client.auth does not apply to SASL_SSL.
    assert is_let_in(port_of(shared, "SASL"), ca.client_context())


def test_principals(shared, ca, dave):
    billing = ca.issue("/O=Acme/OU=Services/CN=Billing")
    for listener, client, is_super_user in [
        ("REQUESTED", dave, True),
        ("REQUESTED", None, False),
        ("REQUESTED", billing, False),
        ("MAPPED", billing, True),
    ]:
        with TlsConnection(port_of(shared, listener), ca.client_context(client)) as connection:
            assert connection.is_super_user() == is_super_user
    assert not is_let_in(port_of(shared, "MAPPED"), ca.client_context(dave)), "no rule matches"


def test_the_wrong_protocol_is_closed(shared, ca):
    with wire.Connection(port_of(shared, "PEM")) as plain:
        plain.send("ApiVersions", 0, {})
        assert read_to_end(plain.socket) == bytes.fromhex("15030300020250")
    with wire.Connection(shared.port) as plain:
        plain.send_raw(client_hello(ca.client_context()))
        assert read_to_end(plain.socket) == b""
    with TlsConnection(port_of(shared, "SASL"), ca.client_context()) as stranger:
        stranger.send_raw(struct.pack(">i", 600_000))
        assert stranger.is_closed()


def test_kcat_produces_and_consumes(shared, ca, dave):
    with TlsConnection(port_of(shared, "REQUIRED"), ca.client_context(dave)) as connection:
        wire.create_topic(connection, "orders")
    settings = ["security.protocol=ssl", f"ssl.ca.location={ca.certificate}"]
    settings += [f"ssl.certificate.location={dave.chain}", f"ssl.key.location={dave.key}"]
    kcat = ["kcat", "-b", f"127.0.0.1:{port_of(shared, 'REQUIRED')}", "-t", "orders", *(f"-X{s}" for s in settings)]
    lines = "".join(secrets.token_hex(size) + "\n" for size in [1, 400_000, *range(1, 9000, 37)])
    subprocess.run([*kcat, "-P"], input=lines, text=True, timeout=120, check=True)
    consumed = subprocess.run([*kcat, "-C", "-q", "-e"], capture_output=True, text=True, timeout=120, check=True)
    assert consumed.stdout == lines


def test_reloading_certificates(start_tls_broker, ca, server_key, wait_until, tmp_path):
    broker = start_tls_broker()
    key = "listener.name.ssl.ssl.keystore.location"

    def served():
        with TlsConnection(port_of(broker, "SSL"), ca.client_context()) as connection:
            return connection.certificate()

    second, third = ca.server(), ca.server()
    path = second.key_store()["ssl.keystore.location"]
    (tmp_path / "broken.pem").write_text("-----BEGIN CERTIFICATE-----\n")
    other_subject = ca.server("other").key_store()["ssl.keystore.location"]
    with TlsConnection(port_of(broker, "SSL"), ca.client_context()) as old:
        for bad in [tmp_path / "missing.pem", tmp_path / "broken.pem", other_subject]:
            assert alter(old, {key: str(bad)}) == INVALID_REQUEST
        assert alter(old, {"ssl.keystore.location": path}) == INVALID_REQUEST
        assert alter(old, {key: path}, broker_id="") == INVALID_REQUEST
        assert served() == server_key.der()

        assert alter(old, {key: path}) == 0
        wait_until(lambda: served() == second.der(), "the second certificate")
        with open(path, "w", encoding="ascii") as file:
            file.write(third.key.read_text() + third.chain.read_text())
        assert alter(old, {key: path}) == 0
        wait_until(lambda: served() == third.der(), "the file that was changed in place")
        assert old.works()
    assert broker.stop() == 0
    broker = start_tls_broker()
    assert served() == third.der()


@pytest.mark.parametrize("limit", ["none", "max.connections", "descriptors"])
def test_a_thousand_stalled_peers_do_not_affect_clients(start_tls_broker, ca, monkeypatch, wait_until, limit):
    if limit == "descriptors":
        command = harness.Cordwood.command
        monkeypatch.setattr(harness.Cordwood, "command", lambda self: ["prlimit", "-n900", *command(self)])
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))
    settings = {"cordwood.authentication.timeout.ms": "3600000", "cordwood.inspector.listener": "127.0.0.1:0"}
    settings["cordwood.inspector.metrics.token"] = token = secrets.token_hex(8)
    broker = start_tls_broker(settings | ({"max.connections": "400"} if limit == "max.connections" else {}))
    port, context = port_of(broker, "SSL"), ca.client_context()
    hello = client_hello(context)
    openings = [b""] * 20 + [hello[:3]] * 14 + [hello[:-1]] * 14 + [hello, b"GET / HTTP/1.1\r\n\r\n"]
    batch = wire.batch([(b"key", random.Random(1).randbytes(2000))])
    with contextlib.ExitStack() as stack:
        user = stack.enter_context(TlsConnection(port, context))
        wire.create_topic(user, "orders")
        for offset in range(20):
            for opening in openings:
                stack.enter_context(socket.create_connection(("127.0.0.1", port), 120)).sendall(opening)
            assert wire.produce(user, "orders", 0, batch) == (0, offset)
        with TlsConnection(port, context) as newcomer:
            assert wire.fetch(newcomer, "orders", 0, 0)[:2] == (0, 20)
        assert user.works()
        # Another network thread may have these peers.
        wait_until(lambda: re.search(r"from 127\.0\.0\.1:\d+ on SSL: .*does not use TLS", broker.output()), "the log")

    def counter(name, labels):
        url = re.search(r"http://[\d.]+:\d+", broker.output())[0]
        with urllib.request.urlopen(f"{url}/metrics?token={token}", timeout=120) as response:
            found = re.search(rf'cordwood_{name}_total{{listener="SSL",{labels}}} (\d+)', response.read().decode())
        return int(found[1]) if found else 0

    assert counter("tls_handshakes", 'result="succeeded"') == 2
    assert (counter("unauthenticated_connections_closed", 'reason="evicted"') > 0) == (limit != "none")
    assert broker.output().count("closing the connection") < 300
    assert broker.stop() == 0


def test_a_stalled_handshake_is_closed_at_the_deadline(start_tls_broker, ca):
    broker = start_tls_broker({"cordwood.authentication.timeout.ms": "200"})
    with wire.Connection(port_of(broker, "SSL")) as stalled:
        stalled.send_raw(client_hello(ca.client_context())[:-1])
        assert read_to_end(stalled.socket) == b""
    harness.wait_until(lambda: "did not complete its TLS handshake within 200 ms" in broker.output(), "the log line")


def test_dynamic_connection_quotas(start_broker, wait_until):
    broker = start_broker(settings={**listeners(CLIENTS="PLAINTEXT"), "quota.window.num": "2"})
    clients = port_of(broker, "CLIENTS")

    def is_served(port):
        with wire.Connection(port) as connection:
            return not connection.is_closed(after=wire.encode_request("ApiVersions", 0, {}))

    def set_address_rate(rate, *, remove=False):
        entity = [{"entity_type": "ip", "entity_name": "127.0.0.1"}]
        ops = [{"key": "connection_creation_rate", "value": rate, "remove": remove}]
        response = admin.call("AlterClientQuotas", 0, entries=[{"entity": entity, "ops": ops}])
        assert wire.only(response, "entries")["error_code"] == 0

    with wire.Connection(broker.port) as admin:
        assert alter(admin, {"listener.name.clients.max.connections": "1"}) == 0
        with wire.Connection(clients) as first, wire.Connection(clients) as second:
            first.call("ApiVersions", 0)
            second.send("ApiVersions", 0, {})
            wait_until(lambda: "CLIENTS has stopped accepting" in broker.output(), "the limit of the listener")
            assert is_served(broker.port)
            assert alter(admin, {"listener.name.clients.max.connections": "100"}) == 0
            assert not second.is_closed()

        set_address_rate(1)
        wait_until(lambda: not is_served(clients), "a connection beyond the rate of its address")
        set_address_rate(0, remove=True)
        assert all(is_served(clients) for _ in range(5))

        assert alter(admin, {"listener.name.clients.max.connection.creation.rate": "1"}) == 0
        wait_until(lambda: is_served(clients) and "CLIENTS delays new connections" in broker.output(), "a delay")
    assert "has no effect" not in broker.output()
