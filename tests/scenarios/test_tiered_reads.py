"""Fetches and lookups in the remote tier of a running broker. The unit tests cover waiting, limits and the cache."""

import contextlib
import os
import re

import harness
import log_client
import pytest
import s3_servers
import share_workers as share
import tiered
import wire
from cluster import CORDWOOD, KAFKA
from overload import memory_used, stalled_reader
from record_batch import CONTROL, Batch, read_batches
from tiered import MAX_TIMESTAMP, Topic

MIB = 1 << 20
CORRUPT_MESSAGE, REQUEST_TIMED_OUT, OFFSET_MOVED_TO_TIERED_STORAGE = 2, 7, 109
SMALLEST_BUDGET = {"cordwood.max.memory.bytes": 32 * MIB, "cordwood.inspector.listener": "127.0.0.1:0"}
# A slow machine must not make a fetch give up.
PATIENT = {"remote.fetch.max.wait.ms": 60_000}


@pytest.fixture
def node(tmp_path):
    return tiered.single_node(tmp_path, settings={**PATIENT, **share.SETTINGS}).start()


def remote_topic(broker, name="events", segments=3):
    topic = Topic(broker, name).create()
    topic.fill(segments)
    topic.wait_until_remote_only()
    return topic


def base_offsets(result):
    return [offset for offset, _ in wire.batches(result["records"] or b"")]


