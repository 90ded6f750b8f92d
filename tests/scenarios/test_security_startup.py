"""A broker starts from a secured server.properties or from the variables of the container image, or says why not."""

import json
import socket
import subprocess

import pytest
import security_keys as keys
from broker_process import BrokerProcess, environment

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule"


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    return keys.authority(tmp_path_factory.mktemp("keys"))


@pytest.fixture(scope="module")
def certificate(ca):
    return ca.server()


def write(path, properties):
    path.write_text(keys.properties_text(properties))
    return path


def base_settings(tmp_path):
    return {"log.dirs": tmp_path / "data", "cordwood.inspector.listener": "", "num.network.threads": 1}


def ports_of(broker):
    """Maps the names of the listeners in the ready line to their ports."""
    listeners = broker.line.split(" ms: ")[1].split(", ")[0].split(",")
    return {each.split(":")[0]: int(each.rsplit(":", 1)[1]) for each in listeners}


def kcat(port, options, *arguments, stdin=""):
    flags = [word for key, value in options.items() for word in ("-X", f"{key}={value}")]
    command = ["kcat", "-b", f"127.0.0.1:{port}", "-m", "60", *flags, *arguments]
    return subprocess.run(command, input=stdin, capture_output=True, text=True, timeout=120, check=False)


def plain_login(ca, user, password):
    tls = {"security.protocol": "SASL_SSL", "ssl.ca.location": ca.certificate}
    return {**tls, "sasl.mechanism": "PLAIN", "sasl.username": user, "sasl.password": password}


def served_certificate(ca, port):
    plain = socket.create_connection(("127.0.0.1", port), 60)
    with ca.client_context().wrap_socket(plain, server_hostname="localhost") as connection:
        return connection.getpeercert(binary_form=True)


def test_a_secured_file_written_for_kafka_works_unchanged(ca, certificate, cordwood, tmp_path):
    admin, alice_password = ca.client("admin"), keys.password()
    store = certificate.key_store("JKS", key_password=keys.password())
    (tmp_path / "jaas.conf").write_text(f'KafkaServer {{ {PLAIN_MODULE} required user_alice="{alice_password}"; }};')
    settings = {
        **base_settings(tmp_path),
        "process.roles": "broker,controller",
        "listeners": "ADMIN://127.0.0.1:0,CLIENT://127.0.0.1:0,CONTROLLER://127.0.0.1:9093",
        "listener.security.protocol.map": "ADMIN:SSL,CLIENT:SASL_SSL,CONTROLLER:SASL_SSL",
        "controller.listener.names": "CONTROLLER",
        "inter.broker.listener.name": "ADMIN",
        "sasl.mechanism.controller.protocol": "PLAIN",
        "sasl.enabled.mechanisms": "PLAIN",
        **store,
        **ca.trust_store("JKS"),
        "listener.name.admin.ssl.client.auth": "required",
        "authorizer.class.name": AUTHORIZER,
        "super.users": "User:CN=admin",
    }
    file = write(tmp_path / "server.properties", settings)
    client = write(tmp_path / "admin.properties", {"security.protocol": "SSL", **admin.key_store(), **ca.trust_store()})
    variables = {"KAFKA_OPTS": f"-Xmx1g -Djava.security.auth.login.config={tmp_path}/jaas.conf"}
    alice = plain_login(ca, "alice", alice_password)

    with BrokerProcess(tmp_path, file, "--topic", "orders", "--topic", "closed", env=variables) as broker:
        assert "WARN" not in broker.output()
        ports = ports_of(broker)
        as_admin = ["--bootstrap-server", f"127.0.0.1:{ports['ADMIN']}", "--command-config", client]
        grant = ["--add", "--allow-principal", "User:alice", "--operation", "Read", "--operation", "Write"]
        cordwood("acls", *as_admin, *grant, "--topic", "orders")
        assert kcat(ports["CLIENT"], alice, "-P", "-t", "orders", stdin="one\n").returncode == 0
        cordwood("health", file, "--port", ports["ADMIN"], "--timeout-ms", 60_000)
        described = cordwood("configs", *as_admin, "--describe", "--all", "--broker", "1").stdout
        assert store["ssl.keystore.location"] in described
        broker.stop()
    for secret in (alice_password, store["ssl.keystore.password"], store["ssl.key.password"]):
        assert secret not in described + broker.output()

    # The ACLs hold from the first request after a restart.
    with BrokerProcess(tmp_path, file, env=variables) as broker:
        port = ports_of(broker)["CLIENT"]
        assert "Topic authorization failed" in kcat(port, alice, "-L", "-t", "closed").stdout
        assert kcat(port, alice, "-C", "-t", "orders", "-c", "1").stdout == "one\n"

    # The offline tools need neither the key store nor the JAAS file.
    write(file, {**settings, "ssl.keystore.location": tmp_path / "absent.jks"})
    assert "not enforced" not in cordwood("verify", "data", "--config", file).stdout
    explained = cordwood("explain", "start", "data", "--config", file, "--json").stdout
    assert not json.loads(explained.splitlines()[0])["refused"]


