"""Requests that read the effects of transactions, and the markers that an operator writes to abort one."""

from sequences import brokers, records
from sequences.names import UNKNOWN_PRODUCER_ID
from sequences.producers import FIRST_TIMESTAMP

STATES = ["Empty", "Ongoing", "CompleteCommit", "CompleteAbort", "PrepareCommit", "Dead", "ongoing", "nonsense"]


class TransactionTools:
    def __init__(self, world, producers):
        self.world = world
        self.producers = producers

    def actions(self):
        return {
            self.fetch: 5,
            self.list_offsets: 2,
            self.describe_producers: 3,
            self.list_transactions: 1.5,
            self.describe_transactions: 0.5,
            self.write_markers: 1.5,
        }

    def fetch(self):
        w = self.world
        topics = [
            {
                "topic": topic,
                "topic_id": w.topic_id(topic),
                "partitions": [
                    {"partition": index, "fetch_offset": w.pick(0, 0, 0, 1, 4), "partition_max_bytes": 1 << 20}
                    for index in range(count)
                ],
            }
            for topic, count in w.topics.items()
        ]
        w.send("Fetch", isolation_level=w.pick(1, 1, 1, 0), topics=topics)

    def list_offsets(self):
        w = self.world
        timestamp = w.pick(-1, -1, FIRST_TIMESTAMP + w.random.randrange(len(w.steps)))
        topics = [
            {"name": topic, "partitions": [{"partition_index": index, "timestamp": timestamp} for index in indexes]}
            for topic, indexes in w.partitions(6).items()
        ]
        w.send("ListOffsets", replica_id=-1, isolation_level=w.pick(1, 1, 0), topics=topics)

    def describe_producers(self):
        topics = [{"name": topic, "partition_indexes": indexes} for topic, indexes in self.world.partitions(6).items()]
        self.world.send("DescribeProducers", topics=topics)

    def list_transactions(self):
        w = self.world
        producer_ids = [producer.producer_id for producer in w.some(self.producers)]
        w.send(
            "ListTransactions",
            state_filters=w.some(STATES) if w.chance(0.4) else [],
            producer_id_filters=producer_ids if w.chance(0.3) else [],
            duration_filter=w.pick(-1, -1, brokers.LONG_MS),
            transactional_id_pattern=w.pick(None, None, "", ".*txn0.*", "txn", "(?s).*", "(", "(.*.*)*!"),
        )

    def describe_transactions(self):
        w = self.world
        w.send("DescribeTransactions", transactional_ids=w.some([*w.transactional_ids, "", "absent"]))

    def write_markers(self):
        w = self.world
        producer = w.pick(*self.producers)
        partitions = w.partitions()
        epochs = [producer.epoch, producer.epoch, max(producer.epoch - 1, 0)]
        coordinator_epochs = ["<coordinator epoch>", "<coordinator epoch>", 0, -1]
        if producer.transactional_id is None:
            # For a transactional producer these would fence the coordinator, and its transaction would never end.
            epochs.append(producer.epoch + 1)
            coordinator_epochs.append(1000)
        elif producer.producer_id != UNKNOWN_PRODUCER_ID and w.chance(0.3):
            shards = brokers.INTERNAL_TOPICS[records.OFFSETS_TOPIC]
            partitions[records.OFFSETS_TOPIC] = [records.partition_for(w.groups[0], shards)]
        marker = {
            "producer_id": producer.producer_id,
            "producer_epoch": w.pick(*epochs),
            "transaction_result": w.chance(0.3),
            "topics": [{"name": topic, "partition_indexes": indexes} for topic, indexes in partitions.items()],
            "coordinator_epoch": w.pick(*coordinator_epochs),
            "transaction_version": w.pick(0, 1, 2),
        }
        w.send("WriteTxnMarkers", markers=[marker])
