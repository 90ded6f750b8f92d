"""Members that use JoinGroup, SyncGroup, Heartbeat and LeaveGroup, in a classic group or in a consumer group.

Kafka keeps members in a hash table under random ids, and takes the first one when it needs a new leader. The members
therefore never leave it a choice. Client ids start with "~", so that member ids sort in the same order on every
broker: by client id, and after an id that a consumer group generates.
"""

import itertools

from sequences import brokers, records
from sequences.names import as_hex

UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS, MEMBER_ID_REQUIRED, FENCED_INSTANCE_ID = 25, 27, 79, 82


class Member:
    def __init__(self, label, instance_id, topics):
        self.label = label
        self.instance_id = instance_id
        self.topics = topics
        self.protocols = ["range"]
        self.clients = (f"~{label}{number}" for number in itertools.count())
        self.forget()

    def forget(self):
        """Starts again as a new process."""
        self.client = next(self.clients)
        self.member_id = ""
        self.generation = -1
        self.protocol = None
        self.owned = {}
        self.followers = []  # the group's member ids, for the leader
        self.next_request = "JoinGroup"  # None while a response is outstanding


class ClassicMembers:
    def __init__(self, world, group_id, count):
        self.world = world
        self.group_id = group_id
        self.members = [
            Member(label, instance_id, self.subscription())
            for label, instance_id in zip("abcde", world.instance_ids(count), strict=False)
        ]
        self.leader = None  # None if unknown
        self.pending_ids = []  # from MEMBER_ID_REQUIRED, and not used yet
        self.rebalance_steps = 0
        self.was_consumer_group = False
        world.listeners.append(self.on_response)

    def subscription(self):
        return self.world.some(brokers.FIXED_TOPICS, 2)

    def act(self):
        w = self.world
        state = w.group(self.group_id)["group_state"]
        self.rebalance_steps = self.rebalance_steps + 1 if state.endswith("Rebalance") else 0
        ready = [member for member in self.members if member.next_request]
        busy = [m for m in ready if m.member_id and (m.next_request != "Heartbeat" or state == "PreparingRebalance")]
        if state == "PreparingRebalance" and self.rebalance_steps > (12 if busy else 5):
            self.expire_absent()
        elif ready and w.chance(0.45 if state == "Stable" and not busy else 0.8):
            member = w.pick(*(busy if busy and w.chance(0.8) else ready))
            requests = {"JoinGroup": self.join, "SyncGroup": self.sync, "Heartbeat": self.heartbeat}
            requests[member.next_request](member)
        else:
            actions = {self.join: 2, self.sync: 2, self.heartbeat: 2, self.leave: 3, self.restart: 2, self.change: 2}
            w.weighted(actions)(w.pick(*self.members))

    def on_response(self, step, response):
        member = next((member for member in self.members if member.client == step["client"]), None)
        error = response.get("error_code")
        if step["api"] == "JoinGroup" and error == 0:
            self.leader = response["leader"]
            self.world.generations[self.group_id] = response["generation_id"]
        members = self.world.members(self.group_id)
        if error == MEMBER_ID_REQUIRED:
            self.pending_ids.append(response["member_id"])
        self.pending_ids = [member_id for member_id in self.pending_ids if member_id not in members]
        if member is None:
            return
        if error in (UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID) and member.member_id not in members:
            member.forget()
        elif step["api"] == "JoinGroup":
            if error in (0, MEMBER_ID_REQUIRED):
                member.member_id = response["member_id"]
            if error == 0:
                member.generation, member.protocol = response["generation_id"], response["protocol_name"]
                member.followers = [follower["member_id"] for follower in response["members"]]
            member.next_request = "SyncGroup" if error == 0 else "JoinGroup"
        elif step["api"] == "SyncGroup":
            if error == 0 and isinstance(response["assignment"], dict):
                member.owned = {t["topic"]: t["partitions"] for t in response["assignment"]["assigned_partitions"]}
            is_rejected = error not in (0, REBALANCE_IN_PROGRESS) and self.world.chance(0.7)
            member.next_request = "SyncGroup" if is_rejected else "Heartbeat" if error == 0 else "JoinGroup"
        elif error == REBALANCE_IN_PROGRESS and member.next_request:
            member.next_request = "JoinGroup"

    def identity(self, member):
        w = self.world
        return {
            "client": member.client,
            "group_id": w.rarely(self.group_id, "", "absent", probability=0.02),
            "member_id": w.rarely(member.member_id, "stranger", "", w.pick(*self.members).member_id),
            "group_instance_id": w.rarely(member.instance_id, None, "stranger", w.pick(*self.members).instance_id),
            "generation_id": w.rarely(member.generation, member.generation - 1, member.generation + 1, -1),
        }

    def has_arbitrary_outcome(self, member, version):
        """Whether a JoinGroup could evict the leader, or put two generated ids before the range assignor."""
        w = self.world
        members = w.members(self.group_id)
        if member.member_id in members:
            return False
        if not (w.is_consumer_group(self.group_id) and members):
            is_rebalancing = w.group(self.group_id)["group_state"] == "PreparingRebalance"
            return is_rebalancing and len(members) >= brokers.MAX_GROUP_SIZE
        is_generated = member.member_id.startswith("<") or (not member.member_id and version < 4)
        others = [m for m in members.values() if m["member_id"].startswith("<") and m["instance_id"] is None]
        return is_generated and member.instance_id is None and bool(others)

    def join(self, member, **overrides):
        w = self.world
        version = w.version("JoinGroup", first=5 if member.instance_id else 0)
        if not member.member_id and not overrides:
            member.forget()
        if self.has_arbitrary_outcome(member, version):
            if not w.is_consumer_group(self.group_id):
                return self.expire_absent()
            member.member_id = member.client
        # An eager consumer gives up its partitions before it joins, and a cooperative one reports them.
        owned = member.owned if "sticky" in member.protocols else {}
        metadata = records.subscription(member.topics, owned, version=1 + len(member.topics), generation_id=-1)
        request = {
            "group_id": self.group_id,
            "member_id": member.member_id,
            "group_instance_id": member.instance_id,
            "session_timeout_ms": brokers.LONG_MS,
            "rebalance_timeout_ms": brokers.LONG_MS,
            "protocol_type": "consumer",
            "protocols": [{"name": name, "metadata": as_hex(metadata)} for name in member.protocols],
            **overrides,
        }
        if not overrides and w.chance(0.1):
            request |= w.pick(
                {"group_id": ""},
                {"session_timeout_ms": w.pick(9, -1, brokers.LONG_MS + 1)},
                {"protocol_type": w.pick("", "connect")},
                {"protocols": []},
                {"protocols": [{"name": "unusual", "metadata": as_hex(metadata)}]},
                {"protocols": [{"name": "range", "metadata": as_hex(w.pick(b"", b"\xff" * 9, b"\0\0\x7f" * 3000))}]},
                {"member_id": "~stranger"},
                {"reason": "r" * 300},
            )
        member.next_request = None
        return w.send("JoinGroup", version, client=member.client, **request)

    def assignments(self, member):
        w = self.world
        shares = {member_id: {} for member_id in member.followers}
        owners = itertools.cycle(shares.values())
        for topic in member.topics if shares else []:
            for index in range(brokers.FIXED_TOPICS[topic]):
                next(owners).setdefault(topic, []).append(index)
        encoded = {member_id: records.assignment(share, version=w.pick(0, 3)) for member_id, share in shares.items()}
        if encoded and w.chance(0.12):
            custom = records.assignment({}, user_data=b"custom")
            encoded[w.pick(*encoded, "stranger")] = w.pick(b"", b"\xff", custom, records.assignment({"absent": [0]}))
        return [{"member_id": member_id, "assignment": as_hex(content)} for member_id, content in encoded.items()]

    def sync(self, member):
        w = self.world
        member.next_request = None
        w.send(
            "SyncGroup",
            protocol_type=w.rarely("consumer", None, "connect"),
            protocol_name=w.rarely(member.protocol, None, "unusual"),
            assignments=self.assignments(member),
            **self.identity(member),
        )

    def heartbeat(self, member):
        self.world.send("Heartbeat", **self.identity(member))

    def restart(self, member):
        member.forget()
        self.join(member)

    def change(self, member):
        member.topics = self.subscription()
        member.protocols = self.world.pick(["range"], ["sticky", "range"], ["range", "sticky"])
        self.join(member)

    def leave(self, member):
        w = self.world
        entries = []
        for leaving in dict.fromkeys([member, w.rarely(member, *self.members, probability=0.3)]):
            member_id = w.rarely(leaving.member_id, "", "stranger", probability=0.2)
            entries.append(
                {"member_id": member_id, "group_instance_id": w.rarely(leaving.instance_id, None, "stranger")}
            )
        self.remove(entries)

    def expire_absent(self):
        """Removes the members that hold up a rebalance, as its timeout would."""
        w = self.world
        members = w.members(self.group_id)
        waiting = {member.client for member in self.members if member.next_request is None}
        absent = [member_id for member_id, member in members.items() if member["client_id"] not in waiting]
        if len(members) - len(absent) > 1 and (self.leader in absent or self.leader not in members):
            absent = list(members)
        entries = [{"member_id": member_id} for member_id in dict.fromkeys(absent + self.pending_ids)]
        self.pending_ids = []
        self.rebalance_steps = 0
        w.send("LeaveGroup", 5, group_id=self.group_id, members=entries)

    def remove(self, entries):
        w = self.world
        members = w.members(self.group_id)
        if not w.is_consumer_group(self.group_id) and len(members) > 2:
            leader = members.get(self.leader)
            entries = [
                entry
                for entry in entries
                if leader
                and entry["member_id"] != self.leader
                and entry.get("group_instance_id") not in {leader["group_instance_id"]} - {None}
            ]
        version = w.version("LeaveGroup", first=0 if len(entries) == 1 else 3)
        member_id = entries[0]["member_id"] if entries else ""
        w.send("LeaveGroup", version, group_id=self.group_id, member_id=member_id, members=entries)

    def settle_leader(self):
        """Call after each action. If a downgrade has made an arbitrary member the leader, removes all but one."""
        w = self.world
        is_consumer_group = w.is_consumer_group(self.group_id)
        members = list(w.members(self.group_id))
        if self.was_consumer_group and not is_consumer_group and len(members) > 1:
            w.send("LeaveGroup", 5, group_id=self.group_id, members=[{"member_id": m} for m in members[1:]])
        if is_consumer_group:
            self.leader = None
        self.was_consumer_group = is_consumer_group