def test_the_variables_of_the_container_image_name_stores_and_password_files(ca, certificate, cordwood, tmp_path):
    store, password = certificate.key_store("PKCS12"), keys.password()
    (tmp_path / "credentials").write_text(store["ssl.keystore.password"] + "\r\n")
    variables = {
        "KAFKA_LISTENERS": "CLIENT://127.0.0.1:0",
        "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP": "CLIENT:SASL_SSL",
        "KAFKA_CORDWOOD_INSPECTOR_LISTENER": "",
        "KAFKA_SSL_KEYSTORE_FILENAME": store["ssl.keystore.location"],
        "KAFKA_SSL_KEYSTORE_CREDENTIALS": str(tmp_path / "credentials"),
        "KAFKA_SASL_ENABLED_MECHANISMS": "PLAIN",
        "KAFKA_LISTENER_NAME_CLIENT_PLAIN_SASL_JAAS_CONFIG": f'{PLAIN_MODULE} required\n  user_bob="{password}";\n',
    }
    with BrokerProcess(tmp_path, env=variables) as broker:
        port = ports_of(broker)["CLIENT"]
        assert "1 brokers" in kcat(port, plain_login(ca, "bob", password), "-L").stdout
        cordwood("health", "--port", port, "--timeout-ms", 60_000, env=environment(**variables))
    assert password not in broker.output() and store["ssl.keystore.password"] not in broker.output()


@pytest.mark.parametrize("log_format", ["text", "json"])
def test_a_bad_key_store_stops_the_start_before_anything_is_written(log_format, certificate, cordwood, tmp_path):
    store = {**certificate.key_store("JKS"), "ssl.keystore.password": keys.password()}
    file = write(tmp_path / "server.properties", {**base_settings(tmp_path), "listeners": "SSL://127.0.0.1:0", **store})
    done = cordwood(file, "--log-format", log_format, check=False)
    assert done.returncode == 1
    assert store["ssl.keystore.location"] in done.stderr and "server.properties line" in done.stderr
    assert store["ssl.keystore.password"] not in done.stderr
    assert not (tmp_path / "data").exists()


def test_a_dynamic_key_store_is_checked_first_and_outlives_the_static_one(ca, cordwood, wait_until, tmp_path):
    old, new = ca.server().key_store(), ca.server()
    settings = {**base_settings(tmp_path), "listeners": "SSL://127.0.0.1:0", **old}
    file = write(tmp_path / "server.properties", settings)
    client = write(tmp_path / "client.properties", {"security.protocol": "SSL", **ca.trust_store()})
    with BrokerProcess(tmp_path, file) as broker:
        port = ports_of(broker)["SSL"]
        alter = ["configs", "--bootstrap-server", f"127.0.0.1:{port}", "--command-config", client, "--alter"]
        alter += ["--broker", "1", "--add-config"]
        rejected = cordwood(*alter, f"listener.name.ssl.ssl.keystore.location={tmp_path}/absent.pem", check=False)
        assert rejected.returncode == 1 and "absent.pem" in rejected.stdout + rejected.stderr
        cordwood(*alter, f"listener.name.ssl.ssl.keystore.location={new.key_store()['ssl.keystore.location']}")
        wait_until(lambda: served_certificate(ca, port) == new.der(), "the new certificate")
        assert "no effect" not in broker.output()
        broker.stop()
    write(file, {**settings, "ssl.keystore.location": tmp_path / "deleted.pem"})
    with BrokerProcess(tmp_path, file) as broker:
        assert served_certificate(ca, ports_of(broker)["SSL"]) == new.der()


