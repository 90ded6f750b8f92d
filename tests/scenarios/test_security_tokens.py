"""Delegation tokens over raw sockets. The cases marked `kafka` make the same checks on Apache Kafka."""

import contextlib
import hmac
import secrets
import time
from types import SimpleNamespace

import pytest
import security_keys
from token_client import BROKERS, Client, running, secured_broker

SASL_AUTHENTICATION_FAILED = 58
AUTH_DISABLED, NOT_FOUND, OWNER_MISMATCH, NOT_ALLOWED, AUTHORIZATION_FAILED, EXPIRED, INVALID_TYPE = range(61, 68)
DESCRIBE, CREATE_TOKENS, DESCRIBE_TOKENS = 8, 13, 14
DELEGATION_TOKEN, USER = 6, 7
HOUR = 3_600_000
DAY = 24 * HOUR

PASSWORD = secrets.token_hex(8)
SECRET_KEY = secrets.token_hex(16)
USERS = " ".join(f'user_{name}="{PASSWORD}"' for name in ("alice", "bob", "carol", "dave", "erin", "frank"))
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
SCRAM_MODULE = "org.apache.kafka.common.security.scram.ScramLoginModule required;"
SASL = {
    "listener.name.sasl.sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512",
    "listener.name.sasl.plain.sasl.jaas.config": f"{PLAIN_MODULE} {USERS};",
    "listener.name.sasl.scram-sha-256.sasl.jaas.config": SCRAM_MODULE,
    "listener.name.sasl.scram-sha-512.sasl.jaas.config": SCRAM_MODULE,
}
WITH_TOKENS = {**SASL, "delegation.token.secret.key": SECRET_KEY}
LISTENERS = {"SASL": "SASL_PLAINTEXT"}


@pytest.fixture(scope="module", params=BROKERS)
def server(request, tmp_path_factory):
    directory = tmp_path_factory.mktemp("tokens")
    authority = security_keys.authority(directory)
    settings = {
        **WITH_TOKENS,
        **authority.server().key_store(),
        **authority.trust_store(),
        "ssl.client.auth": "requested",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
    }
    with running(secured_broker(request.param, directory, {**LISTENERS, "TLS": "SSL"}, settings)) as broker:
        broker.authority = authority
        yield broker


@pytest.fixture
def connect(server):
    """connect(user=None, listener="SASL"): a Client, which has logged in if a user is given."""
    with contextlib.ExitStack() as stack:

        def open_client(user=None, listener="SASL"):
            client = stack.enter_context(Client(server.ports[listener]))
            return client.plain(user, PASSWORD) if user else client

        yield open_client


@pytest.fixture
def create(connect, wait_until):
    """create(user, **options): a new token, once the broker has applied it."""

    def create_token(user, **options):
        client = connect(user)
        token = client.create_token(**options)
        assert token.error == 0
        wait_until(lambda: token.id in client.describe_tokens()[1], "the token")
        return token

    return create_token


def now():
    return time.time_ns() // 1_000_000


def logs_in(broker, token):
    with Client(broker.ports["SASL"]) as client:
        return client.token_login(token).error == 0 and client.is_served()


def errors_of_all_requests(client):
    token = client.create_token()
    assert (token.id, token.hmac) == ("", b"")
    times = (token.issued, token.expires, token.max)
    return (token.error, times), client.renew_token(b"x"), client.expire_token(b"x"), client.describe_tokens()


REJECTED = ((NOT_ALLOWED, (-1, -1, -1)), (NOT_ALLOWED, -1), (NOT_ALLOWED, -1), (NOT_ALLOWED, {}))


@pytest.mark.parametrize("version", [1, 2, 3])
def test_a_new_token_has_the_default_lifetimes_and_the_hmac_of_its_id(create, connect, version):
    before = now()
    token = create("alice", renewers=["User:bob", "User:carol"], version=version)
    assert before <= token.issued <= now()
    assert (token.expires - token.issued, token.max - token.issued) == (DAY, 7 * DAY)
    assert (token.owner, token.requester) == ("User:alice", "User:alice" if version == 3 else None)
    assert len(token.id) == 22
    assert token.hmac == hmac.digest(SECRET_KEY.encode(), token.id.encode(), "sha512")
    described = vars(connect("alice").describe_tokens(version=version)[1][token.id])
    assert sorted(described.pop("renewers")) == ["User:bob", "User:carol"]
    assert {**described, "error": 0} == vars(token)


