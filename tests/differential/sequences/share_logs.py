"""Writes and deletes the records that share consumers read."""

from sequences import brokers, records

# RECENT_DURATION reaches back to a time between these two, in the years 2001 and 2023.
OLD_TIMESTAMP, RECENT_TIMESTAMP = 1_000_000_000_000, 1_700_000_000_000
RECENT_DURATION = "P7000D"


class ShareLogs:
    def __init__(self, world, admin, has_transactions=False, batch_sizes=(3,)):
        """Uses the topics of `admin`. A partition is a pair of a topic and an index."""
        self.world = world
        self.admin = admin
        self.batch_sizes = batch_sizes
        self.ends = {}  # partition -> the offset after the last batch that was produced
        self.transactions = [Transactions(world, self) for _ in range(2 if has_transactions else 0)]
        if has_transactions:
            world.setup.append(lambda: admin.set_transaction_version(1))

    def actions(self):
        return {self.produce: 14, self.delete_records: 2, **{producer.act: 12 for producer in self.transactions}}

    def partitions(self):
        return [(topic, index) for topic in self.admin.own_topics for index in range(self.world.topics[topic])]

    def pick_partition(self):
        """Prefers the first partition, so that a short sequence takes one partition through many states."""
        return self.world.pick(self.partitions()[0], self.world.pick(*self.partitions()))

    def produce(self, partition=None, count=None, transactional_id=None, **header):
        w = self.world
        topic, index = partition = partition or self.pick_partition()
        count = count or w.pick(*self.batch_sizes)
        batch = {"values": [str(len(w.steps))] * count, "base_timestamp": RECENT_TIMESTAMP, **header}
        data = [{"name": topic, "partition_data": [{"index": index, "records": batch}]}]
        response = w.send("Produce", 9, transactional_id=transactional_id, acks=-1, timeout_ms=30_000, topic_data=data)
        self.ends[partition] = response["responses"][0]["partition_responses"][0]["base_offset"] + count
        return count

    def delete_records(self):
        w = self.world
        topic, index = partition = self.pick_partition()
        offset = w.random.randint(0, self.ends.get(partition, 0))
        topics = [{"name": topic, "partitions": [{"partition_index": index, "offset": offset}]}]
        w.send("DeleteRecords", 2, topics=topics, timeout_ms=30_000)


class Transactions:
    """A producer that follows the protocol."""

    def __init__(self, world, logs):
        self.world = world
        self.logs = logs
        self.transactional_id = world.add_transactional_id()
        self.identity = None
        self.added = set()
        self.sequences = {}

    def act(self):
        if self.added and self.world.chance(0.55):
            self.end(committed=self.world.chance(0.4))
        else:
            self.produce(self.logs.pick_partition())

    def produce(self, partition):
        w = self.world
        own = {"transactional_id": self.transactional_id}
        if self.identity is None:
            response = w.send("InitProducerId", 4, transaction_timeout_ms=brokers.LONG_MS, **own)
            self.identity = {**own, **{field: response[field] for field in ("producer_id", "producer_epoch")}}
        if partition not in self.added:
            topics = [{"name": partition[0], "partitions": [partition[1]]}]
            w.send("AddPartitionsToTxn", 4, transactions=[{**self.identity, "topics": topics}])
            self.added.add(partition)
        sequence = self.sequences.get(partition, 0)
        count = self.logs.produce(partition, attributes=records.TRANSACTIONAL, base_sequence=sequence, **self.identity)
        self.sequences[partition] = sequence + count

    def end(self, committed):
        self.world.send("EndTxn", 3, committed=committed, **self.identity)
        self.added.clear()
