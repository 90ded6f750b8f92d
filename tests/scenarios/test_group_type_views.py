"""Share groups and streams groups, as the inspector shows them on a broker and in a directory."""

import json

import group_types_scene as scene
import pytest
from test_coordinator_views import api, inspect, metrics_of, url_of

STORED_RANGES = [("4", "5", "acknowledged", None), ("6", "6", "archived", None), ("7", "9", "available", None)]


def ranges_of(partition):
    return [(one["first_offset"], one["last_offset"], one["state"], one["member"]) for one in partition["ranges"]]


def check_groups(base):
    """Returns the share partition."""
    rows = [(row["name"], row["type"], row["members"], row["lag"]) for row in api(base, "groups")["rows"]]
    assert rows == [("counter", "streams", 1, None), ("queue", "share", 1, "15")]
    assert [row["name"] for row in api(base, "groups", topic="jobs")["rows"]] == ["queue"]

    counter = api(base, "groups/counter")
    (subtopology,) = counter["topology"]["subtopologies"]
    assert counter["topology"]["problem"] is None
    assert (subtopology["tasks"], subtopology["changelog_topics"]) == (2, ["counter-totals-changelog"])
    (member,) = counter["members"]
    assert member["streams"]["current"]["active"] == member["streams"]["target"]["active"] == ["0_0", "0_1"]
    assert member["assignment"] == [{"topic": "clicks", "partitions": [0, 1]}]

    queue = api(base, "groups/queue")
    (member,) = queue["members"]
    assert (member["share"]["topics"], member["assignment"]) == (["jobs"], [{"topic": "jobs", "partitions": [0]}])
    (partition,) = queue["share_partitions"]
    assert (partition["log_end"], partition["lag"]) == ("20", "15")
    return partition


@pytest.fixture
def staged_broker(start_broker):
    broker = start_broker(settings=scene.SETTINGS)
    with scene.play(broker):
        yield broker


def test_a_broker_shows_the_acquired_records(staged_broker):
    partition = check_groups(url_of(staged_broker))
    assert (partition["live"], partition["start_offset"]) == (True, "2")
    assert ranges_of(partition) == [("2", "3", "acquired", scene.WORKER), *STORED_RANGES]
    metrics = metrics_of(staged_broker)
    assert metrics['cordwood_groups{type="share",state="Stable"}'] == 1
    assert metrics['cordwood_groups{type="streams",state="Stable"}'] == 1


def test_a_directory_shows_the_stored_state(staged_broker, tmp_path):
    staged_broker.kill()  # A disconnect would release the acquired records.
    assert staged_broker.start().stop() == 0  # A clean stop spares the inspector the search for the ends of the logs.
    with inspect(staged_broker.dirs[0], tmp_path) as base:
        partition = check_groups(base)
    # As in Kafka, a write carries the start offset from before its own acknowledgements.
    assert (partition["live"], partition["start_offset"]) == (False, "0")
    assert ranges_of(partition) == [("0", "1", "acknowledged", None), *STORED_RANGES]


def decoded_records(cordwood, *arguments):
    return [json.loads(line[line.index("{") :]) for line in cordwood("find", *arguments).stdout.splitlines()]


def test_find_decodes_the_records_of_both_group_types(staged_broker, cordwood):
    staged_broker.kill()
    latest = {record["type"]: record for record in decoded_records(cordwood, "data", "__consumer_offsets")}
    assert "other" not in latest
    member = latest["share_group_member"]
    assert (member["group"], member["member_id"], member["topics"]) == ("queue", scene.WORKER, ["jobs"])
    (initialized,) = latest["share_group_state_partitions"]["initialized"]
    assert (initialized["topic"], initialized["partitions"]) == ("jobs", [0])
    assigned = [{"topic_id": initialized["topic_id"], "partitions": [0]}]
    assert latest["share_group_target_assignment"]["target"] == assigned
    assert latest["share_group_current_assignment"]["assigned"] == assigned

    (subtopology,) = latest["streams_group_topology"]["subtopologies"]
    assert (subtopology["source_topics"], subtopology["changelog_topics"]) == (["clicks"], ["counter-totals-changelog"])
    assert latest["streams_group_member"]["process_id"] == "first"
    tasks = {"active": ["0_0", "0_1"], "standby": [], "warmup": []}
    assert latest["streams_group_target_assignment"]["target"] == tasks
    assert latest["streams_group_current_assignment"]["assigned"] == tasks

    state = decoded_records(cordwood, "data", "__share_group_state")[-1]
    assert (state["group"], state["topic_id"], state["partition"]) == ("queue", initialized["topic_id"], 0)
    batches = [(str(one["first_offset"]), str(one["last_offset"]), one["state"], None) for one in state["batches"]]
    assert batches[-3:] == STORED_RANGES


def test_find_decodes_the_share_state_that_kafka_wrote(golden, cordwood):
    assert decoded_records(cordwood, golden("share-group-state")) == [
        {
            "type": "share_snapshot",
            "group": "g-share",
            "topic_id": "iHTAF8SITeeEYAaTyijTZg",
            "partition": 0,
            "snapshot_epoch": 0,
            "state_epoch": 2,
            "leader_epoch": 0,
            "start_offset": -1,
            "delivery_complete_count": -1,
            "batches": [],
        }
    ]
