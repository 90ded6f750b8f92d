"""SASL with PLAIN and SCRAM on a running broker. The long run repeats the cases that use `node` against Kafka."""

import re
import secrets
import struct
import subprocess
import time
import urllib.request
from pathlib import Path

import confluent_kafka
import harness
import kafka
import pytest
from broker_process import BrokerProcess, environment
from sasl_client import (
    PLAIN_MODULE,
    SCRAM_MODULE,
    SaslConnection,
    Scram,
    plain_token,
    salted_password,
)
from schema_wire import decode_response, encode_request, framed

UNSUPPORTED_SASL_MECHANISM, ILLEGAL_SASL_STATE, UNSUPPORTED_VERSION, INVALID_REQUEST = 33, 34, 35, 42
SASL_AUTHENTICATION_FAILED, RESOURCE_NOT_FOUND, DUPLICATE_RESOURCE, UNACCEPTABLE_CREDENTIAL = 58, 91, 92, 93

SHA256, SHA512 = "SCRAM-SHA-256", "SCRAM-SHA-512"
MECHANISMS = ["PLAIN", SHA256, SHA512]
ALICE, BOB = secrets.token_hex(12), secrets.token_hex(12)  # Their passwords.
HOUR_MS = 3_600_000
SHORT_SESSION_MS = 200
DELAY_MS = 20
METADATA = encode_request("Metadata", 4, {"topics": []})
WRONG_PLAIN = "Authentication failed: Invalid username or password"
WRONG_SCRAM = f"Authentication failed during authentication due to invalid credentials with SASL mechanism {SHA256}"
FOREIGN_ID = "Authentication failed: Client requested an authorization id that is different from username"


