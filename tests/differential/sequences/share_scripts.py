"""Share consumers in the cases that need an exact order of steps: expiring locks, waiting fetches and stale state.

Each script has a group and a topic of its own.
"""

from sequences import brokers
from sequences.admin import Admin
from sequences.share_consumers import (
    ACCEPT,
    CLOSE,
    RENEW,
    UNTIL_LOADED,
    ShareConsumer,
    batch,
    set_start_offsets,
    subscribe_and_leave,
)
from sequences.share_logs import ShareLogs, Transactions

ONE_EXPIRY = {"share_state_records": 1}
UNTIL_RECORDS = {"max_wait_ms": brokers.LONG_MS, "min_bytes": 1, "may_wait": True}


class Script:
    def __init__(self, world):
        self.world = world
        self.group_id = world.add_group()
        self.admin = Admin(world, max_partitions=1)
        self.topic = f"{world.name}-topic{len(world.groups)}"
        self.partition = self.topic, 0
        self.logs = ShareLogs(world, self.admin)
        self.transactions = Transactions(world, self.logs)
        self.first, self.second = (ShareConsumer(world, self.group_id, f"~consumer-{i}") for i in range(2))

    def prepare(self, **configs):
        """Leaves `first` with a session on the loaded, empty partition."""
        self.admin.create_topics([self.topic])
        if configs:
            self.configure(**configs)
        subscribe_and_leave(self.world, self.group_id, [self.topic])
        self.first.open([self.partition], **UNTIL_LOADED)

    def configure(self, **configs):
        self.admin.configure_group(self.group_id, {f"share.{k.replace('_', '.')}": v for k, v in configs.items()})

    def produce(self, count):
        self.logs.produce(self.partition, count)

    def acknowledge(self, consumer, first, last, kind, **fields):
        consumer.acknowledge({self.partition: [batch(first, last, kind)]}, **fields)

    def locks_expire_until_the_delivery_limit(self):
        self.prepare(record_lock_duration_ms=brokers.SHORT_LOCK_MS, delivery_count_limit=2)
        self.produce(self.world.pick(1, 4))
        self.first.fetch(until=ONE_EXPIRY)
        self.acknowledge(self.first, 0, 0, ACCEPT)
        self.second.open([self.partition], until=ONE_EXPIRY)
        self.acknowledge(self.second, 0, 0, ACCEPT)
        self.first.fetch()

    def a_renewed_lock_expires(self):
        """The renewal restarts the lock with the new, short duration. The other records keep their long locks."""
        self.prepare()
        self.produce(3)
        self.first.fetch()
        offsets = self.world.pick((0, 2), (1, 1))
        if offsets == (1, 1):
            self.acknowledge(self.first, 0, 0, ACCEPT)
        self.configure(record_lock_duration_ms=brokers.SHORT_LOCK_MS)
        self.acknowledge(self.first, *offsets, RENEW, version=2, is_renew_ack=True, until=ONE_EXPIRY)
        self.configure(record_lock_duration_ms=brokers.LONG_LOCK_MS)
        self.acknowledge(self.first, *offsets, RENEW, version=2, is_renew_ack=True)
        self.second.open([self.partition])

    def fetches_wait_for_records(self):
        self.prepare(partition_max_record_locks=100)
        self.first.fetch(**UNTIL_RECORDS)
        self.produce(100)
        self.second.open([self.partition], **UNTIL_RECORDS)
        self.produce(5)
        self.acknowledge(self.first, 0, 99, ACCEPT)

    def a_fetch_waits_for_a_transaction(self):
        self.admin.set_transaction_version(1)
        self.prepare(isolation_level="read_committed")
        self.transactions.produce(self.partition)
        self.first.fetch(**UNTIL_RECORDS)
        self.transactions.end(committed=True)

    def a_fetch_acknowledges_and_skips_aborted_records(self):
        """The next write has a start offset after the aborted records."""
        self.admin.set_transaction_version(1)
        self.prepare(isolation_level="read_committed")
        self.produce(2)
        self.first.fetch()
        self.transactions.produce(self.partition)
        self.transactions.end(committed=False)
        self.first.fetch(acknowledgements={self.partition: [batch(0, 1, ACCEPT)]})
        self.first.acknowledge({}, share_session_epoch=CLOSE)

    def the_state_changes_under_a_session(self):
        """The group has no members, so its offsets can be changed while a consumer holds records."""
        w = self.world
        self.prepare()
        self.produce(6)
        self.first.fetch()
        set_start_offsets(w, self.group_id, {self.partition: 2})
        self.acknowledge(self.first, 0, 5, ACCEPT)
        self.first.fetch(**UNTIL_LOADED)
        w.pick(
            lambda: w.send("DeleteGroups", groups_names=[self.group_id]),
            lambda: w.send("DeleteShareGroupOffsets", group_id=self.group_id, topics=[{"topic_name": self.topic}]),
        )()
        for _ in range(2):
            self.acknowledge(self.first, 2, 5, ACCEPT)

    def the_topic_is_deleted(self):
        self.prepare()
        self.produce(2)
        self.first.fetch()
        self.world.send("DeleteTopics", 5, topic_names=[self.topic], timeout_ms=30_000)
        self.acknowledge(self.first, 0, 1, ACCEPT)
        self.first.fetch()
        self.second.open([self.partition])
        self.first.acknowledge({}, share_session_epoch=CLOSE)


SCRIPTS = [
    Script.locks_expire_until_the_delivery_limit,
    Script.a_renewed_lock_expires,
    Script.fetches_wait_for_records,
    Script.a_fetch_waits_for_a_transaction,
    Script.the_state_changes_under_a_session,
    Script.the_topic_is_deleted,
    Script.a_fetch_acknowledges_and_skips_aborted_records,
]
