"""OAUTHBEARER on listeners, over raw sockets. The cases marked `kafka` make the same checks on Apache Kafka."""

import hmac
import json
import threading
import time
from types import SimpleNamespace

import harness
import pytest
import security_keys
from identity_provider import (
    AUDIENCE,
    LOGIN_MODULE,
    PACKAGE,
    IdentityProvider,
    SigningKey,
    claims,
    encode,
    java_option,
    key_set,
    part,
    unsecured_token,
    validator_properties,
)
from sasl_client import SaslConnection
from token_client import BROKERS, Client, running, secured_broker

SASL_AUTHENTICATION_FAILED = 58
INVALID_TOKEN = '{"status":"invalid_token"}'


def unsecured_properties(listener, options=""):
    prefix = f"listener.name.{listener}."
    return {
        f"{prefix}sasl.enabled.mechanisms": "OAUTHBEARER",
        f"{prefix}oauthbearer.sasl.jaas.config": f'{LOGIN_MODULE} unsecuredLoginStringClaim_sub="broker" {options};',
    }


@pytest.fixture(scope="module")
def keys(tmp_path_factory):
    directory = tmp_path_factory.mktemp("keys")
    made = {name: SigningKey(directory, name) for name in ("RS256", "ES256", "ES384", "ES512")}
    return SimpleNamespace(**made, foreign=SigningKey(directory), weak=SigningKey(directory, "RS256", bits=1024))


@pytest.fixture(scope="module", params=BROKERS)
def server(request, tmp_path_factory, keys):
    directory = tmp_path_factory.mktemp("oauth")
    file = directory / "jwks.json"
    published = [keys.RS256, keys.ES256, keys.ES384, keys.ES512, keys.weak]
    published += [{**keys.foreign.jwk, "kid": "encrypts", "use": "enc"}]
    published += [{**keys.foreign.jwk, "kid": "wraps", "key_ops": ["wrapKey"]}]
    file.write_text(key_set(*published))
    with IdentityProvider([keys.ES256]) as provider:
        settings = {
            **validator_properties("file", file.as_uri()),
            **provider.broker_properties("web"),
            "listener.name.web.sasl.oauthbearer.sub.claim.name": "email",
            "listener.name.web.sasl.oauthbearer.clock.skew.seconds": "0",
            **unsecured_properties("open"),
            **unsecured_properties("scoped", 'unsecuredValidatorRequiredScope="read write"'),
        }
        listeners = dict.fromkeys(["FILE", "WEB", "OPEN", "SCOPED"], "SASL_PLAINTEXT")
        option = java_option(file.as_uri(), provider.jwks_url)
        with running(secured_broker(request.param, directory, listeners, settings, option)) as broker:
            yield broker


def outcome(broker, listener, token, **options):
    """Returns the principal after a login, or the status of a failure, which takes two rounds."""
    with Client(broker.ports[listener]) as client:
        first = client.bearer(token, **options)
        assert first.error == 0, first
        if not first.data:
            return client.create_token().owner
        second = client.authenticate("\x01")
        assert (second.error, second.message, second.data) == (SASL_AUTHENTICATION_FAILED, first.data, "")
        assert client.is_closed()
        return first.data


def seconds(offset):
    return int(time.time()) + offset


