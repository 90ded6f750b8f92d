"""The shortest sequences that show a row of tests/differential/differences.md. Only each last step differs."""

import functools

from sequences import brokers, deviations, records, share_deviations, share_scripts, streams_deviations, timeouts
from sequences.admin import Admin
from sequences.consumers import LEAVE, LEAVE_TEMPORARILY
from sequences.names import as_hex
from sequences.share_consumers import ACCEPT, UNTIL_LOADED, set_start_offsets
from sequences.share_history import RECORD_LIMIT
from sequences.streams import NO_TASKS, tasks_of
from sequences.tally import Hit, kind_of
from sequences.topologies import subtopology


class GroupScript(timeouts.Script):
    def __init__(self, world):
        super().__init__(world)
        self.transactional_id = world.add_transactional_id()
        self.other_groups = [world.add_group() for _ in range(7)]

    def commit_request(self, group_id, topic):
        partitions = [{"partition_index": 0, "committed_offset": 1}]
        return {"group_id": group_id, "topics": [{"name": topic, "partitions": partitions}]}

    def repeated_sync_group(self):
        leader = self.join("~a")
        self.join("~b")
        joined = self.join("~a", leader["member_id"])
        (follower,) = {member["member_id"] for member in joined["members"]} - {leader["member_id"]}
        for _ in range(2):
            identity = {"member_id": follower, "generation_id": joined["generation_id"]}
            self.world.send("SyncGroup", 3, client="~b", group_id=self.group_id, **identity)

    def deleted_topic_with_pending_offset(self):
        w = self.world
        admin, topic = Admin(w), f"{w.name}-topic"
        producer = {"transactional_id": self.transactional_id}
        admin.set_transaction_version(1)
        admin.create_topics([topic])
        w.send("OffsetCommit", 8, **self.commit_request(self.group_id, topic))
        response = w.send("InitProducerId", 4, transaction_timeout_ms=brokers.LONG_MS, **producer)
        producer |= {field: response[field] for field in ("producer_id", "producer_epoch")}
        w.send("AddOffsetsToTxn", 3, group_id=self.group_id, **producer)
        w.send("TxnOffsetCommit", 3, **producer, **self.commit_request(self.group_id, topic))
        w.send("DeleteTopics", 5, topic_names=[topic], timeout_ms=30_000)

    def classic_group_after_rejected_join(self):
        self.heartbeat("~a", instance_id=None)
        self.heartbeat("~a", LEAVE)
        self.join("~stranger", "stranger")
        self.join("~b")

    def several_deleted_groups(self):
        for group_id in self.other_groups:
            self.world.send("OffsetCommit", 8, **self.commit_request(group_id, "fixed-a"))
        self.world.send("DeleteGroups", 2, groups_names=self.other_groups[::-1])

    def upgrade_while_the_protocol_changes(self):
        """The second member does not support the protocol of the current generation."""
        metadata = as_hex(records.subscription(timeouts.TOPICS))
        self.join("~a", protocols=[{"name": name, "metadata": metadata} for name in ("sticky", "range")])
        self.join("~b")
        self.heartbeat("~c", instance_id=None)

    def rejected_upgrade(self):
        """The subscription of the first member is too short to be parsed."""
        self.join("~a", protocols=[{"name": "range", "metadata": as_hex(records.subscription(["fixed-a"])[:3])}])
        self.join("~b")
        self.heartbeat("~c", instance_id=None)

    def member_without_subscription(self):
        """The second member leaves, so that the third one triggers an assignment."""
        uniform = {"instance_id": None, "server_assignor": "uniform"}
        self.heartbeat("~a", **uniform)
        self.heartbeat("~b", **uniform)
        self.heartbeat("~b", LEAVE)
        self.heartbeat("~c", subscribed_topic_names=[], **uniform)


class ShareScript(share_scripts.Script):
    def prepare_transactions(self):
        self.logs.batch_sizes = (3,)
        self.admin.set_transaction_version(1)
        self.prepare(isolation_level="read_committed")

    def abort_a_batch(self):
        self.transactions.produce(self.partition)
        self.transactions.end(committed=False)

    def delete_records(self, offset):
        topics = [{"name": self.topic, "partitions": [{"partition_index": 0, "offset": offset}]}]
        self.world.send("DeleteRecords", 2, topics=topics, timeout_ms=30_000)

    def start_offset_in_aborted_batch(self):
        self.prepare_transactions()
        self.abort_a_batch()
        self.first.disconnect()
        set_start_offsets(self.world, self.group_id, {self.partition: 1})
        self.first.open([self.partition], **UNTIL_LOADED)

    def log_start_in_aborted_batch(self):
        self.prepare_transactions()
        self.abort_a_batch()
        self.delete_records(1)
        self.first.fetch()  # This only moves the start offset.
        self.first.fetch()

    def aborted_batch_beyond_acquired_records(self):
        self.prepare_transactions()
        self.produce(2)
        self.abort_a_batch()
        self.first.fetch(version=1, max_records=2)
        self.second.open([self.partition], max_records=0)
        self.acknowledge(self.second, 0, 1, ACCEPT)

    def record_limit_below_log_start(self):
        self.prepare()
        self.produce(1)
        self.first.fetch()
        self.produce(3)
        self.delete_records(3)
        self.first.fetch()  # This only moves the start offset.
        self.first.fetch(version=2, share_acquire_mode=RECORD_LIMIT, max_records=1)
        self.produce(1)
        self.first.fetch()

    def acknowledgement_around_start_offset(self):
        self.prepare()
        self.produce(3)
        self.first.fetch()
        self.acknowledge(self.first, 0, 2, ACCEPT)
        self.acknowledge(self.first, 2, 3, ACCEPT)

    def lag_after_deleting_part_of_aborted_batch(self):
        """The first record stays acquired. Without it, Kafka fails as in log_start_in_aborted_batch."""
        self.prepare_transactions()
        self.produce(1)
        self.first.fetch()
        self.abort_a_batch()
        self.produce(2)
        self.delete_records(2)
        for _ in range(3):
            self.first.fetch()
        self.acknowledge(self.first, 5, 5, ACCEPT)