def test_read_committed_finds_aborts_in_the_same_a_later_and_a_local_segment(node):
    topic = Topic(node).create()
    topic.fill_with_transactions()
    topic.wait_until_remote_only()
    # This transaction starts in the remote tier, and its marker stays local.
    assert topic.alter({"local.retention.bytes": 3 * tiered.SEGMENT_BYTES // 2})[0] == 0
    late = tiered.Transactions(topic, "late")
    first = late.append().start
    topic.fill()
    late.end(commit=False)
    topic.wait_until_remote_only(first + 1)
    assert topic.offset(tiered.EARLIEST_LOCAL) < topic.offset(tiered.LATEST)
    topic.assert_complete()


def test_a_missing_or_corrupt_object_is_an_error_until_it_is_restored(node, tmp_path):
    topic = remote_topic(node)
    path = tiered.stored_files(tmp_path / "archive", "events", ".log")[0]
    original = path.read_bytes()
    path.unlink()
    assert topic.fetch(0)["error_code"] == tiered.UNKNOWN_SERVER_ERROR
    assert topic.list_offset(0).error == tiered.UNKNOWN_SERVER_ERROR
    assert re.search(rf"events-0: a remote read failed: .*{re.escape(path.name)}", node.output())

    in_second_batch = Batch(original).size + 100
    path.write_bytes(original[:in_second_batch] + b"?" + original[in_second_batch + 1 :])
    assert base_offsets(topic.fetch(0)) == [0]
    assert topic.fetch(5)["error_code"] == CORRUPT_MESSAGE
    path.write_bytes(original)
    topic.assert_complete()
    assert node.output().count("a remote read failed") == 1


def test_the_console_consumer_reports_a_missing_and_a_corrupt_object(node, tmp_path, cordwood):
    remote_topic(node)
    path = tiered.stored_files(tmp_path / "archive", "events", ".log")[0]
    original = path.read_bytes()
    path.unlink()
    words = ["console-consumer", "--bootstrap-server", node.address(), "--topic", "events", "--partition", "0"]
    words += ["--offset", "0"]
    warning = "Unknown server error while fetching offset 0 for topic-partition events-0"
    consumer = harness.Process(tmp_path / "consumer.log")
    consumer.launch([harness.binary(), *words], warning)
    consumer.kill()

    in_second_batch = Batch(original).size + 100
    path.write_bytes(original[:in_second_batch] + b"?" + original[in_second_batch + 1 :])
    done = cordwood(*words, check=False)
    assert len(done.stdout.splitlines()) == 5
    assert "Encountered corrupt message when fetching offset 5 for topic-partition events-0" in done.stderr


def test_a_lookup_by_time_goes_on_after_a_segment_that_matches_only_below_the_log_start(node):
    topic = Topic(node).create()
    late = topic.next_timestamp + 100_000
    topic.next_timestamp, early = late, topic.next_timestamp
    topic.append()
    topic.next_timestamp = early
    topic.fill()
    topic.next_timestamp = late
    expected = topic.append().start
    topic.wait_until_remote_only()
    assert topic.offset(late) == 0
    topic.delete_records(5)
    assert topic.offset(late) == expected


def test_the_largest_timestamp_is_found_in_the_remote_tier(node):
    topic = remote_topic(node)
    offset = max(topic.timestamps)
    assert topic.alter({"local.retention.bytes": -1, "retention.bytes": -1})[0] == 0
    topic.next_timestamp -= 1000
    topic.append()
    assert topic.list_offset(MAX_TIMESTAMP)[:3] == (0, offset, topic.timestamps[offset])
    topic.next_timestamp += 2000
    assert topic.append().stop - 1 == topic.offset(MAX_TIMESTAMP)


def test_a_share_group_starts_at_a_time_in_the_remote_tier_and_skips_aborted_records(node):
    topic = Topic(node).create()
    topic.fill(1)
    topic.next_timestamp = log_client.now_ms() - 60_000
    start = topic.offset(tiered.LATEST)
    topic.fill_with_transactions()
    topic.wait_until_remote_only()
    expected = [each for each in topic.written if each.offset >= start and each.offset not in topic.uncommitted]
    member = {"group_id": "workers", "member_id": "member"}
    with topic.connect() as connection:
        configs = {share.OFFSET_RESET: "by_duration:PT30M", "share.isolation.level": "read_committed"}
        assert wire.alter_configs(connection, share.GROUP_RESOURCE, "workers", configs)[0] == 0
        topic.wait_for(lambda: wire.find_coordinator(connection, "workers") == 0, "the group coordinator")
        heartbeat = {**member, "member_epoch": 0, "subscribed_topic_names": [topic.name]}

        def assignment():
            response = connection.call("ShareGroupHeartbeat", 1, heartbeat)
            heartbeat["member_epoch"] = max(0, response["member_epoch"])
            return (response["assignment"] or {}).get("topic_partitions")

        topic_id = topic.wait_for(assignment, "an assignment")[0]["topic_id"]
        request = {**member, "share_session_epoch": 0, "max_wait_ms": 100, "max_records": 7, "batch_size": 7}
        request |= {"min_bytes": 1, "topics": [{"topic_id": topic_id, "partitions": [{"partition_index": 0}]}]}
        received = []

        def has_all():
            response = connection.call("ShareFetch", 1, request)
            request["share_session_epoch"] += 1
            assert not wire.error_codes(response)
            for result in (each for entry in response["responses"] for each in entry["partitions"]):
                ranges = [range(each["first_offset"], each["last_offset"] + 1) for each in result["acquired_records"]]
                for batch in read_batches(result["records"] or b""):
                    if not batch.attributes & CONTROL:
                        received.extend(each for each in batch.records() if any(each.offset in r for r in ranges))
            return len(received) >= len(expected)

        topic.wait_for(has_all, "the committed records")
    assert received == expected


def fill_with_large_batches(topic, sizes):
    """Returns the batches by offset, without the fields that the broker sets."""
    batches = {size: wire.batch([(b"k", os.urandom(size))]) for size in set(sizes)}
    with topic.connect() as connection:
        for size in sizes:
            assert wire.produce(connection, topic.name, 0, batches[size])[0] == 0
    topic.wait_until_remote_only()
    return [batches[size][16:] for size in sizes]


def test_uploads_and_reads_make_progress_with_the_smallest_memory_budget(tmp_path):
    broker = tiered.single_node(tmp_path, settings=SMALLEST_BUDGET).start()
    topic = Topic(broker).create({"internal.segment.bytes": 4 * MIB, "max.message.bytes": 4 * MIB})
    written = fill_with_large_batches(topic, [100_000] * 50 + [5 * MIB // 2] + [100_000] * 50)
    assert [batch.data[16:] for batch in topic.batches()] == written
    assert 0 < memory_used(broker)["remote_reads"] <= 4 * MIB


@pytest.mark.long
def test_consumers_that_do_not_read_their_responses_lose_the_memory_to_others(tmp_path):
    broker = tiered.single_node(tmp_path, settings=SMALLEST_BUDGET).start()
    topic = Topic(broker).create({"internal.segment.bytes": 16 * MIB})
    fill_with_large_batches(topic, [100_000] * 100)
    with contextlib.ExitStack() as stack:
        for offset in range(0, 90, 10):
            request = wire.encode_request("Fetch", 4, wire.fetch_request(topic.name, 0, offset))
            stack.enter_context(stalled_reader(broker.port, request, times=30))

        def has_closed_one():
            topic.fetch(95)
            return "stalled while other connections were waiting for memory" in broker.output()

        topic.wait_for(has_closed_one, "the closing of a stalled consumer")
        topic.wait_for(lambda: base_offsets(topic.fetch(95)), "records for a consumer that reads")


@pytest.mark.long
def test_objects_that_hang_delay_no_other_partition_and_no_stop(tmp_path):
    with s3_servers.Moto(tmp_path).start() as server, s3_servers.Proxy(server) as proxy:
        broker = tiered.single_node(tmp_path, store=server.settings(through=proxy))
        broker.wrapper = ["env", "AWS_EC2_METADATA_DISABLED=true"]
        broker.start()
        hung, slow = remote_topic(broker, "hung"), remote_topic(broker, "slow")
        proxy.fault = lambda _, target: "hang" if "/hung-" in target else None
        # Each request takes longer than remote.fetch.max.wait.ms.
        proxy.latency = 0.6
        for offset in range(12):
            result = hung.fetch(offset)
            assert (result["error_code"], base_offsets(result)) == (0, [])
        assert hung.list_offset(0, timeout_ms=100).error == REQUEST_TIMED_OUT
        assert slow.read() == slow.written
        assert proxy.hanging
        broker.stop()


def observations(topic):
    """What a client sees of a topic whose last records are local."""
    topic.create({"local.retention.bytes": None})
    topic.fill_with_transactions()
    active = topic.append(1, tiered.SEGMENT_BYTES - 100).start
    assert topic.alter({"local.retention.bytes": tiered.SEGMENT_BYTES - 100})[0] == 0
    topic.wait_until_remote_only(active)
    topic.delete_records(7)
    topic.assert_complete()
    first = topic.timestamps[0]
    seen = {}
    for timestamp in [*range(-1, -7, -1), *(topic.timestamps[offset] for offset in (0, 8, 12)), 2 * first]:
        found = topic.list_offset(timestamp)
        seen[timestamp if timestamp < 0 else min(timestamp - first, 999)] = found._replace(timestamp=None)
    del seen[MAX_TIMESTAMP]  # Kafka ignores the remote tier.
    for offset in (6, 7, active - 1):
        result = topic.fetch(offset, committed=True, max_bytes=1)
        fields = ("error_code", "high_watermark", "last_stable_offset", "log_start_offset")
        seen[f"fetch {offset}"] = [result[field] for field in fields], base_offsets(result)
    return seen


@pytest.mark.kafka
@pytest.mark.long
def test_offsets_and_fetches_are_those_of_kafka(tmp_path):
    seen = []
    for product in (KAFKA, CORDWOOD):
        folder = tmp_path / str(len(seen))
        folder.mkdir()
        with tiered.single_node(folder, product, PATIENT).start() as broker:
            seen.append(observations(Topic(broker)))
    assert seen[1] == seen[0]


def test_a_follower_serves_remote_records_and_a_replica_is_sent_to_the_store(tmp_path):
    settings = {**tiered.fast_settings(2), **tiered.directory_store(tmp_path / "archive"), **PATIENT}
    with contextlib.closing(harness.Cordwood(str(tmp_path), overrides=settings)) as process:
        ports = process.launch([*process.command(), "--brokers", "2"], r"brokers at ([\d.:,]+)")[1]
        brokers = [int(port) for port in re.findall(r":(\d+)", ports)]
        process.port = brokers[0]
        with wire.Connection(process.port) as connection:
            assignments = [{"partition_index": 0, "broker_ids": [1, 2]}]
            configs = [{"name": key, "value": str(value)} for key, value in tiered.TOPIC_SETTINGS.items()]
            entry = {"name": "events", "num_partitions": -1, "replication_factor": -1}
            topics = [{**entry, "assignments": assignments, "configs": configs}]
            assert not wire.error_codes(connection.call("CreateTopics", 4, topics=topics, timeout_ms=60_000))
        topic = Topic(process)
        topic.fill()
        topic.wait_until_remote_only()
        end = topic.offset(tiered.LATEST)

        moved = topic.fetch(0, replica_id=2)
        fields = ("error_code", "high_watermark", "last_stable_offset", "log_start_offset")
        assert [moved[field] for field in fields] == [OFFSET_MOVED_TO_TIERED_STORAGE, end, -1, 0]

        process.port = brokers[1]
        with topic.connect() as connection:
            topics = [{"name": "events", "partitions": [{"partition_index": 0, "timestamp": tiered.EARLIEST_LOCAL}]}]

            def local_start():
                response = connection.call("ListOffsets", 8, replica_id=-2, topics=topics)
                return wire.only(response, "topics", "partitions")["offset"]

            topic.wait_for(lambda: local_start() > 0, "the follower to delete a segment")
        assert base_offsets(topic.fetch(0, replica_id=-1))[:2] == [0, 5]
