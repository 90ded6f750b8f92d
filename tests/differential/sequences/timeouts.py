"""Members that vanish. Each script starts one short timeout in a group of its own and waits until it has expired."""

from sequences import brokers, records
from sequences.admin import Admin
from sequences.consumers import LEAVE_TEMPORARILY, UNCHANGED
from sequences.names import as_hex
from sequences.streams import NO_TASKS, join_request, tasks_of
from sequences.topologies import internal_topic, subtopology

TOPICS = ["fixed-a"]


class Script:
    def __init__(self, world):
        self.world = world
        self.group_id = world.add_group()

    def until_members(self, count):
        return {"group": self.group_id, "members": count}

    def join(self, client, member_id="", until=None, **fields):
        w = self.world
        defaults = {
            "protocols": [{"name": "range", "metadata": as_hex(records.subscription(TOPICS))}],
            "session_timeout_ms": brokers.LONG_MS,
            "rebalance_timeout_ms": brokers.LONG_MS,
        }
        return w.send(
            "JoinGroup",
            w.version("JoinGroup", first=1, last=None if member_id else 3),
            client=client,
            until=until,
            group_id=self.group_id,
            member_id=member_id,
            protocol_type="consumer",
            **defaults | fields,
        )

    def heartbeat(self, member_id, epoch=0, until=None, **fields):
        if epoch == 0:
            joining = {
                "rebalance_timeout_ms": brokers.LONG_MS,
                "subscribed_topic_names": TOPICS,
                "topic_partitions": [],
            }
            instance_id = self.world.pick(None, f"instance{member_id}")
            fields = {**joining, "server_assignor": "range", "instance_id": instance_id, **fields}
        request = {"group_id": self.group_id, "member_id": member_id, "member_epoch": epoch, **UNCHANGED, **fields}
        return self.world.send("ConsumerGroupHeartbeat", until=until, **request)

    def classic_heartbeat(self, joined):
        identity = {"member_id": joined["member_id"], "generation_id": joined["generation_id"]}
        self.world.send("Heartbeat", group_id=self.group_id, **identity)

    def short_timeout(self):
        return {self.world.pick("session_timeout_ms", "rebalance_timeout_ms"): brokers.SHORT_MS}

    def only_classic_member_vanishes(self):
        for _ in range(2):
            self.classic_heartbeat(self.join("~a", until=self.until_members(0), **self.short_timeout()))

    def classic_follower_vanishes(self):
        leader = self.join("~a")
        self.join("~b", session_timeout_ms=brokers.SHORT_MS)
        self.classic_heartbeat(self.join("~a", leader["member_id"], until=self.until_members(1)))
        self.join("~a", leader["member_id"])

    def consumer_vanishes(self):
        configs = {"consumer.session.timeout.ms": brokers.SHORT_MS, "consumer.heartbeat.interval.ms": 5}
        Admin(self.world).configure_group(self.group_id, configs)
        for member_id in ("~a", "~b"):
            self.heartbeat(member_id, self.heartbeat(member_id, until=self.until_members(0))["member_epoch"])

    def consumer_does_not_revoke(self):
        slow = self.heartbeat("~a", rebalance_timeout_ms=brokers.SHORT_MS)
        other = self.heartbeat("~b")
        self.heartbeat("~a", slow["member_epoch"], until=self.until_members(1))
        self.heartbeat("~a", slow["member_epoch"])
        self.heartbeat("~b", other["member_epoch"])

    def classic_member_of_consumer_group_vanishes(self):
        other = self.heartbeat("~a")
        self.classic_heartbeat(self.join("~b", "~b", until=self.until_members(1), **self.short_timeout()))
        self.heartbeat("~a", other["member_epoch"])

    def configure_short_session(self, group_type):
        configs = {f"{group_type}.session.timeout.ms": brokers.SHORT_MS, f"{group_type}.heartbeat.interval.ms": 5}
        Admin(self.world).configure_group(self.group_id, configs)

    def share_heartbeat(self, member_id, epoch=0, until=None):
        request = {"group_id": self.group_id, "member_id": member_id, "member_epoch": epoch}
        return self.world.send("ShareGroupHeartbeat", until=until, subscribed_topic_names=TOPICS, **request)

    def streams_heartbeat(self, member_id, epoch=0, until=None, **fields):
        if epoch == 0:
            topology = {"subtopologies": [subtopology("0", TOPICS)]}
            instance_id = self.world.pick(None, f"instance{member_id}")
            fields = {**join_request(topology, f"process{member_id}"), "instance_id": instance_id, **fields}
        request = {"group_id": self.group_id, "member_id": member_id, "member_epoch": epoch, **fields}
        return self.world.send("StreamsGroupHeartbeat", until=until, **request)

    def share_member_vanishes(self):
        """The timeout is shortened after the first member has joined, so that it cannot race with the state's setup."""
        other = self.share_heartbeat("~a")
        self.configure_short_session("share")
        self.share_heartbeat("~b", self.share_heartbeat("~b", until=self.until_members(1))["member_epoch"])
        self.share_heartbeat("~a", other["member_epoch"], until=self.until_members(0))

    def streams_member_vanishes(self):
        self.configure_short_session("streams")
        for member_id in ("~a", "~b"):
            joined = self.streams_heartbeat(member_id, until=self.until_members(0), shutdown_application=True)
            self.streams_heartbeat(member_id, joined["member_epoch"])

    def streams_member_returns_after_shutdown(self):
        self.streams_heartbeat("~a", instance_id="instance")
        self.streams_heartbeat("~a", LEAVE_TEMPORARILY, instance_id="instance", shutdown_application=True)
        self.streams_heartbeat("~b", self.streams_heartbeat("~b", instance_id="instance")["member_epoch"])

    def streams_member_does_not_revoke(self):
        slow = self.streams_heartbeat("~a", rebalance_timeout_ms=brokers.SHORT_MS)
        other = self.streams_heartbeat("~b")
        self.streams_heartbeat("~a", slow["member_epoch"], until=self.until_members(1), **tasks_of(slow))
        self.streams_heartbeat("~a", slow["member_epoch"])
        self.streams_heartbeat("~b", other["member_epoch"])

    def streams_member_reports_invalid_task(self):
        """The rejected heartbeat is the first to see the new internal topic, which the description then shows."""
        changelog = internal_topic(f"{self.world.name}-changelog", 0)
        topology = {"subtopologies": [subtopology("0", TOPICS, [changelog])]}
        Admin(self.world).create_topics([f"{self.world.name}-unused"])  # From here on, topic ids are random.
        joined = self.streams_heartbeat("~a", topology=topology)
        invalid = [{"subtopology_id": "0", "partitions": [99]}]
        self.streams_heartbeat("~a", joined["member_epoch"], **NO_TASKS | {"active_tasks": invalid})


SHARE_AND_STREAMS_SCRIPTS = [
    Script.share_member_vanishes,
    Script.streams_member_vanishes,
    Script.streams_member_returns_after_shutdown,
    Script.streams_member_does_not_revoke,
    Script.streams_member_reports_invalid_task,
]
SCRIPTS = [
    Script.only_classic_member_vanishes,
    Script.classic_follower_vanishes,
    Script.consumer_vanishes,
    Script.consumer_does_not_revoke,
    Script.classic_member_of_consumer_group_vanishes,
]
