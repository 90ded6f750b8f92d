"""The rows for share groups and the share coordinator."""

from authorization.group_rows import GROUPS, SHARE
from authorization.rights import CLUSTER, CLUSTER_ACTION, DELETE, DESCRIBE, GROUP, HIDDEN, OPEN, READ, TOPIC, ZONES
from authorization.table import row
from authorization.topic_rows import ABSENT_PARTITION, LOGS, MISSING
from authorization.world import TIMEOUT_MS, UNKNOWN_ID

ACCEPT_FIRST = [{"first_offset": 0, "last_offset": 0, "acknowledge_types": [1]}]
# The broker responds as soon as it has loaded the share partition.
FETCH = {"max_wait_ms": TIMEOUT_MS, "min_bytes": 0, "max_records": 10, "batch_size": 10}


def start_offsets(*names):
    return [{"topic_name": name, "partitions": [{"start_offset": 0}]} for name in names]


def new_group(world, zone):
    """Returns an empty share group that starts at the beginning of both logs."""
    group = world.fresh(zone)
    world.admin("AlterShareGroupOffsets", 0, group_id=group, topics=start_offsets(*LOGS))
    return group


def first_partitions(world, *names, **fields):
    return [{"topic_id": world.topic_ids.get(name, UNKNOWN_ID), "partitions": [fields]} for name in names]


def acknowledgement(world, group, *names):
    """Opens a session that holds the records of the named logs. Returns a request that accepts them."""
    member = {"group_id": group, "member_id": "m"}
    for name in names:
        world.open_share_session(topics=first_partitions(world, name), **member, **FETCH)
    topics = first_partitions(world, *names, acknowledgement_batches=ACCEPT_FIRST)
    return {**member, "share_session_epoch": 1, "topics": topics}


@row("ShareGroupHeartbeat", (GROUP, READ), (TOPIC, DESCRIBE))
def share_group_heartbeat(turn):
    world = turn.world
    for zone in ZONES:
        for topic in LOGS + MISSING:
            group = world.fresh(zone)
            joined = turn.change(
                f"{zone} group, {topic}", group_id=group, member_id="m", subscribed_topic_names=[topic]
            )
            if joined and topic in LOGS:
                world.wait_for_share_partitions(group, [topic])
        turn.change(f"invalid request in {zone}", group_id=f"{zone}-missing", subscribed_topic_names=LOGS)
    for group in SHARE:
        member = {"group_id": group, "member_id": "m", "member_epoch": world.members[group]}
        turn.change(f"member of {group}", subscribed_topic_names=None, **member)


@row("ShareGroupDescribe", (GROUP, DESCRIBE), (TOPIC, DESCRIBE))
def share_group_describe(turn):
    turn.call("all", group_ids=GROUPS, include_authorized_operations=True)


@row("ShareFetch", (GROUP, READ), (TOPIC, READ))
def share_fetch(turn):
    world = turn.world
    for zone in ZONES:
        group = new_group(world, zone)
        for topic in LOGS + MISSING[:1]:
            topics = first_partitions(world, topic)
            turn.change(f"{zone} group, {topic}", group_id=group, member_id="m", topics=topics, **FETCH)
        turn.change(f"invalid member in {zone}", group_id=group, member_id="")
    turn.call("acknowledge both logs", max_records=0, **acknowledgement(world, new_group(world, OPEN), *LOGS))


@row("ShareAcknowledge", (GROUP, READ), (TOPIC, READ))
def share_acknowledge(turn):
    world = turn.world
    for zone in ZONES:
        group = new_group(world, zone)
        for topic in LOGS + MISSING[:1]:
            turn.change(f"{zone} group, {topic}", **acknowledgement(world, group, topic))
        turn.change(f"no session in {zone}", group_id=group, member_id="stranger", share_session_epoch=1)
    turn.call("both logs", **acknowledgement(world, new_group(world, OPEN), *LOGS))


@row("DescribeShareGroupOffsets", (GROUP, DESCRIBE), (TOPIC, DESCRIBE))
def describe_share_group_offsets(turn):
    named = [{"topic_name": name, "partitions": [0]} for name in LOGS + MISSING]
    for group in SHARE + MISSING:
        turn.call(f"{group}, named topics", groups=[{"group_id": group, "topics": named}])
    turn.call("all topics", groups=[{"group_id": group, "topics": None} for group in SHARE + MISSING])


@row("AlterShareGroupOffsets", (GROUP, READ), (TOPIC, READ))
def alter_share_group_offsets(turn):
    for zone in ZONES:
        group = new_group(turn.world, zone)
        for topic in LOGS + MISSING:
            turn.call(f"{zone} group, {topic}", group_id=group, topics=start_offsets(topic))
    turn.change("new hidden group", group_id=turn.world.fresh(HIDDEN), topics=start_offsets(LOGS[0]))
    turn.call("both logs", group_id=turn.world.fresh(OPEN), topics=start_offsets(*LOGS))
    turn.change("group with a member", group_id=SHARE[0], topics=start_offsets(*LOGS))


@row("DeleteShareGroupOffsets", (GROUP, DELETE), (TOPIC, READ))
def delete_share_group_offsets(turn):
    def topics(*names):
        return [{"topic_name": name} for name in names]

    for zone in ZONES:
        group = new_group(turn.world, zone)
        for topic in LOGS + MISSING:
            turn.change(f"{zone} group, {topic}", group_id=group, topics=topics(topic))
        turn.change(f"{zone}-missing", group_id=f"{zone}-missing", topics=topics(*LOGS))
    turn.call("both logs", group_id=new_group(turn.world, OPEN), topics=topics(*LOGS))
    turn.change("group with a member", group_id=SHARE[0], topics=topics(*LOGS))


def state_row(api, **fields):
    """Only brokers may use the share coordinator. Rights on the group or the topic do not matter."""

    def play(turn):
        world = turn.world
        group = new_group(world, HIDDEN)
        turn.change("both logs", group_id=group, topics=first_partitions(world, *LOGS, **fields))
        absent = first_partitions(world, LOGS[0], partition=ABSENT_PARTITION, **fields)
        turn.change("missing partition", group_id=group, topics=absent)

    row(api, (CLUSTER, CLUSTER_ACTION))(play)


state_row("InitializeShareGroupState", state_epoch=9, start_offset=1)
state_row("ReadShareGroupState", leader_epoch=1)
state_row("WriteShareGroupState", state_epoch=9, leader_epoch=1, start_offset=1)
state_row("DeleteShareGroupState")
state_row("ReadShareGroupStateSummary")
