"""Every command that talks to a broker, with TLS, SASL, ACLs and quotas.

The tests run against Cordwood. In the long suite they also run against Apache Kafka, and there the output for rejected
and unauthorized clients is compared with that of Kafka's own tools.
"""

import base64
import concurrent.futures
import http.server
import json
import re
import shlex
import subprocess
import threading
import time
import uuid
from dataclasses import dataclass
from pathlib import Path

import harness
import pytest
from broker_process import TIMEOUT, BrokerProcess, environment
from cli.comparable_text import without_frames, without_option_help
from cli.quiet_output import without_loggers_and_advertisement
from cli.tool_runners import KafkasTools
from security_keys import authority, openssl, password, prefixed, properties_text

SECURITY = "org.apache.kafka.common.security"
PLAIN_MODULE = f"{SECURITY}.plain.PlainLoginModule required"
SCRAM_MODULE = f"{SECURITY}.scram.ScramLoginModule required"
OAUTH_MODULE = f"{SECURITY}.oauthbearer.OAuthBearerLoginModule required"
OAUTH_VALIDATOR = f"{SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler"
PROTOCOLS = {
    "PLAINTEXT": "PLAINTEXT",
    "SASL": "SASL_SSL",
    "MUTUAL": "SSL",
    "BRIEF": "SASL_SSL",
    "OPEN": "SASL_PLAINTEXT",
}
SESSION_SECONDS = 3  # on the listener BRIEF


@dataclass
class Case:
    """`@` in the line stands for the address and the properties. Without it, they come last."""

    line: str
    output: str  # a regular expression for the standard output of a super user
    denied: str | None  # what a user who may only describe the topic is told; None if that user gets no error

    @property
    def command(self):
        return self.line.split()[0]


TOPIC, GROUP, CLUSTER = "TopicAuthorizationException", "GroupAuthorizationException", "ClusterAuthorizationException"
EITHER = "AuthorizationException"  # for a command whose producer or consumer may be denied first
CONSUME = "console-consumer --topic t --max-messages 1"
PRODUCE = "producer-perf-test --topic t --num-records 2 --throughput -1 --record-size 1"
TWO_RECORDS_SENT = r"(?m)^2 records sent.* 99\.9th"  # the summary, which a slow run prints after its progress
# The first case of each command is part of the everyday suite for all three kinds of user.
CASES = [
    Case("acls --list", "User:viewer", CLUSTER),
    Case("broker-api-versions", r"SaslHandshake\(17\)", None),
    Case("client-metrics --alter --name m --interval 60000", "Altered client metrics", CLUSTER),
    Case("cluster cluster-id @", "Cluster ID: ", None),
    Case("configs --alter --topic t --add-config retention.ms=86400000", "Completed updating", TOPIC),
    Case("configs --describe --entity-type users", "SCRAM credential configs", CLUSTER),
    Case(f"{CONSUME} --group classic --from-beginning", "first", GROUP),
    Case(f"{CONSUME} --group new --from-beginning --command-property group.protocol=consumer", "first", GROUP),
    Case(f"{CONSUME} --partition 0 --offset 0", "first", TOPIC),
    Case("console-producer --topic t --timeout 0 --request-timeout-ms 30000", "^$", CLUSTER),
    Case(
        "console-producer --topic t --timeout 0 --request-timeout-ms 30000 --sync --request-required-acks 1",
        "^$",
        TOPIC,
    ),
    Case("console-share-consumer --topic t --group s --max-messages 1", "first", GROUP),
    Case("consumer-groups --reset-offsets --to-earliest --topic t --group g --execute", r"g +t +0 +0", GROUP),
    Case("consumer-groups --describe --group g", r"g +t +0 +0", GROUP),
    Case("consumer-groups --list", "(?m)^g$", None),
    Case("consumer-perf-test --topic t --num-records 1 --group perf --timeout 60000", r"nMsg.sec\n\d{4}-", GROUP),
    Case(
        "delegation-tokens --create --max-life-time-period -1 --owner-principal User:x", "User:x", "DelegationTokenAuth"
    ),
    Case("delete-records --offset-json-file delete.json", "low_watermark: 0", TOPIC),
    Case("e2e-latency --topic t --num-records 2 --producer-acks all --record-size 1", "Avg latency", EITHER),
    Case("features @ describe", "metadata.version", None),
    Case("get-offsets --topic t --time earliest", "t:0:0", None),
    Case("groups --list", "(?m)^g ", None),
    Case("leader-election --election-type preferred --topic t --partition 0", "already elected", "Not authorized"),
    Case("log-dirs --describe", '"partition":"t-0"', CLUSTER),
    Case("metadata-quorum @ describe --status", "LeaderId", CLUSTER),
    Case(PRODUCE, TWO_RECORDS_SENT, CLUSTER),
    Case(f"{PRODUCE} --transactional-id x", TWO_RECORDS_SENT, "TransactionalIdAuthorizationException"),
    Case("reassign-partitions --list", "No partition reassignments", CLUSTER),
    Case("recover-partition --topic t --partition 0", "has a leader", None),
    Case("share-consumer-perf-test --topic t --group p --num-records 1 --timeout 60000", r"time.ms\n\d{4}-", GROUP),
    Case("share-groups --reset-offsets --to-earliest --topic t --group r --execute", r"r +t +0 +0", "authorization"),
    Case("streams-groups --list", "^$", None),
    Case("topics --create --topic made --if-not-exists", "^(Created topic made.\n)?$", TOPIC),
    Case("topics --describe --topic t", "PartitionCount: 1", TOPIC),
    Case("transactions @ describe-producers --topic t --partition 0", "ProducerId", "authorization failure"),
    Case("transactions @ forceTerminateTransaction --transactionalId x", "^$", "authorization failure"),
]
WITH_A_TEST_OF_THEIR_OWN = {"health", "replica-verification"}


