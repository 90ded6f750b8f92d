"""The inspector of a secured broker: its token, HTTPS, and the authority of its actions."""

import http.client
import json
import re
import secrets
import stat
from pathlib import Path

import harness
import pytest
from broker_process import BrokerProcess
from inspector_http import Inspector
from security_keys import authority, properties_text

AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
PASSWORD, TOKEN, METRICS_TOKEN = (secrets.token_hex(12) for _ in range(3))
PROTECTED = ["/", "/metrics", "/api/v1/about", "/api/v1/events", "/api/v1/topics/__cluster_metadata/search"]
ACTIONS = {"cordwood.inspector.actions": "true"}


@pytest.fixture(scope="module")
def ca(tmp_path_factory):
    return authority(tmp_path_factory.mktemp("keys"))


@pytest.fixture(scope="module")
def server(ca):
    return ca.server()


def sasl(protocol="SASL_PLAINTEXT"):
    jaas = f'{PLAIN_MODULE} required username="node" password="{PASSWORD}" user_node="{PASSWORD}";'
    return {
        "listeners": f"{protocol}://127.0.0.1:0",
        "sasl.enabled.mechanisms": "PLAIN",
        f"listener.name.{protocol.lower()}.plain.sasl.jaas.config": jaas,
    }


def of_inspector(properties):
    return {f"cordwood.inspector.{key}": value for key, value in properties.items()}


def settings_file(directory, settings):
    base = {
        "log.dirs": directory / "data",
        "listeners": "PLAINTEXT://127.0.0.1:0",
        "cordwood.inspector.listener": "127.0.0.1:0",
        "num.network.threads": 2,
        "offsets.topic.num.partitions": 1,
    }
    path = directory / "server.properties"
    path.write_text(properties_text(base | settings))
    return path


def start(directory, settings, *arguments, log_format="json"):
    return BrokerProcess(directory, settings_file(directory, settings), "--log-format", log_format, *arguments)


def generated_token(broker):
    return Path(broker.ready["inspector_token_file"]).read_text().strip()


def until_done(inspector, path, body):
    """An action gives up after ten seconds, which a loaded machine can exceed."""

    def attempt():
        response = inspector.request(f"/api/v1/{path}", body)
        assert response.status in (200, 404, 409), response.text
        return response.status == 200 and json.loads(response.text)

    return harness.wait_until(attempt, f"the action {path}")


def assert_locked(inspector):
    for wrong in (None, "", inspector.token[:-1], inspector.token + "0", "0" * len(inspector.token)):
        stranger = inspector.with_token(wrong)
        assert [stranger.status(path) for path in PROTECTED] == [401] * len(PROTECTED)
        assert stranger.status("/api/v1/topics", {"name": "t", "settings": []}) == 401
        assert stranger.status("/live") == 200


@pytest.mark.parametrize("protection", ["authorizer", "SASL", "TLS"])
def test_generated_token_is_required_on_loopback_and_only_in_a_private_file(protection, tmp_path, server):
    tls = {"listeners": "PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0", **server.key_store()}
    settings = {"authorizer": AUTHORIZER, "SASL": sasl(), "TLS": tls}[protection]
    # A file that someone has planted is neither trusted nor written through.
    file, planted = tmp_path / "data/inspector.token", tmp_path / "planted"
    file.parent.mkdir()
    planted.write_text(TOKEN)
    file.symlink_to(planted)
    with start(tmp_path, settings, log_format="text") as broker:
        url, named = re.search(r"inspector at (http://127.0.0.1:\d+/) \(its token is in (.*)\)$", broker.line).groups()
        assert (Path(named), file.lstat().st_mode) == (file, stat.S_IFREG | 0o600)
        inspector = Inspector(url, file.read_text().strip())
        assert_locked(inspector)
        assert inspector.with_token(TOKEN).status("/metrics") == 401
        assert inspector.with_token(None).status("/ready") == inspector.status("/metrics") == 200
        about = inspector.api("about")
        assert about["authorizer"] == (protection == "authorizer")
        assert [(each["protocol"], each["mechanisms"]) for each in about["listener_security"]] == {
            "authorizer": [("PLAINTEXT", [])],
            "SASL": [("SASL_PLAINTEXT", ["PLAIN"])],
            "TLS": [("PLAINTEXT", []), ("SSL", [])],
        }[protection]
        assert inspector.status("/api/v1/topics", {"name": "t", "settings": []}) == 403
        assert "Secure" not in inspector.request(f"/?token={inspector.token}").headers["Set-Cookie"]
        broker.stop()
    assert inspector.token not in broker.line + broker.output()
    assert not file.exists()
    assert planted.read_text() == TOKEN


