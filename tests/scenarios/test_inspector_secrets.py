"""The inspector withholds the passwords, SCRAM keys and delegation tokens that the metadata log stores in clear."""

import base64
import hashlib
import hmac
import json
import re
import secrets
import shutil
import struct
import urllib.error
import urllib.request
from pathlib import Path

import harness
import pytest
import wire
from broker_process import BrokerProcess
from inspector_http import Inspector
from record_batch import next_batch
from sasl_client import SCRAM_MODULE, salted_password
from schema_wire import metadata_record
from security_keys import authority, password, prefixed, properties_text

SEGMENT = "__cluster_metadata-0/00000000000000000000.log"
SECRET = b"hunter2hunter2"
HARMLESS = b"123456789"
TOKEN = secrets.token_hex(12)


def record(record_type, /, **fields):
    return None, metadata_record(record_type, 0, **fields)


def config_record(name, value, resource_type=4):
    return record("Config", resource_type=resource_type, resource_name="1", name=name, value=value)


SECRET_RECORDS = [
    config_record(b"listener.name.ext.ssl.keystore.password", SECRET),
    config_record(b"listener.name.ext.plain.sasl.jaas.config", SECRET),
    config_record(b"plugin.api.key", SECRET),
    config_record(b"plugin.api.key", SECRET, resource_type=32),
    record(
        "UserScramCredential",
        name="alice",
        mechanism=1,
        salt=SECRET,
        stored_key=SECRET,
        server_key=SECRET,
        iterations=4096,
    ),
    record(
        "DelegationToken",
        owner="User:a",
        requester="User:a",
        issue_timestamp=1,
        max_timestamp=2,
        expiration_timestamp=3,
        token_id=SECRET,
    ),
]


@pytest.fixture
def data(start_broker, tmp_path):
    """A stopped directory whose metadata log ends in one batch: a harmless setting, then the secret records."""
    assert start_broker().stop() == 0
    segment = tmp_path / "data" / SEGMENT
    records = [config_record(b"log.retention.ms", HARMLESS), *SECRET_RECORDS]
    log = segment.read_bytes()
    segment.write_bytes(log + next_batch(log, records))
    return tmp_path / "data"


@pytest.fixture
def inspect(tmp_path):
    """inspect(path): runs `cordwood inspect` and returns its URL."""
    return lambda path: harness.Inspect(tmp_path, path, "--token", TOKEN).start().url


def get(url):
    try:
        with urllib.request.urlopen(
            urllib.request.Request(url, headers={"Authorization": f"Bearer {TOKEN}"}), timeout=60
        ) as response:
            return response.read().decode(errors="replace")
    except urllib.error.HTTPError as error:
        return error.read().decode()


def all_views(url, segment, topic="__cluster_metadata"):
    """The responses of every view that shows records or bytes, with a batch request for each byte near a secret."""
    partition = f"{url}/api/v1/topics/{topic}/partitions/0"
    records = get(f"{partition}/records?offset=0&limit=200")
    views = [records, get(f"{url}/api/v1/about"), get(partition), get(f"{partition}/compaction/keys")]
    views += [get(f"{partition}/records/{row['offset']}/life") for row in json.loads(records)["rows"]]
    views += [get(f"{url}/api/v1/topics/{topic}/{scan}?limit=200") for scan in ("search", "follow", "search/export")]
    downloads = ("value", "key", "value?decoded=true", "value?decoded=true&value_format=hex")
    views += [
        get(f"{partition}/records/{row['offset']}/{end}") for row in json.loads(records)["rows"] for end in downloads
    ]
    content = segment.read_bytes()
    first_secret = content.index(SECRET)
    positions = [*range(first_secret - 61, first_secret + 1), *range(0, len(content), 40)]
    # With limit=1 the page of records ends before the secrets, but the hex dump covers the whole batch.
    views += [get(f"{partition}/segments/0/batches/{p}?limit={limit}") for p in positions for limit in (1, 200)]
    return "\n".join(views)


def assert_no_secret(text):
    assert SECRET[:7].decode() not in text
    assert SECRET[:7].hex() not in text


def assert_only_secrets_are_withheld(url, segment, topic="__cluster_metadata"):
    assert_no_secret(all_views(url, segment, topic))
    partition = f"{url}/api/v1/topics/{topic}/partitions/0"
    values = [row["value"] for row in json.loads(get(f"{partition}/records?offset=0&limit=200"))["rows"]]
    withheld = [json.loads(value["decoded"]) for value in values if value["withheld"]]
    assert [one["type"] for one in withheld] == 4 * ["ConfigRecord"] + [
        "UserScramCredentialRecord",
        "DelegationTokenRecord",
    ]
    assert withheld[0]["name"] == "listener.name.ext.ssl.keystore.password"
    assert any(HARMLESS.hex() in value["hex"] for value in values)
    # Not even the existence of a match may confirm a guess.
    search = f"{url}/api/v1/topics/{topic}/search?text="
    assert json.loads(get(search + SECRET.decode()))["rows"] == []
    assert json.loads(get(f"{search}&field=value={SECRET.decode()}"))["rows"] == []
    exported = get(f"{url}/api/v1/topics/{topic}/search/export").splitlines()
    assert sum("withheld" in json.loads(line).get("value_error", "") for line in exported) == len(withheld)
    assert len(json.loads(get(search + HARMLESS.decode()))["rows"]) == 1
    assert json.loads(get(f"{partition}/segments/0/batches/0"))["hex"]
    batch = json.loads(get(f"{partition}/segments/0/batches/{segment.read_bytes().index(SECRET)}"))
    assert batch["withheld"]
    assert [field["hex"] for field in batch["fields"] if field["name"] == "crc"] == [""]


