"""The inspector decodes keys and values, searches them, and downloads them whole."""

import base64
import csv
import io
import json
import re
import socket
import struct
import urllib.error
import urllib.request
from urllib.parse import urlencode, urlsplit

import harness
import pytest
import security_keys
from confluent_kafka import Producer
from inspector_http import Inspector
from mock_registry import MockRegistry, framed, produce
from test_inspector_cluster import start

SCHEMA = "cordwood.inspector.schema."
ORDER = json.dumps(
    {"type": "record", "name": "Order", "fields": [{"name": "id", "type": "long"}, {"name": "city", "type": "string"}]}
)
BERN = b"\x22\x08Bern"
BERN_JSON = '{"id":17,"city":"Bern"}'


class Topic:
    """The topic t, as one inspector shows it."""

    def __init__(self, url, token=None):
        self.http = Inspector(url, token)

    def get(self, path, **query):
        return self.http.api(f"topics/t/{path}?{urlencode(query, doseq=True)}")

    def values(self, **query):
        return [row["value"] for row in self.get("partitions/0/records", offset=0, **query)["rows"]]

    def search(self, **query):
        """Returns the last page, with the rows of all pages."""
        pages = [self.get("search", **query)]
        while pages[-1]["cursor"]:
            pages.append(self.get("search", cursor=pages[-1]["cursor"]))
        return pages[-1] | {"rows": [row for page in pages for row in page["rows"]]}

    def offsets(self, **query):
        return [int(row["record"]["offset"]) for row in self.search(**query)["rows"]]

    def download(self, path, **query):
        """Returns the status, the headers and the bytes."""
        url = f"{self.http.url.rstrip('/')}/api/v1/topics/t/{path}?{urlencode(query, doseq=True)}"
        request = urllib.request.Request(url, headers={"Authorization": f"Bearer {self.http.token}"})
        try:
            response = urllib.request.urlopen(request, timeout=harness.TIMEOUT_SECONDS)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.headers, response.read()

    def export(self, **query):
        status, _, body = self.download("search/export", **query)
        assert status == 200, body
        if query.get("format") == "csv":
            csv.field_size_limit(len(body))
            return list(csv.DictReader(io.StringIO(body.decode(), newline="")))
        return [json.loads(line) for line in body.splitlines()]


@pytest.fixture
def serve(start_broker):
    """serve(records, settings): a broker with these pairs of a key and a value in t, and its Topic."""

    def run(records, settings=None):
        settings = {"cordwood.inspector.listener": "127.0.0.1:0", **(settings or {})}
        broker = start_broker(settings=settings)
        produce(broker.address(), "t", records)
        url = re.search(r"inspector at (http://[\d.:]+)", broker.output())[1]
        return broker, Topic(url, settings.get("cordwood.inspector.token"))

    return run


def test_search_finds_escaped_text_fields_and_typed_keys(serve):
    orders = [{"city": "Zürich", "customer": {"id": 17}}, {"city": "Bern", "customer": {"id": 17}}, {"customer": {}}]
    _, topic = serve([(struct.pack(">q", n + 300), json.dumps(order)) for n, order in enumerate(orders)])
    [match] = topic.search(text="zürich")["rows"]
    assert (match["excerpt"]["bytes"]["text"], match["excerpt"]["decoded"]) == ("Zürich", True)
    assert match["record"]["value"]["decoded"] == '{"city":"Zürich","customer":{"id":17}}'
    assert topic.offsets(text="^Bern$", regex="true") == [1]
    assert topic.offsets(field="customer.id=17", order="newest") == [1, 0]
    assert topic.offsets(field=["customer.id=17", "city=Bern"]) == [1]
    assert [row["record"]["offset"] for row in topic.get("follow", field="city=Bern")["rows"]] == ["1"]

    assert topic.offsets(key="301", key_format="long") == [1]
    assert topic.offsets(key="000000000000012e", key_format="hex") == [2]
    assert topic.get("partitions/0/records/1/life", key_format="long")["record"]["key"]["decoded"] == "301"
    assert topic.get("partitions/0/compaction/keys", key_format="long")["rows"][0]["key"]["decoded"] == "300"
    assert topic.get("partitions/0/segments/0/batches/0", key_format="long")["records"][0]["key"]["decoded"] == "300"

    for query, field in [
        ("field=id", "field"),
        ("key=x&key_format=long", "key"),
        ("value_format=/etc/passwd", "value_format"),
        ("schema_registry=http://127.0.0.1:1", "schema_registry"),
    ]:
        for route in ("search", "search/export"):
            response = topic.http.request(f"/api/v1/topics/t/{route}?{query}")
            assert (response.status, json.loads(response.text)["field"]) == (400, field)


