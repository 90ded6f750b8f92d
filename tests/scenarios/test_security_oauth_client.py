"""How commands get OAuth tokens. The cases marked `kafka` expect the same requests from Apache Kafka's client."""

import json
import os
import subprocess
import time
from types import SimpleNamespace

import harness
import pytest
import security_keys
from identity_provider import LOGIN_MODULE, PACKAGE, IdentityProvider, SigningKey, java_option
from tcp_relay import TcpRelay
from token_client import BROKERS, running, secured_broker

ASSERTION = "sasl.oauthbearer.assertion"
CLIENT_ID = "sasl.oauthbearer.client.credentials.client.id"
CLIENT_SECRET = "sasl.oauthbearer.client.credentials.client.secret"
TOKEN_URL = "sasl.oauthbearer.token.endpoint.url"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    directory = tmp_path_factory.mktemp("oauth")
    key = SigningKey(directory)
    with IdentityProvider([key]) as provider:
        settings = {
            **provider.broker_properties("signed"),
            "listener.name.open.sasl.enabled.mechanisms": "OAUTHBEARER",
            "listener.name.open.oauthbearer.sasl.jaas.config": f'{LOGIN_MODULE} unsecuredValidatorRequiredScope="b";',
        }
        listeners = dict.fromkeys(["SIGNED", "OPEN"], "SASL_PLAINTEXT")
        with running(secured_broker("cordwood", directory, listeners, settings)) as broker:
            yield SimpleNamespace(key=key, ports=broker.ports)


@pytest.fixture
def provider(site):
    with IdentityProvider([site.key]) as started:
        yield started


@pytest.fixture
def list_topics(site, tmp_path):
    """list_topics(properties, kind="cordwood", listener="SIGNED", options=""): kafka-topics' exit code and output."""

    def run(properties, kind="cordwood", listener="SIGNED", options=""):
        file = tmp_path / "client.properties"
        file.write_text(security_keys.properties_text({k: v for k, v in properties.items() if v is not None}))
        command = [harness.binary(), "kafka-topics"]
        if kind == "kafka":
            files = f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.files={','.join(map(str, tmp_path.iterdir()))}"
            command = [*harness.JAVA, java_option(properties.get(TOKEN_URL, "")), files]
            command += ["-cp", os.path.join(harness.kafka_libs(), "*"), "org.apache.kafka.tools.TopicCommand"]
        command += ["--list", "--bootstrap-server", f"127.0.0.1:{site.ports[listener]}", "--command-config", file]
        env = {**os.environ, "JAVA_TOOL_OPTIONS": options}
        done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False, env=env)
        assert "Sanitizer" not in done.stderr, done.stderr
        return done.returncode, done.stdout + done.stderr

    return run


def assert_succeeds(result):
    assert result[0] == 0, result[1]


@pytest.mark.parametrize("kind", BROKERS)
def test_client_credentials_from_jaas_options_with_a_retry(provider, list_topics, kind):
    options = f'clientId="alice" clientSecret="{provider.secret}" scope="read write" extension_cluster="a"'
    properties = {**provider.client_properties("", options), CLIENT_ID: None, CLIENT_SECRET: None}
    provider.interfere = lambda _: None if provider.requests else (503, "busy")
    assert_succeeds(list_topics(properties, kind))
    _, request = provider.requests
    assert request.credentials == f"alice:{provider.secret}"
    assert request.form == {"grant_type": "client_credentials", "scope": "read write"}


@pytest.mark.parametrize("kind", BROKERS)
def test_settings_override_jaas_options_and_can_be_encoded(provider, list_topics, kind):
    properties = provider.client_properties("a:b c", 'clientId="old" clientSecret="old" scope="old"')
    properties |= {"sasl.oauthbearer.scope": "x&y", "sasl.oauthbearer.header.urlencode": "true"}
    assert_succeeds(list_topics(properties, kind))
    (request,) = provider.requests
    assert (request.credentials, request.form["scope"]) == (f"a%3Ab+c:{provider.secret}", "x&y")


