"""The requests that many tests and benchmarks send, each about one topic, partition or group.

The codec is schema_wire.py, and record batches are in record_batch.py. Their most used names are available here too.
"""

import struct

from record_batch import batch as batch
from record_batch import batches as batches
from record_batch import record as record
from schema_wire import Closed as Closed
from schema_wire import Connection as Connection
from schema_wire import encode_request as encode_request
from schema_wire import error_codes as error_codes
from schema_wire import raw_request as raw_request

TIMEOUT_MS = 30_000
TOPIC, BROKER = 2, 4  # Resource types of the configuration APIs.
DELETE = 1  # An operation of IncrementalAlterConfigs.


def only(response, *arrays):
    """Descends through nested arrays that have exactly one entry each, and returns the innermost entry."""
    for name in arrays:
        [response] = response[name]
    return response


def create_topics_request(names, partitions=1, configs=None, **fields):
    configs = [{"name": key, "value": str(value)} for key, value in (configs or {}).items()]
    topic = {"num_partitions": partitions, "replication_factor": 1, "configs": configs, **fields}
    return {"topics": [{"name": name, **topic} for name in names], "timeout_ms": TIMEOUT_MS}


def create_topic(connection, name, partitions=1, configs=None, expect=0):
    result = only(connection.call("CreateTopics", 2, **create_topics_request([name], partitions, configs)), "topics")
    assert result["error_code"] == expect, f"CreateTopics: {result}"


def delete_topic(connection, name):
    """Returns the error code."""
    response = connection.call("DeleteTopics", 1, topic_names=[name], timeout_ms=TIMEOUT_MS)
    return only(response, "responses")["error_code"]


def delete_records(connection, topic, partition, offset):
    """Returns the error code."""
    topics = [{"name": topic, "partitions": [{"partition_index": partition, "offset": offset}]}]
    response = connection.call("DeleteRecords", 0, topics=topics, timeout_ms=TIMEOUT_MS)
    return only(response, "topics", "partitions")["error_code"]


def alter_log_dir(connection, topic, partition, path):
    """Returns the error code."""
    dirs = [{"path": path, "topics": [{"name": topic, "partitions": [partition]}]}]
    return only(connection.call("AlterReplicaLogDirs", 1, dirs=dirs), "results", "partitions")["error_code"]


def alter_configs(connection, resource_type, name, settings):
    """Returns the error code and message. A value of None deletes the setting."""
    configs = [
        {"name": key, "config_operation": DELETE} if value is None else {"name": key, "value": str(value)}
        for key, value in settings.items()
    ]
    resources = [{"resource_type": resource_type, "resource_name": name, "configs": configs}]
    result = only(connection.call("IncrementalAlterConfigs", 0, resources=resources), "responses")
    return result["error_code"], result["error_message"]


def produce_request(topic, partition, records, acks=1, transactional_id=None):
    data = [{"name": topic, "partition_data": [{"index": partition, "records": records}]}]
    return {"transactional_id": transactional_id, "acks": acks, "timeout_ms": TIMEOUT_MS, "topic_data": data}


def produce_result(response):
    """Returns the error code and the base offset."""
    result = only(response, "responses", "partition_responses")
    return result["error_code"], result["base_offset"]


def produce(connection, topic, partition, records, acks=1, version=7):
    """Returns the error code and the base offset."""
    return produce_result(connection.call("Produce", version, **produce_request(topic, partition, records, acks)))


def produce_many(connection, requests, version=7):
    """Sends the results of produce_request() in a single write. Returns the error code and the base offset of each."""
    connection.send("Produce", version, *requests)
    return [produce_result(connection.receive()) for _ in requests]


def produce_ahead(connection, topic, partition, several, acks=1, version=7):
    """Like produce_many(), with one request for each of several batches for the same partition."""
    return produce_many(connection, [produce_request(topic, partition, each, acks) for each in several], version)


def list_offset(connection, topic, partition, timestamp, version=1):
    """Returns the error code, the timestamp and the offset."""
    topics = [{"name": topic, "partitions": [{"partition_index": partition, "timestamp": timestamp}]}]
    result = only(connection.call("ListOffsets", version, replica_id=-1, topics=topics), "topics", "partitions")
    return result["error_code"], result["timestamp"], result["offset"]


