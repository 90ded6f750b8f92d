"""Members of a streams group (KIP-1071)."""

from sequences import brokers
from sequences.admin import Admin
from sequences.consumers import (
    FENCED_INSTANCE_ID,
    FENCED_MEMBER_EPOCH,
    GROUP_ID_NOT_FOUND,
    JOIN,
    LEAVE,
    LEAVE_TEMPORARILY,
    MEMBER_IDS,
    UNKNOWN_MEMBER_ID,
)
from sequences.topologies import subtopology

TASK_LISTS = "active_tasks", "standby_tasks", "warmup_tasks"
NO_TASKS = {name: [] for name in TASK_LISTS}
UNCHANGED = dict.fromkeys([*TASK_LISTS, "client_tags", "task_offsets", "task_end_offsets"])
# The last value of each is invalid. None of them makes a timeout expire.
CONFIGS = {
    "streams.num.standby.replicas": [0, 1, 1, 2, 3],
    "streams.heartbeat.interval.ms": [1000, 7000, 99_000],
    "streams.session.timeout.ms": [30_000_000, 1],
    "streams.rack.aware.assignment.tags": ["", "zone", "zone,rack", "zone,zone"],
    "streams.assignor.name": ["sticky", "range"],
}


def join_request(topology, process_id):
    return {
        **UNCHANGED,
        **NO_TASKS,
        "member_epoch": JOIN,
        "rebalance_timeout_ms": brokers.LONG_MS,
        "topology": topology,
        "process_id": process_id,
        "client_tags": [],
    }


def tasks_of(response):
    return {name: response[name] for name in TASK_LISTS}


class StreamsMember:
    def __init__(self, instance_id, process_id):
        self.instance_id = instance_id
        self.process_id = process_id
        self.member_id = None
        self.epoch = JOIN
        self.previous_epoch = JOIN
        self.endpoint_epoch = 0
        self.assigned = NO_TASKS  # as in the last response that had tasks
        self.owned = NO_TASKS  # as last reported


