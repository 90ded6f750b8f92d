"""Consumers that use ShareFetch and ShareAcknowledge. Most requests follow the protocol, and the rest break it.

A broker loads a share partition in the background when it is first fetched. That fetch names only this partition, and
waits as long as the loading takes. All other fetches do not wait at all.
"""

import itertools

from sequences import brokers
from sequences.admin import Admin
from sequences.deviations import UNKNOWN_SERVER_ERROR
from sequences.share_logs import OLD_TIMESTAMP, RECENT_DURATION

OPEN, CLOSE = 0, -1  # session epochs
GAP, ACCEPT, RELEASE, REJECT, RENEW = range(5)
BATCH_OPTIMIZED, RECORD_LIMIT = 0, 1
MANY_RECORDS = 100_000
NO_FETCH = {"max_wait_ms": 0, "min_bytes": 0, "max_bytes": 0, "max_records": 0}
UNTIL_LOADED = {"max_wait_ms": brokers.LONG_MS, "min_bytes": 0}


def batch(first, last, *types):
    return {"first_offset": first, "last_offset": last, "acknowledge_types": list(types)}


def runs(offsets):
    """Returns (first, last) for each run of consecutive offsets."""
    groups = itertools.groupby(enumerate(sorted(offsets)), lambda pair: pair[1] - pair[0])
    return [(run[0][1], run[-1][1]) for run in (list(pairs) for _, pairs in groups)]


def has_type(acknowledgements, wanted):
    return any(wanted in each["acknowledge_types"] for batches in acknowledgements.values() for each in batches)


class ShareConsumer:
    """One member with its own connection. It follows its session and the records that it holds."""

    def __init__(self, world, group_id, member_id):
        self.world = world
        self.group_id = group_id
        self.member_id = member_id
        self.epoch = OPEN  # of the next request; OPEN while there is no session
        self.partitions = set()  # in the session
        self.held = {}  # partition -> offsets
        self.connection_had_session = False

    def by_topic(self, partitions, entry):
        topics = itertools.groupby(sorted(partitions), lambda partition: partition[0])
        return [{"topic_id": self.world.topic_id(t), "partitions": [entry(p) for p in group]} for t, group in topics]

    def fetch(self, added=(), acknowledgements=None, forgotten=(), version=None, **fields):
        acknowledgements = acknowledgements or {}
        defaults = {"max_wait_ms": 0, "min_bytes": 0, "max_records": MANY_RECORDS, "batch_size": MANY_RECORDS}
        fields = {**defaults, "forgotten_topics_data": self.by_topic(forgotten, lambda p: p[1]), **fields}
        response = self.send("ShareFetch", version, {*added, *acknowledgements}, acknowledgements, fields)
        if self.was_accepted(response, fields):
            self.partitions = (self.partitions | {*added, *acknowledgements}) - set(forgotten)
        return response

    def open(self, partitions, **fields):
        self.partitions = set()
        return self.fetch(partitions, share_session_epoch=OPEN, **fields)

    def acknowledge(self, acknowledgements, version=None, **fields):
        return self.send("ShareAcknowledge", version, acknowledgements, acknowledgements, fields)

    def disconnect(self):
        self.world.disconnect(self.connection())
        self.epoch, self.held, self.connection_had_session = OPEN, {}, False

    def connection(self):
        return f"{self.member_id} of group {self.world.groups.index(self.group_id)}"

    def was_accepted(self, response, fields):
        """A request that the broker holds back has passed the session's checks, and so has one that failed later."""
        is_own = "member_id" not in fields and "group_id" not in fields
        return is_own and (response is None or response["error_code"] in (0, UNKNOWN_SERVER_ERROR))

    def send(self, api, version, partitions, acknowledgements, fields):
        def entry(partition):
            return {"partition_index": partition[1], "acknowledgement_batches": acknowledgements.get(partition, [])}

        request = {
            "group_id": self.group_id,
            "member_id": self.member_id,
            "share_session_epoch": self.epoch,
            "topics": self.by_topic(partitions, entry),
            **fields,
        }
        response = self.world.send(api, version, client=self.member_id, connection=self.connection(), **request)
        if self.was_accepted(response, fields):
            self.epoch = request["share_session_epoch"] + 1
            self.connection_had_session = True
            self.follow_records(acknowledgements, response or {"responses": []})
            if self.epoch == OPEN:
                self.held = {}
        return response

    def follow_records(self, acknowledgements, response):
        names = {topic_id: name for name, topic_id in self.world.topic_ids.items()}
        for topic in response["responses"]:
            for result in topic["partitions"]:
                partition = names.get(topic["topic_id"]), result["partition_index"]
                held = self.held.get(partition, set())
                if result.get("acknowledge_error_code", result["error_code"]) == 0:
                    for each in acknowledgements.get(partition, []):
                        if RENEW not in each["acknowledge_types"]:
                            held = {o for o in held if not each["first_offset"] <= o <= each["last_offset"]}
                for acquired in result.get("acquired_records", []):
                    held |= set(range(acquired["first_offset"], acquired["last_offset"] + 1))
                self.held[partition] = held
        self.held = {partition: held for partition, held in self.held.items() if held}