def is_first_of_its_command(case):
    return case is next(other for other in CASES if other.command == case.command)


FAILING_CASES = [case for case in CASES if harness.LONG or is_first_of_its_command(case)]


def base64url(data):
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


class SecuredBroker:
    """The settings of a broker with one listener for each entry of PROTOCOLS, and those of its clients.

    `admin` is a super user with every mechanism. `viewer` may describe the topic `t`, and `nobody` has no rights.
    """

    def __init__(self, folder):
        self.folder = folder
        self.password = password()
        self.authority = authority(folder / "keys")
        self.trust = self.authority.trust_store("JKS")
        self.ports = {name: harness.free_port() for name in PROTOCOLS}
        self.key_set_url, self.token_url = self.issue_token()
        self.java_options = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={self.key_set_url},{self.token_url}"

    def issue_token(self):
        key = self.folder / "issuer.pem"
        openssl("genpkey", "-algorithm", "RSA", "-out", key)
        modulus = bytes.fromhex(openssl("rsa", "-in", key, "-noout", "-modulus").decode().split("=")[1])
        public_key = {"kty": "RSA", "kid": "k", "alg": "RS256", "use": "sig", "n": base64url(modulus), "e": "AQAB"}
        (self.folder / "jwks.json").write_text(json.dumps({"keys": [public_key]}))
        now = int(time.time())
        claims = {"sub": "admin", "iss": "tests", "aud": "kafka", "iat": now, "exp": now + 86400}
        signed = ".".join(base64url(json.dumps(part).encode()) for part in ({"alg": "RS256", "kid": "k"}, claims))
        token = self.folder / "token"
        token.write_text(signed)
        token.write_text(f"{signed}.{base64url(openssl('dgst', '-sha256', '-sign', key, token))}")
        return (self.folder / "jwks.json").as_uri(), token.as_uri()

    def settings(self):
        users = " ".join(f'user_{name}="{self.password}"' for name in ("admin", "viewer", "nobody", "slow"))
        plain = {"plain.sasl.jaas.config": f"{PLAIN_MODULE} {users};"}
        every_mechanism = {
            **plain,
            "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
            "scram-sha-256.sasl.jaas.config": f"{SCRAM_MODULE};",
            "scram-sha-512.sasl.jaas.config": f"{SCRAM_MODULE};",
            "oauthbearer.sasl.jaas.config": f"{OAUTH_MODULE};",
            "oauthbearer.sasl.server.callback.handler.class": OAUTH_VALIDATOR,
        }
        listeners = ",".join(f"{name}://127.0.0.1:{port}" for name, port in self.ports.items())
        return {
            "listeners": listeners,
            "advertised.listeners": listeners,
            "listener.security.protocol.map": ",".join(f"{name}:{protocol}" for name, protocol in PROTOCOLS.items()),
            **self.authority.server(names="IP:127.0.0.1").key_store("PEM"),
            **self.trust,
            "sasl.enabled.mechanisms": "PLAIN",
            "sasl.oauthbearer.jwks.endpoint.url": self.key_set_url,
            "sasl.oauthbearer.expected.audience": "kafka",
            "sasl.oauthbearer.expected.issuer": "tests",
            **prefixed("SASL", every_mechanism),
            **prefixed("MUTUAL", {"ssl.client.auth": "required"}),
            **prefixed("BRIEF", {**plain, "plain.connections.max.reauth.ms": SESSION_SECONDS * 1000}),
            **prefixed("OPEN", plain),
            "connection.failed.authentication.delay.ms": 0,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:admin;User:CN=admin;User:slow;User:ANONYMOUS",
            "delegation.token.secret.key": password(),
            "group.initial.rebalance.delay.ms": 0,
            "offsets.topic.num.partitions": 1,
            "transaction.state.log.num.partitions": 1,
            "share.coordinator.state.topic.num.partitions": 1,
            "group.share.assignment.interval.ms": 0,
            "quota.window.num": 2,
        }

    def populate(self):
        partitions = [{"topic": "t", "partition": 0, "offset": 0}]
        (self.folder / "delete.json").write_text(json.dumps({"version": 1, "partitions": partitions}))
        self.succeed("topics --create --topic t")
        for bits in (256, 512):
            self.succeed(f"configs --alter --user admin --add-config SCRAM-SHA-{bits}=[password={self.password}]")
        self.succeed("configs --alter --user slow --add-config producer_byte_rate=100000,consumer_byte_rate=100000")
        self.succeed("acls --add --allow-principal User:viewer --operation Describe --topic t")
        harness.wait_until(lambda: self.run("topics --list", self.login("viewer")).stdout == "t\n", "the last change")
        self.succeed("console-producer --topic t --sync --request-timeout-ms 30000", stdin="first\n")
        self.succeed("consumer-groups --reset-offsets --to-earliest --topic t --group g --execute")
        for group in ("s", "p"):
            self.succeed(f"configs --alter --group {group} --add-config share.auto.offset.reset=earliest")

    def login(self, user="admin", secret=None, mechanism="PLAIN", options=""):
        module = PLAIN_MODULE if mechanism == "PLAIN" else SCRAM_MODULE
        jaas = f'{module} username="{user}" password="{secret or self.password}" {options};'
        return {"security.protocol": "SASL_SSL", **self.trust, "sasl.mechanism": mechanism, "sasl.jaas.config": jaas}

    def write(self, properties):
        path = self.folder / f"client-{uuid.uuid4()}.properties"
        path.write_text(properties_text(properties))
        return path

    def words(self, line, properties=None, listener="SASL", host="127.0.0.1"):
        path = self.write(self.login() if properties is None else properties)
        target = f"--bootstrap-server {host}:{self.ports[listener]} --command-config {path}"
        return shlex.split(line.replace("@", target) if "@" in line else f"{line} {target}")

    def execute(self, words, stdin="line\n", **variables):
        done = subprocess.run(
            [harness.binary(), *map(str, words)],
            input=stdin,
            cwd=self.folder,
            env=environment(**{"KAFKA_OPTS": self.java_options, **variables}),
            capture_output=True,
            text=True,
            timeout=TIMEOUT,
            check=False,
        )
        assert done.returncode in (0, 1, 2), done.stderr
        assert "Sanitizer" not in done.stderr, done.stderr
        for secret in (self.password, self.trust["ssl.truststore.password"]):
            assert secret not in done.stdout + done.stderr
        return done

    def run(self, line, properties=None, stdin="line\n", **where):
        return self.execute(self.words(line, properties, **where), stdin)

    def succeed(self, line, properties=None, **options):
        done = self.run(line, properties, **options)
        assert done.returncode == 0, done.stdout + done.stderr
        assert not re.search("ERROR|Exception|Error:", done.stdout + done.stderr), done.stdout + done.stderr
        return done

    def start(self, words, **streams):
        return subprocess.Popen([harness.binary(), *map(str, words)], env=environment(), text=True, **streams)