@pytest.mark.parametrize("kind", BROKERS)
def test_the_jwt_bearer_grant(provider, list_topics, tmp_path, kind):
    key = SigningKey(tmp_path, "RS256")
    template = tmp_path / "template.json"
    template.write_text(json.dumps({"header": {"kid": "k1", "alg": "x"}, "payload": {"aud": "file", "n": 1, "exp": 1}}))
    properties = {
        **provider.client_properties("unused"),
        "sasl.oauthbearer.jwt.retriever.class": f"{PACKAGE}.JwtBearerJwtRetriever",
        "sasl.oauthbearer.scope": "a b",
        f"{ASSERTION}.private.key.file": str(key.path),
        f"{ASSERTION}.template.file": str(template),
        f"{ASSERTION}.claim.sub": "alice",
        f"{ASSERTION}.claim.aud": "setting",
        f"{ASSERTION}.claim.exp.seconds": "100",
    }
    before = int(time.time())
    assert_succeeds(list_topics(properties, kind))
    (request,) = provider.requests
    header, claims = key.verified(request.form.pop("assertion"))
    assert request.credentials is None
    assert request.form == {"grant_type": "urn:ietf:params:oauth:grant-type:jwt-bearer", "scope": "a b"}
    assert header == {"alg": "RS256", "typ": "JWT", "kid": "k1"}
    issued = claims["iat"]
    assert before <= issued <= time.time()
    assert claims == {"sub": "alice", "aud": "file", "n": 1, "iat": issued, "exp": issued + 100, "nbf": issued - 60}


@pytest.mark.parametrize("kind", BROKERS)
def test_a_client_assertion_with_an_encrypted_key(provider, list_topics, tmp_path, kind):
    key, passphrase, encrypted = SigningKey(tmp_path), security_keys.password(), tmp_path / "encrypted.pem"
    security_keys.openssl(
        "pkcs8", "-topk8", "-v1", "PBE-SHA1-3DES", "-in", key.path, "-out", encrypted, "-passout", f"pass:{passphrase}"
    )
    properties = {
        **provider.client_properties("app"),
        f"{ASSERTION}.algorithm": "ES256",
        f"{ASSERTION}.private.key.file": str(encrypted),
        f"{ASSERTION}.private.key.passphrase": passphrase,
        f"{ASSERTION}.claim.iss": "app",
        f"{ASSERTION}.claim.sub": "alice",
        f"{ASSERTION}.claim.jti.include": "true",
    }
    assert_succeeds(list_topics(properties, kind))
    (request,) = provider.requests
    header, claims = key.verified(request.form.pop("client_assertion"))
    assert (header["alg"], claims["iss"], claims["exp"] - claims["iat"]) == ("ES256", "app", 300)
    assert claims["jti"]
    assert request.credentials is None
    assert request.form == {
        "grant_type": "client_credentials",
        "client_id": "app",
        "client_assertion_type": "urn:ietf:params:oauth:client-assertion-type:jwt-bearer",
    }


def test_an_assertion_from_a_file_over_https(site, list_topics, tmp_path):
    assertion, file = site.key.token(), tmp_path / "assertion"
    file.write_text(assertion + "\r\n", encoding="utf-8-sig")
    authority = security_keys.authority(tmp_path)
    trust = " ".join(f'{key}="{value}"' for key, value in authority.trust_store().items())
    with IdentityProvider([site.key], authority.server().server_context()) as provider:
        assert_succeeds(list_topics({**provider.client_properties("app", trust), f"{ASSERTION}.file": str(file)}))
    assert provider.requests[0].form["client_assertion"] == assertion


@pytest.mark.parametrize("kind", BROKERS)
def test_a_redirect_on_the_same_server_keeps_the_credentials(provider, list_topics, kind):
    provider.interfere = lambda request: (307, "moved/token") if request.path == "/token" else None
    assert_succeeds(list_topics(provider.client_properties("alice"), kind))
    assert [request.path for request in provider.requests] == ["/token", "/moved/token"]


