"""Members of a share group (KIP-932), and the requests that administer its offsets."""

from sequences.admin import Admin
from sequences.consumers import FENCED_MEMBER_EPOCH, GROUP_ID_NOT_FOUND, JOIN, LEAVE, MEMBER_IDS, UNKNOWN_MEMBER_ID

# The last value of each is invalid. None of them makes a timeout expire.
CONFIGS = {
    "share.heartbeat.interval.ms": [1000, 7000, 99_000],
    "share.session.timeout.ms": [30_000_000, 1],
    "share.assignment.interval.ms": [0, 99_000],
    "share.record.lock.duration.ms": [3_000_000, 999],
    "share.delivery.count.limit": [2, 10, 11],
    "share.partition.max.record.locks": [100, 4000, 4001],
    "share.auto.offset.reset": ["earliest", "by_duration:PT1H", "by_duration:-PT1H", "none"],
    "share.isolation.level": ["read_committed", "READ_COMMITTED"],
    "share.renew.acknowledge.enable": ["false", "no"],
}


class ShareMember:
    def __init__(self, subscriptions):
        self.subscriptions = subscriptions
        self.member_id = None
        self.epoch = JOIN
        self.previous_epoch = JOIN


class ShareMembers:
    def __init__(self, world, group_id, subscriptions):
        """`subscriptions` has an entry for each member: the lists of topics that it chooses from."""
        self.world = world
        self.group_id = group_id
        self.members = [ShareMember(choices) for choices in subscriptions]

    def actions(self):
        return {self.act: 60, self.leave_all: 3, self.configure: 2}

    def act(self):
        w = self.world
        member = w.weighted({member: 1 if member.epoch == JOIN else 3 for member in self.members})
        if member.epoch == JOIN and (member.member_id is None or w.chance(0.9)):
            return self.join(member)
        actions = {self.heartbeat: 12, self.change: 3, self.leave: 2, self.join: 1, self.send_invalid: 2}
        return w.weighted(actions)(member)

    def full_request(self, member):
        w = self.world
        names = w.pick(*member.subscriptions)
        return {
            "subscribed_topic_names": w.rarely(names, ["absent", *names], names + names, ["absent"], probability=0.1),
            "rack_id": w.rarely(None, "rack-1", "rack-2", probability=0.2),
        }

    def send(self, member, **fields):
        w = self.world
        own = {"group_id": self.group_id, "member_id": member.member_id}
        request = {**own, "member_epoch": member.epoch, "subscribed_topic_names": None, **fields}
        response = w.send("ShareGroupHeartbeat", client=f"share{self.members.index(member)}", **request)
        if not own.items() <= {key: request[key] for key in own}.items():
            return
        error = response["error_code"]
        if error == 0 and response["member_epoch"] != member.epoch:
            member.previous_epoch, member.epoch = member.epoch, max(response["member_epoch"], JOIN)
        elif error in (UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND, FENCED_MEMBER_EPOCH) and w.chance(0.7):
            member.epoch = JOIN

    def join(self, member):
        w = self.world
        described = w.members(self.group_id)
        if member.member_id not in described:
            taken = {*described, *(other.member_id for other in self.members)}
            member.member_id = w.pick(*(member_id for member_id in MEMBER_IDS if member_id not in taken))
        self.send(member, member_epoch=JOIN, **self.full_request(member))

    def heartbeat(self, member):
        epoch = self.world.rarely(
            member.epoch, member.previous_epoch, member.epoch - 1, member.epoch + 1, probability=0.12
        )
        self.send(member, member_epoch=max(epoch, 1))

    def change(self, member):
        fields = self.world.rarely(self.full_request(member), {"subscribed_topic_names": []}, probability=0.15)
        self.send(member, **fields)

    def leave(self, member):
        self.send(member, member_epoch=LEAVE)

    def leave_all(self):
        """Most requests about offsets need an empty group."""
        for member in self.members:
            if member.member_id in self.world.members(self.group_id):
                self.leave(member)
        for _ in range(2):
            self.world.weighted(ShareOffsets(self.world).actions())()

    def send_invalid(self, member):
        w = self.world
        fields = w.pick(
            {"group_id": w.pick("", " ")},
            {"group_id": "absent", "member_epoch": w.pick(1, LEAVE)},
            {"member_id": w.pick("", " ", "stranger"), "member_epoch": w.pick(1, LEAVE)},
            {"member_epoch": w.pick(-2, -3, 2**31 - 1)},
            {"rack_id": w.pick("", " ")},
            {"member_epoch": JOIN, "subscribed_topic_names": w.pick(None, [])},
        )
        self.send(member, **fields)

    def configure(self):
        w = self.world
        Admin(w).configure_group(self.group_id, {name: w.pick(*CONFIGS[name]) for name in w.some(CONFIGS, 2)})


class ShareOffsets:
    def __init__(self, world):
        self.world = world

    def actions(self):
        return {self.describe: 5, self.alter: 5, self.delete: 4, self.delete_group: 1.5}

    def group_id(self):
        w = self.world
        return w.rarely(w.groups[0], *w.groups, probability=0.2)

    def describe(self):
        w = self.world

        def topics():
            # Kafka retries for many seconds before it reports a partition that its topic does not have.
            named = [
                {"topic_name": topic, "partitions": [i for i in indexes if i not in (-1, 99)] or [0]}
                for topic, indexes in w.partitions(5).items()
            ]
            return w.rarely(named, None, None, [], probability=0.4)

        group_ids = dict.fromkeys([self.group_id(), *(["absent"] if w.chance(0.2) else [])])
        w.send("DescribeShareGroupOffsets", groups=[{"group_id": g, "topics": topics()} for g in group_ids])

    def alter(self):
        w = self.world
        topics = [
            {
                "topic_name": topic,
                "partitions": [
                    {"partition_index": 99 if i < 0 else i, "start_offset": w.pick(0, 0, 5, 2**40, -1)} for i in indexes
                ],
            }
            for topic, indexes in w.partitions(4).items()
        ]
        w.send("AlterShareGroupOffsets", group_id=self.group_id(), topics=w.rarely(topics, []))

    def delete(self):
        w = self.world
        topics = [{"topic_name": topic} for topic in w.partitions()]
        w.send("DeleteShareGroupOffsets", group_id=w.rarely(self.group_id(), "absent"), topics=w.rarely(topics, []))

    def delete_group(self):
        self.world.send("DeleteGroups", groups_names=[self.group_id()])
