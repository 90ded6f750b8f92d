"""Plays the group coordinator and the partition leader towards the share coordinator."""

AVAILABLE, ACKNOWLEDGED, ARCHIVED = 0, 2, 4


class Epochs:
    """What the client believes about one share partition."""

    def __init__(self):
        self.state = 0
        self.leader = 0
        self.start_offset = 0


class ShareStateClient:
    def __init__(self, world, group_id):
        self.world = world
        self.group_id = group_id
        self.partitions = {key: Epochs() for key in [("fixed-a", 0), ("fixed-a", 5), ("fixed-b", 1)]}
        world.setup.append(self.initialize)

    def actions(self):
        return {self.write: 20, self.read: 8, self.read_summary: 4, self.initialize: 4, self.delete: 1}

    def send(self, api, fields_of):
        """Sends a request for some partitions. `fields_of` takes their Epochs and returns the other fields."""
        w = self.world
        keys = w.rarely([("fixed-a", 0)], w.some(self.partitions), probability=0.5)
        if w.chance(0.12):
            keys.append(w.pick(("absent", 0), ("fixed-a", 99), ("fixed-a", -1), ("fixed-c", 0), ("none", 0)))
        by_topic = {}
        for topic, index in keys:
            fields = fields_of(self.partitions.get((topic, index), Epochs()))
            by_topic.setdefault(topic, []).append({"partition": index, **fields})
        topics = [
            {"topic_id": "<topic none>" if topic == "none" else w.topic_id(topic), "partitions": partitions}
            for topic, partitions in by_topic.items()
        ]
        topics = w.rarely(topics, [], [*topics, {"topic_id": w.topic_id("fixed-c"), "partitions": []}])
        w.send(api, group_id=w.rarely(self.group_id, "", probability=0.03), topics=topics)

    def near(self, epoch):
        return self.world.rarely(epoch, epoch - 1, epoch + 1, -1, -2, probability=0.12)

    def initialize(self):
        w = self.world

        def fields(epochs):
            epochs.state += w.pick(0, 1, 1, 2)
            epochs.start_offset = w.pick(0, 0, 10)
            return {"state_epoch": self.near(epochs.state), "start_offset": w.rarely(epochs.start_offset, -1, -1, -2)}

        self.send("InitializeShareGroupState", fields)

    def leader_epoch(self, epochs):
        epochs.leader += self.world.chance(0.2)
        return {"leader_epoch": self.near(epochs.leader)}

    def read(self):
        self.send("ReadShareGroupState", self.leader_epoch)

    def read_summary(self):
        self.send("ReadShareGroupStateSummary", lambda epochs: {"leader_epoch": self.near(epochs.leader)})

    def batch(self, start_offset):
        """The batches of one request may overlap, be out of order, and lie below the start offset."""
        w = self.world
        first = max(start_offset + w.random.randint(-4, 25), 0)
        return {
            "first_offset": first,
            "last_offset": first + w.pick(0, 0, 1, 4, 9, 20),
            "delivery_state": w.pick(AVAILABLE, AVAILABLE, ACKNOWLEDGED, ARCHIVED),
            "delivery_count": w.pick(1, 1, 2, 3),
        }

    def write(self):
        w = self.world

        def fields(epochs):
            epochs.start_offset += w.pick(0, 0, 0, 1, 6)
            return {
                "state_epoch": self.near(epochs.state),
                "leader_epoch": self.near(epochs.leader),
                "start_offset": w.rarely(epochs.start_offset, -1, max(epochs.start_offset - 3, 0), probability=0.2),
                "delivery_complete_count": w.pick(-1, 0, 3, 8),
                "state_batches": [self.batch(epochs.start_offset) for _ in range(w.pick(0, 1, 1, 2, 4))],
            }

        self.send("WriteShareGroupState", fields)

    def delete(self):
        self.send("DeleteShareGroupState", lambda _: {})