def subscribe_and_leave(world, group_id, topics):
    """Creates share partitions whose start offsets the first fetch decides."""
    member = {"group_id": group_id, "member_id": "~founder"}
    world.send("ShareGroupHeartbeat", member_epoch=0, subscribed_topic_names=topics, **member)
    world.send("ShareGroupHeartbeat", member_epoch=-1, subscribed_topic_names=None, **member)


def set_start_offsets(world, group_id, offsets):
    topics = [
        {"topic_name": topic, "partitions": [{"partition_index": p[1], "start_offset": offsets[p]} for p in partitions]}
        for topic, partitions in itertools.groupby(offsets, lambda partition: partition[0])
    ]
    world.send("AlterShareGroupOffsets", group_id=group_id, topics=topics)


class ShareConsumers:
    def __init__(self, world, group_id, logs, has_few_locks):
        self.world = world
        self.group_id = group_id
        self.logs = logs
        self.has_few_locks = has_few_locks
        self.consumers = [ShareConsumer(world, group_id, f"~consumer-{i}") for i in range(world.pick(1, 2, 2, 3))]
        self.loaded = set()
        # Some sequences release most records, so that they reach the delivery limit.
        self.types = {ACCEPT: 6, RELEASE: world.pick(3, 20), REJECT: 2, GAP: 0.5}
        world.setup.append(self.create_group)

    def actions(self):
        return {self.act: 75, self.reconfigure: 1, self.reset_offsets: 0.5}

    def create_group(self):
        w = self.world
        reset = w.pick("earliest", "earliest", "latest", f"by_duration:{RECENT_DURATION}")
        configs = {"share.auto.offset.reset": reset, "share.delivery.count.limit": w.pick(2, 3, 3, 5)}
        if self.logs.transactions:
            configs["share.isolation.level"] = w.rarely("read_committed", "read_uncommitted", probability=0.15)
        if self.has_few_locks:
            configs["share.partition.max.record.locks"] = 100
        Admin(w).configure_group(self.group_id, configs)
        self.logs.produce(base_timestamp=OLD_TIMESTAMP)
        for partition in self.logs.partitions():
            self.logs.produce(partition)
        if w.chance(0.7):
            subscribe_and_leave(w, self.group_id, self.logs.admin.own_topics)
        else:
            self.reset_offsets()

    def reset_offsets(self):
        """The broker forgets the loaded partitions when the last connection closes."""
        for consumer in self.consumers:
            if consumer.connection_had_session:
                self.disconnect(consumer)
        offsets = {p: self.world.random.randint(0, self.logs.ends[p]) for p in self.logs.partitions()}
        set_start_offsets(self.world, self.group_id, offsets)

    def reconfigure(self):
        w = self.world
        choices = [{"share.delivery.count.limit": w.pick(2, 4)}, {"share.renew.acknowledge.enable": w.chance(0.3)}]
        if self.has_few_locks:
            choices.append({"share.partition.max.record.locks": w.pick(100, 130)})
        Admin(w).configure_group(self.group_id, w.pick(*choices))

    def act(self):
        w = self.world
        consumer = w.pick(*self.consumers)
        if unloaded := [partition for partition in self.logs.partitions() if partition not in self.loaded]:
            limits = self.limits(1)
            if limits["max_records"] > 0 and limits["max_bytes"] > 0:  # Other fetches do not load the partition.
                self.loaded.add(unloaded[0])
            return consumer.open(unloaded[:1], **limits, **UNTIL_LOADED)
        if consumer.epoch == OPEN:
            return w.weighted({self.open: 9, self.break_session: 1})(consumer)
        actions = {
            self.fetch: 12,
            self.acknowledge: 20 if consumer.held else 0,
            self.renew: 2 if consumer.held else 0,
            self.acknowledge_wrongly: 4,
            self.break_session: 2,
            self.open: 1,
            self.close: 1.2,
            self.disconnect: 1,
        }
        return w.weighted(actions)(consumer)

    def limits(self, partition_count):
        """Kafka divides a limit among several partitions in an order that depends on topic ids and on chance."""
        w = self.world
        sizes = (1, 10, 25, 60, 500) if self.has_few_locks else (1, 2, 4, 7, 500)
        fields = {"batch_size": w.pick(*sizes), "share_acquire_mode": w.pick(BATCH_OPTIMIZED, RECORD_LIMIT)}
        if partition_count <= 1:
            fields["max_records"] = w.rarely(w.pick(*sizes), 0, probability=0.03)
            fields["max_bytes"] = w.rarely(2**31 - 1, 0, 1, 1, 200, 200, probability=0.2)
        return fields

    def open(self, consumer):
        w = self.world
        partitions = w.rarely([self.logs.pick_partition()], self.logs.partitions(), [], probability=0.3)
        if w.chance(0.1):
            partitions.append(self.missing_partition())
        consumer.open(partitions, **self.limits(len(partitions)))

    def missing_partition(self):
        topic = self.logs.admin.own_topics[0]
        return self.world.pick(("absent", 0), (topic, 99), (topic, -1))

    def fetch(self, consumer, acknowledgements=None):
        w = self.world
        added = [self.logs.pick_partition()] if w.chance(0.15) or not consumer.partitions else []
        forgotten = w.some(sorted(consumer.partitions), 2) if len(consumer.partitions) > 1 and w.chance(0.25) else []
        count = len({*consumer.partitions, *added, *(acknowledgements or {})} - set(forgotten))
        fields = self.limits(count)
        # Kafka stores the acknowledgements while it fetches, so the fetch must not depend on their effect.
        if acknowledgements and (self.has_few_locks or has_type(acknowledgements, RELEASE)):
            fields["max_records"] = 0
        consumer.fetch(added, acknowledgements, forgotten, **fields)

    def valid_batches(self, offsets, types):
        w = self.world
        batches = []
        for first, last in sorted(w.some(runs(offsets), 2)):
            if w.chance(0.45):
                first = w.pick(first, w.random.randint(first, last))
                last = w.pick(last, w.random.randint(first, last))
            if last > first and w.chance(0.2):
                middle = w.random.randint(first, last - 1)
                batches.append(batch(first, middle, w.weighted(types)))
                first = middle + 1
            count = last - first + 1 if w.chance(0.3) else 1
            batches.append(batch(first, last, *(w.weighted(types) for _ in range(count))))
        return batches

    def valid_acknowledgements(self, consumer, types):
        partitions = self.world.some(sorted(consumer.held), 2) if consumer.held else []
        return {partition: self.valid_batches(consumer.held[partition], types) for partition in partitions}

    def send_acknowledgements(self, consumer, acknowledgements):
        if self.world.chance(0.6):
            consumer.acknowledge(acknowledgements)
        else:
            self.fetch(consumer, acknowledgements)

    def acknowledge(self, consumer):
        self.send_acknowledgements(consumer, self.valid_acknowledgements(consumer, self.types))

    def renew(self, consumer):
        w = self.world
        acknowledgements = self.valid_acknowledgements(consumer, {RENEW: 4, ACCEPT: 1, RELEASE: 1})
        fields = {"version": w.rarely(2, 1, probability=0.1), "is_renew_ack": w.chance(0.9)}
        if w.chance(0.5):
            consumer.acknowledge(acknowledgements, **fields)
        else:
            limits = w.rarely({}, {"max_bytes": 5}, {"min_bytes": 1, "max_wait_ms": 1}, probability=0.2)
            consumer.fetch(acknowledgements=acknowledgements, **fields, **NO_FETCH | limits)

    def acknowledge_wrongly(self, consumer):
        w = self.world
        partition = self.logs.pick_partition()
        end = self.logs.ends[partition]
        anywhere = sorted(w.random.randint(0, end) for _ in range(2))
        holder = w.pick(consumer, *self.consumers)
        first, last = w.pick(*runs(holder.held.get(partition, [])) or [anywhere])
        kind = w.weighted(self.types)
        not_acquired = [
            [batch(*anywhere, kind)],
            [batch(first, last, kind)],
            [batch(max(first - 1, 0), last, kind)],
            [batch(first, last + 1, kind)],
            [batch(w.pick(-1, -5), last, kind)],
            [batch(first, last, kind), batch(end + 5, end + 6, kind)],
            [batch(w.pick(0, first, end + 9), 2**63 - 1, kind)],
        ]
        malformed = [
            [batch(last + 1, first, kind)],
            [batch(first, last, kind), batch(last, last, kind)],
            [batch(first, last + 1, kind), batch(first, last, kind)],
            [batch(first, last)],
            [batch(first, last, *[kind] * (last - first + 2))],
            [batch(first, last, w.pick(-1, 5, RENEW))],
            [],
        ]
        target = w.rarely(partition, self.missing_partition(), probability=0.1)
        if w.chance(0.5):
            others = self.valid_acknowledgements(consumer, self.types) if w.chance(0.4) else {}
            self.send_acknowledgements(consumer, {**others, target: w.pick(*malformed)})
        elif w.chance(0.6):
            consumer.acknowledge({target: w.pick(*not_acquired)})
        else:
            # These ranges can make Kafka abandon the request, so it does nothing else.
            consumer.fetch(acknowledgements={target: w.pick(*not_acquired)}, **NO_FETCH)

    def break_session(self, consumer):
        w = self.world
        epoch = max(consumer.epoch, 1)
        fields = w.pick(
            {"share_session_epoch": w.pick(max(epoch - 1, 1), epoch + 1, -2, 2**31 - 1)},
            {"share_session_epoch": w.pick(max(epoch - 1, 1), epoch + 1)},
            {"share_session_epoch": w.pick(OPEN, CLOSE) if consumer.epoch == OPEN else OPEN},
            {"share_session_epoch": w.pick(epoch, CLOSE), "member_id": w.pick("stranger", "", None, "m" * 37)},
            {"share_session_epoch": w.pick(epoch, CLOSE), "group_id": w.pick("absent", "", None)},
        )
        acknowledgements = {self.logs.pick_partition(): [batch(0, 0, ACCEPT)]}
        if w.chance(0.5):
            consumer.acknowledge(acknowledgements, **fields)
        else:
            consumer.fetch(acknowledgements=acknowledgements, **NO_FETCH, **fields)

    def close(self, consumer):
        w = self.world
        acknowledgements = self.valid_acknowledgements(consumer, self.types) if w.chance(0.5) else {}
        send = w.pick(consumer.acknowledge, consumer.fetch)
        send(acknowledgements=acknowledgements, share_session_epoch=CLOSE)

    def disconnect(self, consumer):
        consumer.disconnect()
        if all(other.epoch == OPEN for other in self.consumers):
            self.loaded.clear()