def test_backup_of_a_running_broker_leaves_the_token_out(tmp_path, cordwood):
    with start(tmp_path, AUTHORIZER) as broker:
        assert generated_token(broker)
        cordwood("backup", "data", "backup")
    copied = [path.name for path in (tmp_path / "backup").rglob("*")]
    assert "meta.properties" in copied
    assert "inspector.token" not in copied


def test_inspector_stays_locked_if_the_token_cannot_be_saved(tmp_path):
    (tmp_path / "metadata/inspector.token").mkdir(parents=True)
    settings = {"metadata.log.dir": tmp_path / "metadata", "cordwood.inspector.listener": "0.0.0.0:0"}
    with start(tmp_path, AUTHORIZER | settings) as broker:
        assert "token" not in "".join(broker.ready) + broker.ready["inspector_url"].partition("://")[2]
        assert Inspector(broker.ready["inspector_url"]).status("/metrics") == 401
        assert "the inspector stays locked" in broker.output()
        assert "does not use HTTPS" in broker.output()


@pytest.mark.parametrize("secured", [True, False])
def test_metrics_token_opens_only_the_metrics(secured, tmp_path):
    settings = AUTHORIZER | {"cordwood.inspector.token": TOKEN} if secured else {}
    with start(tmp_path, settings | {"cordwood.inspector.metrics.token": METRICS_TOKEN}) as broker:
        assert "inspector_token_file" not in broker.ready
        scraper = Inspector(broker.ready["inspector_url"], METRICS_TOKEN)
        assert scraper.status("/metrics") == 200
        assert [scraper.with_token(wrong).status("/metrics") for wrong in (None, "", PASSWORD)] == [401] * 3
        assert scraper.with_token(TOKEN).status("/metrics") == (200 if secured else 401)
        for path in ("/api/v1/about", "/metrics/../api/v1/about", f"/?token={METRICS_TOKEN}") if secured else ():
            assert scraper.status(path) in (400, 401)


def test_actions_and_commands_work_over_https_on_a_fully_secured_node(tmp_path, ca, server, cordwood):
    port = harness.free_port()
    settings = AUTHORIZER | ACTIONS | sasl("SASL_SSL") | server.key_store() | ca.trust_store()
    settings |= {
        "listeners": f"SASL_SSL://127.0.0.1:{port}",
        "advertised.listeners": f"SASL_SSL://127.0.0.1:{harness.free_port()}",  # where nothing listens
        "ssl.client.auth": "required",
        "listener.name.sasl_ssl.ssl.client.auth": "required",
        "cordwood.inspector.listener": "https://127.0.0.1:0",
    }
    with start(tmp_path, settings) as broker:
        url = broker.ready["inspector_url"]
        inspector = Inspector(url, generated_token(broker), ca)
        assert_locked(inspector)
        with pytest.raises((OSError, http.client.HTTPException)):
            Inspector(url.replace("https", "http")).request("/live")
        cookie = inspector.with_token(None).request(f"/?token={inspector.token}").headers["Set-Cookie"]
        assert {"Secure", "HttpOnly"} <= set(cookie.split("; "))
        browser = {"Cookie": cookie.partition(";")[0], "Origin": url.rstrip("/")}
        assert inspector.with_token(None).request("/api/v1/about", headers=browser).status == 200

        inspector.api("topics", {"name": "orders", "settings": []})
        inspector.api("topics/orders/partitions", {"partitions": 2})
        inspector.api("topics/orders/settings", {"changes": [{"name": "retention.ms", "value": "-1"}]})
        large = "v" * 900_000  # more than a socket's buffer
        assert inspector.api("topics/orders/records", {"partition": 1, "value": large, "headers": []})["offset"] == "0"
        assert inspector.api("topics/orders/partitions/1/records?offset=0")["rows"][0]["offset"] == "0"

        roll = ["roll", "--inspector", url, "--ca-file", ca.certificate, "orders:1"]
        assert "requires a token" in cordwood(*roll, check=False).stderr
        saved = tmp_path / "saved.txt"
        saved.write_bytes(f"\ufeff{inspector.token}\r\n".encode())
        assert "at offset 1" in cordwood(*roll, "--token-file", saved).stdout
        saved.write_text(inspector.token, encoding="utf-16")
        assert "must hold only the token" in cordwood(*roll, "--token-file", saved, check=False).stderr
        assert "is ready" in cordwood("health", tmp_path / "server.properties", "--timeout-ms", 120_000).stdout

        inspector.api("topics/orders/deletion", {"confirm": "orders"})
        assert inspector.status("/api/v1/topics/orders") == 404
        broker.stop()


