"""The inspector's search finds as many records as `cordwood find` in directories that Apache Kafka wrote."""

import json
import urllib.request

import harness
import pytest


@pytest.mark.parametrize(
    ("case", "topic"),
    [("transactions", "g-txn"), ("legacy-before", "g-legacy"), ("missing-index-before", "g-no-index")],
)
def test_search_agrees_with_find(case, topic, golden, cordwood, tmp_path):
    data = golden(case)
    with harness.Inspect(tmp_path, data).start() as inspect:
        search = f"{inspect.url}/api/v1/topics/{topic}/search"
        found, cursor = [], ""
        while cursor is not None:
            with urllib.request.urlopen(f"{search}?limit=7{cursor and '&cursor=' + cursor}", timeout=60) as response:
                page = json.load(response)
            assert page["warnings"] == []
            found += [(row["partition"], int(row["record"]["offset"])) for row in page["rows"]]
            cursor = page["cursor"]
    records = map(json.loads, cordwood("find", data, topic, "--json").stdout.splitlines())
    expected = sorted((record["partition"], record["offset"]) for record in records if "offset" in record)
    assert expected
    assert sorted(found) == expected