def is_served(connection, topic, partition):
    """False while a log still recovers. A broker that was killed can be ready before its large logs are."""
    return list_offset(connection, topic, partition, -1)[0] == 0


def fetch_request(topic, partition, offset, max_wait=0, min_bytes=1, max_bytes=1 << 20, **fields):
    position = {"partition": partition, "fetch_offset": offset, "partition_max_bytes": max_bytes}
    topics = [{"topic": topic, "partitions": [position]}]
    return {"max_wait_ms": max_wait, "min_bytes": min_bytes, "max_bytes": max_bytes, "topics": topics, **fields}


def fetch_result(response):
    """Returns the error code, the high watermark and the bytes of the batches."""
    result = only(response, "responses", "partitions")
    return result["error_code"], result["high_watermark"], result["records"] or b""


def fetch(connection, topic, partition, offset, max_wait=0, min_bytes=1, max_bytes=1 << 20):
    """Returns the error code, the high watermark and the bytes of the batches."""
    request = fetch_request(topic, partition, offset, max_wait, min_bytes, max_bytes)
    return fetch_result(connection.call("Fetch", 4, **request))


def find_coordinator(connection, group):
    """Returns the error code."""
    return connection.call("FindCoordinator", 1, key=group)["error_code"]


def commit_offset(connection, group, topic, partition, offset, metadata=""):
    """Commits without being a member. Returns the error code."""
    position = {"partition_index": partition, "committed_offset": offset, "committed_metadata": metadata}
    response = connection.call("OffsetCommit", 2, group_id=group, topics=[{"name": topic, "partitions": [position]}])
    return only(response, "topics", "partitions")["error_code"]


def committed_offset(connection, group, topic, partition):
    """Returns the error code and the offset."""
    topics = [{"name": topic, "partition_indexes": [partition]}]
    result = only(connection.call("OffsetFetch", 1, group_id=group, topics=topics), "topics", "partitions")
    return result["error_code"], result["committed_offset"]


def join_group(connection, group, member_id="", session_timeout_ms=10_000):
    """Joins a classic group with an empty subscription. Returns the response."""
    member = {"group_id": group, "member_id": member_id, "session_timeout_ms": session_timeout_ms}
    return connection.call("JoinGroup", 0, **member, protocol_type="consumer", protocols=[{"name": "range"}])


def group_codes(connection, group, topic):
    """Maps each group API to the error code that it returns. Changes only the group's offset of partition 0."""
    call, member = connection.call, {"group_id": group, "member_id": "nobody"}
    topics = [{"name": topic, "partition_indexes": [0]}]
    return {
        "FindCoordinator": find_coordinator(connection, group),
        "JoinGroup": join_group(connection, group, "nobody")["error_code"],
        "SyncGroup": call("SyncGroup", 0, generation_id=1, **member)["error_code"],
        "Heartbeat": call("Heartbeat", 0, generation_id=1, **member)["error_code"],
        "LeaveGroup": call("LeaveGroup", 0, **member)["error_code"],
        "OffsetCommit": commit_offset(connection, group, topic, 0, 7, "m"),
        "OffsetFetch": committed_offset(connection, group, topic, 0)[0],
        "OffsetFetch v2": call("OffsetFetch", 2, group_id=group, topics=topics)["error_code"],
        "DescribeGroups": only(call("DescribeGroups", 0, groups=[group]), "groups")["error_code"],
        "DeleteGroups": only(call("DeleteGroups", 0, groups_names=["no-" + group]), "results")["error_code"],
        "ListGroups": call("ListGroups", 0)["error_code"],
    }


def offsets_partition(key, partitions):
    """Returns the partition of an internal topic that holds a group or a transactional id."""
    units, value = key.encode("utf-16-be"), 0
    for (unit,) in struct.iter_unpack(">H", units):  # Java's String.hashCode().
        value = (31 * value + unit) & 0xFFFFFFFF
    return (0 if value == 1 << 31 else min(value, (1 << 32) - value)) % partitions