@pytest.mark.parametrize("algorithm", ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"])
def test_each_algorithm_is_verified(server, keys, algorithm):
    token = getattr(keys, algorithm if algorithm.startswith("ES") else "RS256").token({"alg": algorithm})
    assert outcome(server, "FILE", token) == "User:alice"
    header, _, signature = token.split(".")
    assert outcome(server, "FILE", f"{header}.{part(claims(sub='admin'))}.{signature}") == INVALID_TOKEN


GOOD_TOKENS = {
    "audience list": lambda k: k.ES256.token(aud=["x", AUDIENCE]),
    "no key id": lambda k: k.ES256.token({"kid": None}),
    "nbf within the skew": lambda k: k.ES256.token(nbf=seconds(20)),
    "iat ahead": lambda k: k.ES256.token(iat=seconds(1000)),
    "fractional times": lambda k: k.ES256.token(iat=seconds(-1) + 0.5, exp=seconds(1000) + 0.5),
    "blanks around the subject": lambda k: k.ES256.token(sub=" alice "),
    "scope list": lambda k: k.ES256.token(scope=["a", "b"]),
    "scope of another type": lambda k: k.ES256.token(scope=7),
    "large claims": lambda k: k.ES256.token(groups=[f"group-{n}" for n in range(2000)], big=10**30),
}


def signed_with_hmac(key):
    text = f"{part({'alg': 'HS256', 'kid': key.id})}.{part(claims())}"
    return f"{text}.{encode(hmac.digest(key.jwk['n'].encode(), text.encode(), 'sha256'))}"


def with_two_subjects(key):
    payload = json.dumps(claims())[:-1] + ', "sub": "admin"}'
    return key.sign(f"{part({'alg': 'ES256', 'kid': key.id})}.{encode(payload.encode())}", "ES256")


BAD_TOKENS = {
    "expired": lambda k: k.ES256.token(exp=seconds(-60)),
    "nbf ahead": lambda k: k.ES256.token(nbf=seconds(1000)),
    "exp before iat": lambda k: k.ES256.token(iat=seconds(9000)),
    "exp as text": lambda k: k.ES256.token(exp=str(seconds(1000))),
    "other audience": lambda k: k.ES256.token(aud=["x"]),
    "other issuer": lambda k: k.ES256.token(iss="https://other.test"),
    **{f"no {claim}": lambda k, c=claim: k.ES256.token(**{c: None}) for claim in ("sub", "iat", "exp", "aud", "iss")},
    "blank subject": lambda k: k.ES256.token(sub=" "),
    "numeric subject": lambda k: k.ES256.token(sub=7),
    "two subjects": lambda k: with_two_subjects(k.ES256),
    "blank scope": lambda k: k.ES256.token(scope=""),
    "repeated scope": lambda k: k.ES256.token(scope=["a", "a"]),
    "unknown key": lambda k: k.foreign.token(),
    "foreign key with a known id": lambda k: k.foreign.token({"kid": k.ES256.id}),
    "key in the header": lambda k: k.foreign.token({"kid": None, "jwk": k.foreign.jwk}),
    "key for encryption": lambda k: k.foreign.token({"kid": "encrypts"}),
    "key for other operations": lambda k: k.foreign.token({"kid": "wraps"}),
    "key of another type": lambda k: k.ES256.token({"kid": k.RS256.id}),
    "key on another curve": lambda k: k.ES256.token({"alg": "ES384"}),
    "short RSA key": lambda k: k.weak.token(),
    "critical header": lambda k: k.ES256.token({"crit": ["x"], "x": 1}),
    "unsigned": lambda _: unsecured_token(),
    "signature removed": lambda k: k.ES256.token().rpartition(".")[0] + ".",
    "signature of zeros": lambda k: k.ES256.token().rpartition(".")[0] + "." + encode(bytes(64)),
    "HMAC with the public key": lambda k: signed_with_hmac(k.RS256),
    "not a token": lambda _: "garbage",
    "not JSON": lambda _: "YQ.YQ.YQ",
}


@pytest.mark.parametrize("name", GOOD_TOKENS)
def test_a_good_token_is_accepted(server, keys, name):
    assert outcome(server, "FILE", GOOD_TOKENS[name](keys)) == "User:alice"


@pytest.mark.parametrize("name", BAD_TOKENS)
def test_a_bad_token_fails_in_two_rounds(server, keys, name):
    token = BAD_TOKENS[name](keys)
    assert outcome(server, "FILE", token) == INVALID_TOKEN
    assert server.kind == "kafka" or token not in server.output()


def test_keys_come_from_a_url_and_settings_apply_to_their_listener(server, keys):
    assert outcome(server, "WEB", keys.ES256.token(email="zoë@example.test")) == "User:zoë@example.test"
    assert outcome(server, "WEB", keys.ES256.token()) == INVALID_TOKEN
    assert outcome(server, "WEB", keys.ES256.token(email="a", exp=seconds(-2))) == INVALID_TOKEN


def test_the_session_ends_with_the_token(server, keys):
    with Client(server.ports["FILE"]) as client:
        assert 900_000 < client.bearer(keys.ES256.token(exp=seconds(1000))).lifetime <= 1_000_000
        assert client.is_served()
    with Client(server.ports["FILE"]) as client:
        login = client.bearer(keys.ES256.token(exp=seconds(-1)))
        assert (login.error, login.data, login.lifetime) == (0, "", 0)
        assert not client.is_served()


def test_extensions_and_the_authorization_id(server):
    token = unsecured_token()
    assert outcome(server, "OPEN", token, authorization="a=alice", extensions="traceId=a b=c\x01") == "User:alice"
    with Client(server.ports["OPEN"]) as client:
        login = client.bearer(token, authorization="a=bob")
    assert login.error == SASL_AUTHENTICATION_FAILED
    assert login.message == (
        "Authentication failed: Client requested an authorization id (bob) that is different from the token's "
        "principal name (alice)"
    )


@pytest.mark.parametrize(
    "message",
    [
        "",
        "\x01",
        "n,,\x01\x01",
        "y,,\x01auth=Bearer {}\x01\x01",
        "n,,\x01auth=Bearer {}\x01",
        "n,,\x01auth=Bearer {}\x01a_b=c\x01\x01",
    ],
)
def test_a_malformed_message_fails_at_once(server, message):
    with Client(server.ports["OPEN"]) as client:
        login = client.handshake("OAUTHBEARER").authenticate(message.format(unsecured_token()))
        assert (login.error, login.data) == (SASL_AUTHENTICATION_FAILED, "")
        assert login.message.endswith(
            "during authentication due to invalid credentials with SASL mechanism OAUTHBEARER"
        )
        assert client.is_closed()


def test_the_unsecured_validator(server, keys):
    assert outcome(server, "OPEN", unsecured_token(iat=None, aud=None, sub="~~~???>>>")) == "User:~~~???>>>"
    for changes in [{"exp": seconds(-1)}, {"exp": None}, {"sub": None}, {"iat": seconds(1000)}, {"scope": 7}]:
        assert outcome(server, "OPEN", unsecured_token(**changes)) == INVALID_TOKEN, changes
    assert outcome(server, "OPEN", keys.ES256.token()) == INVALID_TOKEN
    assert outcome(server, "SCOPED", unsecured_token(scope=["write", "x", "read"])) == "User:alice"
    for scope in [["read"], "read write", None]:
        status = outcome(server, "SCOPED", unsecured_token(scope=scope))
        assert status == '{"status":"insufficient_scope", "scope":"[read, write]"}'
    assert server.kind == "kafka" or "accepts unsigned tokens" in server.output()


def test_keys_are_replaced_while_the_broker_runs(tmp_path, keys, wait_until):
    old, new = keys.ES256.token(), keys.foreign.token()
    file = tmp_path / "jwks.json"
    file.write_text(key_set(keys.ES256), encoding="utf-16")
    authority = security_keys.authority(tmp_path)
    trust = " ".join(f'{key}="{value}"' for key, value in authority.trust_store().items())
    with IdentityProvider([keys.ES256], authority.server().server_context()) as provider:
        settings = {**validator_properties("file", file.as_uri()), **provider.broker_properties("web", trust)}
        listeners = dict.fromkeys(["FILE", "WEB"], "SASL_PLAINTEXT")
        with running(secured_broker("cordwood", tmp_path, listeners, settings)) as broker:
            file.write_text("{")
            wait_until(lambda: "the old ones stay in use" in broker.output(), "the warning")
            assert outcome(broker, "FILE", old) == "User:alice"
            file.write_text(key_set(keys.foreign))
            wait_until(lambda: outcome(broker, "FILE", old) == INVALID_TOKEN, "the old key to be dropped")
            assert outcome(broker, "FILE", new) == "User:alice"

            # An unknown key causes a request. Logins go on while it hangs and after it has failed.
            asked, released = threading.Event(), threading.Event()

            def hang_and_fail(_):
                asked.set()
                released.wait()
                return 200, " " * (2 << 20)

            provider.keys, provider.interfere = [keys.foreign], hang_and_fail
            assert outcome(broker, "WEB", new) == INVALID_TOKEN
            wait_until(asked.is_set, "the request for keys")
            assert outcome(broker, "WEB", old) == "User:alice"
            released.set()
            wait_until(lambda: "larger than 1 MiB" in broker.output(), "the warning")
            assert outcome(broker, "WEB", old) == "User:alice"
            provider.interfere = lambda _: None
            wait_until(lambda: outcome(broker, "WEB", new) == "User:alice", "the new key")
            assert outcome(broker, "WEB", old) == INVALID_TOKEN


@pytest.mark.parametrize("is_listed", [False, True])
def test_a_dynamic_key_set_url_must_be_allowed(tmp_path, keys, is_listed):
    static, dynamic = tmp_path / "static.json", tmp_path / "dynamic.json"
    static.write_text(key_set(keys.ES256))
    dynamic.write_text(key_set(keys.ES384))
    settings = validator_properties("file", static.as_uri())
    if is_listed:
        settings["org.apache.kafka.sasl.oauthbearer.allowed.urls"] = f"{static.as_uri()},{dynamic.as_uri()}"
    change = {"name": "listener.name.file.sasl.oauthbearer.jwks.endpoint.url", "value": dynamic.as_uri()}
    with running(secured_broker("cordwood", tmp_path, {"FILE": "SASL_PLAINTEXT"}, settings)) as broker:
        connection = SaslConnection(broker.ports["PLAINTEXT"])
        resource = {"resource_type": 4, "resource_name": "1", "configs": [change]}
        (result,) = connection.call("IncrementalAlterConfigs", 1, resources=[resource])["responses"]
        connection.close()
        assert result["error_code"] == 0, result
        assert broker.stop() == 0
        broker.start()
        trusted, other = (keys.ES384, keys.ES256) if is_listed else (keys.ES256, keys.ES384)
        assert outcome(broker, "FILE", trusted.token()) == "User:alice"
        assert outcome(broker, "FILE", other.token()) == INVALID_TOKEN
        assert ("only static URLs are allowed" in broker.output()) != is_listed


def test_a_key_set_behind_a_redirect(tmp_path, keys):
    with IdentityProvider([keys.ES384]) as front, IdentityProvider([keys.ES256]) as back:
        front.interfere = lambda _: (301, back.jwks_url)
        listeners = {"WEB": "SASL_PLAINTEXT"}
        with running(secured_broker("cordwood", tmp_path, listeners, front.broker_properties("web"))) as broker:
            assert outcome(broker, "WEB", keys.ES256.token()) == "User:alice"


HANDLER = "listener.name.web.oauthbearer.sasl.server.callback.handler.class"


@pytest.mark.parametrize(
    ("changes", "message"),
    [
        ({}, "certificate"),
        ({HANDLER: None}, f"{PACKAGE}.OAuthBearerValidatorCallbackHandler"),
        ({HANDLER: "com.example.Handler"}, "com.example.Handler"),
    ],
    ids=["untrusted provider", "keys without the handler", "custom handler"],
)
def test_a_listener_that_cannot_verify_tokens_stops_the_start(tmp_path, keys, changes, message):
    with IdentityProvider([keys.ES256], security_keys.authority(tmp_path).server().server_context()) as provider:
        settings = {**provider.broker_properties("web"), "sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms": "0"}
        settings = {key: value for key, value in {**settings, **changes}.items() if value is not None}
        broker = secured_broker("cordwood", tmp_path, {"WEB": "SASL_PLAINTEXT"}, settings)
        with broker, pytest.raises(harness.TestFailure, match="before it was ready"):
            broker.start()
        assert message in broker.output()
        assert not provider.requests