def test_running_broker(data, start_broker):
    broker = start_broker(settings={"cordwood.inspector.listener": "127.0.0.1:0"})
    url = re.search(r"inspector at (http://[\d.:]+)", broker.output()).group(1)
    assert_only_secrets_are_withheld(url, data / SEGMENT)


def test_stopped_directory(data, inspect):
    assert_only_secrets_are_withheld(inspect(data), data / SEGMENT)


def test_copy_under_another_name(data, inspect, tmp_path):
    copy = shutil.copytree(data / "__cluster_metadata-0", tmp_path / "saved/copy-0")
    assert_only_secrets_are_withheld(inspect(copy), data / SEGMENT, topic="copy")


def test_part_that_recovery_cut_off(data, inspect):
    cut = data / "__cluster_metadata-0/damaged/cut-000001"
    cut.mkdir(parents=True)
    shutil.copy(data / SEGMENT, cut)
    assert_only_secrets_are_withheld(inspect(cut), data / SEGMENT)


@pytest.mark.parametrize("corruption", ["record type", "batch length"])
def test_corrupt_log(corruption, data, inspect):
    segment = data / SEGMENT
    content = bytearray(segment.read_bytes())
    batches = [batch for _, batch in wire.batches(bytes(content))]
    if corruption == "record type":
        content[content.index(SECRET_RECORDS[0][1]) + 1] = 99
    else:
        # The harmless batch before the secrets swallows them.
        start = len(content) - len(batches[-1]) - len(batches[-2])
        struct.pack_into(">i", content, start + 8, len(content) - start - 12)
    # The next segment keeps the corrupt one from being cut like a torn tail.
    segment.write_bytes(content)
    segment.with_name(f"{1000:020}.log").write_bytes(wire.batch([config_record(b"a", b"b")], base_offset=1000))
    (data / "recovery-point-offset-checkpoint").write_text("0\n1\n__cluster_metadata 0 1001\n")
    assert_no_secret(all_views(inspect(data), segment))


def every_route(inspector, segment):
    """The responses of all GET routes, for the metadata log and each of its batches and records."""
    content = segment.read_bytes()
    values = {"topic": "__cluster_metadata", "partition": 0, "base": 0, "group": "g"}
    queries = {"records": "offset=0&limit=200", "lookup": "offset=1", "transaction": "id=t", "index": "kind=offset"}
    positions, position = [], 0
    for _, batch in wire.batches(content):
        positions.append(position)
        position += len(batch)
    rows = inspector.api("topics/__cluster_metadata/partitions/0/records?offset=0&limit=200")["rows"]
    schema = Path(harness.ROOT, "src/inspector/api.schema").read_text()
    texts = [inspector.request("/metrics").text]
    for name, path in re.findall(r"^GET (\w+) (\S+)", schema, re.MULTILINE):
        if name in ("events", "demo"):  # a stream of counters, and a broker of its own
            continue
        choices = {"batch": [{"position": p} for p in positions]}
        choices |= {route: [{"offset": r["offset"]} for r in rows] for route in ("life", "record_key", "record_value")}
        for choice in choices.get(name, [{}]):
            response = inspector.request(f"{path.format(**values, **choice)}?{queries.get(name, '')}")
            is_withheld = name in ("record_key", "record_value") and "is withheld" in response.text
            assert response.status in ((409,) if is_withheld else (200, 404)), (name, response.text)
            texts.append(response.text)
    return "\n".join(texts)