def test_schemas_come_from_the_topic_as_soon_as_they_are_registered(serve, tmp_path):
    protobuf = framed(9, b"\x00\x08\x96\x01")
    broker, topic = serve(
        [(None, each) for each in (framed(1, BERN), framed(9, b'{"id":1}'), protobuf, framed(1, b"\x22\x7e"))]
    )
    avro, plain, numbered, _ = topic.values()
    assert (avro["decoded"], avro["decoding"], avro["schema_id"]) == (None, "failed", 1)
    assert "_schemas" in avro["decoding_problem"]
    assert (plain["decoded"], plain["format"], plain["schema_id"]) == ('{"id":1}', "json", 9)
    assert (json.loads(numbered["decoded"]), numbered["decoding"]) == ({"1": 150}, "by_field_number")

    offline = Topic(harness.Inspect(tmp_path, tmp_path / "data").start().url)
    with MockRegistry(broker.address()) as registry:
        assert registry.register("t-value", ORDER) == 1
    for each in (topic, offline):
        avro, _, _, mismatch = each.values()
        assert (avro["decoded"], avro["format"], avro["decoding_problem"]) == (BERN_JSON, "avro", None)
        assert "does not match schema 1" in mismatch["decoding_problem"]
        found = each.search(field="id=17")
        assert (len(found["rows"]), found["undecoded_total"]) == (1, 2)
        assert [record["offset"] for record in found["undecoded"]] == ["2", "3"]
    assert "2 records could not be decoded" in topic.export(field="id=17")[-1]["error"]


def test_a_registry_with_tls_keeps_its_password_hidden(serve, tmp_path):
    authority, password = security_keys.authority(tmp_path), security_keys.password()
    with MockRegistry(certificate=authority.server(), user_info=f"ada:{password}") as registry:
        url = registry.url.replace("//", f"//ada:{password}@")
        settings = {SCHEMA + "registry.url": url, SCHEMA + "registry.ssl.ca.location": str(authority.certificate)}
        broker, topic = serve([(None, framed(registry.register("t-value", ORDER), BERN))], settings)
        assert registry.requests == []
        assert topic.values()[0]["decoded"] == BERN_JSON
    produce(broker.address(), "t", [(None, framed(2, BERN)), (None, framed(3, b'{"id":1}'))])
    values = topic.values()
    assert [value["decoded"] for value in values] == [BERN_JSON, None, '{"id":1}']
    assert "schema 2 is unavailable" in values[1]["decoding_problem"]
    described = harness.tool("configs", "--bootstrap-server", broker.address(), "--describe", "--all", "--broker", "1")
    assert SCHEMA + "registry.url" in described
    assert password not in described + json.dumps([values, topic.http.api("settings")]) + broker.output()


def test_an_export_keeps_the_offset_order_whatever_the_timestamps(serve):
    broker, topic = serve([(None, "first")])
    producer = Producer({"bootstrap.servers": broker.address()})
    for timestamp in (3000, 1000, 4000, 2000):
        producer.produce("t", "v", partition=0, timestamp=timestamp)
    assert producer.flush(harness.TIMEOUT_SECONDS) == 0
    assert [line["offset"] for line in topic.export()] == [0, 1, 2, 3, 4]
    assert [line["offset"] for line in topic.export(order="newest")] == [4, 3, 2, 1, 0]
    assert [line.get("offset") for line in topic.export(limit=2)] == [0, 1, None]


def test_an_export_without_chunks_fails_if_the_broker_stops(serve):
    # More than the sockets can buffer.
    broker, topic = serve([(None, b"\xff" * 900_000)] * 16)

    def start_export(query):
        client = socket.create_connection(("127.0.0.1", urlsplit(topic.http.url).port), harness.TIMEOUT_SECONDS)
        with client:
            client.sendall(f"GET /api/v1/topics/t/search/export?{query} HTTP/1.0\r\nHost: localhost\r\n\r\n".encode())
            response = client.makefile("rb")
        assert b"200 OK" in response.readline()
        return response

    with start_export("limit=1") as whole:
        assert b"than the limit" in whole.read()
    with start_export("format=csv") as cut:
        broker.stop()
        with pytest.raises(ConnectionResetError):
            cut.read()


def test_schemas_come_from_files(serve, tmp_path):
    (tmp_path / "schemas").mkdir()
    (tmp_path / "schemas/7.avsc").write_text(ORDER)
    (tmp_path / "decode.properties").write_text("topic.t.key.format=int\n")
    settings = {SCHEMA + "files": tmp_path / "schemas", SCHEMA + "config": tmp_path / "decode.properties"}
    _, topic = serve([(struct.pack(">i", 5), framed(7, BERN)), (None, BERN)], {k: str(v) for k, v in settings.items()})
    assert topic.values()[0]["decoded"] == BERN_JSON
    assert topic.offsets(key="5") == [0]
    offline = harness.Inspect(tmp_path, tmp_path / "data", "--value-schema", tmp_path / "schemas/7.avsc").start()
    assert [value["decoded"] for value in Topic(offline.url).values()] == [BERN_JSON, BERN_JSON]


