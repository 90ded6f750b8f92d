"""The commands of ../client_driver.py for aiokafka."""

from aiokafka import AIOKafkaConsumer, AIOKafkaProducer, TopicPartition


class Commands:
    def __init__(self, address):
        self.settings = {"bootstrap_servers": address, "retry_backoff_ms": 20}
        self.producers = {}

    def consumer(self, topic, group):
        return AIOKafkaConsumer(
            topic,
            **self.settings,
            group_id=group,
            isolation_level="read_committed",
            auto_offset_reset="earliest",
            enable_auto_commit=False,
            fetch_max_wait_ms=100,
        )

    async def init(self, name, transactional_id):
        self.producers[name] = AIOKafkaProducer(**self.settings, transactional_id=transactional_id)
        await self.producers[name].start()

    async def begin(self, name):
        await self.producers[name].begin_transaction()

    async def send(self, name, topic, partition, value):
        await self.producers[name].send_and_wait(topic, value.encode(), partition=int(partition))

    async def commit(self, name):
        await self.producers[name].commit_transaction()

    async def abort(self, name):
        await self.producers[name].abort_transaction()

    async def read(self, topic, last):
        values = []
        async with self.consumer(topic, None) as consumer:
            while last not in values:
                values.append((await consumer.getone(TopicPartition(topic, 0))).value.decode())
        return values

    async def copy(self, group, _protocol, source, target, count, outcome):
        await self.init(group, group)
        async with self.consumer(source, group) as consumer:
            records = [await consumer.getone() for _ in range(int(count))]
            await self.begin(group)
            for record in records:
                await self.send(group, target, 0, record.value.decode())
            offsets = {TopicPartition(source, 0): records[-1].offset + 1}
            await self.producers[group].send_offsets_to_transaction(offsets, group)
            await getattr(self, outcome)(group)