@pytest.fixture(scope="module")
def secured_cordwood(tmp_path_factory):
    broker = SecuredBroker(tmp_path_factory.mktemp("cordwood"))
    settings = {**broker.settings(), "log.dirs": broker.folder / "data", "cordwood.inspector.listener": ""}
    (broker.folder / "server.properties").write_text(properties_text(settings))
    with BrokerProcess(broker.folder, "server.properties", env={"KAFKA_OPTS": broker.java_options}):
        broker.populate()
        yield broker


@pytest.fixture(scope="module")
def secured_kafka(tmp_path_factory):
    broker = SecuredBroker(tmp_path_factory.mktemp("kafka"))
    settings = broker.settings()
    broker.ports["CONTROLLER"] = port = harness.free_port()
    settings["listeners"] += f",CONTROLLER://127.0.0.1:{port}"
    settings["listener.security.protocol.map"] += ",CONTROLLER:SSL"
    settings["controller.quorum.bootstrap.servers"] = f"127.0.0.1:{port}"
    with harness.Kafka(str(broker.folder), overrides=settings) as kafka:
        kafka.jvm = [*harness.JAVA, broker.java_options]
        kafka.format(release="4.4-IV2").start()
        broker.populate()
        yield broker


@pytest.fixture(params=["secured_cordwood", pytest.param("secured_kafka", marks=pytest.mark.long)])
def secured(request):
    return request.getfixturevalue(request.param)


