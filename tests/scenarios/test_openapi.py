"""The OpenAPI document that a broker serves describes its real requests and responses."""

import copy
import json
import re
import shutil
import urllib.parse
import urllib.request
from pathlib import Path

import group_types_scene
import harness
import jsonschema
import pytest
import tiered
from broker_process import BrokerProcess
from inspector_http import Inspector

ROOT = Path(harness.ROOT)
DOCUMENT = "/api/v1/openapi.json"
TOKEN = "a-token-for-this-test"
PARTITION = {"topic": "orders", "partition": 0}
SEGMENT = {**PARTITION, "base": "0"}


class DescribedApi:
    """Calls operations by their id, using only the served document, and validates both directions against it."""

    def __init__(self, url, token=None):
        self.http = Inspector(url, token)
        response = self.http.request(DOCUMENT)
        assert (response.status, response.headers.get_content_type()) == (200, "application/json")
        self.document = json.loads(response.text)
        self.operations = {
            operation["operationId"]: (path, operation)
            for path, methods in self.document["paths"].items()
            for operation in methods.values()
        }
        self.succeeded = set()
        # The document lets later releases add fields. This release must describe all that it sends.
        self.components = copy.deepcopy(self.document["components"])
        for schema in self.components["schemas"].values():
            schema.setdefault("additionalProperties", False)

    def validate(self, value, schema):
        jsonschema.Draft202012Validator({**schema, "components": self.components}).validate(value)

    def call(self, operation_id, body=None, status=200, **arguments):
        path, operation = self.operations[operation_id]
        parameters = {parameter["name"]: parameter for parameter in operation.get("parameters", [])}
        assert {name for name, parameter in parameters.items() if parameter["required"]} <= arguments.keys()
        for name, value in arguments.items():
            self.validate(value, parameters[name]["schema"])
        if body is not None:
            self.validate(body, operation["requestBody"]["content"]["application/json"]["schema"])
        query = {name: value for name, value in arguments.items() if parameters[name]["in"] == "query"}
        response = self.http.request(f"{path.format(**arguments)}?{urllib.parse.urlencode(query, doseq=True)}", body)
        assert response.status == status, response.text

        described = operation["responses"][str(status)]
        if "$ref" in described:
            described = self.components["responses"][described["$ref"].rpartition("/")[2]]
        media_type = response.headers.get_content_type()
        value = json.loads(response.text) if media_type == "application/json" else response.text
        self.validate(value, described["content"][media_type]["schema"])
        if status == 200:
            self.succeeded.add(operation_id)
        return value

    def check_first_event(self, **arguments):
        path, operation = self.operations["events"]
        url = urllib.parse.urljoin(self.http.url, f"{path}?{urllib.parse.urlencode(arguments)}")
        with urllib.request.urlopen(url, timeout=harness.TIMEOUT_SECONDS) as stream:
            schema = operation["responses"]["200"]["content"][stream.headers.get_content_type()]["schema"]
            data = next(line for line in stream if line.startswith(b"data:"))
        self.validate(json.loads(data.removeprefix(b"data:")), schema["contentSchema"])
        self.succeeded.add("events")


def url_of(broker):
    return re.search(r"http://[\d.]+:\d+", broker.output())[0]


@pytest.fixture
def api(start_broker):
    settings = {"cordwood.inspector.listener": "127.0.0.1:0", "cordwood.inspector.actions": "true"}
    return DescribedApi(url_of(start_broker(settings=settings)))


def change_topic(api):
    policy = {"name": "cleanup.policy", "value": "compact,delete"}
    api.call("create_topic", {"name": "orders", "partitions": 1, "settings": [policy]})
    api.call("produce", {"key": "ada", "value": '{"apples": 2}', "headers": [{"key": "from"}]}, topic="orders")
    api.call("produce", {"key": "ada", "value": None}, topic="orders")
    api.call("maintain", {"kind": "roll"}, **PARTITION)
    api.call("add_partitions", {"partitions": 2}, topic="orders")
    api.call("preview_settings", {"changes": [{"name": "retention.bytes", "value": "0"}]}, topic="orders")
    api.call("change_settings", {"changes": [{"name": "retention.ms", "value": "86400000"}]}, topic="orders")


def read_topic(api):
    for name in ("topic", "follow", "rates"):
        api.call(name, topic="orders")
    assert len(api.call("search", topic="orders", text="apples")["rows"]) == 1
    for name in ("partition", "location", "replication", "retention", "compaction", "compaction_keys"):
        api.call(name, **PARTITION)
    api.call("export_search", topic="orders", field=["apples=2"], format="csv")
    for name in ("records", "lookup", "life", "record_key", "record_value"):
        api.call(name, **PARTITION, offset="0")
    api.call("segment_map", **SEGMENT)
    api.call("batch", **SEGMENT, position=0)
    api.call("index", **SEGMENT, kind="time")
    api.check_first_event(**PARTITION)


def read_groups(api):
    groups = api.call("groups")["rows"]
    for group in groups:
        api.call("group", group=group["name"])
    return len(groups)


