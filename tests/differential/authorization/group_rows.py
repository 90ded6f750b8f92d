"""The rows for groups and their offsets."""

from harness import wait_until
from sequences import records

from authorization.rights import CLUSTER, CLUSTER_ACTION, DELETE, DESCRIBE, GROUP, OPEN, READ, TOPIC, TRANSACTION, ZONES
from authorization.table import row
from authorization.topic_rows import ABSENT_PARTITION, LOGS, MISSING
from authorization.world import consumer_join_request, error_codes, join_request

CLASSIC = [f"{zone}-classic" for zone in ZONES]
CONSUMER = [f"{zone}-consumer" for zone in ZONES] + [f"{OPEN}-mixed"]
SHARE = [f"{zone}-share" for zone in ZONES] + [f"{OPEN}-share-mixed"]
STREAMS = [f"{zone}-streams" for zone in ZONES] + [f"{OPEN}-streams-mixed"]
GROUPS = [*CLASSIC, *CONSUMER, *SHARE, *STREAMS, *MISSING, ""]


def committed(world, *names):
    return [{**world.topic(name), "partitions": [{"committed_offset": 1}]} for name in names]


@row("OffsetCommit", (GROUP, READ), (TOPIC, READ))
def offset_commit(turn):
    world = turn.world
    for zone in ZONES:
        for topic in LOGS + MISSING:
            turn.change(f"{zone} group, {topic}", group_id=world.fresh(zone), topics=committed(world, topic))
    turn.call("both logs", group_id=world.fresh(OPEN), topics=committed(world, *LOGS))
    turn.change("not a member", group_id=CLASSIC[0], member_id="stranger", topics=committed(world, *LOGS))


@row("OffsetFetch", (GROUP, DESCRIBE), (TOPIC, DESCRIBE), versions=(7,))
def offset_fetch(turn):
    names = LOGS + (MISSING if turn.version < 10 else MISSING[:1])
    by_name = [{"name": name, "partition_indexes": [0, ABSENT_PARTITION]} for name in names]
    by_id = [{**topic, **turn.world.topic(topic["name"])} for topic in by_name]
    for group in CLASSIC + MISSING:
        turn.call(
            f"{group}, named topics", group_id=group, topics=by_name, groups=[{"group_id": group, "topics": by_id}]
        )
        if turn.version >= 2:
            turn.call(f"{group}, all topics", group_id=group, topics=None, groups=[{"group_id": group, "topics": None}])
    if turn.version >= 8:
        turn.call("several groups", groups=[{"group_id": group, "topics": None} for group in CLASSIC])


@row("FindCoordinator", (GROUP, DESCRIBE), (TRANSACTION, DESCRIBE), (CLUSTER, CLUSTER_ACTION), versions=(3,))
def find_coordinator(turn):
    kinds = ["group", "transaction", "share"] if turn.version > 0 else ["group"]
    for key_type, kind in enumerate(kinds):
        for key in MISSING:
            turn.call(f"{kind} {key}", key_type=key_type, key=key, coordinator_keys=[key])
    if turn.version >= 6:
        turn.call("well-formed share keys", key_type=2, coordinator_keys=[turn.world.share_key(g) for g in MISSING])


@row("JoinGroup", (GROUP, READ))
def join_group(turn):
    for zone in ZONES:
        turn.change(f"new {zone} group", **join_request(turn.world.fresh(zone)))
        turn.change(f"invalid timeout in {zone}", **{**join_request(f"{zone}-classic"), "session_timeout_ms": 1})
    turn.change("empty id", **join_request(""))


@row("Heartbeat", (GROUP, READ))
def heartbeat(turn):
    for group in CLASSIC + MISSING:
        turn.call(group, group_id=group, generation_id=1, member_id=turn.world.members.get(group, "stranger"))


@row("LeaveGroup", (GROUP, READ))
def leave_group(turn):
    for zone in ZONES:
        group = turn.world.fresh(zone)
        member = turn.world.stable_member(group)
        turn.change(zone, group_id=group, member_id=member, members=[{"member_id": member}])
        turn.change(f"{zone}-missing", group_id=f"{zone}-missing", member_id="m", members=[{"member_id": "m"}])