class StreamsMembers:
    def __init__(self, world, group_id, count, topologies, has_endpoints=True):
        self.world = world
        self.group_id = group_id
        self.topologies = topologies
        self.has_endpoints = has_endpoints
        self.topology = topologies.valid()
        # Members with the same process id are threads of one application instance.
        self.members = [
            StreamsMember(instance_id, f"process-{world.rarely(number, 0, probability=0.25)}")
            for number, instance_id in enumerate(world.instance_ids(count))
        ]
        if count > 1 and world.chance(0.7):
            standbys = {"streams.num.standby.replicas": world.pick(1, 1, 2)}
            world.setup.append(lambda: Admin(world).configure_group(group_id, standbys))

    def actions(self):
        return {
            self.act: 75,
            self.configure: 2,
            self.describe: 1,
            self.update_description: 0.7,
            lambda: self.topologies.describe(self.topology): 0.7,
        }

    def act(self):
        w = self.world
        is_full = len(w.members(self.group_id)) >= brokers.MAX_GROUP_SIZE
        member = w.weighted({member: 1 if is_full and member.epoch == JOIN else 5 for member in self.members})
        if member.epoch == JOIN and (member.member_id is None or w.chance(0.9)):
            return self.join(member)
        actions = {self.heartbeat: 18, self.change: 2, self.leave: 1.5, self.join: 0.7, self.send_invalid: 2}
        return w.weighted(actions)(member)

    def send(self, member, **fields):
        w = self.world
        request = {
            "group_id": self.group_id,
            "member_id": member.member_id,
            "member_epoch": member.epoch,
            "instance_id": member.instance_id,
            "endpoint_information_epoch": member.endpoint_epoch,
            **UNCHANGED,
            **fields,
        }
        response = w.send("StreamsGroupHeartbeat", client=f"streams{self.members.index(member)}", **request)
        if request["member_id"] != member.member_id or request["group_id"] != self.group_id:
            return
        error = response["error_code"]
        if error == 0:
            if response["member_epoch"] != member.epoch:
                member.previous_epoch, member.epoch = member.epoch, max(response["member_epoch"], JOIN)
            member.endpoint_epoch = response["endpoint_information_epoch"]
            if request["active_tasks"] is not None:
                member.owned = tasks_of(request)
            if response["active_tasks"] is not None:
                member.assigned = tasks_of(response)
        elif error in (UNKNOWN_MEMBER_ID, GROUP_ID_NOT_FOUND, FENCED_INSTANCE_ID, FENCED_MEMBER_EPOCH):
            member.epoch = JOIN if request["member_epoch"] == member.epoch or w.chance(0.3) else member.epoch

    def metadata(self, member):
        w = self.world
        endpoint = {"host": member.process_id, "port": w.pick(8080, 8080, 65535)}
        return {
            "rack_id": w.rarely(None, "rack-1", "rack-2", probability=0.2),
            "user_endpoint": w.pick(None, endpoint) if self.has_endpoints else None,
            "client_tags": w.pick([], [], [{"key": "zone", "value": w.pick("a", "b")}]),
        }

    def join(self, member):
        w = self.world
        described = w.members(self.group_id)
        holder = next(
            (m for m in described.values() if member.instance_id and m["instance_id"] == member.instance_id), None
        )
        if holder and holder["member_epoch"] > 0 and w.chance(0.7):
            epoch = w.pick(LEAVE, LEAVE_TEMPORARILY, LEAVE_TEMPORARILY)
            return self.send(member, member_id=holder["member_id"], member_epoch=epoch)
        if member.member_id not in described or (member.instance_id is not None and w.chance(0.7)):
            taken = {*described, *(other.member_id for other in self.members)}
            member.member_id = w.pick(*(member_id for member_id in MEMBER_IDS if member_id not in taken))
        member.assigned = NO_TASKS
        topology = self.topology
        if self.world.group(self.group_id).get("topology") and w.chance(0.15):
            other = {"subtopologies": [subtopology("0", self.topologies.sources)]}
            topology = {**topology, "epoch": topology["epoch"] + w.pick(-1, 0, 1), **w.pick({}, other)}
        return self.send(member, **join_request(topology, member.process_id) | self.metadata(member))

    def task_offsets(self, member):
        tasks = member.assigned["active_tasks"] + member.assigned["standby_tasks"]
        return [
            {"subtopology_id": task["subtopology_id"], "partition": index, "offset": self.world.pick(0, 50, 90_000)}
            for task in tasks
            for index in task["partitions"]
        ]

    def heartbeat(self, member):
        w = self.world
        is_behind = member.owned != member.assigned
        owned = w.rarely(member.assigned if is_behind else {}, {}, member.owned, NO_TASKS, probability=0.15)
        epoch = w.rarely(member.epoch, member.previous_epoch, member.epoch - 1, member.epoch + 1, probability=0.1)
        fields = {"member_epoch": max(epoch, 1), "shutdown_application": w.chance(0.01), **owned}
        for name in ("task_offsets", "task_end_offsets"):
            if w.chance(0.08):
                fields[name] = self.task_offsets(member)
        self.send(member, **fields)

    def change(self, member):
        w = self.world
        other = {"process_id": "process-9"}, {"rebalance_timeout_ms": brokers.LONG_MS - 1}
        self.send(member, member_epoch=max(member.epoch, 1), **w.rarely(self.metadata(member), *other, probability=0.3))

    def leave(self, member):
        w = self.world
        epoch = LEAVE_TEMPORARILY if member.instance_id is not None and w.chance(0.7) else LEAVE
        self.send(member, member_epoch=epoch, shutdown_application=w.chance(0.1))

    def send_invalid(self, member):
        w = self.world
        join = join_request(self.topology, member.process_id)
        epoch = max(member.epoch, 1)
        strange = [{"subtopology_id": w.pick("0", "absent"), "partitions": [w.pick(-1, 99)]}]
        fields = w.pick(
            {"group_id": w.pick("", " ")},
            {"group_id": "absent", "member_epoch": w.pick(1, LEAVE)},
            {"member_id": w.pick("", " ", "stranger"), "member_epoch": w.pick(1, LEAVE)},
            {"member_epoch": w.pick(-3, 2**31 - 1)},
            {"member_epoch": LEAVE_TEMPORARILY, "instance_id": w.pick(None, "stranger")},
            {"member_epoch": epoch, "instance_id": w.pick("", "stranger", w.pick(*self.members).instance_id)},
            {"rack_id": ""},
            {"member_epoch": epoch, "topology": self.topology},
            {"member_epoch": epoch, w.pick(*TASK_LISTS): []},
            {"member_epoch": epoch, **NO_TASKS, w.pick(*TASK_LISTS): strange},
            {**join, w.pick(*TASK_LISTS): w.pick(None, strange)},
            {**join, "rebalance_timeout_ms": -1},
            {**join, "topology": None},
        )
        self.send(member, **fields)

    def try_topology(self):
        """One member visits a new group with another topology."""
        w = self.world
        member = self.members[0]
        member.member_id, member.epoch = MEMBER_IDS[0], JOIN
        topology = self.topologies.unusual() if w.chance(0.9) else self.topologies.valid()
        self.send(member, **join_request(topology, member.process_id))
        if member.epoch != JOIN:
            self.send(member)
            self.topologies.describe(topology)
            self.send(member, member_epoch=LEAVE)
        if w.group(self.group_id)["group_state"] != "Dead":
            w.send("DeleteGroups", groups_names=[self.group_id])

    def configure(self):
        w = self.world
        Admin(w).configure_group(self.group_id, {name: w.pick(*CONFIGS[name]) for name in w.some(CONFIGS, 2)})

    def describe(self):
        w = self.world
        options = {name: w.chance(0.5) for name in ("include_authorized_operations", "include_topology_description")}
        w.send("StreamsGroupDescribe", group_ids=[self.group_id, *w.pick([], [""], ["absent"])], **options)

    def update_description(self):
        """Neither broker has a plugin that stores descriptions."""
        w = self.world
        nodes = [{"name": "source", "node_type": 1, "source_topics": self.topologies.sources}]
        w.send(
            "StreamsGroupTopologyDescriptionUpdate",
            group_id=w.rarely(self.group_id, "", "absent", probability=0.3),
            member_id=w.pick(*self.members).member_id or "",
            topology_epoch=self.topology["epoch"],
            topology_description={"subtopologies": [{"subtopology_id": "0", "nodes": nodes}]},
        )