def test_every_command_that_talks_to_a_broker_has_a_case(cordwood, tmp_path):
    cordwood("man", "--dir", tmp_path)
    pages = {page.stem: page.read_text().replace("\\-", "-") for page in tmp_path.rglob("*.1")}
    option = re.compile(r"\\fB--(bootstrap-server|bootstrap-controller|broker-list)\b")
    talking = {name.removeprefix("cordwood-") for name, text in pages.items() if option.search(text)}
    assert talking == {case.command for case in CASES} | WITH_A_TEST_OF_THEIR_OWN


@pytest.mark.parametrize("case", CASES, ids=lambda case: case.line)
def test_a_super_user_can_run_the_command(secured, case):
    assert re.search(case.output, secured.succeed(case.line).stdout)


@pytest.mark.parametrize("case", FAILING_CASES, ids=lambda case: case.line)
def test_a_wrong_password_is_reported_and_not_retried(secured, case):
    wrong = password()
    done = secured.run(case.line, secured.login(secret=wrong))
    assert "SaslAuthenticationException: Authentication failed: Invalid username or password" in done.stderr
    assert done.stderr.count("failed authentication due to") == 1, done.stderr
    assert wrong not in done.stdout + done.stderr


@pytest.mark.parametrize("case", [case for case in FAILING_CASES if case.denied], ids=lambda case: case.line)
def test_a_denial_is_reported(secured, case):
    done = secured.run(case.line, secured.login("viewer"))
    assert case.denied in done.stdout + done.stderr


@pytest.mark.parametrize(("user", "acks"), [("nobody", "all"), ("viewer", "all"), ("viewer", "1")])
def test_the_console_producer_reports_each_record_that_is_denied(secured, user, acks):
    line = f"console-producer --topic t --request-required-acks {acks} --request-timeout-ms 30000"
    done = secured.run(line, secured.login(user), stdin="a\nb\nc\n")
    assert done.stderr.count("Error when sending message") == 3
    assert "TimeoutException" not in done.stderr


def test_the_console_producer_notices_a_denial_without_acknowledgements(secured):
    line = "console-producer --topic t --request-required-acks 0 --request-timeout-ms 30000"
    assert "acks=0 may be lost" in secured.run(line, secured.login("viewer")).stderr
    assert secured.succeed(line).stderr == ""


