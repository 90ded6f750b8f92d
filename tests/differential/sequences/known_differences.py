"""The shortest sequences that show a row of docs/reference/compat.md. The brokers differ only in each last step."""

import functools

from sequences import share_scripts, timeouts
from sequences.consumers import LEAVE_TEMPORARILY
from sequences.share_consumers import ACCEPT, UNTIL_LOADED, set_start_offsets
from sequences.share_history import RECORD_LIMIT
from sequences.streams import NO_TASKS, tasks_of
from sequences.topologies import subtopology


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


class StreamsScript(timeouts.Script):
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


def scripted(feature, script_class, script, world):
    world.features.append(feature)
    world.setup.append(functools.partial(script, script_class(world)))
    return {}


SHARE_SCRIPTS = [
    ShareScript.start_offset_in_aborted_batch,
    ShareScript.log_start_in_aborted_batch,
    ShareScript.aborted_batch_beyond_acquired_records,
    ShareScript.record_limit_below_log_start,
]
STREAMS_SCRIPTS = [
    StreamsScript.rejected_heartbeat_takes_tasks_away,
    StreamsScript.rejected_heartbeat_gets_tasks_of_another,
    StreamsScript.rejected_join_takes_tasks_away,
]
KINDS = {
    **{script.__name__: functools.partial(scripted, "share", ShareScript, script) for script in SHARE_SCRIPTS},
    **{script.__name__: functools.partial(scripted, "streams", StreamsScript, script) for script in STREAMS_SCRIPTS},
}
