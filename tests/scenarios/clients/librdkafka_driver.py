"""The commands of ../client_driver.py for librdkafka, through confluent-kafka."""

import threading

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaException, Producer, TopicPartition


def next_message(consumer):
    message = consumer.poll()
    if message.error():
        raise KafkaException(message.error())
    return message


class Member(threading.Thread):
    """Commits each record before it counts as received. Only this thread uses the consumer."""

    def __init__(self, consumer, subscription):
        super().__init__(daemon=True)
        self.consumer = consumer
        self.values = []
        self.assignment = []
        self.leaving = False
        consumer.subscribe([subscription])
        self.start()

    def run(self):
        while not self.leaving:
            self.assignment = [f"{p.topic}:{p.partition}" for p in self.consumer.assignment()]
            if (message := self.consumer.poll(0.05)) is None:
                continue
            if message.error():
                self.values.append(f"error:{message.error().name()}")
                continue
            self.consumer.commit(message, asynchronous=False)
            self.values.append(message.value().decode())
        self.consumer.close()


class Commands:
    def __init__(self, address):
        self.settings = {"bootstrap.servers": address, "retry.backoff.ms": 20}
        self.producers = {}
        self.members = {}

    def consumer(self, group, protocol):
        settings = {
            "group.id": group,
            "group.protocol": protocol,
            "isolation.level": "read_committed",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "fetch.wait.max.ms": 100,
            "topic.metadata.refresh.interval.ms": 500,
        }
        if protocol == "classic":
            settings["heartbeat.interval.ms"] = 100
        return Consumer({**self.settings, **settings})

    def init(self, name, transactional_id):
        self.producers[name] = Producer({**self.settings, "transactional.id": transactional_id})
        self.producers[name].init_transactions()

    def open(self, name, kind):
        self.producers[name] = Producer({**self.settings, "enable.idempotence": kind == "idempotent"})

    def begin(self, name):
        self.producers[name].begin_transaction()

    def send(self, name, topic, partition, value):
        producer = self.producers[name]
        errors = []
        producer.list_topics(topic)  # Otherwise librdkafka looks a new topic up only at its next scan, once a second.
        producer.produce(topic, value, partition=int(partition), on_delivery=lambda error, _: errors.append(error))
        producer.flush()
        if errors != [None]:
            raise KafkaException(*errors)

    def commit(self, name):
        self.producers[name].commit_transaction()

    def abort(self, name):
        self.producers[name].abort_transaction()

    def read(self, topic, last):
        consumer = self.consumer("unused", "classic")
        consumer.assign([TopicPartition(topic, 0, OFFSET_BEGINNING)])
        values = []
        while last not in values:
            values.append(next_message(consumer).value().decode())
        consumer.close()
        return values

    def copy(self, group, protocol, source, target, count, outcome):
        self.init(group, group)
        consumer = self.consumer(group, protocol)
        consumer.subscribe([source])
        messages = [next_message(consumer) for _ in range(int(count))]
        self.begin(group)
        for message in messages:
            self.send(group, target, 0, message.value())
        offsets = [TopicPartition(source, 0, messages[-1].offset() + 1)]
        self.producers[group].send_offsets_to_transaction(offsets, consumer.consumer_group_metadata())
        getattr(self, outcome)(group)
        consumer.close()

    def join(self, name, group, protocol, subscription):
        self.members[name] = Member(self.consumer(group, protocol), subscription)

    def assignment(self, name):
        return self.members[name].assignment

    def received(self, name):
        return list(self.members[name].values)

    def leave(self, name):
        self.members[name].leaving = True
        self.members.pop(name).join()
