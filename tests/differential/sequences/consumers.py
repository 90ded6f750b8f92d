"""Members that use ConsumerGroupHeartbeat (KIP-848).

Kafka resolves regular expressions at most every 10 seconds, unless the group has no resolved one. To be independent
of the time, a group uses a single valid expression, and no topic is created while it does.
"""

from sequences import brokers

JOIN, LEAVE, LEAVE_TEMPORARILY = 0, -1, -2
UNCHANGED = {"subscribed_topic_names": None, "topic_partitions": None}
CONSUMER_MEMBER = 1  # a member type
UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND, FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH = 25, 69, 82, 110
# These fall into different buckets of a Java hash table, whose order decides ties in the uniform assignor.
MEMBER_IDS = [f"~member-{letter}" for letter in "abcdefghijkl"]
# The range assignor sorts ids by UTF-16 code units, which puts the last two in another order than UTF-8 does.
ODD_MEMBER_IDS = ["~ ", "~" + "m" * 400, "~\uff5e", "~\U0001f332"]
INVALID_REGEXES = ["(", "a{2,1}", "[z-a]", "(?=x)", "(a)\\1", "*", "a{1001}"]


class Member:
    def __init__(self, instance_id):
        self.instance_id = instance_id
        self.member_id = None
        self.epoch = JOIN
        self.previous_epoch = JOIN
        self.assigned = []  # as in the last response that had an assignment
        self.owned = []  # as last reported


