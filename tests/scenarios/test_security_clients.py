"""Unmodified client libraries against one broker with TLS, SASL, ACLs and quotas.

Every client runs the same jobs through job_driver.py, as a user who has only the ACLs that the job needs.
"""

import contextlib
import functools
import itertools
import secrets
import time

import pytest
from client_driver import ClientError
from identity_provider import SigningKey
from job_driver import JobDriver
from secured_node import DESCRIBE, GROUP, KIND, READ, SESSION_MS, TOPIC, TRANSACTIONAL_ID, WRITE, SecuredNode

MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"]
TOKENS = ["token-SCRAM-SHA-256", "token-SCRAM-SHA-512"]
# Only Java and franz-go can send SCRAM's extension for delegation tokens. Debian's kcat has librdkafka 2.0.2, which
# cannot get a JWT, and whose SCRAM nonce Kafka rejects too.
SASL_METHODS = {
    "java": MECHANISMS + TOKENS,
    "librdkafka": MECHANISMS,
    "kafka-python": MECHANISMS,
    "franz-go": MECHANISMS + TOKENS,
    "sarama": MECHANISMS,
    "kafkajs": MECHANISMS,
    "kcat": ["PLAIN"],
}
CLIENTS = list(SASL_METHODS)
EVERYDAY = ["java", "librdkafka", "kafka-python"]

LOGIN_FAILED = {
    "java": "SaslAuthenticationException",
    "librdkafka": "_AUTHENTICATION.*SASL authentication error",
    "kafka-python": "SaslAuthenticationFailedError",
    "franz-go": "SASL_AUTHENTICATION_FAILED",
    "sarama": "SASL Authentication failed",
    "kafkajs": "KafkaJSSASLAuthenticationError",
    "kcat": "SASL authentication error",
}
TOPIC_DENIED = {
    "java": "TopicAuthorizationException",
    "librdkafka": "TOPIC_AUTHORIZATION_FAILED",
    "kafka-python": "TopicAuthorizationFailedError",
    "franz-go": "TOPIC_AUTHORIZATION_FAILED",
    "sarama": "not authorized to access this topic",
    "kafkajs": "Topic authorization failed",
    "kcat": "Topic authorization failed",
}
TRANSACTIONAL_ID_DENIED = "(?i)transactional.?id.?authorization"

serial_numbers = itertools.count()
needs_metrics = pytest.mark.skipif(KIND == "kafka", reason="reads Cordwood's metrics")


def case(client, *values, is_everyday=True):
    return pytest.param(client, *values, marks=[] if is_everyday and client in EVERYDAY else [pytest.mark.long])