@pytest.mark.parametrize(("asked", "lifetime"), [(HOUR, HOUR), (0, 7 * DAY), (2**63 - 1, 7 * DAY)])
def test_a_requested_lifetime_is_capped(create, asked, lifetime):
    token = create("alice", max_lifetime=asked)
    assert (token.max - token.issued, token.expires - token.issued) == (lifetime, min(lifetime, DAY))


@pytest.mark.parametrize("bits", [256, 512])
def test_a_token_logs_in_as_its_owner_but_cannot_manage_tokens(create, connect, bits):
    token = create("alice", max_lifetime=HOUR)
    client = connect()
    login = client.token_login(token, bits)
    assert login.error == 0
    assert HOUR / 2 < login.lifetime <= HOUR
    assert client.create_token().owner == "User:alice"
    assert errors_of_all_requests(client) == REJECTED


def test_a_login_needs_the_right_hmac_and_the_extension(create, connect):
    token = create("alice")
    assert connect().token_login(SimpleNamespace(id=token.id, hmac=bytes(64))).error == SASL_AUTHENTICATION_FAILED
    assert connect().token_login(SimpleNamespace(id="alice", hmac=token.hmac)).error == SASL_AUTHENTICATION_FAILED
    assert connect().token_login(token, extension="").error == SASL_AUTHENTICATION_FAILED


def test_token_requests_need_an_authenticated_connection(server, connect):
    assert errors_of_all_requests(connect(listener="PLAINTEXT")) == REJECTED

    def over_tls(certificate):
        client = connect(listener="TLS")
        context = server.authority.client_context(certificate)
        client.socket = context.wrap_socket(client.socket, server_hostname="localhost")
        return client

    assert errors_of_all_requests(over_tls(None)) == REJECTED
    token = over_tls(server.authority.client("grace")).create_token()
    assert (token.error, token.owner) == (0, "User:CN=grace")


def test_a_renewer_must_be_a_user(connect):
    token = connect("alice").create_token(renewers=["Group:ops"])
    assert (token.error, token.owner, token.issued) == (INVALID_TYPE, "User:alice", -1)


def test_the_owner_and_the_renewers_may_renew(create, connect):
    token = create("alice", renewers=["User:bob"], max_lifetime=2 * DAY)
    for user, asked, period in [("alice", HOUR, HOUR), ("bob", -1, DAY), ("bob", 5 * DAY, DAY)]:
        before = now()
        error, expires = connect(user).renew_token(token.hmac, asked)
        assert error == 0
        assert before + period <= expires <= now() + period
    assert connect("carol").renew_token(token.hmac) == (OWNER_MISMATCH, 0)
    assert connect("alice").renew_token(bytes(64)) == (NOT_FOUND, 0)
    assert connect("alice").renew_token(b"") == (NOT_FOUND, 0)
    short = create("alice", max_lifetime=HOUR)
    assert connect("alice").renew_token(short.hmac) == (0, short.max)


def test_expiring_a_token_moves_its_end_or_removes_it(server, create, connect, wait_until):
    token = create("alice", renewers=["User:bob"])
    session = connect()
    assert session.token_login(token).error == 0
    assert connect("carol").expire_token(token.hmac) == (OWNER_MISMATCH, 0)
    assert connect("bob").expire_token(token.hmac, 2**63 - 1) == (0, token.max)
    before = now()
    error, expires = connect("bob").expire_token(token.hmac, -1)
    assert error == 0
    assert before <= expires <= now()
    alice = connect("alice")
    wait_until(lambda: token.id not in alice.describe_tokens()[1], "the removal")
    wait_until(lambda: not logs_in(server, token), "logins to fail")
    wait_until(lambda: alice.expire_token(token.hmac) == (NOT_FOUND, 0), "the controller to forget the token")
    assert session.is_served()


def test_an_expired_token_is_useless_before_it_is_removed(create, connect, wait_until):
    token = create("alice", max_lifetime=1)
    wait_until(lambda: now() > token.max + 1, "the token's end")
    client = connect()
    login = client.token_login(token)
    assert (login.error, login.lifetime) == (0, 0)
    assert not client.is_served()
    assert connect("carol").renew_token(token.hmac) == (EXPIRED, 0)
    assert connect("carol").expire_token(token.hmac, HOUR) == (OWNER_MISMATCH, 0)
    assert connect("alice").expire_token(token.hmac, HOUR) == (EXPIRED, 0)
    assert connect("alice").expire_token(token.hmac, -1)[0] == 0