def test_every_mechanism_logs_in(secured):
    oauth = {
        **secured.login(mechanism="OAUTHBEARER"),
        "sasl.jaas.config": f"{OAUTH_MODULE};",
        "sasl.login.callback.handler.class": f"{SECURITY}.oauthbearer.OAuthBearerLoginCallbackHandler",
        "sasl.oauthbearer.token.endpoint.url": secured.token_url,
    }
    certificate = {"security.protocol": "SSL", **secured.trust, **secured.authority.client("admin").key_store("PKCS12")}
    for listener, properties in [
        ("SASL", secured.login(mechanism="SCRAM-SHA-256")),
        ("SASL", secured.login(mechanism="SCRAM-SHA-512")),
        ("SASL", oauth),
        ("MUTUAL", certificate),
        ("MUTUAL", {**certificate, "ssl.enabled.protocols": "TLSv1.2", "ssl.protocol": "TLSv1.2"}),
        ("OPEN", {**secured.login(), "security.protocol": "SASL_PLAINTEXT"}),
    ]:
        assert secured.succeed(f"{CONSUME} --partition 0 --offset 0", properties, listener=listener).stdout == "first\n"


def test_credentials_come_from_a_jaas_file_a_provider_or_the_command_line(secured):
    properties = secured.login()
    jaas = properties.pop("sasl.jaas.config")
    (secured.folder / "client.jaas").write_text(f"KafkaClient {{\n  {jaas}\n}};\n")
    words = secured.words("topics --list --topic t", properties)
    assert secured.execute(words, KAFKA_OPTS="-Djava.security.auth.login.config=client.jaas").stdout == "t\n"

    provided = {
        **secured.login(secret="${env:SECRET}"),
        "config.providers": "env",
        "config.providers.env.class": "org.apache.kafka.common.config.provider.EnvVarConfigProvider",
    }
    # Each of these commands reads its properties in its own way.
    for name in (
        "console-consumer",
        "console-producer",
        "consumer-perf-test",
        "e2e-latency",
        "producer-perf-test",
        "groups",
    ):
        case = next(case for case in reversed(CASES) if case.command == name)
        done = secured.execute(secured.words(case.line.replace("--group perf", ""), provided), SECRET=secured.password)
        assert "Exception" not in done.stderr
        assert re.search(case.output, done.stdout)

    address, path = f"127.0.0.1:{secured.ports['SASL']}", secured.write(properties)
    words = [
        *shlex.split(f"{CONSUME} --partition 0 --offset 0"),
        "--bootstrap-server",
        address,
        "--consumer.config",
        path,
    ]
    assert secured.execute([*words, "--consumer-property", f"sasl.jaas.config={jaas}"]).stdout.endswith("first\n")


def mistakes(secured):
    """Returns, by name: the command's words, the exception, and a part of the hint."""
    good = secured.login()
    tls = "SslAuthenticationException"
    foreign = authority(secured.folder / "keys", "Other CA").trust_store("JKS")
    return {
        "authority": (secured.words("topics --list", {**good, **foreign}), tls, "ssl.truststore.location"),
        "host": (secured.words("topics --list", good, host="localhost"), tls, "not valid for 'localhost'"),
        "certificate": (
            secured.words("topics --list", {"security.protocol": "SSL", **secured.trust}, "MUTUAL"),
            tls,
            "ssl.keystore.location",
        ),
        "mechanism": (
            secured.words("topics --list", secured.login(mechanism="SCRAM-SHA-256"), "BRIEF"),
            "UnsupportedSaslMechanismException",
            "sasl.mechanism",
        ),
        "needless SASL": (
            secured.words("topics --list", {**good, "security.protocol": "SASL_PLAINTEXT"}, "PLAINTEXT"),
            "IllegalSaslStateException",
            "security.protocol=PLAINTEXT",
        ),
        "plaintext": (secured.words("topics --list", {}), tls, "security.protocol=SSL or SASL_SSL"),
    }


def test_the_usual_mistakes_fail_at_once_with_a_hint(secured):
    for name, (words, exception, hint) in mistakes(secured).items():
        done = secured.execute(words)
        assert done.returncode == 1, name
        assert exception in done.stderr, name
        assert hint in "".join(re.findall("(?m)^Hint: .*", done.stderr)), done.stderr


@pytest.mark.parametrize(
    ("listener", "protocol", "hint"),
    [
        ("OPEN", "PLAINTEXT", "SASL_PLAINTEXT, sasl.mechanism (PLAIN)"),
        ("PLAINTEXT", "SSL", "security.protocol=PLAINTEXT"),
    ],
)
def test_a_mistake_that_looks_like_a_network_fault_gets_a_hint(secured, listener, protocol, hint):
    words = secured.words("topics --list", {"security.protocol": protocol, **secured.trust}, listener)
    with secured.start(words, stderr=subprocess.PIPE) as process:
        line = next((line for line in process.stderr if line.startswith("Hint: ")), "")
        process.kill()
    assert hint in line