@row("SyncGroup", (GROUP, READ))
def sync_group(turn):
    protocol = {"generation_id": 1, "protocol_type": "consumer", "protocol_name": "range"}
    for zone in ZONES:
        group = turn.world.fresh(zone)
        member = turn.world.join(group)
        assignments = [{"member_id": member, "assignment": records.assignment({LOGS[1]: [0]})}]
        turn.change(zone, group_id=group, member_id=member, assignments=assignments, **protocol)
        turn.change(f"{zone}-missing", group_id=f"{zone}-missing", member_id="m", **protocol)
        turn.change(f"{zone} without protocol", group_id=f"{zone}-classic", member_id="m")


@row("DescribeGroups", (GROUP, DESCRIBE), (GROUP, DELETE), versions=(5,))
def describe_groups(turn):
    turn.call("with operations", groups=GROUPS, include_authorized_operations=True)
    turn.call("without operations", groups=CLASSIC)


@row("ListGroups", (GROUP, DESCRIBE), (CLUSTER, DESCRIBE), never_denied=True)
def list_groups(turn):
    turn.call("all")


@row("DeleteGroups", (GROUP, DELETE))
def delete_groups(turn):
    for zone in ZONES:
        turn.change(zone, groups_names=[turn.world.commit_offsets(turn.world.fresh(zone))])
    turn.change("busy, missing and repeated", groups_names=GROUPS + MISSING)


@row("OffsetDelete", (GROUP, DELETE), (TOPIC, READ))
def offset_delete(turn):
    def topics(*names):
        return [{"name": name, "partitions": [{"partition_index": 0}]} for name in names]

    for zone in ZONES:
        group = turn.world.commit_offsets(turn.world.fresh(zone))
        for topic in LOGS + MISSING:
            turn.change(f"{zone} group, {topic}", group_id=group, topics=topics(topic))
        turn.change(f"{zone}-missing", group_id=f"{zone}-missing", topics=topics(*LOGS))
    turn.change("subscribed topic", group_id=CLASSIC[0], topics=topics(LOGS[0]))


def assigned_by_regex(turn):
    """Joins a group with an expression that matches both logs. Returns the first assignment, or the error."""
    request = consumer_join_request(turn.world.fresh(OPEN), subscribed_topic_regex="[a-z]+-log")
    response = turn.send(**request)

    def has_result():
        nonlocal response
        if response["error_code"] != 0 or (response["assignment"] or {}).get("topic_partitions"):
            return True
        response = turn.send(group_id=request["group_id"], member_id="m", member_epoch=response["member_epoch"])
        return False

    wait_until(has_result, "the regular expression to be resolved")
    return {key: response[key] for key in ("error_code", "assignment")}


@row("ConsumerGroupHeartbeat", (GROUP, READ), (TOPIC, DESCRIBE))
def consumer_group_heartbeat(turn):
    world = turn.world
    for zone in ZONES:
        for topic in LOGS + MISSING:
            request = consumer_join_request(world.fresh(zone), subscribed_topic_names=[topic])
            turn.change(f"{zone} group, {topic}", **request)
        turn.change(f"invalid request in {zone}", group_id=f"{zone}-missing", subscribed_topic_names=LOGS)
    for group in CONSUMER:
        turn.change(f"member of {group}", group_id=group, member_id="m", member_epoch=world.members[group])
    # Nothing shows when an expression that matches no topic has been resolved, so the principal must see one.
    lookup = world.connection(turn.principal).call("Metadata", 1, topics=[{"name": LOGS[0]}])
    if turn.version >= 1 and not error_codes(lookup):
        turn.record("regular expression", assigned_by_regex(turn))


@row("ConsumerGroupDescribe", (GROUP, DESCRIBE), (TOPIC, DESCRIBE))
def consumer_group_describe(turn):
    turn.call("all", group_ids=GROUPS, include_authorized_operations=True)