def test_a_token_for_another_user_needs_create_tokens(create, connect, wait_until):
    dave = connect("dave")
    denied = dave.create_token(owner="User:erin", renewers=["Group:ops"])
    assert (denied.error, denied.owner, denied.requester) == (AUTHORIZATION_FAILED, "User:erin", "User:dave")
    assert dave.create_token(owner="User:dave").error == 0
    connect(listener="PLAINTEXT").allow("User:dave", CREATE_TOKENS, USER, "User:erin")
    wait_until(lambda: dave.create_token(owner="User:erin").error == 0, "the ACL")
    token = create("dave", owner="User:erin")
    assert (token.owner, token.requester) == ("User:erin", "User:dave")
    assert dave.renew_token(token.hmac)[0] == OWNER_MISMATCH
    assert connect("erin").renew_token(token.hmac)[0] == 0
    client = connect()
    assert client.token_login(token).error == 0
    assert client.create_token().owner == "User:erin"


def test_a_description_shows_only_what_the_user_may_see(create, connect, wait_until):
    shared, private, other = create("alice", renewers=["User:bob"]), create("alice"), create("carol")

    def seen_by(client, owners=None):
        error, tokens = client.describe_tokens(owners)
        assert error == 0
        return set(tokens) & {shared.id, private.id, other.id}

    alice, frank = connect("alice"), connect("frank")
    assert seen_by(alice) == {shared.id, private.id}
    assert seen_by(alice, ["User:bob", "User:carol"]) == {shared.id}
    assert seen_by(alice, []) == set()
    assert seen_by(connect("bob")) == {shared.id}
    assert seen_by(frank) == set()
    connect(listener="PLAINTEXT").allow("User:frank", DESCRIBE, DELEGATION_TOKEN, private.id)
    wait_until(lambda: seen_by(frank) == {private.id}, "the ACL on the token")
    connect(listener="PLAINTEXT").allow("User:frank", DESCRIBE_TOKENS, USER, "User:carol")
    wait_until(lambda: seen_by(frank) == {private.id, other.id}, "the ACL on the user")
    assert frank.renew_token(private.hmac)[0] == OWNER_MISMATCH


@pytest.mark.parametrize("kind", BROKERS)
def test_without_a_secret_key_tokens_are_disabled(kind, tmp_path):
    with running(secured_broker(kind, tmp_path, LISTENERS, SASL)) as broker:
        with Client(broker.ports["SASL"]) as client:
            expected = ((AUTH_DISABLED, (0, 0, 0)), (AUTH_DISABLED, 0), (AUTH_DISABLED, 0), (AUTH_DISABLED, {}))
            assert errors_of_all_requests(client.plain("alice", PASSWORD)) == expected
        with Client(broker.ports["PLAINTEXT"]) as client:
            assert errors_of_all_requests(client) == REJECTED


@pytest.mark.parametrize(
    "kinds",
    [
        pytest.param(["cordwood", "cordwood"], id="restart"),
        pytest.param(["kafka", "cordwood", "kafka"], id="kafka-and-back", marks=[pytest.mark.kafka, pytest.mark.long]),
    ],
)
def test_tokens_last_as_long_as_the_directory_and_expired_ones_are_removed(kinds, tmp_path, wait_until):
    settings = {**WITH_TOKENS, "node.id": "1", "delegation.token.expiry.check.interval.ms": "100"}
    tokens = []
    for kind in kinds:
        with (
            running(secured_broker(kind, tmp_path, LISTENERS, settings)) as broker,
            Client(broker.ports["SASL"]) as alice,
        ):
            alice.plain("alice", PASSWORD)
            for token in tokens[::4]:
                assert logs_in(broker, token)
                assert alice.renew_token(token.hmac)[0] == 0
            assert alice.create_token(max_lifetime=1).error == 0
            # More tokens than a start derives at once.
            tokens += [alice.create_token(renewers=["User:bob"]) for _ in range(9)]
            ids = {token.id for token in tokens}
            wait_until(lambda ids=ids: set(alice.describe_tokens()[1]) == ids, "the removal")
        assert SECRET_KEY not in broker.output()