@pytest.mark.parametrize(
    ("key", "value", "message"),
    [
        ("registry.url", "ada:hunter2@127.0.0.1:1", SCHEMA + "registry.url"),
        ("registry.basic.auth.user.info", "hunter2", "user:password"),
        ("files", "missing.avsc", "missing.avsc"),
        ("config", "missing.properties", "missing.properties"),
    ],
)
def test_a_bad_setting_stops_the_start(start_broker, key, value, message):
    with pytest.raises(harness.TestFailure) as failure:
        start_broker(settings={"cordwood.inspector.listener": "127.0.0.1:0", SCHEMA + key: value})
    assert message in str(failure.value)
    assert "hunter2" not in str(failure.value)


def test_downloads_have_the_exact_bytes(serve):
    event = json.dumps({"schema": "0" * 20_000, "payload": "ada"}).encode()
    page = b"<html><script>alert(1)</script>\xff\x00"
    broker, topic = serve(
        [(b"\x00\xff", event), (b"", page), (None, None)], {"cordwood.inspector.token": "t0ken-t0ken"}
    )
    assert topic.values()[0]["decoded_truncated"]
    status, headers, body = topic.download("partitions/0/records/1/value")
    assert (status, body, headers["Content-Type"]) == (200, page, "application/octet-stream")
    assert headers["Content-Disposition"] == 'attachment; filename="t-0-1-value.bin"'
    assert headers["X-Content-Type-Options"] == "nosniff"
    for path, expected in [("0/value", event), ("0/key", b"\x00\xff"), ("1/key", b"")]:
        assert topic.download(f"partitions/0/records/{path}")[::2] == (200, expected)
    assert json.loads(topic.download("partitions/0/records/0/value", decoded="true")[2]) == json.loads(event)
    assert topic.download("partitions/0/records/1/value", decoded="true")[0] == 409
    for path, expected in [("2/key", 404), ("2/value", 404), ("3/value", 404), ("-1/value", 400)]:
        assert topic.download(f"partitions/0/records/{path}")[0] == expected
    for path in ("partitions/0/records/0/value", "search/export"):
        assert Topic(topic.http.url).download(path)[0] == 401

    # Hexadecimal doubles the size, so this is sent in pieces.
    large = bytes(range(256)) * 3000
    produce(broker.address(), "t", [(None, large)])
    _, headers, body = topic.download("partitions/0/records/3/value", decoded="true", value_format="hex")
    assert (headers["Transfer-Encoding"], json.loads(body)) == ("chunked", large.hex())


def test_exports_have_whole_values_and_guard_formulas(serve):
    large = {"id": 2**63 - 1, "text": "ü" * 20_000}
    _, topic = serve([("=1+1", json.dumps(large)), (None, 'a,"b"\n'), ("", b"\xff\x00"), ("k", None)])
    lines = topic.export()
    assert [(line["key"], line.get("value")) for line in lines] == [
        ("=1+1", large),
        (None, 'a,"b"\n'),
        ("", None),
        ("k", None),
    ]
    assert base64.b64decode(lines[2]["value_base64"]) == b"\xff\x00" and "not text" in lines[2]["value_error"]
    rows = topic.export(format="csv")
    assert (rows[0]["key"], json.loads(rows[0]["value"])) == ("'=1+1", large)
    assert [row["value"] for row in rows[1:]] == ['a,"b"\n', r"\xff\x00", ""]
    newest, notice = topic.export(format="csv", limit=1, order="newest")
    assert (newest["offset"], notice["topic"]) == ("3", "# incomplete")
    assert "limit of 1" in notice["error"]


@pytest.mark.long
def test_schemas_and_records_may_be_on_other_brokers(tmp_path, wait_until):
    with start(tmp_path, **{"cordwood.inspector.actions": "true"}) as cluster:
        address = cluster.ready["bootstrap_servers"]
        topics = [Topic(broker["inspector_url"]) for broker in cluster.ready["brokers"]]
        cluster.tool("topics", "--create", "--topic", "t", "--replica-assignment", "2")
        cluster.tool("topics", "--create", "--topic", "_schemas", "--replica-assignment", "3")
        name = {"subject": "t-value", "version": 1}
        schema = json.dumps({"keytype": "SCHEMA", **name}), json.dumps({**name, "id": 1, "schema": ORDER})
        produce(address, "_schemas", [schema])
        produce(address, "t", [(None, framed(1, BERN))])
        for topic in topics:
            wait_until(lambda one=topic: one.http.status("/api/v1/topics/t") == 200, "the topic")
            wait_until(lambda one=topic: one.offsets(field="city=Bern") == [0], "the decoded record")
            assert topic.download("partitions/0/records/0/value")[2] == framed(1, BERN)
            assert [line["value"] for line in topic.export()] == [json.loads(BERN_JSON)]
