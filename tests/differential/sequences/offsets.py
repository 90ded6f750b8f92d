"""Requests that every type of group serves: committing, fetching and deleting offsets; listing and deleting groups."""

from sequences.session import DESCRIBE_APIS

STATES = [
    "Empty",
    "Stable",
    "stable",
    " STABLE ",
    "PreparingRebalance",
    "CompletingRebalance",
    "Assigning",
    "Reconciling",
]


def committed_topics(world, group_id):
    """The `topics` of an OffsetCommit or a TxnOffsetCommit. The limit for metadata is 4096 UTF-16 code units."""

    # A commit in which all metadata is too large creates a group without a record in Kafka, and none in Cordwood.
    excess = 0 if world.group(group_id)["group_state"] == "Dead" else 1
    unusual = None, "m" * 4096, "m" * (4096 + excess), "é" * 4096, "\U0001f332" * (2048 + excess)

    def partition(index):
        return {
            "partition_index": index,
            "committed_offset": world.rarely(len(world.steps), -1, 2**63 - 1),
            "committed_leader_epoch": world.pick(-1, 0, 7),
            "committed_metadata": world.rarely(world.pick("", "note"), *unusual, probability=0.1),
        }

    return [
        {"name": topic, "topic_id": world.topic_id(topic), "partitions": [partition(index) for index in indexes]}
        for topic, indexes in world.partitions().items()
    ]


class Offsets:
    def __init__(self, world):
        self.world = world

    def actions(self):
        return {
            self.commit: 7,
            self.fetch: 5,
            self.delete_offsets: 2,
            self.delete_groups: 1.5,
            self.list_groups: 1,
            self.describe_groups: 1,
            self.find_coordinator: 0.2,
        }

    def group_id(self):
        w = self.world
        return w.rarely(w.groups[0], *w.groups, probability=0.2)

    def group_ids(self):
        return self.world.some([*self.world.groups, "absent"])

    def commit(self):
        w = self.world
        group_id = self.group_id()
        member_id, instance_id, epoch = w.member_identity(group_id)
        w.send(
            "OffsetCommit",
            group_id=group_id,
            member_id=member_id,
            group_instance_id=instance_id,
            generation_id_or_member_epoch=epoch,
            retention_time_ms=w.pick(-1, 40_000_000),
            topics=committed_topics(w, group_id),
        )

    def fetch(self):
        w = self.world
        version = w.version("OffsetFetch")
        groups = []
        for group_id in dict.fromkeys([self.group_id(), *(self.group_ids() if w.chance(0.2) else [])]):
            member_id, _, epoch = w.member_identity(group_id) if w.chance(0.5) else (None, None, -1)
            topics = [
                {"name": topic, "topic_id": w.topic_id(topic), "partition_indexes": indexes}
                for topic, indexes in w.partitions(6).items()
            ]
            topics = None if version >= 2 and w.chance(0.5) else topics
            groups.append({"group_id": group_id, "member_id": member_id, "member_epoch": epoch, "topics": topics})
        first = groups[0]
        topics = first["topics"] and [{k: v for k, v in t.items() if k != "topic_id"} for t in first["topics"]]
        request = {"groups": groups} if version >= 8 else {"group_id": first["group_id"], "topics": topics}
        w.send("OffsetFetch", version, require_stable=w.chance(0.7), **request)

    def delete_offsets(self):
        w = self.world
        topics = [
            {"name": topic, "partitions": [{"partition_index": index} for index in indexes]}
            for topic, indexes in w.partitions(4).items()
        ]
        w.send("OffsetDelete", group_id=self.group_id(), topics=topics)

    def delete_groups(self):
        self.world.send("DeleteGroups", groups_names=self.group_ids())

    def list_groups(self):
        w = self.world
        states = w.some([*STATES, "nonsense"]) if w.chance(0.4) else []
        types = w.some(["classic", "Consumer", "share", "nonsense"], 2) if w.chance(0.4) else []
        if "streams" in w.features:
            states += w.pick([], [], ["NotReady"], ["not_ready"])
            types += w.pick([], ["streams"])
        w.send("ListGroups", states_filter=states, types_filter=types)

    def describe_groups(self):
        w = self.world
        modern = ["ConsumerGroupDescribe", *(DESCRIBE_APIS.values() if w.features else [])]
        api, field = w.pick(("DescribeGroups", "groups"), *((api, "group_ids") for api in modern))
        w.send(api, include_authorized_operations=w.chance(0.3), **{field: self.group_ids()})

    def find_coordinator(self):
        w = self.world
        w.send("FindCoordinator", key=self.group_id(), key_type=w.pick(0, 1), coordinator_keys=self.group_ids())