def random_values(*sizes):
    return [secrets.token_hex(size // 2) for size in sizes]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        node = SecuredNode(tmp_path_factory.mktemp("broker"), stack)
        yield node


@pytest.fixture(scope="module")
def drivers(node, tmp_path_factory):
    """drivers(client): the client's driver, which starts on first use."""
    with contextlib.ExitStack() as stack:
        yield functools.cache(
            lambda client: stack.enter_context(
                JobDriver(client, tmp_path_factory.mktemp(client), node.provider.token_url)
            )
        )


class Application:
    """A client with a new topic. Its group and its client id have the topic's name."""

    def __init__(self, node, driver, folder, listener, method):
        self.node, self.driver, self.folder = node, driver, folder
        self.name = f"{driver.client}-{next(serial_numbers)}"
        self.user, credentials = node.credentials(method)
        self.job = {**node.endpoint(listener), **credentials, "client_id": self.name, "topic": self.name}
        node.create_topic(self.name)

    def allow_all_it_needs(self):
        self.node.allow(self.user, (WRITE, TOPIC, self.name), (READ, TOPIC, self.name), (READ, GROUP, self.name))
        return self

    def start_producing(self, values, **changes):
        """Returns a function that waits for the end."""
        file = self.folder / f"{self.name}.sent"
        file.write_text("".join(f"{value}\n" for value in values))
        return self.driver.submit(**{**self.job, "action": "produce", "file": file, **changes})

    def produce(self, values, **changes):
        self.start_producing(values, **changes)()

    def consume(self, count, **changes):
        file = self.folder / f"{self.name}.received"
        self.driver.run(
            **{**self.job, "action": "consume", "file": file, "group": self.name, "count": count, **changes}
        )
        return file.read_text().splitlines()

    def check_consumes(self, values, **changes):
        """Checks that the topic holds exactly these values, and that the group has committed them."""
        received = self.consume(len(values), **changes)
        assert list(map(hash, received)) == list(map(hash, values))  # A diff of megabytes would take minutes.
        assert self.node.end_offset(self.name) == len(values)
        assert self.node.committed_offset(self.name, self.name) == len(values)


@pytest.fixture
def application(node, drivers, client, tmp_path):
    return functools.partial(Application, node, drivers(client), tmp_path)


def logins(client):
    return [("SSL", "certificate"), *itertools.product(["SASL_SSL", "SASL_PLAINTEXT"], SASL_METHODS[client])]


@pytest.mark.parametrize(("client", "listener", "method"), [case(c, *login) for c in CLIENTS for login in logins(c)])
def test_a_client_produces_and_consumes(application, listener, method):
    app = application(listener, method).allow_all_it_needs()
    values = random_values(10, 20_000, 100)
    app.produce(values)
    app.check_consumes(values)


@pytest.mark.parametrize(
    ("client", "method"), [case(c, method) for c in CLIENTS for method in SASL_METHODS[c] if method != "OAUTHBEARER"]
)
def test_a_wrong_password_is_reported(application, node, client, method):
    app = application("SASL_SSL", method).allow_all_it_needs()
    with pytest.raises(ClientError, match=LOGIN_FAILED[client]):
        app.produce(["value"], password="wrong")
    assert node.end_offset(app.name) == 0


@pytest.mark.parametrize("client", [case(c) for c in CLIENTS if "OAUTHBEARER" in SASL_METHODS[c]])
def test_a_jwt_with_a_wrong_signature_is_reported(application, node, client, tmp_path, monkeypatch):
    app = application("SASL_SSL", "OAUTHBEARER").allow_all_it_needs()
    other_key = SigningKey(tmp_path)
    other_key.id = node.provider.keys[0].id
    monkeypatch.setattr(node.provider, "keys", [other_key])
    # kafkajs takes the broker's error status for a success, and is disconnected at its next request.
    with pytest.raises(ClientError, match="Closed connection" if client == "kafkajs" else LOGIN_FAILED[client]):
        app.produce(["value"], jwt=other_key.token(sub=app.user))
    assert node.end_offset(app.name) == 0


@pytest.mark.parametrize("client", [case(c) for c in CLIENTS])
@pytest.mark.parametrize("is_visible", [False, True], ids=["in-metadata", "in-produce-and-fetch"])
def test_a_denied_topic_is_reported(application, node, client, is_visible):
    app = application("SSL", "certificate")
    # An idempotent producer needs to be allowed to write to some topic.
    node.allow(app.user, (WRITE, TOPIC, "another"), (READ, GROUP, app.name))
    if is_visible:
        node.allow(app.user, (DESCRIBE, TOPIC, app.name))
    with pytest.raises(ClientError, match=TOPIC_DENIED[client]):
        app.produce(["value"])
    if is_visible or client != "kafka-python":  # Its consumer only logs an error in Metadata.
        with pytest.raises(ClientError, match=TOPIC_DENIED[client]):
            app.consume(1)
    assert node.end_offset(app.name) == 0


@pytest.mark.parametrize("client", [case(c, is_everyday=c == "java") for c in CLIENTS if c != "kcat"])
def test_a_transaction_needs_only_its_acls(application, node, client, wait_until):
    source = application("SASL_PLAINTEXT", "PLAIN").allow_all_it_needs()
    target = application("SASL_PLAINTEXT", "PLAIN").allow_all_it_needs()
    values = random_values(10, 10, 10)
    source.produce(values)

    user, credentials = node.credentials("SCRAM-SHA-512")
    job = {**source.job, **node.endpoint("SASL_SSL"), **credentials, "action": "copy", "count": len(values)}
    job |= {"group": source.name, "target": target.name, "transactional_id": source.name}
    node.allow(user, (READ, TOPIC, source.name), (READ, GROUP, source.name), (WRITE, TOPIC, target.name))
    # kafkajs hides the errors of FindCoordinator.
    with pytest.raises(ClientError, match="Failed to find" if client == "kafkajs" else TRANSACTIONAL_ID_DENIED):
        source.driver.run(**job)
    assert node.end_offset(target.name) == 0

    node.allow(user, (WRITE, TRANSACTIONAL_ID, source.name))
    source.driver.run(**job)
    assert target.consume(len(values)) == values
    wait_until(lambda: node.committed_offset(source.name, source.name) == len(values), "the transaction's offset")


# franz-go renews a second before the end of a session, and a broker accepts only one renewal per second.
@needs_metrics
@pytest.mark.long  # The sessions are short, and run on real time.
@pytest.mark.parametrize(
    ("client", "mechanism"),
    [
        (client, mechanism)
        for client in ("java", "librdkafka", "kafka-python", "franz-go")
        for mechanism in MECHANISMS
        if client != "franz-go" or SESSION_MS[mechanism] > 2000
    ],
)
def test_reauthentication_under_load_loses_and_duplicates_nothing(application, node, mechanism, wait_until):
    def renewals(result):
        series = 'cordwood_sasl_reauthentications_total{{listener="{}",result="{}"}}'
        return [node.metric(series.format(listener, result)) for listener in ("RENEW_TLS", "RENEW_TCP")]

    def run_until_both_have_renewed():
        before = renewals("success")
        app = application("RENEW_TLS", mechanism).allow_all_it_needs()
        # The pauses add up to a little more than a session.
        values = random_values(*[400] * (SESSION_MS[mechanism] * 6 // 10))
        wait_for_producer = app.start_producing(values, pause_ms=20)
        app.check_consumes(values, **node.endpoint("RENEW_TCP"))
        wait_for_producer()
        assert node.end_offset(app.name) == len(values)
        return all(now > earlier for now, earlier in zip(renewals("success"), before, strict=True))

    failures = renewals("failure")
    # A client that is paused at the end of its session reconnects instead.
    wait_until(run_until_both_have_renewed, "a renewal by the producer and by the consumer")
    assert renewals("failure") == failures


@needs_metrics
@pytest.mark.parametrize("quota", ["producer_byte_rate", "consumer_byte_rate"])
@pytest.mark.parametrize(
    ("client", "seconds"),
    [case("librdkafka", 1.5), *(case(c, 4, is_everyday=False) for c in CLIENTS)],
)
def test_a_quota_slows_a_client_down_without_loss(application, node, quota, seconds, wait_until):
    rate = 200_000
    series = f'cordwood_quota_throttled_requests_total{{quota="{quota}"}}'

    def run_until_throttled():
        before = node.metric(series)
        app = application("SASL_SSL", "PLAIN").allow_all_it_needs()
        node.set_quota(app.user, app.name, quota, rate)
        values = random_values(*[rate // 50] * int(50 * seconds))
        started = time.monotonic()
        app.produce(values, pause_ms=1)  # A batch that is larger than the quota could never be fetched.
        app.check_consumes(values)
        # The first second's worth is free, and no request follows the last pause.
        assert time.monotonic() - started > (seconds - 1) / 2
        return node.metric(series) > before

    # A client on a slow machine may stay below its quota.
    wait_until(run_until_throttled, "a throttled request")


@pytest.mark.parametrize("client", [case(c, is_everyday=c == "librdkafka") for c in CLIENTS])
def test_large_records_reach_a_slow_reader_intact_over_tls(application, node):
    app = application("SASL_SSL", "PLAIN").allow_all_it_needs()
    values = random_values(10, 3_000_002, 16_384, 5 << 20, 10)
    app.produce(values)
    app.check_consumes(values, **node.endpoint("SLOW"))
