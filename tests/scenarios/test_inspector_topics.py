"""Creating, changing and deleting topics through the inspector's API."""

import json
import re
import urllib.error
import urllib.request

import pytest
import wire
from record_batch import NOVEMBER_2023_MS


@pytest.fixture
def start(start_broker):
    """start(settings): returns a broker and call(path, body=None), which returns the status and the JSON response."""

    def start_with(settings=None):
        defaults = {"cordwood.inspector.listener": "127.0.0.1:0", "cordwood.inspector.actions": "true"}
        broker = start_broker(settings={**defaults, **(settings or {})})
        url = re.search(r"inspector at (http://[\d.:]+)", broker.output()).group(1)

        def call(path, body=None):
            data = None if body is None else json.dumps(body).encode()
            request = urllib.request.Request(f"{url}/api/v1{path}", data, {"Content-Type": "application/json"})
            try:
                with urllib.request.urlopen(request, timeout=60) as response:
                    return response.status, json.load(response)
            except urllib.error.HTTPError as error:
                return error.code, json.load(error)

        return broker, call

    return start_with


def changes(**values):
    return {"changes": [{"name": name.replace("_", "."), "value": value} for name, value in values.items()]}


def test_preview_matches_what_retention_then_deletes(start):
    broker, call = start()
    keep_forever = [{"name": "retention.ms", "value": "-1"}]
    assert call("/topics", {"name": "t", "partitions": 2, "settings": keep_forever})[0] == 200
    with wire.Connection(broker.port) as connection:
        assert wire.produce(connection, "t", 1, wire.batch([(b"k", b"from 2023")] * 3, NOVEMBER_2023_MS))[0] == 0
    call("/topics/t/partitions/1/maintenance", {"kind": "roll"})
    call("/topics/t/records", {"partition": 1, "value": "from today"})
    before = call("/topics/t")[1]["partitions"][1]

    reset = changes(retention_ms=None)
    [loss] = call("/topics/t/settings/preview", reset)[1]["partitions"]
    call("/topics/t/partitions/1/maintenance", {"kind": "retain"})
    assert call("/topics/t")[1]["partitions"][1]["log_start"] == "0"
    assert call("/topics/t/settings", reset)[0] == 200
    call("/topics/t/partitions/1/maintenance", {"kind": "retain"})
    after = call("/topics/t")[1]["partitions"][1]
    assert loss["new_log_start"] == after["log_start"] == "3"
    assert loss["size_bytes"] == before["size_bytes"] - after["size_bytes"]


def test_bad_requests_change_nothing(start):
    _, call = start()
    assert call("/topics", {"name": "t"})[0] == 200
    settings = call("/topics/t")[1]["settings"]
    for path, body, status, words in [
        ("/topics", {"name": "t"}, 409, "already exists"),
        ("/topics", {"name": "a b"}, 400, "a b"),
        ("/topics", {"name": "u", "partitions": 0}, 400, "partitions"),
        ("/topics", {"name": "u", "settings": [{"name": "nope", "value": "1"}]}, 400, "nope"),
        ("/topics/t/settings", changes(retention_ms="1", segment_bytes="3"), 400, "segment.bytes"),
        ("/topics/t/settings", changes(), 400, "at least one"),
        ("/topics/u/settings", changes(retention_ms="1"), 404, ""),
        ("/topics/t/deletion", {"confirm": "T"}, 400, "confirm"),
        ("/topics/u/deletion", {"confirm": "u"}, 404, ""),
        ("/topics", {"name": "__consumer_offsets"}, 409, "internal"),
        ("/topics/__consumer_offsets/deletion", {"confirm": "__consumer_offsets"}, 409, "internal"),
        ("/topics/__consumer_offsets/settings", changes(cleanup_policy="delete"), 409, "internal"),
        ("/topics/__consumer_offsets/partitions", {"partitions": 99}, 409, "internal"),
    ]:
        code, response = call(path, body)
        assert (code, words in response.get("error", "")) == (status, True), (path, body, response)
    assert call("/topics/t")[1]["settings"] == settings
    assert call("/topics/u")[0] == 404


def test_nothing_changes_while_actions_are_disabled(start):
    broker, call = start({"cordwood.inspector.actions": "false"})
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t")
    assert call("/topics", {"name": "u"})[0] == 403
    assert call("/topics/t/settings", changes(retention_ms="1"))[0] == 403
    assert call("/topics/t/deletion", {"confirm": "t"})[0] == 403
    assert call("/topics/t/search")[0] == 200
    assert call("/about")[1]["bootstrap_server"] == broker.address()