def test_settings_that_cannot_work_are_named(secured_cordwood):
    good = secured_cordwood.login()
    for change, message in [
        ({"sasl.mechanism": "GSSAPI"}, "Kerberos"),
        ({"sasl.client.callback.handler.class": "com.example.Handler"}, "sasl.client.callback.handler.class"),
        ({"sasl.jaas.config": good["sasl.jaas.config"].replace("password=", "password ")}, "sasl.jaas.config"),
        ({"ssl.truststore.password": secured_cordwood.password}, good["ssl.truststore.location"]),
    ]:
        done = secured_cordwood.run("topics --list", {**good, **change})
        assert done.returncode == 1
        assert message in done.stderr


@pytest.mark.long
@pytest.mark.parametrize("case", CASES, ids=lambda case: case.line)
def test_each_command_names_a_missing_store(secured_cordwood, case):
    done = secured_cordwood.run(case.line, {**secured_cordwood.login(), "ssl.truststore.location": "missing.jks"})
    assert "missing.jks" in done.stdout + done.stderr


def test_kafka_configs_hides_a_password_in_its_errors(secured_cordwood):
    secret = secured_cordwood.password  # run() fails if it appears
    line = f"configs --alter --user viewer --add-config SCRAM-SHA-256=[password={secret}]"
    assert "--add-config [hidden]" in secured_cordwood.run(line, secured_cordwood.login("viewer")).stderr
    assert "[hidden]" in secured_cordwood.run(line.replace("password=", "pasword=")).stderr


def test_a_delegation_token_logs_in_until_it_is_expired(secured):
    def tokens():
        return json.loads(secured.succeed("delegation-tokens --describe --json").stdout)

    create = "delegation-tokens --create --max-life-time-period -1 --renewer-principal User:viewer --json"
    token = json.loads(secured.succeed(create).stdout)
    assert (token["owner"], token["renewers"]) == ("User:admin", ["User:viewer"])
    harness.wait_until(lambda: token in tokens(), "the token")
    with_token = secured.login(token["tokenId"], token["hmac"], "SCRAM-SHA-256", 'tokenauth="true"')
    assert secured.succeed("topics --list --topic t", with_token).stdout == "t\n"

    renew = f"delegation-tokens --renew --hmac {token['hmac']} --renew-time-period 3600000"
    assert "DelegationTokenOwnerMismatchException" in secured.run(renew, secured.login("nobody")).stderr
    renewed = secured.succeed(renew, secured.login("viewer")).stdout
    assert re.search(r"\nCompleted renew operation. New expiry date : \d{4}-\d\d-\d\dT\d\d:\d\d\Z", renewed)
    secured.succeed(f"delegation-tokens --expire --hmac {token['hmac']} --expiry-time-period -1")
    harness.wait_until(lambda: token["tokenId"] not in str(tokens()), "the end of the token")
    assert "SaslAuthenticationException" in secured.run("topics --list", with_token).stderr


def test_replica_verification_takes_client_properties(secured):
    def words(user):
        address, path = f"127.0.0.1:{secured.ports['SASL']}", secured.write(secured.login(user))
        options = ["--topics-include", "t", "--time", "-2", "--report-interval-ms", "0", "--max-wait-ms", "50"]
        return ["replica-verification", "--broker-list", address, "--command-config", path, *options]

    with secured.start(words("admin"), stdout=subprocess.PIPE) as process:
        assert any("max lag is 0 for partition t-0" in line for line in process.stdout)
        process.terminate()
    denied = secured.execute(words("viewer"))
    assert denied.returncode == 1
    assert TOPIC in denied.stderr


