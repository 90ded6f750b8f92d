"""The rows for streams groups."""

from sequences.streams import UNCHANGED
from sequences.topologies import internal_topic, subtopology

from authorization.group_rows import GROUPS, STREAMS
from authorization.rights import CLUSTER, CREATE, DESCRIBE, GROUP, OPEN, READ, TOPIC, ZONES
from authorization.table import row
from authorization.topic_rows import LOGS, MISSING
from authorization.world import streams_join_request


@row("StreamsGroupHeartbeat", (GROUP, READ), (TOPIC, DESCRIBE), (TOPIC, CREATE), (CLUSTER, CREATE))
def streams_group_heartbeat(turn):
    world = turn.world
    for zone in ZONES:
        for topic in LOGS + MISSING:
            turn.change(f"{zone} group, {topic}", **streams_join_request(world.fresh(zone), subtopology("0", [topic])))
        with_sink = subtopology("0", LOGS[:1], sinks=[f"{zone}-sink"])
        turn.change(f"{zone} sink", **streams_join_request(world.fresh(OPEN), with_sink))
        invalid = subtopology("0", [LOGS[1], "not valid"])
        turn.change(f"invalid topology in {zone}", **streams_join_request(f"{zone}-missing", invalid))
    for group in STREAMS:
        member = {"group_id": group, "member_id": "m", "member_epoch": world.members[group]}
        turn.change(f"member of {group}", **member, **UNCHANGED)
    # One version is enough for the creation of topics, which takes long.
    for zone in ZONES if turn.version == 1 else []:
        changelog = world.fresh(zone)
        stateful = subtopology("0", LOGS[:1], [internal_topic(changelog)])
        response = turn.call(f"{zone} changelog", **streams_join_request(world.fresh(OPEN), stateful))
        if response["error_code"] == 0 and "Unauthorized" not in str(response["status"]):
            world.wait_until_served(changelog)


@row("StreamsGroupDescribe", (GROUP, DESCRIBE), (TOPIC, DESCRIBE))
def streams_group_describe(turn):
    turn.call("all", group_ids=GROUPS, include_authorized_operations=True, include_topology_description=True)


@row("StreamsGroupTopologyDescriptionUpdate", (GROUP, READ))
def streams_group_topology_description_update(turn):
    for group in STREAMS + MISSING:
        turn.change(group, group_id=group, member_id="m")
