"""Tiered storage on S3. The default tier uses moto, and the long cases a real MinIO."""

import http.server
import os
import random
import re
import secrets
import threading
from datetime import UTC, datetime
from pathlib import Path
from urllib.parse import urlencode

import aws_signatures
import harness
import pytest
import s3_servers
import tiered
import wire
from botocore.credentials import Credentials
from inspector_http import Inspector
from s3_servers import PREFIX, REGION, Minio, Moto, Proxy
from security_keys import authority, openssl, properties_text

MIB = 1 << 20
SUFFIXES = {"log", "indexes", "rsm-manifest"}


@pytest.fixture(autouse=True)
def _own_aws_settings(monkeypatch, tmp_path):
    """The brokers and tools must see none of the user's credentials and endpoints."""
    wanted = s3_servers.without_aws_settings(tmp_path)
    for name in set(os.environ) - set(wanted):
        monkeypatch.delenv(name)
    for name in ("HOME", "AWS_EC2_METADATA_DISABLED"):
        monkeypatch.setenv(name, wanted[name])


@pytest.fixture(scope="module")
def minio(tmp_path_factory):
    with Minio(tmp_path_factory.mktemp("s3")).start() as server:
        yield server


@pytest.fixture
def prefix():
    return f"{secrets.token_hex(4)}/"


@pytest.fixture
def proxy(minio):
    with Proxy(minio) as each:
        yield each


def start(folder, store, settings=None):
    """Returns a broker, and a topic with a few closed segments."""
    broker = tiered.single_node(folder, store=store, settings=settings).start()
    topic = tiered.Topic(broker).create()
    topic.fill()
    return broker, topic


def restart(broker):
    """Empties the broker's caches of remote data."""
    broker.stop()
    broker.start()


def wait_for_log(broker, text):
    harness.wait_until(lambda: text in broker.output(), lambda: f"{text!r} in\n{broker.tail()}", watch=[broker])


def assert_life_cycle(server, broker, topic, prefix):
    topic.wait_until_remote_only()
    keys = server.objects(prefix)
    layout = re.escape(prefix) + r"events-[\w-]{22}/0/\d{20}-[\w-]{22}\.([\w-]+)"
    assert {re.fullmatch(layout, key)[1] for key in keys} == SUFFIXES
    topic.assert_complete()
    topic.delete()
    harness.wait_until(lambda: not server.objects(prefix), "the deletion of the objects", watch=[broker])


def assert_signed_as_by_botocore(head, server):
    line, *lines = head.decode().strip().split("\r\n")
    method, target, _ = line.split(" ")
    headers = {name.lower(): value for name, value in (each.split(": ", 1) for each in lines)}
    names = re.search(r"SignedHeaders=([^,]+)", headers["authorization"])[1].split(";")
    assert {"host", "x-amz-content-sha256", "x-amz-date"} <= set(names)
    expected = aws_signatures.authorization(
        method,
        f"http://{headers['host']}{target}",
        {name: headers[name] for name in names},
        b"",
        Credentials(server.access_key, server.secret_key),
        REGION,
        datetime.strptime(headers["x-amz-date"], "%Y%m%dT%H%M%SZ").replace(tzinfo=UTC),
    )
    assert headers["authorization"] == expected


def test_the_golden_signatures_are_botocores():
    assert aws_signatures.GOLDEN.read_text() == aws_signatures.generate()


def test_a_topic_is_tiered_read_and_deleted_on_moto(tmp_path):
    prefix = "odd +é&=/"
    with Moto(tmp_path).start() as moto, Proxy(moto) as proxy:
        store = moto.settings(through=proxy) | {"rsm.config.key.prefix": prefix}
        broker, topic = start(tmp_path, store)
        assert_life_cycle(moto, broker, topic, prefix)
        broker.stop()
    assert {method for method, _ in proxy.requests} == {"PUT", "GET", "DELETE"}
    for head in proxy.heads:  # moto accepts any signature. The proxy keeps no bodies.
        if not head.startswith(b"PUT"):
            assert_signed_as_by_botocore(head, moto)