def test_actions_give_clients_no_rights(tmp_path, cordwood):
    with start(tmp_path, AUTHORIZER | ACTIONS | {"allow.everyone.if.no.acl.found": "true"}) as broker:
        inspector = Inspector(broker.ready["inspector_url"], generated_token(broker))
        inspector.api("topics", {"name": "orders", "settings": []})
        inspector.api("topics/orders/records", {"value": "v", "headers": []})
        reset = ["--reset-offsets", "--group", "g", "--topic", "orders", "--to-earliest", "--execute"]
        broker.tool("consumer-groups", *reset)
        broker.tool("acls", "--add", "--deny-principal", "User:*", "--topic", "*", "--group", "*")
        assert inspector.api("groups/g/offsets", {"topic": "orders", "to": "latest"})["offset"] == "1"
        (tmp_path / "client.properties").write_text("client.id=cordwood-inspector\n")
        options = ["--bootstrap-server", broker.ready["bootstrap_servers"], "--command-config", "client.properties"]
        done = cordwood(
            "configs", *options, "--topic", "orders", "--alter", "--add-config", "retention.ms=1", check=False
        )
        assert "TopicAuthorizationException" in done.stdout + done.stderr


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ({"listener": "https://127.0.0.1:0"}, "no private key; set cordwood.inspector.ssl.keystore.location"),
        ({"ssl.keystore.location": "missing.jks"}, "cordwood.inspector.ssl.keystore.location (/"),
        ({"ssl.keystore.location": "k.jks", "listener": "http://127.0.0.1:0"}, "use https://"),
        ({"ssl.client.auth": "required"}, "cordwood.inspector.ssl.client.auth"),
        ({"metrics.token": "short"}, "cordwood.inspector.metrics.token: a token must"),
    ],
)
def test_bad_settings_stop_the_start(settings, message, tmp_path, cordwood):
    done = cordwood(settings_file(tmp_path, of_inspector(settings)), check=False)
    assert done.returncode == 1
    assert message in done.stderr.splitlines()[-1]


def test_cluster_shares_one_token_and_acts_as_its_brokers(tmp_path, ca, server, wait_until):
    settings = AUTHORIZER | ACTIONS | sasl("SASL_SSL") | server.key_store() | ca.trust_store()
    settings |= of_inspector(server.key_store("PKCS12")) | {
        "security.inter.broker.protocol": "SASL_SSL",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "allow.everyone.if.no.acl.found": "true",
    }
    client = ca.trust_store() | {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN"}
    client["sasl.jaas.config"] = settings["listener.name.sasl_ssl.plain.sasl.jaas.config"]
    (tmp_path / "client.properties").write_text(properties_text(client))
    with start(tmp_path, settings, "--brokers", 2) as cluster:
        first, second = (Inspector(b["inspector_url"], generated_token(cluster), ca) for b in cluster.ready["brokers"])
        assert second.with_token(None).status("/api/v1/about") == 401
        assert first.token not in cluster.line + json.dumps(first.api("cluster"))
        first.api("topics", {"name": "orders", "partitions": 2, "replication_factor": 1, "settings": []})
        for partition in (0, 1):  # one of them is led by the other broker
            until_done(first, "topics/orders/records", {"partition": partition, "value": "v", "headers": []})

        deny = ["--add", "--deny-principal", "User:node", "--operation", "Write", "--topic", "orders"]
        cluster.tool("acls", *deny, "--command-config", tmp_path / "client.properties")
        produce = ("/api/v1/topics/orders/records", {"value": "v", "headers": []})
        wait_until(lambda: "the broker's own principal" in first.request(*produce).text, "the ACL to deny the action")

        def shows_directory():
            try:
                return '"mode":"directory"' in second.request("/api/v1/about").text
            except (OSError, http.client.HTTPException):
                return False

        first.api("cluster/brokers/2", {"action": "stop"})
        wait_until(shows_directory, "the inspector of the stopped broker")
        assert_locked(second)
        cluster.stop()
    assert first.token not in cluster.output()


def test_inspect_recognizes_a_secured_directory_and_serves_https(tmp_path, ca, server):
    with start(tmp_path, sasl()) as broker:
        broker.stop()
    store = of_inspector(server.key_store("PKCS12"))
    (tmp_path / "password").write_text(f"store={store['cordwood.inspector.ssl.keystore.password']}\n")
    store["cordwood.inspector.ssl.keystore.password"] = f"${{file:{tmp_path}/password:store}}"
    (tmp_path / "token").write_text(TOKEN + "\n")
    https = ["--tls-config", settings_file(tmp_path, sasl() | store), "--token-file", tmp_path / "token"]
    for options, expected in (([], r"(http://\S+/)\?token=(\w+) "), (https, r"(https://\S+/)() ")):
        with BrokerProcess(tmp_path, "inspect", tmp_path / "data", "--port", 0, *options) as process:
            url, printed = re.search(expected, process.line).groups()
            inspector = Inspector(url, printed or TOKEN, ca)
            assert inspector.with_token(None).status("/api/v1/topics") == 401
            assert inspector.api("about")["mode"] == "directory"