class StreamsScript(timeouts.Script):
    def endpoint_with_missing_topic(self):
        w = self.world
        topic = f"{w.name}-topic"
        Admin(w).create_topics([topic])
        topology = {"subtopologies": [subtopology("0", [topic])]}
        endpoint = {"host": "host", "port": 8080}
        joined = self.streams_heartbeat("~a", instance_id=None, topology=topology, user_endpoint=endpoint)
        w.send("DeleteTopics", 5, topic_names=[topic], timeout_ms=30_000)
        self.streams_heartbeat("~a", joined["member_epoch"], endpoint_information_epoch=-1, **tasks_of(joined))

    def rejected_heartbeat_takes_tasks_away(self):
        """The second member changes the assignment epoch, so that the first one has to reconcile."""
        first = self.streams_heartbeat("~a", instance_id="instance")
        self.streams_heartbeat("~b", instance_id=None)
        self.streams_heartbeat("~stranger", 1, instance_id="instance")
        self.streams_heartbeat("~a", first["member_epoch"], instance_id="instance", **tasks_of(first))

    def rejected_heartbeat_gets_tasks_of_another(self):
        first = self.streams_heartbeat("~a", instance_id="instance")
        second = self.streams_heartbeat("~b", instance_id=None)
        self.streams_heartbeat("~a", first["member_epoch"], instance_id="instance", **tasks_of(first))
        self.streams_heartbeat("~a", first["member_epoch"], instance_id="instance", **NO_TASKS)
        self.streams_heartbeat("~b", second["member_epoch"], instance_id="instance")
        self.streams_heartbeat("~b", second["member_epoch"], **NO_TASKS)

    def rejected_join_takes_tasks_away(self):
        """The second member has not reconciled, because a stable group would get a new assignment epoch."""
        self.streams_heartbeat("~a", instance_id="instance", process_id="process")
        self.streams_heartbeat("~other", instance_id=None)
        self.streams_heartbeat("~a", LEAVE_TEMPORARILY, instance_id="instance")
        other = {"epoch": 0, "subtopologies": [subtopology("0", ["fixed-b"])]}
        self.streams_heartbeat("~b", instance_id="instance", topology=other)
        self.streams_heartbeat("~c", instance_id="instance", process_id="process")


def scripted(script, world):
    script_class, features = next(entry for entry in FEATURES.items() if hasattr(entry[0], script.__name__))
    world.features += features
    world.setup.append(functools.partial(script, script_class(world)))
    return {}


FEATURES = {GroupScript: [], ShareScript: ["share"], StreamsScript: ["streams"]}
# The rule that accepts the last step of each script.
SCRIPTS = {
    GroupScript.repeated_sync_group: deviations.respond_to_abandoned_requests,
    GroupScript.deleted_topic_with_pending_offset: deviations.write_each_tombstone_once,
    GroupScript.classic_group_after_rejected_join: deviations.write_tombstones_of_forgotten_group,
    GroupScript.several_deleted_groups: deviations.delete_groups_in_request_order,
    GroupScript.upgrade_while_the_protocol_changes: deviations.upgrade_without_common_protocol,
    GroupScript.rejected_upgrade: deviations.keep_waiting_after_rejected_upgrade,
    GroupScript.member_without_subscription: deviations.assign_nothing_without_subscription,
    ShareScript.start_offset_in_aborted_batch: share_deviations.start_inside_aborted_batch,
    ShareScript.log_start_in_aborted_batch: share_deviations.start_inside_aborted_batch,
    ShareScript.aborted_batch_beyond_acquired_records: share_deviations.word_errors_by_batch,
    ShareScript.record_limit_below_log_start: share_deviations.continue_after_deleted_records,
    ShareScript.acknowledgement_around_start_offset: share_deviations.reject_range_around_start_offset,
    ShareScript.lag_after_deleting_part_of_aborted_batch: share_deviations.count_only_records_after_start_offset,
    StreamsScript.endpoint_with_missing_topic: streams_deviations.list_endpoints_without_topics,
    StreamsScript.rejected_heartbeat_takes_tasks_away: streams_deviations.ignore_rejected_instance_id,
    StreamsScript.rejected_heartbeat_gets_tasks_of_another: streams_deviations.ignore_rejected_instance_id,
    StreamsScript.rejected_join_takes_tasks_away: streams_deviations.ignore_rejected_instance_id,
}
KINDS = {script.__name__: functools.partial(scripted, script) for script in SCRIPTS}
RULE_OF_KIND = {script.__name__: rule.__name__ for script, rule in SCRIPTS.items()}


def expected_hits(transcript):
    """The accepted differences of a script: one, at its last step."""
    name = transcript["name"]
    return [Hit(name, len(transcript["steps"]) - 1, RULE_OF_KIND[kind_of(name)], skipped_steps=0)]
