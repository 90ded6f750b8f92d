"""The playground's API: it needs neither actions nor a running broker, and it leaves real data alone."""

import json
import re
from urllib.parse import urlencode

import harness
import pytest
from inspector_http import Inspector


@pytest.fixture(params=["broker", "directory"])
def inspector(request, start_broker, tmp_path):
    if request.param == "broker":
        broker = start_broker(settings={"cordwood.inspector.listener": "127.0.0.1:0"})
        yield Inspector(re.search(r"http://[\d.]+:\d+", broker.output())[0])
    else:
        with harness.Inspect(tmp_path, f"{harness.ROOT}/tests/golden/kafka-4.4.0/transactions/data") as process:
            yield Inspector(process.start().url)


def target(*steps, **settings):
    return "playground?" + urlencode({"steps": "\n".join(steps), **settings})


def test_steps_are_replayed_without_actions(inspector):
    assert not inspector.api("about")["actions"]
    topics = [row["name"] for row in inspector.api("topics")["rows"]]
    request = target("append count=6 batch=2 text=Zürich & 1+1", "lookup offset=5", segment_bytes=250)

    playground = inspector.api(request)
    segments = playground["current"]["logs"][0]["segments"]
    assert [(segment["base"], segment["size_bytes"]) for segment in segments] == [("0", 202), ("4", 101)]
    records = [record for batch in segments[0]["batches"] for record in batch["records"]]
    assert [(record["position"], record["size_bytes"]) for record in records] == [
        (61, 20),
        (81, 20),
        (162, 20),
        (182, 20),
    ]
    assert records[0]["value"] == "Zürich & 1+1"
    lookup = playground["current"]["lookup"]
    assert (lookup["segment"], lookup["position"]) == ("4", 0)

    assert inspector.api(request) == playground
    assert [row["name"] for row in inspector.api("topics")["rows"]] == topics


def test_errors_name_the_parameter(inspector):
    for request, field in [
        (target(segment_ms=0), "segment_ms"),
        (target(retention_bytes="lots"), "retention_bytes"),
        (target("append", "wait ms=99999999999999999999"), "steps"),
    ]:
        response = inspector.request(f"/api/v1/{request}")
        assert (response.status, json.loads(response.text)["field"]) == (400, field)