class Node:
    """A broker with these listeners:

    PLAINTEXT has no SASL. SASL has all mechanisms and sessions without an end. RENEW has sessions of an hour, and SHORT
    has short ones. The users of SECTION and FALLBACK are in a JAAS file.
    """

    def __init__(self, directory, kind):
        self.kind = kind
        self.ports = {
            name: harness.free_port() for name in ("PLAINTEXT", "SASL", "RENEW", "SHORT", "SECTION", "FALLBACK")
        }
        self.process = harness.Process(str(directory / "broker.log"))
        self.process.stops_on_close = kind == "cordwood"
        self.properties = directory / "server.properties"
        self.jaas = directory / "server.jaas"
        self.jaas.write_text(
            f"""// A comment.
            section.KafkaServer {{ {PLAIN_MODULE} required /* another */ user_section="{ALICE}"; }};
            KafkaServer {{
              {SCRAM_MODULE} required;
              {PLAIN_MODULE} Required user_fallback="{ALICE}\\"\\\\\\101" "user_a b" = x{BOB};
            }};
            Client {{ org.apache.zookeeper.server.auth.DigestLoginModule required; }};"""
        )
        self.properties.write_text("".join(f"{key}={value}\n" for key, value in self.settings(directory).items()))
        users = [f"{SHA256}=[name=alice,password={ALICE}]", f"{SHA512}=[name=alice,password={ALICE},iterations=4100]"]
        users.append(f"{SHA256}=[name=bob,password={BOB}]")
        arguments = ["format", "--standalone", "-t", "Q29yZHdvb2RUZXN0MDAwMQ", "-c", str(self.properties)]
        arguments += [word for user in users for word in ("--add-scram", user)]
        tool = (
            [harness.binary(), "kafka-storage"]
            if kind == "cordwood"
            else harness.java_command("kafka.tools.StorageTool")
        )
        done = subprocess.run([*tool, *arguments], capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == 0, done.stdout + done.stderr

    def settings(self, directory):
        controller = f"127.0.0.1:{harness.free_port()}"
        listeners = ",".join(f"{name}://127.0.0.1:{port}" for name, port in self.ports.items())
        protocols = ",".join(f"{name}:SASL_PLAINTEXT" for name in self.ports if name != "PLAINTEXT")
        plain = f'{PLAIN_MODULE} required user_alice="{ALICE}" user_bob="{BOB}";'
        return {
            "node.id": 1,
            "process.roles": "broker,controller",
            "log.dirs": directory / "data",
            "listeners": f"{listeners},CONTROLLER://{controller}",
            "advertised.listeners": listeners,
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.bootstrap.servers": controller,
            "listener.security.protocol.map": f"PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,{protocols}",
            "cordwood.inspector.listener": "",
            "connection.failed.authentication.delay.ms": DELAY_MS,
            "cordwood.authentication.timeout.ms": HOUR_MS,  # A test that waits for a close must not see this one.
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.sasl.sasl.enabled.mechanisms": ",".join(MECHANISMS),
            "listener.name.sasl.plain.sasl.jaas.config": plain,
            "listener.name.sasl.scram-sha-256.sasl.jaas.config": f"{SCRAM_MODULE} required;",
            "listener.name.renew.sasl.enabled.mechanisms": f"PLAIN,{SHA256}",
            "listener.name.renew.plain.sasl.jaas.config": plain,
            "listener.name.renew.connections.max.reauth.ms": HOUR_MS,
            "listener.name.renew.scram-sha-256.connections.max.reauth.ms": 2 * HOUR_MS,
            "listener.name.short.plain.sasl.jaas.config": plain,
            "listener.name.short.plain.connections.max.reauth.ms": SHORT_SESSION_MS,
        }

    def start(self):
        option = f"-Djava.security.auth.login.config={self.jaas}"
        if self.kind == "cordwood":
            command = [harness.binary(), "broker", str(self.properties)]
            self.process.launch(command, "ready in ", env=environment(KAFKA_OPTS=f"-Xmx1g {option}"))
        else:
            command = harness.java_command("kafka.Kafka", self.properties, options=[option])
            self.process.launch(command, harness.Kafka.ready_pattern)


@pytest.fixture(scope="module", params=["cordwood", pytest.param("kafka", marks=[pytest.mark.kafka, pytest.mark.long])])
def node(request, tmp_path_factory):
    started = Node(tmp_path_factory.mktemp(request.param), request.param)
    with started.process:
        started.start()
        yield started
    output = started.process.output()
    assert ALICE not in output
    assert BOB not in output


@pytest.fixture
def connect(node):
    """connect(listener="SASL"): a new connection."""
    connections = []

    def open_connection(listener="SASL"):
        connections.append(SaslConnection(node.ports[listener]))
        return connections[-1]

    yield open_connection
    for connection in connections:
        connection.close()


def assert_rejected(connection, response, message):
    expected = {"error_code": SASL_AUTHENTICATION_FAILED, "auth_bytes": b"", "session_lifetime_ms": 0}
    assert response == {**expected, "error_message": message}
    assert connection.is_closed()


def logged_in(connection, mechanism="PLAIN"):
    assert connection.log_in(mechanism, "alice", ALICE)["error_code"] == 0
    return connection


def topic_names(connection):
    return [topic["name"] for topic in connection.call("Metadata", 4, topics=None)["topics"]]


def creation(topic):
    topics = [{"name": topic, "num_partitions": 1, "replication_factor": 1}]
    return encode_request("CreateTopics", 7, {"topics": topics, "timeout_ms": 60_000})


def upsertion(user, password, mechanism=1, iterations=4096):
    salt = secrets.token_bytes(16)
    salted = salted_password(SHA512 if mechanism == 2 else SHA256, password, salt, iterations)
    return {"name": user, "mechanism": mechanism, "iterations": iterations, "salt": salt, "salted_password": salted}


def alter_credentials(connection, **changes):
    results = connection.call("AlterUserScramCredentials", 0, **changes)["results"]
    return {result["user"]: (result["error_code"], result["error_message"]) for result in results}


def describe_credentials(connection, users):
    listed = None if users is None else [{"name": user} for user in users]
    response = connection.call("DescribeUserScramCredentials", 0, users=listed)
    assert (response["error_code"], response["error_message"]) == (0, "")
    return {
        result["user"]: (
            result["error_code"],
            result["error_message"],
            sorted((info["mechanism"], info["iterations"]) for info in result["credential_infos"]),
        )
        for result in response["results"]
    }


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_login(connect, mechanism):
    connection = connect()
    versions = connection.call("ApiVersions", 3, client_software_name="test", client_software_version="1")
    assert {17, 36} <= {api["api_key"] for api in versions["api_keys"]}
    response = connection.log_in(mechanism, "alice", ALICE)
    assert (response["error_code"], response["error_message"], response["session_lifetime_ms"]) == (0, "", 0)
    assert connection.is_usable()


def test_api_versions_is_served_once_unless_it_fails(connect):
    connection = connect()
    connection.send_raw(framed(struct.pack(">hhihb", 18, 99, 7, -1, 0)))
    assert decode_response("ApiVersions", 0, connection.receive_frame())["error_code"] == UNSUPPORTED_VERSION
    assert connection.call("ApiVersions", 3, client_software_name="?")["error_code"] == INVALID_REQUEST
    assert connection.call("ApiVersions", 0)["error_code"] == 0
    assert connection.is_closed(after=encode_request("ApiVersions", 0, {}))


@pytest.mark.parametrize(
    "data",
    [
        METADATA,
        encode_request("SaslAuthenticate", 1, {"auth_bytes": plain_token("alice", ALICE)}),
        framed(struct.pack(">hhih", 999, 0, 7, -1)),
        framed(struct.pack(">hhihh", 17, 2, 7, -1, 5) + b"PLAIN"),
        framed(struct.pack(">hhihh", 17, 1, 7, -1, 50) + b"PLAIN"),
        framed(plain_token("alice", ALICE)),
        framed(b"\0"),
        struct.pack(">i", 600_000),
    ],
    ids=["metadata", "authenticate", "unknown_api", "handshake_v2", "short_handshake", "token", "one_byte", "large"],
)
def test_other_first_requests_close_the_connection(connect, data):
    assert connect().is_closed(after=data)


@pytest.mark.parametrize("mechanism", ["plain", "GSSAPI", ""])
def test_mechanism_that_is_not_enabled(connect, mechanism):
    connection = connect()
    expected = {"error_code": UNSUPPORTED_SASL_MECHANISM, "mechanisms": ["PLAIN", SHA512, SHA256]}
    assert connection.handshake(mechanism) == expected
    assert connection.is_closed()
    assert connect("SHORT").handshake(SHA256)["mechanisms"] == ["PLAIN"]


def test_other_requests_after_the_handshake_get_their_own_error_response(connect):
    def response_to(schema, version, **values):
        connection = connect()
        connection.handshake("PLAIN")
        response = connection.call(schema, version, **values)
        assert connection.is_closed()
        return response

    metadata = response_to("Metadata", 12, topics=None)
    assert (metadata["brokers"], metadata["topics"], metadata["cluster_id"]) == ([], [], None)
    (topic,) = response_to("Metadata", 4, topics=[{"name": "t"}])["topics"]
    assert (topic["name"], topic["error_code"]) == ("t", ILLEGAL_SASL_STATE)
    (topic,) = response_to("CreateTopics", 7, topics=[{"name": "t"}])["topics"]
    assert topic["error_code"] == ILLEGAL_SASL_STATE
    assert topic["error_message"] == "Unexpected Kafka request of type CREATE_TOPICS during SASL authentication."
    data = [{"name": "t", "partition_data": [{"index": 3, "records": b""}]}]
    (topic,) = response_to("Produce", 8, acks=1, topic_data=data)["responses"]
    assert [(p["index"], p["error_code"]) for p in topic["partition_responses"]] == [(3, ILLEGAL_SASL_STATE)]
    assert response_to("Heartbeat", 4)["error_code"] == ILLEGAL_SASL_STATE
    assert response_to("ListGroups", 4)["error_code"] == ILLEGAL_SASL_STATE
    assert response_to("ApiVersions", 0) == {"error_code": ILLEGAL_SASL_STATE, "api_keys": []}
    assert response_to("SaslHandshake", 1, mechanism="PLAIN") == {
        "error_code": ILLEGAL_SASL_STATE,
        "mechanisms": [],
    }

    for frame in (framed(struct.pack(">hhih", 999, 0, 7, -1)), encode_request("Produce", 8, {"topic_data": data})):
        connection = connect()
        connection.handshake("PLAIN")
        assert connection.is_closed(after=frame)


@pytest.mark.parametrize(
    ("token", "message"),
    [
        (plain_token("alice", BOB), WRONG_PLAIN),
        (plain_token("alice", ALICE + "x"), WRONG_PLAIN),
        (plain_token("nobody", ALICE), WRONG_PLAIN),
        (plain_token("alice", ALICE, "bob"), FOREIGN_ID),
        (plain_token("", ALICE), "Authentication failed: username not specified"),
        (plain_token("alice", ""), "Authentication failed: password not specified"),
        (b"", "Invalid SASL/PLAIN response: expected 3 tokens, got 1"),
        (b"\0" * 9, "Invalid SASL/PLAIN response: expected 3 tokens, got 4"),
    ],
    ids=["password", "longer", "user", "authorization_id", "no_user", "no_password", "empty", "many_parts"],
)
def test_plain_failures_are_delayed(connect, token, message):
    connection = connect()
    connection.handshake("PLAIN")
    start = time.monotonic()
    response = connection.authenticate(token)
    assert time.monotonic() - start >= (DELAY_MS - 1) / 1000
    assert_rejected(connection, response, message)


def test_requests_sent_along_with_a_login_run_only_if_it_succeeds(connect):
    def pipeline(password, topic):
        connection = connect()
        connection.handshake("PLAIN")
        token = plain_token("alice", password, "alice")
        connection.send_raw(encode_request("SaslAuthenticate", 2, {"auth_bytes": token}) + creation(topic))
        return connection, decode_response("SaslAuthenticate", 2, connection.receive_frame())

    assert_rejected(*pipeline(BOB, "smuggled"), WRONG_PLAIN)
    connection, response = pipeline(ALICE, "created")
    assert response["error_code"] == 0
    assert decode_response("CreateTopics", 7, connection.receive_frame())["topics"][0]["error_code"] == 0
    harness.wait_until(lambda: "created" in topic_names(connection), "the new topic")
    assert "smuggled" not in topic_names(connection)


def test_large_requests_are_served_after_the_login(connect):
    groups = [f"{index:05}" * 200 for index in range(600)]
    response = logged_in(connect()).call("ListGroups", 4, states_filter=groups)
    assert response["groups"] == []


@pytest.mark.parametrize("listener", ["SASL", "PLAINTEXT"])
def test_sasl_requests_outside_of_a_login_leave_the_connection_usable(connect, listener):
    connection = logged_in(connect()) if listener == "SASL" else connect(listener)
    assert connection.handshake("PLAIN") == {"error_code": ILLEGAL_SASL_STATE, "mechanisms": []}
    response = connection.authenticate(plain_token("bob", BOB))
    assert response["error_code"] == ILLEGAL_SASL_STATE
    assert response["error_message"] == "SaslAuthenticate request received after successful authentication"
    assert connection.is_usable()


def test_tokens_have_no_header_after_handshake_v0(connect):
    connection = connect()
    assert connection.handshake("PLAIN", 0)["error_code"] == 0
    connection.send_raw(framed(plain_token("alice", ALICE)))
    assert connection.receive_frame() == b""
    assert connection.is_usable()

    connection, scram = connect(), Scram(SHA512, "alice", ALICE)
    connection.handshake(SHA512, 0)
    connection.send_raw(framed(scram.first))
    connection.send_raw(framed(scram.final(connection.receive_frame())))
    assert connection.receive_frame() == scram.expected_signature
    assert connection.is_usable()

    for data in (framed(plain_token("alice", BOB)), METADATA):
        connection = connect()
        connection.handshake("PLAIN", 0)
        assert connection.is_closed(after=data)


@pytest.mark.parametrize(
    ("scram", "message"),
    [
        (Scram(SHA256, "nobody", ALICE), WRONG_SCRAM),
        (Scram(SHA256, "alice", ALICE, header="y,,"), WRONG_SCRAM),
        (Scram(SHA256, "alice", ALICE, header="p=tls-unique,,"), WRONG_SCRAM),
        (Scram(SHA256, "alice", ALICE, header="n,a=bob,"), FOREIGN_ID),
        (Scram(SHA256, "alice", ALICE, extensions=",tokenauth=true"), WRONG_SCRAM),
        (Scram(SHA256, "alice", ALICE, extensions=",junk"), WRONG_SCRAM),
    ],
    ids=["user", "y", "p", "authorization_id", "no_such_token", "bad_extension"],
)
def test_scram_fails_at_the_first_message(connect, scram, message):
    connection = connect()
    connection.handshake(SHA256)
    assert_rejected(connection, connection.authenticate(scram.first), message)


@pytest.mark.parametrize("fault", ["password", "nonce", None])
def test_scram_final_message(connect, fault):
    connection = connect()
    connection.handshake(SHA256)
    scram = Scram(SHA256, "alice", BOB if fault == "password" else ALICE, header="n,a=alice,", extensions=",other=1")
    server_first = connection.authenticate(scram.first)["auth_bytes"]
    response = connection.authenticate(scram.final(server_first, scram.nonce if fault == "nonce" else ""))
    if fault:
        assert_rejected(connection, response, WRONG_SCRAM)
    else:
        assert response["auth_bytes"] == scram.expected_signature


def test_scram_credentials_are_per_mechanism(connect):
    assert connect().log_in(SHA256, "bob", BOB)["error_code"] == 0
    assert connect().log_in(SHA512, "bob", BOB)["error_code"] == SASL_AUTHENTICATION_FAILED


def test_scram_user_is_added_changed_and_deleted(connect):
    admin, user = connect("PLAINTEXT"), "a,b=c"
    first, second = secrets.token_hex(8) + "\u00e9\u20ac", secrets.token_hex(8)

    def wait_for_login(password, error):
        harness.wait_until(lambda: connect().log_in(SHA256, user, password)["error_code"] == error, "the change")

    changes = [upsertion(user, first), upsertion("zo\u00eb", second)]
    assert alter_credentials(admin, upsertions=changes) == {user: (0, None), "zo\u00eb": (0, None)}
    wait_for_login(first, 0)
    assert connect().log_in(SHA256, "zo\u00eb", second)["error_code"] == SASL_AUTHENTICATION_FAILED
    session = connect()
    assert session.log_in(SHA256, user, first)["error_code"] == 0

    alter_credentials(admin, upsertions=[upsertion(user, second, iterations=16384)])
    wait_for_login(first, SASL_AUTHENTICATION_FAILED)
    assert describe_credentials(admin, [user]) == {user: (0, "", [(1, 16384)])}
    wait_for_login(second, 0)

    assert alter_credentials(admin, deletions=[{"name": user, "mechanism": 1}]) == {user: (0, None)}
    wait_for_login(second, SASL_AUTHENTICATION_FAILED)
    assert session.is_usable()


def test_invalid_scram_changes(connect):
    valid = upsertion("twice", BOB)
    upsertions = [
        {**valid, "name": "few", "iterations": 4095},
        {**valid, "name": "many", "iterations": 16385},
        {**valid, "name": ""},
        {**valid, "name": "unknown", "mechanism": 3},
        {**valid, "name": "empty", "salted_password": b""},
        valid,
        {**valid, "mechanism": 2},
        {**valid, "name": "bob"},
    ]
    deletions = [{"name": "absent", "mechanism": 1}, {"name": "bob", "mechanism": 1}]
    twice = (DUPLICATE_RESOURCE, "A user credential cannot be altered twice in the same request")
    assert alter_credentials(connect("PLAINTEXT"), upsertions=upsertions, deletions=deletions) == {
        "few": (UNACCEPTABLE_CREDENTIAL, "Too few iterations"),
        "many": (UNACCEPTABLE_CREDENTIAL, "Too many iterations"),
        "": (UNACCEPTABLE_CREDENTIAL, "Username must not be empty"),
        "unknown": (UNSUPPORTED_SASL_MECHANISM, "Unknown SCRAM mechanism"),
        "empty": (-1, None),
        "twice": twice,
        "bob": twice,
        "absent": (RESOURCE_NOT_FOUND, "Attempt to delete a user credential that does not exist"),
    }
    assert connect().log_in(SHA256, "bob", BOB)["error_code"] == 0


def test_describe_scram_credentials(connect):
    admin = connect("PLAINTEXT")
    alice = (0, "", [(1, 4096), (2, 4100)])
    assert describe_credentials(admin, None)["alice"] == describe_credentials(admin, [])["alice"] == alice
    twice = "Cannot describe SCRAM credentials for the same user twice in a single request: bob"
    assert describe_credentials(admin, ["bob", "alice", "nobody", "bob"]) == {
        "alice": alice,
        "bob": (DUPLICATE_RESOURCE, twice, []),
        "nobody": (RESOURCE_NOT_FOUND, "Attempt to describe a user credential that does not exist: nobody", []),
    }


@pytest.mark.parametrize(("mechanism", "lifetime"), [("PLAIN", HOUR_MS), (SHA256, 2 * HOUR_MS)])
def test_renewal(connect, mechanism, lifetime):
    connection = connect("RENEW")
    assert connection.log_in(mechanism, "alice", ALICE)["session_lifetime_ms"] == lifetime
    start = time.monotonic()
    assert connection.log_in(mechanism, "alice", ALICE)["session_lifetime_ms"] == lifetime
    assert connection.is_usable()
    error = connection.handshake(mechanism)["error_code"]
    if time.monotonic() - start < 0.9:  # After a second, the next renewal is allowed.
        assert error == ILLEGAL_SASL_STATE
        assert connection.is_usable()


def test_failed_renewals(connect):
    connection = logged_in(connect("RENEW"))
    message = "Cannot change principals during re-authentication from User.alice: User.bob"
    assert_rejected(connection, connection.log_in("PLAIN", "bob", BOB), message)

    connection = logged_in(connect("RENEW"), SHA256)
    message = WRONG_SCRAM.replace("during authentication", "during re-authentication")
    assert_rejected(connection, connection.log_in(SHA256, "alice", BOB), message)

    connection = logged_in(connect("RENEW"), SHA256)
    assert connection.handshake("PLAIN")["error_code"] == 0
    token = plain_token("alice", ALICE)
    assert connection.is_closed(after=encode_request("SaslAuthenticate", 2, {"auth_bytes": token}))

    assert logged_in(connect("RENEW")).is_closed(after=encode_request("SaslHandshake", 1, {"mechanism": SHA512}))

    connection = logged_in(connect("RENEW"))
    connection.handshake("PLAIN")
    assert connection.call("ListGroups", 4)["error_code"] == ILLEGAL_SASL_STATE
    assert connection.is_closed()


def test_expired_session_can_only_be_renewed(connect):
    idle, renewed, old_client = logged_in(connect("SHORT")), logged_in(connect("SHORT")), connect("SHORT")
    old_client.handshake("PLAIN", 0)
    old_client.send_raw(framed(plain_token("alice", ALICE)))
    old_client.receive_frame()
    time.sleep(1.5 * SHORT_SESSION_MS / 1000)
    assert idle.is_closed(after=METADATA)
    assert old_client.is_closed(after=METADATA)
    assert renewed.log_in("PLAIN", "alice", ALICE)["session_lifetime_ms"] == SHORT_SESSION_MS


def test_jaas_file(connect):
    assert connect("SECTION").log_in("PLAIN", "section", ALICE)["error_code"] == 0
    assert connect("SECTION").log_in("PLAIN", "a b", f"x{BOB}")["error_code"] == SASL_AUTHENTICATION_FAILED
    assert connect("FALLBACK").log_in("PLAIN", "a b", f"x{BOB}")["error_code"] == 0
    assert connect("FALLBACK").log_in("PLAIN", "fallback", ALICE + '"\\A')["error_code"] == 0
    assert connect("SASL").log_in("PLAIN", "a b", f"x{BOB}")["error_code"] == SASL_AUTHENTICATION_FAILED


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_librdkafka_logs_in(node, mechanism):
    settings = {"security.protocol": "SASL_PLAINTEXT", "sasl.username": "alice", "sasl.password": ALICE}
    settings |= {"bootstrap.servers": f"127.0.0.1:{node.ports['SASL']}", "sasl.mechanism": mechanism}
    producer, errors = confluent_kafka.Producer(settings), []
    producer.produce("librdkafka", b"value", on_delivery=lambda error, _: errors.append(error))
    producer.flush(120)
    assert errors == [None]


@pytest.mark.parametrize("mechanism", MECHANISMS)
def test_kafka_python_logs_in(node, mechanism):
    producer = kafka.KafkaProducer(
        bootstrap_servers=f"127.0.0.1:{node.ports['SASL']}",
        security_protocol="SASL_PLAINTEXT",
        sasl_mechanism=mechanism,
        sasl_plain_username="alice",
        sasl_plain_password=ALICE,
    )
    try:
        assert producer.send("kafka-python", b"value").get(120).offset >= 0
    finally:
        producer.close()


def test_our_client_logs_in(node, cordwood, tmp_path):
    def list_topics(mechanism, password, listener="SASL"):
        module = PLAIN_MODULE if mechanism == "PLAIN" else SCRAM_MODULE
        (tmp_path / "client.properties").write_text(
            f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n"
            f'sasl.jaas.config={module} required \\\n  username="alice" \\\n  password="{password}";\n'
        )
        arguments = ["--bootstrap-server", f"127.0.0.1:{node.ports[listener]}", "--command-config", "client.properties"]
        done = cordwood("kafka-topics", *arguments, "--list", check=False)
        return None if done.returncode == 0 else done.stdout + done.stderr

    for mechanism in MECHANISMS:
        assert list_topics(mechanism, ALICE) is None
    assert WRONG_SCRAM in list_topics(SHA256, BOB)
    assert "not enabled in the server, enabled mechanisms are [PLAIN]" in list_topics(SHA256, ALICE, "SHORT")


def test_changed_jaas_line_applies_after_a_restart(node, connect):
    key = "listener.name.sasl.plain.sasl.jaas.config"
    value = f'{PLAIN_MODULE} required user_alice="{ALICE}" user_bob="{BOB}" user_carol="{BOB}";'
    resource = {"resource_type": 4, "resource_name": "1", "configs": [{"name": key, "value": value}]}
    (result,) = connect("PLAINTEXT").call("IncrementalAlterConfigs", 1, resources=[resource])["responses"]
    assert result["error_code"] == 0, result
    time.sleep(0.1 if node.kind == "cordwood" else 2)
    assert connect().log_in("PLAIN", "carol", BOB)["error_code"] == SASL_AUTHENTICATION_FAILED
    if node.kind == "kafka":
        return  # Its next start may miss the change too.
    assert node.process.stop() == 0
    node.start()
    assert connect().log_in("PLAIN", "carol", BOB)["error_code"] == 0
    assert connect().log_in(SHA512, "alice", ALICE)["error_code"] == 0


def overrides(settings):
    base = {"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "PLAIN", "log.dirs": "data"}
    base |= {"security.inter.broker.protocol": "SASL_PLAINTEXT", "sasl.mechanism.inter.broker.protocol": "PLAIN"}
    base |= {"cordwood.inspector.listener": ""}
    return [word for key, value in (base | settings).items() for word in ("--override", f"{key}={value}")]


JAAS_KEY = "listener.name.sasl_plaintext.plain.sasl.jaas.config"


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ({}, f"Set {JAAS_KEY}={PLAIN_MODULE} required"),
        ({JAAS_KEY: f'{PLAIN_MODULE} required user_alice="{ALICE};'}, "is not closed"),
        ({JAAS_KEY: f'com.example.LdapLoginModule required password="{ALICE}";'}, "com.example.LdapLoginModule"),
        ({"sasl.enabled.mechanisms": "PLAIN,GSSAPI"}, "Kerberos"),
    ],
    ids=["no_jaas", "quote", "module", "kerberos"],
)
def test_bad_settings_stop_the_start(cordwood, settings, expected):
    done = cordwood("broker", *overrides(settings), check=False, env=environment())
    assert done.returncode != 0
    assert expected in done.stderr
    assert ALICE not in done.stdout + done.stderr


