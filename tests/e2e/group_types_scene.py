"""Gives a broker a share group with records in every delivery state, and a streams group."""

import contextlib
import uuid
from collections.abc import Iterator

import harness
import wire

COORDINATOR_NOT_READY = {14, 15, 16}
HOUR_MS = "3600000"
# Nothing expires, however slow the machine is.
SETTINGS = {
    "cordwood.inspector.listener": "127.0.0.1:0",
    "offsets.topic.num.partitions": "2",
    "share.coordinator.state.topic.num.partitions": "2",
    "group.share.record.lock.duration.ms": HOUR_MS,
    "group.share.max.record.lock.duration.ms": HOUR_MS,
    "group.share.session.timeout.ms": HOUR_MS,
    "group.share.max.session.timeout.ms": HOUR_MS,
    "group.streams.session.timeout.ms": HOUR_MS,
    "group.streams.max.session.timeout.ms": HOUR_MS,
    "group.streams.initial.rebalance.delay.ms": "0",
    "group.streams.assignment.interval.ms": "0",
}
WORKER = "<img src=x onerror=broken=1>"
GROUP_RESOURCE = 32
ACCEPT, RELEASE, REJECT = 1, 2, 3


def _join(connection, api, version, is_done, **request):
    """Sends heartbeats until is_done(response), and returns that response."""
    connection.call("FindCoordinator", 3, key=request["group_id"], key_type=0)
    epoch = 0

    def heartbeat():
        nonlocal epoch
        fields = request if epoch == 0 or "topology" not in request else {**request, "topology": None}
        response = connection.call(api, version, member_epoch=epoch, **fields)
        if response["error_code"] in COORDINATOR_NOT_READY:
            return None
        harness.check_equal(response["error_code"], 0, f"the error of {api}, {response['error_message']}")
        epoch = response["member_epoch"]
        return response if is_done(response) else None

    return harness.wait_until(heartbeat, f"an assignment in {request['group_id']}")


def _work_on_queue(connection):
    earliest = {"name": "share.auto.offset.reset", "config_operation": 0, "value": "earliest"}
    resource = {"resource_type": GROUP_RESOURCE, "resource_name": "queue", "configs": [earliest]}
    connection.call("IncrementalAlterConfigs", 1, resources=[resource])
    member = {"group_id": "queue", "member_id": WORKER}

    def has_partitions(response):
        return response["assignment"] and response["assignment"]["topic_partitions"]

    subscription = {"subscribed_topic_names": ["jobs"], "rack_id": None}
    joined = _join(connection, "ShareGroupHeartbeat", 1, has_partitions, **member, **subscription)
    topic_id = joined["assignment"]["topic_partitions"][0]["topic_id"]
    topics = [{"topic_id": topic_id, "partitions": [{"partition_index": 0}]}]
    limits = {"max_wait_ms": 50_000, "min_bytes": 1, "max_bytes": 1 << 20, "max_records": 10, "batch_size": 10}
    fetched = connection.call("ShareFetch", 2, **member, **limits, share_session_epoch=0, topics=topics)
    (acquired,) = fetched["responses"][0]["partitions"][0]["acquired_records"]
    harness.check_equal((acquired["first_offset"], acquired["last_offset"]), (0, 9), "the acquired records")

    topics[0]["partitions"][0]["acknowledgement_batches"] = [
        {"first_offset": first, "last_offset": last, "acknowledge_types": [kind]}
        for first, last, kind in [(0, 1, ACCEPT), (4, 5, ACCEPT), (6, 6, REJECT), (7, 9, RELEASE)]
    ]
    acknowledged = connection.call("ShareAcknowledge", 2, **member, share_session_epoch=1, topics=topics)
    harness.check_equal(acknowledged["responses"][0]["partitions"][0]["error_code"], 0, "the acknowledgement")


def _run_application(connection):
    subtopology = {
        "subtopology_id": "0",
        "source_topics": ["clicks"],
        "state_changelog_topics": [{"name": "counter-totals-changelog"}],
    }
    _join(
        connection,
        "StreamsGroupHeartbeat",
        0,
        lambda response: response["active_tasks"],
        group_id="counter",
        member_id=str(uuid.UUID(int=1)),
        process_id="first",
        **dict.fromkeys(["instance_id", "rack_id", "user_endpoint", "task_offsets", "task_end_offsets"]),
        rebalance_timeout_ms=int(HOUR_MS),
        topology={"epoch": 0, "subtopologies": [subtopology]},
        active_tasks=[],
        standby_tasks=[],
        warmup_tasks=[],
    )


@contextlib.contextmanager
def play(broker: harness.Cordwood) -> Iterator[None]:
    """Inside the block:

    - the share group `queue` has finished offsets 0 and 1 of jobs-0. WORKER holds 2 and 3, has accepted 4 and 5,
      rejected 6 and released 7 to 9. Offsets 10 to 19 have not been delivered;
    - the streams group `counter` has one member with both tasks for the topic `clicks`.
    """
    with wire.Connection(broker.port) as plain:
        wire.create_topic(plain, "jobs", 1, {"retention.ms": "-1"})
        wire.create_topic(plain, "clicks", 2)
        for _ in range(2):
            harness.check_equal(wire.produce(plain, "jobs", 0, wire.batch([(None, b"job")] * 10))[0], 0, "the produce")
    with wire.Connection(broker.port, client="tester") as connection:
        _work_on_queue(connection)
        _run_application(connection)
        yield