def test_health_checks_a_secured_listener(secured_cordwood):
    broker = secured_cordwood
    assert "is ready" in broker.succeed("health --timeout-ms 60000").stdout
    assert broker.run("health --timeout-ms 60000", broker.login(secret=password())).returncode == 1
    settings = broker.settings()
    for name in ("SASL", "MUTUAL", "OPEN"):
        first = f"{name}://127.0.0.1:{broker.ports[name]},PLAINTEXT://127.0.0.1:{broker.ports['PLAINTEXT']}"
        path = broker.write({**settings, "listeners": first, "advertised.listeners": first})
        done = broker.execute(["health", path, "--timeout-ms", 60000])
        assert f":{broker.ports[name]} is ready" in done.stdout, done.stderr


@pytest.mark.long
def test_clients_outlive_their_sasl_sessions(secured):
    """A broker closes a connection whose session has expired, which a producer reports. This needs real time;
    src/client/security_test.cc checks the renewal with a manual clock."""
    count = 20 * (SESSION_SECONDS + 1)
    secured.succeed("topics --create --topic renewed")
    consume = f"console-consumer --topic renewed --group renewed --from-beginning --max-messages {count}"
    produce = f"producer-perf-test --topic renewed --num-records {count} --throughput 20 --payload-monotonic"
    with secured.start(secured.words(consume, listener="BRIEF"), stdout=subprocess.PIPE) as consumer:
        try:
            produced = secured.run(produce, listener="BRIEF")
            assert f"{count} records sent" in produced.stdout, produced.stderr
            assert consumer.communicate(timeout=TIMEOUT)[0].split() == [str(number) for number in range(count)]
        finally:
            consumer.kill()
    assert "retrying" not in produced.stderr


def test_throttled_clients_finish_their_work(secured):
    secured.succeed("topics --create --topic throttled")
    produce = "producer-perf-test --topic throttled --throughput -1 --print-metrics"
    secured.succeed(f"{produce} --num-records 3 --record-size 70000")
    consume = "consumer-perf-test --topic throttled --num-records 3 --fetch-size 1 --timeout 60000 --print-metrics"
    assert re.search(r"records-consumed-total\S+ +: 3\b", secured.succeed(consume, secured.login("slow")).stdout)
    # One record exceeds the quota by itself.
    produced = secured.succeed(f"{produce} --num-records 2 --record-size 220000", secured.login("slow")).stdout
    assert re.search(TWO_RECORDS_SENT, produced), produced
    assert re.search(r"produce-throttle-time-max\S+ +: [1-9]", produced)


@pytest.mark.long
def test_throttle_times_do_not_count_as_request_timeouts(secured):
    secured.succeed("topics --create --topic patient")
    # Each record is throttled for 4 s or more.
    produce = "producer-perf-test --topic patient --throughput -1 --num-records 3 --record-size 500000"
    done = secured.succeed(produce, {**secured.login("slow"), "request.timeout.ms": 2500})
    assert done.stdout.splitlines()[-1].startswith("3 records sent")
    assert done.stderr == ""


