"""The rows for records and topics."""

import uuid

import wire
from harness import wait_until
from sequences import records

from authorization.rights import (
    ALTER,
    CLUSTER,
    CLUSTER_ACTION,
    CREATE,
    DELETE,
    DESCRIBE,
    DESCRIBE_CONFIGS,
    HIDDEN,
    OPEN,
    READ,
    TOPIC,
    TRANSACTION,
    WRITE,
    ZONES,
)
from authorization.table import row
from authorization.world import LATEST, LONG_MS, TIMEOUT_MS, UNKNOWN_ID, error_codes, new_topic

MISSING = [f"{zone}-missing" for zone in ZONES]
LOGS = [f"{zone}-log" for zone in ZONES]
INVALID = [f"{zone} is not a name" for zone in ZONES]
ABSENT_PARTITION = 7
UNKNOWN_TOPIC_OR_PARTITION = 3
PLAIN_BATCH = wire.batch([(b"key", b"value")])


@row("Produce", (TOPIC, WRITE), (TRANSACTION, WRITE))
def produce(turn):
    world = turn.world

    def request(*names, index=0, batch=PLAIN_BATCH, acks=-1):
        data = [{**world.topic(name), "partition_data": [{"index": index, "records": batch}]} for name in names]
        return {"acks": acks, "timeout_ms": TIMEOUT_MS, "topic_data": data}

    for zone in ZONES:
        sink = f"{zone}-sink"
        turn.change(sink, **request(sink))
        turn.call(f"{zone}-missing", **request(f"{zone}-missing"))
        turn.call(f"{sink}, absent partition", **request(sink, index=ABSENT_PARTITION))
        turn.call(f"{sink}, invalid acks", **request(sink, acks=5))
        turn.change(f"plain batch with a {zone} id", transactional_id=f"{zone}-missing", **request(f"{OPEN}-sink"))
    turn.call("both sinks", **request(f"{OPEN}-sink", f"{HIDDEN}-sink"))
    turn.change("acks=0", **request(f"{HIDDEN}-missing", acks=0))
    if turn.version < 13:
        turn.change("internal topic", **request(records.OFFSETS_TOPIC))
    for id_zone, topic_zone in [(OPEN, OPEN), (OPEN, HIDDEN), (HIDDEN, OPEN)]:
        sink = f"{topic_zone}-sink"
        # From version 12 on, the request itself adds the partition to the transaction.
        producer = world.producer(world.fresh(id_zone), *([sink] if turn.version < 12 else []))
        transactional_id = producer.pop("transactional_id")
        batch = wire.batch([(b"key", b"value")], attributes=records.TRANSACTIONAL, base_sequence=0, **producer)
        turn.change(f"{id_zone} transaction in {sink}", transactional_id=transactional_id, **request(sink, batch=batch))


@row("Fetch", (TOPIC, READ), (CLUSTER, CLUSTER_ACTION), versions=(12,))
def fetch(turn):
    def topics(names, partitions=(0, ABSENT_PARTITION)):
        asked = [{"partition": index, "partition_max_bytes": 1 << 20} for index in partitions]
        return [{**turn.world.topic(name, "topic"), "partitions": asked} for name in names]

    everything = topics([*LOGS, MISSING[0]] + ([MISSING[1]] if turn.version < 13 else []))
    follower = {"replica_id": 2, "replica_state": {"replica_id": 2}}
    turn.call("consumer", topics=everything)
    turn.call("read committed", topics=everything, isolation_level=1)
    turn.call("debugging consumer", topics=everything, replica_id=-2, replica_state={"replica_id": -2})
    turn.call("follower", topics=everything, **follower)
    turn.call("denial without a wait", topics=topics([f"{HIDDEN}-log"], [0]), min_bytes=1, max_wait_ms=LONG_MS)
    if turn.version < 7:
        return
    own = turn.call("new session", topics=topics(LOGS, [0]), session_epoch=0)["session_id"]
    turn.call("own session", session_id=own, session_epoch=1)
    replica = turn.call("new session of a follower", topics=topics(LOGS, [0]), session_epoch=0, **follower)[
        "session_id"
    ]
    other = turn.world.admin("Fetch", turn.version, topics=topics(LOGS, [0]), session_epoch=0)["session_id"]
    turn.call("session of a super user", session_id=other, session_epoch=1)
    # Closing the sessions keeps the cache from filling up.
    for session in (own, replica, other):
        turn.world.admin("Fetch", turn.version, session_id=session)


@row("ListOffsets", (TOPIC, DESCRIBE))
def list_offsets(turn):
    def topics(names, *partitions, timestamp=LATEST):
        asked = [{"partition_index": index, "timestamp": timestamp} for index in partitions]
        return [{"name": name, "partitions": asked} for name in names]

    turn.call("latest", replica_id=-1, topics=topics(LOGS + MISSING, 0, ABSENT_PARTITION))
    turn.call("by time", replica_id=-1, timeout_ms=TIMEOUT_MS, topics=topics(LOGS, 0, timestamp=0))
    turn.call("follower", replica_id=2, topics=topics(LOGS, 0))
    turn.call("repeated partition", replica_id=-1, topics=topics(LOGS, 0, 0))