def test_fully_secured_broker(tmp_path, cordwood):
    ca, port, controller = authority(tmp_path / "keys"), harness.free_port(), f"127.0.0.1:{harness.free_port()}"
    server, own = ca.server(), ca.server("inspector")
    names = ["admin", "formatted", "added", "wrong", "token key", "dynamic JAAS", "rejected", "metrics", "key"]
    known = {name: password() for name in names}
    plain = "org.apache.kafka.common.security.plain.PlainLoginModule required"
    stores = server.key_store("JKS", key_password=known["key"]) | ca.trust_store("JKS")
    dynamic_store = server.key_store("JKS", key_password=password())
    own_store = own.key_store("INLINE", key_password=password())
    for owner, store in (("static", stores), ("dynamic", dynamic_store), ("inspector", own_store)):
        known |= {f"{owner} {key}": value for key, value in store.items() if key.endswith("password")}
    known["inline key"] = own_store["ssl.keystore.key"].splitlines()[3]
    settings = stores | {f"cordwood.inspector.{key}": value for key, value in own_store.items()}
    settings |= {
        "log.dirs": tmp_path / "data",
        "node.id": 1,
        "process.roles": "broker,controller",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.bootstrap.servers": controller,
        "listeners": f"SASL_SSL://127.0.0.1:{port},CONTROLLER://{controller}",
        "security.inter.broker.protocol": "SASL_SSL",
        "sasl.enabled.mechanisms": "PLAIN,SCRAM-SHA-256",
        "listener.name.sasl_ssl.plain.sasl.jaas.config": f'{plain} user_admin="{known["admin"]}";',
        "listener.name.sasl_ssl.scram-sha-256.sasl.jaas.config": f"{SCRAM_MODULE} required;",
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:admin",
        "delegation.token.secret.key": known["token key"],
        "cordwood.inspector.listener": "127.0.0.1:0",
        "cordwood.inspector.metrics.token": known["metrics"],
    }
    files = {
        "server": settings,
        "dynamic": prefixed(
            "SASL_SSL", dynamic_store | {"plain.sasl.jaas.config": f'{plain} user_a="{known["dynamic JAAS"]}";'}
        ),
        "rejected": prefixed("SASL_SSL", {"ssl.keystore.password": known["rejected"]}),
    }
    for name in ("admin", "wrong"):
        files[name] = ca.trust_store() | {"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN"}
        files[name]["sasl.jaas.config"] = f'{plain} username="admin" password="{known[name]}";'
    for name, properties in files.items():
        (tmp_path / name).write_text(properties_text(properties))
    salt = secrets.token_bytes(16)
    salted = salted_password("SCRAM-SHA-256", known["formatted"], salt, 4096)
    scram = f"SCRAM-SHA-256=[name=a,password={known['formatted']},salt={base64.b64encode(salt).decode()}]"
    cordwood("storage", "format", "-c", "server", "-t", "MkU3OEVBNTcwNTJENDM2Qk", "--standalone", "--add-scram", scram)
    stored = {
        "salt": salt,
        "stored key": hashlib.sha256(hmac.digest(salted, b"Client Key", "sha256")).digest(),
        "server key": hmac.digest(salted, b"Server Key", "sha256"),
    }

    def command(*arguments, user="admin", succeeds=True):
        done = cordwood(*arguments, "--bootstrap-server", f"127.0.0.1:{port}", "--command-config", user, check=False)
        assert (done.returncode == 0) == succeeds, done.stdout + done.stderr
        return done.stdout + done.stderr

    segment, seen = tmp_path / "data" / SEGMENT, {}
    debug = {"KAFKA_LOG4J_ROOT_LOGLEVEL": "DEBUG"}
    with BrokerProcess(tmp_path, tmp_path / "server", "--log-format", "json", env=debug) as broker:
        known["inspector token"] = Path(broker.ready["inspector_token_file"]).read_text().strip()
        own_broker = ["configs", "--entity-type", "brokers", "--entity-name", 1]
        seen["commands"] = "".join(
            [
                command(*own_broker, "--alter", "--add-config-file", "dynamic"),
                command(*own_broker, "--alter", "--add-config-file", "rejected", succeeds=False),
                command(*own_broker, "--describe", "--all"),
                command(
                    "configs", "--user", "b", "--alter", "--add-config", f"SCRAM-SHA-256=[password={known['added']}]"
                ),
                command("topics", "--list", user="wrong", succeeds=False),
            ]
        )
        created = command("delegation-tokens", "--create", "--max-life-time-period", -1)
        known["token id"], known["token HMAC"] = re.search(r"^(\S{22}) +(\S{88}) ", created, re.MULTILINE).groups()
        stored |= {name: known[name].encode() for name in ("dynamic JAAS", "dynamic ssl.key.password", "token id")}
        assert [name for name, value in stored.items() if value not in segment.read_bytes()] == []

        inspector = Inspector(broker.ready["inspector_url"], known["inspector token"], ca)
        seen["inspector"] = every_route(inspector, segment)
        for name in ("dynamic JAAS", "token id"):
            assert inspector.api(f"topics/__cluster_metadata/search?text={known[name]}")["rows"] == []
        broker.stop()
    seen["log"] = broker.line + broker.output()
    with BrokerProcess(tmp_path, "inspect", "data", "--port", 0, "--config", "server") as process:
        url, token = re.search(r"(http://\S+/)\?token=(\w+)", process.line).groups()
        seen["inspect"] = every_route(Inspector(url, token), segment)

    # A value that is no secret shows that these views do print the records.
    assert all(Path(dynamic_store["ssl.keystore.location"]).name in seen[each] for each in ("inspector", "inspect"))
    for name, value in ({name: text.encode() for name, text in known.items()} | stored).items():
        forms = [value[:12].hex(), base64.b64encode(value[:12]).decode(), value[:12].decode("latin-1")]
        assert [place for place, text in seen.items() if any(form in text for form in forms)] == [], name