@pytest.mark.long
def test_transactions_with_only_the_url_and_aws_variables(tmp_path, minio, prefix, monkeypatch):
    for name, value in minio.variables().items():
        monkeypatch.setenv(name, value)
    broker, topic = start(tmp_path, {"cordwood.remote.storage": f"s3://{minio.bucket}/{prefix}"})
    topic.fill_with_transactions(rounds=1)
    topic.wait_until_remote_only()
    broker.kill()
    broker.start()
    assert_life_cycle(minio, broker, topic, prefix)


@pytest.mark.long
def test_aivens_properties_with_compression_encryption_and_a_credentials_file(tmp_path, minio, prefix):
    private, public, keys = tmp_path / "private.pem", tmp_path / "public.pem", tmp_path / "keys.properties"
    openssl("genpkey", "-algorithm", "RSA", "-out", private)
    openssl("pkey", "-in", private, "-pubout", "-out", public)
    keys.write_text(f"aws.access.key.id={minio.access_key}\naws.secret.access.key=outdated\n")
    plugin = {
        "chunk.size": 1000,
        "key.prefix": prefix,
        "compression.enabled": "true",
        "encryption.enabled": "true",
        "encryption.key.pair.id": "one",
        "encryption.key.pairs": "one",
        "encryption.key.pairs.one.public.key.file": public,
        "encryption.key.pairs.one.private.key.file": private,
        "storage.backend.class": tiered.AIVEN_S3,
        "storage.s3.bucket.name": minio.bucket,
        "storage.s3.region": REGION,
        "storage.s3.endpoint.url": minio.url,
        "storage.s3.path.style.access.enabled": "true",
        "storage.s3.storage.class": "REDUCED_REDUNDANCY",
        "storage.aws.credentials.file": keys,
    }
    store = {"remote.log.storage.system.enable": "true", "remote.log.storage.manager.class.name": tiered.AIVEN}
    broker, topic = start(tmp_path, store | {f"rsm.config.{key}": value for key, value in plugin.items()})
    wait_for_log(broker, "keys.properties line 2")
    keys.write_text(f"aws.access.key.id={minio.access_key}\naws.secret.access.key={minio.secret_key}\n")
    topic.wait_until_remote_only()
    logs = [minio.get(key) for key in minio.objects(prefix) if key.endswith(".log")]
    assert not any(b"....." in log for log in logs)
    assert sum(map(len, logs)) < sum(len(record.value) for record in topic.written)
    assert_life_cycle(minio, broker, topic, prefix)