@row("Metadata", (TOPIC, DESCRIBE), (TOPIC, CREATE), (CLUSTER, CREATE), (CLUSTER, DESCRIBE), versions=(10,))
def metadata(turn):
    world = turn.world
    operations = {"include_cluster_authorized_operations": True, "include_topic_authorized_operations": True}
    lookup = {"allow_auto_topic_creation": False, **operations}
    # Before version 4, every request creates the topics that it names.
    named = [*LOGS, *INVALID, records.OFFSETS_TOPIC, *(MISSING if turn.version >= 4 else [])]
    turn.call("all topics", topics=None if turn.version > 0 else [], **lookup)
    turn.call("by name", topics=[{"name": name} for name in named], **lookup)
    if turn.version >= 12:
        ids = [world.topic_ids[name] for name in LOGS] + [UNKNOWN_ID]
        turn.call("by id", topics=[{"name": None, "topic_id": topic_id} for topic_id in ids], **lookup)
    turn.change("creation of an invalid name", topics=[{"name": name} for name in INVALID], **operations)
    names = [world.fresh(zone) for zone in ZONES]
    response = turn.call("creation", topics=[{"name": name} for name in names], **operations)
    if created := [topic["name"] for topic in response["topics"] if topic["error_code"] == UNKNOWN_TOPIC_OR_PARTITION]:
        world.wait_until_served(*created)


@row("CreateTopics", (TOPIC, CREATE), (CLUSTER, CREATE), (TOPIC, DESCRIBE_CONFIGS))
def create_topics(turn):
    world = turn.world
    for zone in ZONES:
        turn.change(zone, topics=[new_topic(world.fresh(zone))])
    turn.change("validation only", topics=[new_topic(name) for name in MISSING], validate_only=True)
    turn.change("existing", topics=[new_topic(name) for name in LOGS])
    turn.change("invalid", topics=[new_topic(name) for name in [*INVALID, "__cluster_metadata"]])
    turn.change("no partitions", topics=[new_topic(name, 0) for name in MISSING])
    turn.change("repeated", topics=[new_topic(name) for name in MISSING * 2])


@row("DeleteTopics", (TOPIC, DELETE), (TOPIC, DESCRIBE), (CLUSTER, DELETE))
def delete_topics(turn):
    world = turn.world

    def delete(case, *names, ids=()):
        topics = [{"name": name} for name in names] + [{"topic_id": topic_id} for topic_id in ids]
        if turn.change(case, topic_names=list(names), topics=topics, timeout_ms=TIMEOUT_MS):
            world.wait_for_metadata()
            wait_until(lambda: error_codes(world.offsets([spare], LATEST)), f"the deletion of {spare}")

    for zone in ZONES:
        spare = world.spare_topic(zone)
        delete(f"{zone} by name", spare)
        if turn.version >= 6:
            spare = world.spare_topic(zone)
            delete(f"{zone} by id", ids=[world.topic_ids[spare]])
    delete("missing", *MISSING, *INVALID, ids=[UNKNOWN_ID])
    delete("repeated", *LOGS, *LOGS)
    if turn.version >= 6:
        delete("repeated id", ids=[world.topic_ids[name] for name in LOGS * 2])
        delete("neither name nor id", ids=[uuid.UUID(int=0)])
        turn.change("name and id", topics=[world.topic(name) for name in LOGS], timeout_ms=TIMEOUT_MS)


@row("DeleteRecords", (TOPIC, DELETE))
def delete_records(turn):
    def request(*names, index=0):
        topics = [{"name": name, "partitions": [{"partition_index": index, "offset": -1}]} for name in names]
        return {"topics": topics, "timeout_ms": TIMEOUT_MS}

    for zone in ZONES:
        turn.world.append(f"{zone}-sink")
        turn.change(zone, **request(f"{zone}-sink"))
    turn.change("missing", **request(*MISSING))
    turn.change("absent partition", **request(*LOGS, index=ABSENT_PARTITION))
    turn.change("internal topic", **request(records.OFFSETS_TOPIC))


@row("OffsetForLeaderEpoch", (TOPIC, DESCRIBE), (CLUSTER, CLUSTER_ACTION))
def offset_for_leader_epoch(turn):
    partitions = [{"partition": 0}, {"partition": ABSENT_PARTITION}]
    turn.call("all", topics=[{"topic": name, "partitions": partitions} for name in LOGS + MISSING])


@row("CreatePartitions", (TOPIC, ALTER))
def create_partitions(turn):
    world = turn.world

    def request(names, count):
        return {
            "topics": [{"name": name, "count": count, "assignments": None} for name in names],
            "timeout_ms": TIMEOUT_MS,
        }

    for zone in ZONES:
        if turn.change(zone, **request([world.spare_topic(zone)], 2)):
            del world.spare_topics[zone]
    turn.change("missing", **request(MISSING, 2))
    turn.change("too few", **request(LOGS, 1))
    turn.change("repeated", **request(LOGS * 2, 2))


@row("DescribeProducers", (TOPIC, READ))
def describe_producers(turn):
    names = [*LOGS, *MISSING, *INVALID]
    turn.call("all", topics=[{"name": name, "partition_indexes": [0, ABSENT_PARTITION]} for name in names])


@row("DescribeTopicPartitions", (TOPIC, DESCRIBE))
def describe_topic_partitions(turn):
    named = [{"name": name} for name in [*LOGS, *MISSING, *INVALID, records.OFFSETS_TOPIC]]
    turn.call("all topics")
    turn.call("by name", topics=named)
    turn.call("first page by name", topics=named, response_partition_limit=1)
    # The hidden topics come between these pages, so the cursor must skip them.
    turn.call("page before hidden topics", response_partition_limit=2)
    turn.call("cursor on a hidden topic", response_partition_limit=1, cursor={"topic_name": f"{HIDDEN}-log"})
