"""What the inspector reports about groups and partitions that the broker does not fully serve."""

import json
import re
import urllib.request

import harness
import wire


def get(url):
    with urllib.request.urlopen(url, timeout=60) as response:
        return response.read().decode()


def test_directory_shows_offsets_committed_in_a_transaction(golden, tmp_path):
    with harness.Inspect(tmp_path, golden("consumer-offsets")) as inspector:
        url = inspector.start().url
        # Kafka committed 9 in one transaction and aborted 11 in the next.
        group = json.loads(get(f"{url}/api/v1/groups/g-group-tx"))
        assert [offset["committed"] for offset in group["offsets"]] == ["9"]


def test_partitions_of_a_missing_directory_count_as_offline(start_broker, tmp_path):
    def offline_count(broker):
        url = re.search(r"inspector at (http://[\d.:]+)", broker.output()).group(1)
        return int(re.search(r"^kafka_\w+_offlinepartitionscount (\d+)", get(f"{url}/metrics"), re.M).group(1))

    settings = {"cordwood.inspector.listener": "127.0.0.1:0"}
    broker = start_broker(tmp_path / "a", tmp_path / "b", settings=settings)
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders", partitions=4)
    assert offline_count(broker) == 0
    assert broker.stop() == 0
    missing = len(list((tmp_path / "b").glob("orders-*")))
    assert missing > 0
    assert offline_count(start_broker(tmp_path / "a", settings=settings)) == missing
