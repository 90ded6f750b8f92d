"""Requests that change the cluster's metadata: topics, feature levels and group configs."""

GROUP_RESOURCE = 32
UPGRADE, SAFE_DOWNGRADE = 1, 2


class Admin:
    def __init__(self, world, topic_count=0, max_partitions=3):
        """The sequence gets `topic_count` topics of its own. They exist before the first action."""
        self.world = world
        self.max_partitions = max_partitions
        self.own_topics = [f"{world.name}-topic{i}" for i in range(topic_count)]
        if self.own_topics:
            world.setup.append(lambda: self.create_topics(self.own_topics))

    def create_topics(self, names=None):
        w = self.world
        names = names or [w.pick(*self.own_topics)]
        counts = [min(w.pick(1, 2, 2, 3), self.max_partitions) for _ in names]
        topics = [
            {"name": name, "num_partitions": count, "replication_factor": 1}
            for name, count in zip(names, counts, strict=True)
        ]
        for topic in topics:
            created = w.send("CreateTopics", 7, topics=[topic], timeout_ms=30_000)["topics"][0]
            if created["error_code"] == 0:
                w.topics[topic["name"]] = topic["num_partitions"]
                w.topic_ids[topic["name"]] = created["topic_id"]

    def add_partitions(self):
        w = self.world
        name = w.pick(*self.own_topics)
        count = w.topics[name] + w.pick(1, 2)
        response = w.send(
            "CreatePartitions", 3, topics=[{"name": name, "count": count, "assignments": None}], timeout_ms=30_000
        )
        if response["results"][0]["error_code"] == 0:
            w.topics[name] = count

    def delete_topic(self):
        """Later requests keep using the topic's name and id."""
        self.world.send("DeleteTopics", 5, topic_names=[self.world.pick(*self.own_topics)], timeout_ms=30_000)

    def set_transaction_version(self, level):
        # A safe downgrade to the present level is accepted, so the response does not depend on earlier sequences.
        update = {"feature": "transaction.version", "max_version_level": level}
        update["upgrade_type"] = UPGRADE if level == 2 else SAFE_DOWNGRADE
        self.world.send("UpdateFeatures", 2, feature_updates=[update])

    def configure_group(self, group_id, configs):
        entries = [{"name": name, "value": str(value)} for name, value in configs.items()]
        resource = {"resource_type": GROUP_RESOURCE, "resource_name": group_id, "configs": entries}
        self.world.send("IncrementalAlterConfigs", resources=[resource])

    def change_heartbeat_interval(self):
        w = self.world
        interval_ms = w.rarely(w.pick(1000, 7000), 1, 99_000, probability=0.3)
        self.configure_group(w.groups[0], {"consumer.heartbeat.interval.ms": interval_ms})