def use_broker(start_broker, cordwood):
    broker = start_broker(settings={**group_types_scene.SETTINGS, "cordwood.inspector.actions": "true"})
    api = DescribedApi(url_of(broker))
    change_topic(api)
    read_topic(api)
    commit = ["--group", "billing", "--topic", "orders", "--reset-offsets", "--to-latest", "--execute"]
    cordwood("consumer-groups", "--bootstrap-server", broker.address(), *commit)
    with group_types_scene.play(broker):
        api.call("reset_offsets", {"topic": "orders", "to": "earliest"}, group="billing")
        api.call("preview_reset", {"topic": "orders", "to": "2026-01-31T14:00:00Z"}, group="billing")
        assert read_groups(api) == 3
    api.call("delete_group", {"confirm": "billing"}, group="billing")
    api.call("empty_topic", {"confirm": "orders"}, topic="orders")
    api.call("broker_settings")
    api.call("acls")
    for name in ("about", "storage", "integrity", "topics", "openapi", "metrics", "ready", "live"):
        api.call(name)
    for demo in api.call("demos")["rows"]:
        api.call("demo", name=demo["name"])
    api.call("playground", steps="append count=2 batch=2 codec=lz4\nlookup offset=1", segment_bytes="500")
    api.call("delete_topic", {"confirm": "orders"}, topic="orders")
    return api


def use_directory(tmp_path):
    data = shutil.copytree(ROOT / "tests/golden/kafka-4.4.0/transaction-state/data", tmp_path / "kafka")
    with harness.Process(tmp_path / "inspect.log") as process:
        url = process.launch([harness.binary(), "inspect", data, "--port", "0"], r"shown at (http://\S+)/ ").group(1)
        api = DescribedApi(url)
        api.call("open_transactions")
        for row in api.call("transactions")["rows"]:
            api.call("transaction", id=row["id"])
        api.call("create_topic", {"name": "orders"}, status=403)
    return api


def use_cluster(tmp_path):
    arguments = ["--brokers", "2", "--port", "0", "--log-format", "json"]
    arguments += ["--override", "cordwood.inspector.listener=127.0.0.1:0"]
    with BrokerProcess(tmp_path, *arguments, "--override", "cordwood.inspector.actions=true") as cluster:
        api = DescribedApi(cluster.ready["brokers"][0]["inspector_url"])
        api.call("control_broker", {"action": "stop"}, broker=2)
        harness.wait_until(lambda: api.call("cluster")["brokers"][1]["state"] == "stopped", "broker 2 to stop")
    return api


def use_tiered_topic(tmp_path):
    (tmp_path / "tiered").mkdir()
    with tiered.single_node(tmp_path / "tiered", settings={"cordwood.inspector.listener": "127.0.0.1:0"}) as broker:
        topic = tiered.Topic(broker.start(), "orders").create()
        topic.append()
        topic.wait_until_remote_only()
        api = DescribedApi(f"http://127.0.0.1:{broker.inspector_port()}")
        for name in ("tiers", "remote_segments", "retention"):
            api.call(name, **PARTITION)
        for name in ("records", "lookup", "life"):
            api.call(name, **PARTITION, offset="0")
    return api


def test_every_operation_responds_as_described(start_broker, cordwood, tmp_path):
    apis = [use_broker(start_broker, cordwood), use_directory(tmp_path), use_cluster(tmp_path)]
    apis.append(use_tiered_topic(tmp_path))
    assert set().union(*(api.succeeded for api in apis)) == apis[0].operations.keys()


def test_the_document_has_every_route_and_valid_schemas(api):
    declared = re.findall(r"^(GET|POST) \w+ (\S+)", (ROOT / "src/inspector/api.schema").read_text(), re.MULTILINE)
    assert len(declared) > 30
    assert [(method, path) for method, path in declared if method.lower() not in api.document["paths"][path]] == []
    components = api.document["components"]
    for schema in components["schemas"].values():
        jsonschema.Draft202012Validator.check_schema(schema)
    references = re.findall(r'"#/components/(\w+)/(\w+)"', json.dumps(api.document))
    assert [name for kind, name in references if name not in components[kind]] == []


def test_errors_are_described(api):
    api.call("create_topic", {"name": "orders"})
    api.call("create_topic", {"name": "orders"}, status=409)
    api.call("topic", topic="missing", status=404)
    assert api.call("topics", limit=0, status=400)["field"] == "limit"
    assert api.http.status(DOCUMENT, body={}) == 405


def test_the_document_needs_the_token(start_broker):
    broker = start_broker(settings={"cordwood.inspector.listener": "127.0.0.1:0", "cordwood.inspector.token": TOKEN})
    api = DescribedApi(url_of(broker), TOKEN)
    api.http = api.http.with_token(None)
    api.call("openapi", status=401)
    api.call("ready")


@pytest.mark.parametrize("change", [{"extra": 1}, {"total": "1"}, {"total": None}, {"rows": [{}]}])
def test_a_response_that_differs_from_the_document_is_noticed(api, change):
    with pytest.raises(jsonschema.ValidationError):
        api.validate(api.call("topics") | change, {"$ref": "#/components/schemas/TopicPage"})