def test_receive_size_of_minus_one_is_no_limit(tmp_path):
    port = harness.free_port()
    settings = {
        "listeners": f"SASL_PLAINTEXT://127.0.0.1:{port}",
        JAAS_KEY: f'{PLAIN_MODULE} required user_alice="{ALICE}";',
        "sasl.server.max.receive.size": -1,
    }
    with BrokerProcess(tmp_path, "--ephemeral", *overrides(settings)):
        for password, error_code in ((ALICE, 0), ("x" * 600_000, SASL_AUTHENTICATION_FAILED)):
            connection = SaslConnection(port)
            assert connection.log_in("PLAIN", "alice", password)["error_code"] == error_code
            connection.close()


def test_failed_logins_are_counted_and_logged_as_text(tmp_path):
    port, http_port = harness.free_port(), harness.free_port()
    settings = {
        "listeners": f"SASL_PLAINTEXT://127.0.0.1:{port}",
        JAAS_KEY: f'{PLAIN_MODULE} required username="alice" password="{ALICE}" user_alice="{ALICE}";',
        "connection.failed.authentication.delay.ms": 0,
        "cordwood.inspector.listener": f"127.0.0.1:{http_port}",
    }
    with BrokerProcess(tmp_path, "--ephemeral", *overrides(settings)) as broker:
        for user, password in (("alice", BOB), ("eve\nERROR forged\x1b[2J", BOB), ("alice", ALICE)):
            connection = SaslConnection(port)
            connection.log_in("PLAIN", user, password)
            connection.close()
        token = Path(broker.ready["inspector_token_file"]).read_text().strip()
        with urllib.request.urlopen(f"http://127.0.0.1:{http_port}/metrics?token={token}", timeout=120) as page:
            metrics = page.read().decode()
        broker.stop()
    assert 'cordwood_sasl_authentications_total{listener="SASL_PLAINTEXT",result="success"} 1\n' in metrics
    assert 'cordwood_sasl_authentications_total{listener="SASL_PLAINTEXT",result="failure"} 2\n' in metrics
    assert re.findall(
        r"Failed authentication from 127.0.0.1 port \d+ on listener SASL_PLAINTEXT: (.*)", broker.output()
    ) == [
        'PLAIN: wrong password for user "alice"',
        r'PLAIN: unknown user "eve\u000AERROR forged\u001B[2J"',
    ]
    assert BOB not in broker.output()