def test_maintenance_commands_reach_an_inspector_over_https(cordwood, tmp_path):
    responses = {"/api/v1/about": {"mode": "broker", "actions": False}}

    class Inspector(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()
            self.wfile.write(json.dumps(responses[self.path]).encode())

    issuer = authority(tmp_path / "keys")
    with http.server.HTTPServer(("127.0.0.1", 0), Inspector) as server:
        server.socket = issuer.server().server_context().wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        roll = ["roll", "--inspector", f"https://127.0.0.1:{server.server_port}"]
        trusted = cordwood(*roll, "--ca-file", issuer.certificate, check=False)
        untrusted = cordwood(*roll, check=False)
        server.shutdown()
    assert "does not allow changes" in trusted.stderr
    assert "TLS handshake" in untrusted.stderr
    assert "--ca-file" in untrusted.stderr


@pytest.mark.long
def test_commands_reach_a_controller_over_tls(secured_kafka):
    path = secured_kafka.write({"security.protocol": "SSL", **secured_kafka.trust})
    target = ["--bootstrap-controller", f"127.0.0.1:{secured_kafka.ports['CONTROLLER']}", "--command-config", path]
    assert "LeaderId" in secured_kafka.execute(["metadata-quorum", *target, "describe", "--status"]).stdout
    assert "metadata.version" in secured_kafka.execute(["features", *target, "describe"]).stdout


TOKEN_LINES = [
    "--create --max-life-time-period 60000 --owner-principal User:o --renewer-principal User:a",
    "--describe --owner-principal User:x",
    "--describe --owner-principal User:none",
    "--describe --owner-principal none",
    "--create --max-life-time-period -1 --renewer-principal Group:g",
    "--renew --hmac AAAA --renew-time-period -1",
    "--expire --hmac A!AA --expiry-time-period -1",
    "--expire --hmac A --expiry-time-period -1",
    "--create",
    "--renew --hmac AAAA",
    "--describe --hmac AAAA",
    "--create --describe",
    "--describe --unknown",
]


def comparable(code, stdout, stderr):
    """Leaves out what tests/differential/differences.md lists, and the values that differ from run to run."""

    def lines(text):
        text = without_option_help(without_frames(text), False)
        text = re.sub(r"(?m)^\[\d{4}-.{18}\] ", "[time] ", text)
        text = re.sub(r"(adminclient|admin|console-consumer|correlation id)[- ]\d+", r"\1", text)
        text = re.sub(
            r"[\w+/]{86}==|(?<![\w./-])(?=[\w-]*[A-Z0-9])[\w-]{22}(?![\w-])|\d{4}-\d\d-\d\dT[\d:]{5}", "value", text
        )
        text = text.replace("(localhost/", "(/")  # Java has looked up the name of the address
        text = re.sub(r"Request Request\(.*\) needs", "Request needs", text)
        ignored = (
            r"Hint: |Caused by: (javax|sun|java\.security)\.|.*(Fatal error during metadata|Bootstrap broker)"
            r"|.*(while aborting transaction|on a non-transactional producer|Heartbeat to leave group)"
            r"|.*(Failing all unsent commit|GroupHeartbeatRequest failed|transitioned to fatal state)"
            r"|.*ShareConsumer.*An error occurred when processing the background event"
        )
        # Java's background threads repeat lines, and log them in any order.
        return sorted({line for line in text.splitlines() if not re.match(ignored, line)})

    return code, lines(stdout), lines(stderr)


@pytest.mark.long
def test_output_equals_that_of_kafkas_tools(secured_kafka, tmp_path):
    broker = secured_kafka
    # Kafka's e2e-latency starts with its consumer and ours with the admin client, so they log different clients.
    # Kafka has no recover-partition.
    cases = [case for case in CASES if case.command not in ("e2e-latency", "recover-partition")]
    bad_logins = [broker.words(case.line, broker.login(secret=password())) for case in cases]
    runs = [*bad_logins]
    runs += [broker.words(case.line, broker.login("viewer")) for case in cases if case.denied]
    runs += [broker.words(case.line, broker.login("nobody")) for case in cases if re.search("^(del|trans)", case.line)]
    runs += [words for name, (words, _, _) in mistakes(broker).items() if name != "plaintext"]
    runs += [broker.words(f"delegation-tokens {line}") for line in TOKEN_LINES]
    runs += [broker.words("delegation-tokens --describe", {}, "PLAINTEXT")]

    tools = KafkasTools(str(tmp_path))
    tools.runs_overlap = True
    Path(tools.directory, "delete.json").write_text((broker.folder / "delete.json").read_text())

    def compare(words):
        ours = broker.execute(words)
        *theirs, their_errors = tools.run([f"kafka-{words[0]}", *words[1:]], "line\n", TIMEOUT)
        theirs.append(without_loggers_and_advertisement(their_errors))
        code, output, errors = comparable(ours.returncode, ours.stdout, ours.stderr)
        if words[0] == "console-share-consumer" and theirs[0] is None:
            # Kafka's tool often hangs. When it does exit, it has this code and this exception.
            name = "SaslAuthenticationException" if words in bad_logins else "GroupAuthorizationException"
            exceptions = [line.split(":")[0] for line in errors if line.startswith("org.apache.kafka.")]
            return shlex.join(words), (code, output, exceptions), (0, [], [f"org.apache.kafka.common.errors.{name}"])
        return shlex.join(words), (code, output, errors), comparable(*theirs)

    try:
        with concurrent.futures.ThreadPoolExecutor(4) as pool:
            results = list(pool.map(compare, runs))
    finally:
        tools.close()
    differences = [
        f"{line}\n  ours:    {ours}\n  Kafka's: {theirs}" for line, ours, theirs in results if ours != theirs
    ]
    assert not differences, "\n".join(differences)