def test_dynamic_sasl_settings_apply_from_the_next_start_and_cannot_prevent_it(cordwood, tmp_path):
    key, password = "listener.name.sasl_plaintext.plain.sasl.jaas.config", keys.password()
    listener = {"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "PLAIN"}
    users = {key: f'{PLAIN_MODULE} required user_static="{password}";'}
    file = write(tmp_path / "server.properties", {**base_settings(tmp_path), **listener, **users})

    def restart_and_set(user, value):
        login = f'{PLAIN_MODULE} required username="{user}" password="{password}";'
        client = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": login}
        arguments = ["--command-config", write(tmp_path / "client.properties", client), "--alter", "--broker", "1"]
        arguments += ["--add-config-file", write(tmp_path / "change.properties", {key: value})]
        with BrokerProcess(tmp_path, file) as broker:
            address = f"127.0.0.1:{ports_of(broker)['SASL_PLAINTEXT']}"
            cordwood("configs", "--bootstrap-server", address, *arguments)
            write(tmp_path / "change.properties", {key: f'{PLAIN_MODULE} required user_bob="${{file:users:bob}}";'})
            rejected = cordwood("configs", "--bootstrap-server", address, *arguments, check=False)
            assert rejected.returncode == 1 and "has a placeholder" in rejected.stdout + rejected.stderr
        assert password not in broker.output()
        return broker.output()

    assert "restart the broker" in restart_and_set("static", f'{PLAIN_MODULE} required user_dynamic="{password}";')
    output = restart_and_set("dynamic", f"broken {password}")
    assert "ERROR" not in output and f"{key} replaces the static one" in output
    assert "the dynamic SASL settings are skipped" in restart_and_set("static", users[key])


@pytest.mark.parametrize("variable", ["KAFKA_OPTS", "JAVA_TOOL_OPTIONS"])
def test_the_jvms_trust_store_replaces_the_systems_bundle(variable, ca, certificate, cordwood, tmp_path):
    public, store = keys.authority(tmp_path, "Public CA"), ca.trust_store("JKS")
    options = f'-Djavax.net.ssl.trustStore="{store["ssl.truststore.location"]}"'
    options += f" -Djavax.net.ssl.trustStorePassword={store['ssl.truststore.password']}"
    variables = {variable: options, "SSL_CERT_FILE": str(public.certificate)}
    listener = {"listeners": "SSL://127.0.0.1:0", "ssl.client.auth": "required", **certificate.key_store()}
    file = write(tmp_path / "server.properties", {**base_settings(tmp_path), **listener})
    with BrokerProcess(tmp_path, file, env=variables) as broker:
        assert "WARN" not in broker.output()
        for issuer, code in ((ca, 0), (public, 1)):
            client = write(tmp_path / "client", {"security.protocol": "SSL", **issuer.client("a").key_store()})
            arguments = ["--bootstrap-server", f"127.0.0.1:{ports_of(broker)['SSL']}", "--command-config", client]
            assert (
                cordwood("topics", "--list", *arguments, env=environment(**variables), check=False).returncode == code
            )
    revocation = {variable: f"{options} -Dcom.sun.net.ssl.checkRevocation=true"}
    stopped = cordwood(file, env=environment(**revocation), check=False)
    assert stopped.returncode != 0 and f"checkRevocation ({variable})" in stopped.stderr
    assert store["ssl.truststore.password"] not in broker.output() + stopped.stderr


def test_a_listener_on_which_nobody_can_log_in_gets_a_warning(tmp_path):
    settings = {
        **base_settings(tmp_path),
        "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms": "SCRAM-SHA-256",
        "listener.name.sasl_plaintext.scram-sha-256.sasl.jaas.config": f"{SCRAM_MODULE} required;",
    }
    with BrokerProcess(tmp_path, write(tmp_path / "server.properties", settings), "--topic", "t") as broker:
        assert broker.output().count("nobody can log in on the listener SASL_PLAINTEXT") == 1