@pytest.mark.long
def test_a_multipart_upload_survives_a_corrupted_part_and_is_aborted_at_a_stop(tmp_path, minio, proxy, prefix):
    store = minio.settings(prefix, through=proxy) | {PREFIX + "s3.multipart.upload.part.size": 5 * MIB}
    proxy.fault = lambda _, target: "hang" if "partNumber=2" in target else None
    broker = tiered.single_node(tmp_path, store=store).start()
    limits = {"internal.segment.bytes": 12 * MIB, "local.retention.bytes": 10 * MIB}
    topic = tiered.Topic(broker).create(limits)
    batch = wire.batch([(b"key", random.Random(1).randbytes(MIB // 2), 0)], topic.next_timestamp)
    with topic.connect() as connection:
        for _ in range(25):
            assert wire.produce(connection, topic.name, 0, batch)[0] == 0
    segment = (tmp_path / "data/events-0" / f"{0:020}.log").read_bytes()
    harness.wait_until(lambda: proxy.hanging, "the second part", watch=[broker])
    assert minio.unfinished_uploads()
    broker.stop()
    harness.wait_until(lambda: any(m == "DELETE" and "uploadId" in t for m, t in proxy.requests), "the abort")
    harness.wait_until(lambda: not minio.unfinished_uploads(), "the end of the upload")

    faults = ["corrupt"]
    proxy.fault = lambda _, target: faults.pop() if faults and "partNumber=3" in target else None
    broker.start()
    topic.wait_until_tiered(end_offset=1)
    assert sum("partNumber=3" in target for _, target in proxy.requests) >= 2
    assert minio.get(min(key for key in minio.objects(prefix) if key.endswith(".log"))) == segment


@pytest.mark.long
def test_records_survive_a_store_that_throttles_resets_and_cuts(tmp_path, minio, proxy, prefix):
    rng = random.Random(2)
    faults = [None] * 6 + ["throttle", "reset", "cut"]
    proxy.fault = lambda method, _: rng.choice(faults + ["corrupt"] * (method == "PUT"))
    assert_life_cycle(minio, *start(tmp_path, minio.settings(prefix, through=proxy)), prefix)


@pytest.mark.long
def test_a_hung_store_delays_neither_produce_nor_local_reads_nor_a_stop(tmp_path, minio, proxy, prefix, monkeypatch):
    store = minio.settings(prefix, through=proxy) | {PREFIX + "s3.api.call.timeout": 3_600_000}
    monkeypatch.setenv("AWS_MAX_ATTEMPTS", "1000")  # A stop that waited for the store would never end.
    broker, topic = start(tmp_path, store)
    topic.wait_until_remote_only()
    proxy.fault = "hang"
    restart(broker)
    first_local = topic.offset(tiered.LATEST)
    topic.fill()
    assert not topic.fetch(0)["records"]
    harness.wait_until(lambda: proxy.hanging >= 2, "an upload and a read", watch=[broker])
    topic.fill()
    assert topic.fetch(first_local)["records"]
    broker.stop()
    assert proxy.hanging >= 2
    proxy.fault = None
    broker.start()
    assert_life_cycle(minio, broker, topic, prefix)


@pytest.mark.long
def test_a_tls_endpoint_needs_its_authority(tmp_path, prefix, monkeypatch):
    ca = authority(tmp_path / "keys")
    with Minio(tmp_path, ca.server("minio"), ca).start() as server:
        broker, topic = start(tmp_path, server.settings(prefix))
        wait_for_log(broker, "AWS_CA_BUNDLE")
        assert "is not trusted" in broker.output() and not server.objects()
        broker.overrides[PREFIX + "aws.certificate.check.enabled"] = "false"
        restart(broker)
        topic.wait_until_remote_only()
        assert "anyone on the network" in broker.latest_output()
        del broker.overrides[PREFIX + "aws.certificate.check.enabled"]
        monkeypatch.setenv("AWS_CA_BUNDLE", str(ca.certificate))
        restart(broker)
        assert_life_cycle(server, broker, topic, prefix)
        large = tiered.Topic(broker).create({"internal.segment.bytes": 2 * MIB})  # Its body is announced with Expect.
        large.append(size=MIB // 8)
        assert_life_cycle(server, broker, large, prefix)
        broker.stop()


@pytest.fixture
def sts(minio):
    """A mock STS that accepts the token in its attribute `token`, and has MinIO issue the credentials."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            form = self.rfile.read(int(self.headers["Content-Length"])).decode()
            status, body = 400, f"<ErrorResponse><Error><Code>InvalidIdentityToken</Code><Message>{form}</Message>"
            body = f"{body.replace('&', '&amp;')}</Error></ErrorResponse>".encode()
            if form.endswith(f"&WebIdentityToken={server.token}"):
                action = urlencode({"Action": "AssumeRole", "Version": "2011-06-15"}).encode()
                headers = {"Content-Type": "application/x-www-form-urlencoded"}
                status, body = minio.request("POST", "/", action, service="sts", headers=headers)
                body = body.replace(b"AssumeRole", b"AssumeRoleWithWebIdentity")
            self.send_response(status)
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, *_):
            pass

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.token = secrets.token_hex(16)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.mark.long
def test_a_web_identity_from_a_profile(tmp_path, minio, sts, prefix, monkeypatch):
    token, outdated = tmp_path / "token", secrets.token_hex(16)
    token.write_text(outdated)
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws/config").write_text(
        f"[profile kafka]\nrole_arn = arn:aws:iam::123456789012:role/kafka\nweb_identity_token_file = {token}\n"
        f"endpoint_url = {minio.url}\n"
    )
    monkeypatch.setenv("AWS_PROFILE", "kafka")
    monkeypatch.setenv("AWS_ENDPOINT_URL_STS", f"http://127.0.0.1:{sts.server_port}")
    broker, topic = start(tmp_path, {"cordwood.remote.storage": f"s3://{minio.bucket}/{prefix}"})
    wait_for_log(broker, "InvalidIdentityToken; check role_arn")
    token.write_text(sts.token)
    assert_life_cycle(minio, broker, topic, prefix)
    assert outdated not in broker.output() and sts.token not in broker.output()


@pytest.mark.long
@pytest.mark.parametrize(
    ("key", "value", "cause"),
    [
        (PREFIX + "aws.secret.access.key", "mistyped-secret", "SignatureDoesNotMatch"),
        (PREFIX + "aws.access.key.id", "mistyped-key", "InvalidAccessKeyId"),
        ("cordwood.remote.storage", "s3://mistyped", "NoSuchBucket"),
        (PREFIX + "s3.region", "eu-west-1", 'not in "eu-west-1"'),
    ],
    ids=["secret", "key", "bucket", "region"],
)
def test_a_wrong_setting_gives_one_message_and_loses_nothing(tmp_path, minio, proxy, prefix, key, value, cause):
    store = minio.settings(prefix, through=proxy)
    broker, topic = start(tmp_path, store | {key: value})
    tiered.Topic(broker, "second").create().fill()
    wait_for_log(broker, cause)
    harness.wait_until(lambda: sum(method == "PUT" for method, _ in proxy.requests) >= 4, "retries", watch=[broker])
    warnings = [line for line in broker.output().splitlines() if "WARN" in line and "s3://" in line]
    (message,) = [line for line in warnings if "similar failures" not in line]  # A summary follows once a minute.
    assert cause in message and key in message and "mistyped-" not in message
    assert topic.offset(tiered.EARLIEST_LOCAL) == 0
    broker.overrides |= store
    restart(broker)
    topic.wait_until_remote_only()
    topic.assert_complete()


@pytest.mark.long
def test_secrets_appear_in_no_output(tmp_path, minio, prefix, cordwood):
    session, token = secrets.token_hex(16), secrets.token_hex(16)
    settings = {"cordwood.inspector.listener": "127.0.0.1:0", "cordwood.inspector.token": token}
    broker, topic = start(tmp_path, minio.settings(prefix), settings)
    topic.wait_until_remote_only()
    seen = []

    def run(*arguments):
        done = cordwood(*arguments, check=False)
        seen.append(done.stdout + done.stderr)
        return seen[-1]

    # MinIO rejects the session token, so the second round shows the errors.
    for more in ({}, {PREFIX + "aws.session.token": session}):
        if more:
            broker.overrides |= more
            broker.start()
            topic.fill()
            wait_for_log(broker, "rejects the credentials")
        own_broker = ["--entity-type", "brokers", "--entity-name", 1]
        assert "remote.log" in run(
            "configs", "--bootstrap-server", broker.address(), *own_broker, "--describe", "--all"
        )
        inspector = Inspector(f"http://127.0.0.1:{broker.inspector_port()}", token)
        schema = Path(harness.ROOT, "src/inspector/api.schema").read_text()
        for name, path in re.findall(r"^GET (\w+) (\S+)", schema, re.MULTILINE):
            if name not in ("events", "demo", "follow"):  # These wait for more, or start a broker of their own.
                target = re.sub(r"\{\w+\}", "0", path.replace("{topic}", topic.name))
                seen.append(inspector.request(target).text)
        seen.append(inspector.request("/metrics").text)
        broker.stop()
        (tmp_path / "server.properties").write_text(properties_text(broker.overrides | {"log.dirs": broker.dirs[0]}))
        for tool in ("verify", "du"):
            run(tool, broker.dirs[0], "--config", "server.properties")
    text = "\n".join([*seen, broker.output()])
    assert f"s3://{minio.bucket}" in "".join(seen)
    assert [secret for secret in (minio.access_key, minio.secret_key, session) if secret in text] == []
