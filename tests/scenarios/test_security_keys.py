"""Stores as the openssl command and keytool write them, and the host's own TLS configuration, with the real binary."""

import re
import socket
import ssl

import pytest
from broker_process import BrokerProcess, environment
from security_keys import authority, jks_bytes, keytool, openssl, password, prefixed, properties_text

# A broker that loaded this file would find no algorithm, and would offer no TLS 1.3.
HOST_OPENSSL_CNF = """\
openssl_conf = init
[init]
alg_section = algorithms
ssl_conf = ssl
[algorithms]
default_properties = fips=yes
[ssl]
system_default = policy
[policy]
MaxProtocol = TLSv1.2
"""


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    return authority(tmp_path_factory.mktemp("keys"))


@pytest.fixture(scope="module")
def server(ca):
    return ca.intermediate().server()


def start(directory, listeners, env=None):
    """Starts a broker with one SSL listener for each entry of `listeners`, which maps names to ssl.* properties."""
    protocols = {"PLAINTEXT": "PLAINTEXT", **dict.fromkeys(listeners, "SSL")}
    properties = {
        "listeners": ",".join(f"{name}://127.0.0.1:0" for name in protocols),
        "listener.security.protocol.map": ",".join(f"{name}:{kind}" for name, kind in protocols.items()),
        "log.dirs": directory / "data",
        "cordwood.inspector.listener": "",
    }
    for name, settings in listeners.items():
        properties.update(prefixed(name, settings))
    (directory / "server.properties").write_text(properties_text(properties), encoding="utf-8")
    return BrokerProcess(directory, "server.properties", env=env)


def port_of(broker, listener):
    return int(re.search(rf"\b{listener}://127\.0\.0\.1:(\d+)", broker.line + broker.output())[1])


def served_certificate(broker, listener, context):
    """Returns the certificate after one ApiVersions request, which shows that the broker has accepted the client."""
    with (
        socket.create_connection(("127.0.0.1", port_of(broker, listener)), timeout=120) as plain,
        context.wrap_socket(plain, server_hostname="localhost") as secured,
    ):
        secured.sendall(bytes.fromhex("0000000a 0012 0000 00000001 ffff"))
        assert secured.recv(1)
        return secured.getpeercert(binary_form=True)


def store(kind, path, secret):
    return {f"ssl.{kind}.location": path, f"ssl.{kind}.password": secret}


def test_keys_from_the_openssl_command(ca, server, tmp_path):
    secret = password() + "ü€"
    listeners = {}
    for name, options in {
        "RC2": ["-legacy"],
        "RC2LONG": ["-legacy", "-keypbe", "PBE-SHA1-RC2-128", "-certpbe", "PBE-SHA1-2DES"],
        "NOMAC": ["-nomac", "-certpbe", "AES-128-CBC"],
        "SHA512": ["-macalg", "SHA512"],
    }.items():
        options += ["-inkey", server.key, "-in", server.chain, "-passout", f"pass:{secret}"]
        openssl("pkcs12", "-export", *options, "-out", tmp_path / name)
        listeners[name] = store("keystore", tmp_path / name, secret)
    given = f"pass:{secret}"
    old_scheme = ["-v1", "PBE-MD5-DES", "-provider", "legacy", "-provider", "default"]
    for name, text in {
        "BAGS": openssl("pkcs12", "-in", tmp_path / "SHA512", "-passin", given, "-passout", given),
        "DES": openssl("pkcs8", "-topk8", *old_scheme, "-in", server.key, "-passout", given),
        "TRADITIONAL": openssl("ecparam", "-name", "prime256v1") + openssl("ec", "-in", server.key),
    }.items():
        (tmp_path / name).write_bytes(text + server.chain.read_bytes())
        listeners[name] = {"ssl.keystore.type": "PEM", "ssl.keystore.location": name, "ssl.key.password": secret}
    (tmp_path / "JKS").write_bytes(jks_bytes(secret, keys=[(server, secret)]))
    listeners["JKS"] = store("keystore", "JKS", secret)

    with start(tmp_path, listeners) as broker:
        for name in listeners:
            assert served_certificate(broker, name, ca.client_context()) == server.der(), name
    assert secret not in broker.output()


def test_a_store_with_two_types_of_key_serves_both(ca, server, tmp_path):
    secret = password()
    rsa = ca.server(key_type="RSA")
    edwards = ca.server(key_type="ED25519")
    (tmp_path / "both.jks").write_bytes(jks_bytes(secret, keys=[(rsa, secret), (server, secret)]))
    with start(tmp_path, {"BOTH": store("keystore", "both.jks", secret), "EDWARDS": edwards.key_store()}) as broker:
        for cipher, expected in (("ECDHE-RSA-AES128-GCM-SHA256", rsa), ("ECDHE-ECDSA-AES128-GCM-SHA256", server)):
            context = ca.client_context()
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            context.set_ciphers(cipher)
            assert served_certificate(broker, "BOTH", context) == expected.der()
        assert served_certificate(broker, "EDWARDS", ca.client_context()) == edwards.der()


def test_the_host_gives_authorities_but_no_configuration(ca, server, cordwood, tmp_path):
    (tmp_path / "openssl.cnf").write_text(HOST_OPENSSL_CNF)
    (tmp_path / "client.properties").write_text("security.protocol=SSL\nssl.enabled.protocols=TLSv1.3\n")
    host = {"OPENSSL_CONF": str(tmp_path / "openssl.cnf")}
    with start(tmp_path, {"SSL": server.key_store("PKCS12")}, env=host) as broker:
        command = ["topics", "--list", "--command-config", "client.properties"]
        command += ["--bootstrap-server", f"127.0.0.1:{port_of(broker, 'SSL')}"]
        cordwood(*command, env=environment(**host, SSL_CERT_FILE=str(ca.certificate)))
        foreign = authority(tmp_path / "foreign", "Foreign CA").certificate
        done = cordwood(*command, env=environment(**host, SSL_CERT_FILE=str(foreign)), check=False)
    assert done.returncode != 0
    assert f"its issuer CN=Test CA is not in the system's CA bundle {foreign}" in done.stdout + done.stderr


@pytest.mark.long
@pytest.mark.parametrize(
    "options", [["PKCS12"], ["PKCS12", "-J-Dkeystore.pkcs12.legacy"], ["JKS"]], ids=["pkcs12", "legacy", "jks"]
)
def test_stores_from_keytool(ca, tmp_path, options):
    secret = password()
    key_secret = password() if options == ["JKS"] else secret
    keys, trust = (["-keystore", tmp_path / name, "-storepass", secret, "-storetype", *options] for name in "kt")
    keytool("-genkeypair", "-alias", "b", "-keyalg", "RSA", "-dname", "CN=localhost", "-keypass", key_secret, *keys)
    keytool("-importcert", "-noprompt", "-alias", "ca", "-file", ca.certificate, *keys)
    keytool("-importcert", "-noprompt", "-alias", "ca", "-file", ca.certificate, *trust)
    own = keytool("-exportcert", "-alias", "b", *keys)
    context = ca.client_context(ca.client("alice"))
    context.load_verify_locations(cadata=own)
    settings = {**store("keystore", "k", secret), "ssl.key.password": key_secret, "ssl.client.auth": "required"}
    listeners = {name: {**settings, **store("truststore", name.lower(), secret)} for name in ("K", "T")}
    with start(tmp_path, listeners) as broker:
        for name in listeners:
            assert served_certificate(broker, name, context) == own
