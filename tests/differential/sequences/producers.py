"""Transactional producers of both protocol generations. Most requests follow the protocol, and the rest break it."""

from sequences import brokers, records
from sequences.names import UNKNOWN_PRODUCER_ID
from sequences.offsets import committed_topics

FIRST_TIMESTAMP = 1_700_000_000_000
# The first versions with which a client takes part in the second generation of the protocol (KIP-890).
SECOND_GENERATION = {"Produce": 12, "TxnOffsetCommit": 5, "EndTxn": 5}


def named_partitions(partitions):
    return [{"name": topic, "partitions": indexes} for topic, indexes in partitions.items()]


class Producer:
    """One instance of a client. Two instances with the same transactional id fence each other."""

    def __init__(self, world, transactional_id, generation):
        self.world = world
        self.transactional_id = transactional_id
        self.generation = generation
        self.producer_id, self.epoch = UNKNOWN_PRODUCER_ID, 0
        self.previous = self.producer_id, self.epoch
        self.needs_init = True
        self.sequences = {}
        self.added = set()  # the partitions and groups of the open transaction
        self.last_request = None

    def act(self):
        w = self.world
        if self.needs_init and w.chance(0.7):
            return self.init()
        if self.transactional_id is None:
            return w.weighted({self.produce: 8, self.repeat: 2, self.init: 1})()
        actions = {
            self.produce: 10,
            self.commit_offsets: 6,
            self.end: 6 if self.added else 1.5,
            self.repeat: 3,
            self.init: 1.5,
            self.add_partitions: 1,
            self.add_partitions_as_broker: 1,
            self.add_offsets: 0.5,
            self.time_out: 0.4,
        }
        return w.weighted(actions)()

    def version(self, api):
        first = SECOND_GENERATION[api]
        is_second = (self.generation == 2) != self.world.chance(0.05)
        return self.world.version(api, first=first) if is_second else self.world.version(api, last=first - 1)

    def identity(self):
        w = self.world
        producer_id, epoch = w.rarely(
            (self.producer_id, self.epoch),
            self.previous,
            self.previous,
            (self.producer_id, max(self.epoch - 1, 0)),
            (self.producer_id, min(self.epoch + 1, 32767)),
            (UNKNOWN_PRODUCER_ID, self.epoch),
            probability=0.1,
        )
        transactional_id = self.transactional_id and w.rarely(
            self.transactional_id, "", "absent", *w.transactional_ids, probability=0.03
        )
        return {"transactional_id": transactional_id, "producer_id": producer_id, "producer_epoch": epoch}

    def send(self, api, version=None, /, **request):
        version = self.world.version(api) if version is None else version
        self.last_request = api, version, request
        response = self.world.send(api, version, **request)
        # INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING, PRODUCER_FENCED
        if response.get("error_code") in (47, 49, 90) and self.world.chance(0.6):
            self.needs_init = True
        if response.get("error_code") == 0 and response.get("producer_id", -1) != -1:
            self.adopt(response["producer_id"], response["producer_epoch"])
        return response

    def adopt(self, producer_id, epoch):
        if (producer_id, epoch) != (self.producer_id, self.epoch):
            self.previous = self.producer_id, self.epoch
            self.producer_id, self.epoch = producer_id, epoch
            self.sequences.clear()
        self.added.clear()
        self.needs_init = False

    def repeat(self):
        """Sends the last request again, as after a lost response."""
        if self.last_request:
            api, version, request = self.last_request
            self.send(api, version, **request)

    def init(self):
        w = self.world
        request = {"transactional_id": self.transactional_id}
        if self.producer_id != UNKNOWN_PRODUCER_ID and w.chance(0.4):
            request |= self.identity()
            request["transactional_id"] = self.transactional_id
        elif w.chance(0.05):
            request |= w.pick({"producer_epoch": 3}, {"producer_id": UNKNOWN_PRODUCER_ID}, {"transactional_id": ""})
        timeout_ms = w.rarely(w.pick(brokers.LONG_MS, brokers.LONG_MS - 1), 0, -1, brokers.LONG_MS + 1)
        self.needs_init = True
        self.send("InitProducerId", transaction_timeout_ms=timeout_ms, **request)

    def time_out(self):
        """Lets a transaction time out, and then acts with the old epoch. The short timeout does not outlast this."""
        w = self.world
        init = {"transactional_id": self.transactional_id, "transaction_timeout_ms": brokers.SHORT_MS}
        if self.send("InitProducerId", **init)["error_code"] != 0:
            return
        own = {"transactional_id": self.transactional_id, "producer_id": self.producer_id, "producer_epoch": self.epoch}
        if w.chance(0.5):
            self.send("AddOffsetsToTxn", group_id=w.groups[0], **own)
        else:
            topics = named_partitions({w.pick(*w.topics): [0]})
            self.send("AddPartitionsToTxn", 5, transactions=[{**own, "topics": topics}])
        if w.chance(0.7):
            self.send("EndTxn", self.version("EndTxn"), committed=w.chance(0.5), **own)
        init["transaction_timeout_ms"] = brokers.LONG_MS
        if self.send("InitProducerId", 5, **init | own)["error_code"] != 0:
            self.send("InitProducerId", **init)

    def add_partitions(self, partitions=None):
        w = self.world
        partitions = partitions or w.partitions()
        request = {**self.identity(), "topics": named_partitions(partitions)}
        prefixed = {f"v3_and_below_{field}": value for field, value in request.items()}
        self.send("AddPartitionsToTxn", w.version("AddPartitionsToTxn", last=3), **prefixed)
        self.added |= {(topic, index) for topic, indexes in partitions.items() for index in indexes}

    def add_partitions_as_broker(self):
        w = self.world
        transaction = {**self.identity(), "verify_only": w.chance(0.6), "topics": named_partitions(w.partitions())}
        self.send("AddPartitionsToTxn", w.version("AddPartitionsToTxn", first=4), transactions=[transaction])

    def add_offsets(self, group_id=None):
        group_id = self.world.pick(*self.world.groups) if group_id is None else group_id
        self.send("AddOffsetsToTxn", group_id=group_id, **self.identity())
        self.added.add(group_id)

    def produce(self):
        w = self.world
        partitions = w.partitions(2)
        pairs = {(topic, index) for topic, indexes in partitions.items() for index in indexes}
        if self.transactional_id and self.generation == 1 and not pairs <= self.added and w.chance(0.85):
            self.add_partitions(partitions)
        identity = self.identity()
        transactional_id = identity.pop("transactional_id")
        is_transactional = self.transactional_id is not None
        if is_transactional and w.chance(0.04):
            transactional_id = None
            # A plain write with a later epoch would fence the coordinator's markers, and the transaction never ends.
            if identity == {"producer_id": self.producer_id, "producer_epoch": self.epoch}:
                is_transactional = w.chance(0.5)
        count = w.pick(1, 1, 3)

        def batch(topic, index):
            sequence = self.sequences.get((topic, index), 0)
            return {
                "values": [f"step {len(w.steps)}"] * count,
                "attributes": records.TRANSACTIONAL if is_transactional else 0,
                "base_timestamp": FIRST_TIMESTAMP + len(w.steps),
                "base_sequence": w.rarely(sequence, 0, sequence + 2),
                **identity,
            }

        data = [
            {
                "name": topic,
                "topic_id": w.topic_id(topic),
                "partition_data": [{"index": index, "records": batch(topic, index)} for index in indexes],
            }
            for topic, indexes in partitions.items()
        ]
        request = {"transactional_id": transactional_id, "acks": -1, "timeout_ms": 30_000, "topic_data": data}
        response = self.send("Produce", self.version("Produce"), **request)
        names = {w.topic_id(topic): topic for topic in partitions}
        for topic in response.get("responses", []):
            for partition in topic["partition_responses"]:
                if partition["error_code"] == 0:
                    pair = topic.get("name") or names[topic["topic_id"]], partition["index"]
                    self.sequences[pair] = self.sequences.get(pair, 0) + count
                    self.added.add(pair)

    def commit_offsets(self):
        w = self.world
        group_id = w.rarely(w.groups[0], *w.groups, probability=0.2)
        if self.generation == 1 and group_id not in self.added and w.chance(0.85):
            self.add_offsets(group_id)
        member_id, instance_id, epoch = w.member_identity(group_id)
        self.send(
            "TxnOffsetCommit",
            self.version("TxnOffsetCommit"),
            group_id=group_id,
            member_id=member_id,
            group_instance_id=instance_id,
            generation_id_or_member_epoch=epoch,
            topics=committed_topics(w, group_id),
            **self.identity(),
        )
        self.added.add(group_id)

    def end(self):
        w = self.world
        request = {**self.identity(), "committed": w.chance(0.6)}
        if self.send("EndTxn", self.version("EndTxn"), **request).get("error_code") == 0:
            self.added.clear()
        if w.chance(0.15):
            self.send("EndTxn", self.version("EndTxn"), **request | {"committed": not request["committed"]})