class ConsumerMembers:
    def __init__(self, world, group_id, count, topics, assignors, regex=None):
        """Members subscribe to some of `topics`, or to `regex`, and each asks for one of `assignors`."""
        self.world = world
        self.group_id = group_id
        self.topics = topics
        self.assignors = assignors
        self.regex = regex
        self.member_ids = MEMBER_IDS + (ODD_MEMBER_IDS if assignors == ["range"] else [])
        self.members = [Member(instance_id) for instance_id in world.instance_ids(count)]
        # Groups whose members all subscribe to the same topics take another path through the assignors.
        self.common_topics = world.some(topics) if world.chance(0.5) else None

    def act(self):
        w = self.world
        is_full = len(w.members(self.group_id)) >= brokers.MAX_GROUP_SIZE
        member = w.weighted({member: 1 if is_full and member.epoch == JOIN else 5 for member in self.members})
        if member.epoch == JOIN and (member.member_id is None or w.chance(0.9)):
            return self.join(member)
        actions = {self.heartbeat: 14, self.change: 3, self.leave: 2, self.join: 1, self.send_invalid: 1.5}
        return w.weighted(actions)(member)

    def subscription(self):
        w = self.world
        names = w.rarely(self.common_topics or w.some(self.topics), [], ["absent", *self.topics], probability=0.1)
        if self.regex is None:
            return {"subscribed_topic_names": names}
        return w.pick(
            {"subscribed_topic_names": [], "subscribed_topic_regex": self.regex},
            {"subscribed_topic_names": names, "subscribed_topic_regex": self.regex},
            {"subscribed_topic_names": names, "subscribed_topic_regex": ""},
        )

    def full_request(self):
        w = self.world
        return {
            "rebalance_timeout_ms": brokers.LONG_MS,
            "server_assignor": w.pick(*self.assignors),
            "rack_id": w.rarely(None, "rack-1", "rack-2", probability=0.2),
            **self.subscription(),
        }

    def send(self, member, **fields):
        w = self.world
        request = {
            "group_id": self.group_id,
            "member_id": member.member_id,
            "member_epoch": member.epoch,
            "instance_id": member.instance_id,
            **UNCHANGED,
            **fields,
        }
        version = 1 if request.get("subscribed_topic_regex") or not request["member_id"] else None
        response = w.send("ConsumerGroupHeartbeat", version, client=f"consumer{self.members.index(member)}", **request)
        if request["member_id"] != member.member_id or request["group_id"] != self.group_id:
            return
        error = response.get("error_code")
        if error == 0:
            if response["member_epoch"] != member.epoch:
                member.previous_epoch, member.epoch = member.epoch, max(response["member_epoch"], JOIN)
            if request.get("topic_partitions") is not None:
                member.owned = request["topic_partitions"]
            if response["assignment"]:
                member.assigned = response["assignment"]["topic_partitions"]
        elif error in (UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND, FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH):
            member.epoch = JOIN if request["member_epoch"] == member.epoch or w.chance(0.3) else member.epoch

    def join(self, member):
        w = self.world
        described = w.members(self.group_id)
        if not described and member.instance_id is None and w.chance(0.15):
            return self.visit_with_generated_id()
        holder = next(
            (m for m in described.values() if m.get("instance_id") and m["instance_id"] == member.instance_id), None
        )
        if holder and holder["member_type"] == CONSUMER_MEMBER and holder["member_epoch"] > 0 and w.chance(0.7):
            leave = {
                "member_id": holder["member_id"],
                "member_epoch": w.pick(LEAVE, LEAVE_TEMPORARILY, LEAVE_TEMPORARILY),
            }
            return self.send(member, **leave)
        keeps_id = member.member_id in described and (member.instance_id is None or w.chance(0.3))
        if not keeps_id:
            taken = {*described, *(other.member_id for other in self.members)}
            member.member_id = w.pick(*(member_id for member_id in self.member_ids if member_id not in taken))
        member.assigned = []
        return self.send(member, member_epoch=JOIN, topic_partitions=[], **self.full_request())

    def visit_with_generated_id(self):
        """In version 0 the broker picks the member id. The member stays alone, because the id would decide ties."""
        w = self.world
        request = {**self.full_request(), "subscribed_topic_names": self.topics, "topic_partitions": []}
        response = w.send("ConsumerGroupHeartbeat", 0, group_id=self.group_id, **request)
        if response["error_code"] == 0:
            w.send(
                "ConsumerGroupHeartbeat", 0, group_id=self.group_id, member_id=response["member_id"], member_epoch=LEAVE
            )

    def heartbeat(self, member):
        w = self.world
        is_behind = member.owned != member.assigned
        owned = w.rarely(member.assigned if is_behind else None, None, member.owned, [], probability=0.2)
        epoch = w.rarely(member.epoch, member.previous_epoch, member.epoch - 1, member.epoch + 1, probability=0.1)
        fields = {"member_epoch": max(epoch, 1), "topic_partitions": owned}
        if w.chance(0.3):
            fields["instance_id"] = None  # The Java client sends it only when it joins or leaves.
        self.send(member, **fields)

    def change(self, member):
        w = self.world
        fields = w.pick(self.subscription(), self.subscription(), self.full_request())
        if member.epoch != JOIN:
            self.send(member, topic_partitions=w.pick(None, member.assigned), **fields)

    def leave(self, member):
        is_temporary = member.instance_id is not None and self.world.chance(0.7)
        self.send(member, member_epoch=LEAVE_TEMPORARILY if is_temporary else LEAVE)

    def send_invalid(self, member):
        w = self.world
        join = {**self.full_request(), "member_epoch": JOIN, "topic_partitions": []}
        other = w.pick(*self.members)
        fields = w.pick(
            {"group_id": w.pick("", " ")},
            {"group_id": "absent", "member_epoch": w.pick(1, LEAVE)},
            {"member_id": w.pick("", " ", "stranger"), "member_epoch": w.pick(1, LEAVE)},
            {"member_epoch": w.pick(-3, 2**31 - 1)},
            {"member_epoch": LEAVE_TEMPORARILY, "instance_id": w.pick(None, "stranger")},
            {"instance_id": w.pick("", "stranger"), "member_epoch": max(member.epoch, 1)},
            {"instance_id": other.instance_id, "member_epoch": w.pick(max(member.epoch, 1), LEAVE)},
            {"rack_id": ""},
            {"server_assignor": w.pick("sticky", "", "RANGE")},
            {"subscribed_topic_regex": w.pick(*INVALID_REGEXES)},
            {**join, "subscribed_topic_regex": w.pick(*INVALID_REGEXES)},
            {**join, "rebalance_timeout_ms": -1},
            {**join, "topic_partitions": w.pick(None, [{"topic_id": "<topic fixed-a>", "partitions": [0]}])},
            {**join, "subscribed_topic_names": None, "subscribed_topic_regex": None},
            {
                "member_epoch": max(member.epoch, 1),
                "topic_partitions": [{"topic_id": "<topic unknown>", "partitions": [-1, 7]}],
            },
        )
        self.send(member, **fields)
