"""One client of each group type. They all use the same group id, which only one type can have at a time."""

from sequences import brokers, records
from sequences.consumers import JOIN, LEAVE, UNCHANGED
from sequences.names import as_hex
from sequences.streams import join_request
from sequences.topologies import subtopology

TOPICS = ["fixed-b"]
JOIN_FIELDS = {
    "ConsumerGroupHeartbeat": {
        "rebalance_timeout_ms": brokers.LONG_MS,
        "subscribed_topic_names": TOPICS,
        "topic_partitions": [],
        "server_assignor": "range",
    },
    "ShareGroupHeartbeat": {"subscribed_topic_names": TOPICS},
    "StreamsGroupHeartbeat": join_request({"subtopologies": [subtopology("0", TOPICS)]}, "process"),
}
LATER_FIELDS = {
    "ConsumerGroupHeartbeat": UNCHANGED,
    "ShareGroupHeartbeat": {"subscribed_topic_names": None},
    "StreamsGroupHeartbeat": dict.fromkeys(["active_tasks", "standby_tasks", "warmup_tasks", "client_tags"]),
}
CLASSIC = "classic"


class Visitors:
    def __init__(self, world, group_id):
        self.world = world
        self.group_id = group_id
        self.present = {}  # CLASSIC or a heartbeat API -> (member id, generation or epoch)

    def actions(self):
        return {self.join: 25, self.leave: 14, self.heartbeat: 8}

    def join(self):
        """The `migration` kind covers classic and consumer members that are in a group together."""
        w = self.world
        kind = w.pick(CLASSIC, *JOIN_FIELDS)
        related = {CLASSIC, "ConsumerGroupHeartbeat"}
        if kind in related and related & set(self.present):
            return
        if kind == CLASSIC:
            self.join_classic()
            return
        request = {"group_id": self.group_id, "member_id": "~visitor", **JOIN_FIELDS[kind], "member_epoch": JOIN}
        response = w.send(kind, 1, **request)
        if response["error_code"] == 0:
            self.present[kind] = "~visitor", response["member_epoch"]

    def join_classic(self):
        w = self.world
        response = w.send(
            "JoinGroup",
            3,
            group_id=self.group_id,
            session_timeout_ms=brokers.LONG_MS,
            rebalance_timeout_ms=brokers.LONG_MS,
            protocol_type="consumer",
            protocols=[{"name": "range", "metadata": as_hex(records.subscription(TOPICS))}],
        )
        if response["error_code"] == 0:
            self.present[CLASSIC] = response["member_id"], response["generation_id"]
            w.send("SyncGroup", 3, **self.classic_identity(CLASSIC))

    def classic_identity(self, holder):
        member_id, generation = self.present.get(holder, ("~visitor", 1))
        return {"group_id": self.group_id, "member_id": member_id, "generation_id": generation}

    def holder(self):
        return next(iter(self.present), None)

    def heartbeat(self):
        """Uses the present member's identity with the API of any type."""
        w = self.world
        identity = self.classic_identity(self.holder())
        kind = w.pick(CLASSIC, *JOIN_FIELDS)
        if kind == CLASSIC:
            w.send(w.pick("Heartbeat", "SyncGroup"), 3, **identity)
            return
        epoch = identity.pop("generation_id")
        if (kind, self.holder()) != ("ConsumerGroupHeartbeat", CLASSIC):
            response = w.send(kind, 1, member_epoch=epoch, **identity, **LATER_FIELDS[kind])
            if response["error_code"] == 0:
                self.present[kind] = identity["member_id"], response["member_epoch"]

    def leave(self):
        w = self.world
        kind = w.rarely(self.holder() or CLASSIC, CLASSIC, *JOIN_FIELDS, probability=0.25)
        member_id, _ = self.present.pop(kind, ("stranger", 0))
        if kind == CLASSIC:
            w.send("LeaveGroup", group_id=self.group_id, member_id=member_id, members=[{"member_id": member_id}])
        else:
            w.send(kind, 1, group_id=self.group_id, member_id=member_id, member_epoch=LEAVE, **LATER_FIELDS[kind])
        if not self.present and w.chance(0.4):
            w.send("DeleteGroups", groups_names=[self.group_id])