def test_credentials_follow_no_redirect_to_another_server(site, provider, list_topics):
    with IdentityProvider([site.key]) as other:
        provider.interfere = lambda _: (307, other.token_url)
        assert "another server would get the credentials" in list_topics(provider.client_properties("alice"))[1]
        provider.interfere = lambda _: (302, other.token_url)
        listed = java_option(provider.token_url)
        assert "add that URL to" in list_topics(provider.client_properties("alice"), options=listed)[1]
        assert other.requests == []
        listed = java_option(provider.token_url, other.token_url)
        assert "status 401" in list_topics(provider.client_properties("alice"), options=listed)[1]
        assert [(request.credentials, request.form) for request in other.requests] == [(None, {})]
    provider.interfere = lambda _: (302, "/token")
    assert "redirected the request 20 times" in list_topics(provider.client_properties("alice"))[1]


@pytest.mark.parametrize("kind", BROKERS)
@pytest.mark.parametrize("scheme", ["http", "https"])
def test_the_jvms_proxy_and_trust_store(site, list_topics, tmp_path, scheme, kind):
    authority = security_keys.authority(tmp_path)
    store = authority.trust_store("JKS")["ssl.truststore.location"]
    tls = authority.server().server_context() if scheme == "https" else None
    with IdentityProvider([site.key], tls) as provider, TcpRelay(provider.server.server_port, is_proxy=True) as proxy:
        properties = provider.client_properties("alice")
        options = f"-Djavax.net.ssl.trustStore={store} -D{scheme}.proxyHost=127.0.0.1 -D{scheme}.proxyPort={proxy.port}"
        assert_succeeds(list_topics(properties, kind, options=f"{options} -Dhttp.nonProxyHosts="))
        expected = f"CONNECT 127.0.0.1:{proxy.target_port}" if tls else f"POST {provider.token_url}"
        assert proxy.requests == [expected]
        if kind == "kafka":
            return
        assert_succeeds(list_topics(properties, options=options))
        assert proxy.requests == [expected]
        if tls:
            proxy.tunnel_status = 407
            _, output = list_topics(properties, options=f"{options} -Dhttp.nonProxyHosts=")
            assert f"the proxy 127.0.0.1:{proxy.port}: it rejected the tunnel with the HTTP status 407" in output


def test_a_token_from_a_file(site, provider, list_topics, tmp_path):
    file = tmp_path / "token"
    properties = {**provider.client_properties("unused"), TOKEN_URL: file.as_uri()}
    file.write_text(site.key.token() + "\n")
    assert_succeeds(list_topics(properties))
    file.write_text(token := site.key.token(aud="elsewhere"))
    code, output = list_topics(properties)
    assert code == 1
    assert "invalid_token" in output
    assert token not in output


@pytest.mark.parametrize("kind", BROKERS)
def test_an_unsecured_token(list_topics, kind):
    options = 'unsecuredLoginStringClaim_sub="alice" unsecuredLoginListClaim_scope="|a|b" unsecuredLoginExtension_x="y"'
    properties = {
        "security.protocol": "SASL_PLAINTEXT",
        "sasl.mechanism": "OAUTHBEARER",
        "sasl.jaas.config": f"{LOGIN_MODULE} {options};",
    }
    assert_succeeds(list_topics(properties, kind, "OPEN"))


def test_a_wrong_secret_is_reported_at_once_and_not_printed(provider, list_topics):
    wrong = security_keys.password()
    code, output = list_topics({**provider.client_properties("alice"), CLIENT_SECRET: wrong})
    assert code == 1
    assert f'{provider.token_url}: the response has the HTTP status 401 and the error "invalid_client"' in output
    assert wrong not in output
    assert len(provider.requests) == 1
