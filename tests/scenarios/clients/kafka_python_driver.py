"""The commands of ../client_driver.py for kafka-python."""

from kafka import KafkaConsumer, KafkaProducer, OffsetAndMetadata, TopicPartition


class Commands:
    def __init__(self, address):
        self.settings = {"bootstrap_servers": address, "retry_backoff_ms": 20}
        self.producers = {}

    def consumer(self, group):
        return KafkaConsumer(
            **self.settings,
            group_id=group,
            isolation_level="read_committed",
            auto_offset_reset="earliest",
            enable_auto_commit=False,
            fetch_max_wait_ms=100,
        )

    def init(self, name, transactional_id):
        self.producers[name] = KafkaProducer(**self.settings, transactional_id=transactional_id)
        self.producers[name].init_transactions()

    def begin(self, name):
        self.producers[name].begin_transaction()

    def send(self, name, topic, partition, value):
        self.producers[name].send(topic, value.encode(), partition=int(partition)).get()

    def commit(self, name):
        self.producers[name].commit_transaction()

    def abort(self, name):
        self.producers[name].abort_transaction()

    def read(self, topic, last):
        consumer = self.consumer(None)
        consumer.assign([TopicPartition(topic, 0)])
        values = []
        while last not in values:
            values.append(next(consumer).value.decode())
        consumer.close()
        return values

    def copy(self, group, _protocol, source, target, count, outcome):
        self.init(group, group)
        consumer = self.consumer(group)
        consumer.subscribe([source])
        records = [next(consumer) for _ in range(int(count))]
        self.begin(group)
        for record in records:
            self.send(group, target, 0, record.value.decode())
        offsets = {TopicPartition(source, 0): OffsetAndMetadata(records[-1].offset + 1, "", -1)}
        self.producers[group].send_offsets_to_transaction(offsets, consumer.group_metadata())
        getattr(self, outcome)(group)
        consumer.close()
