"""Topologies of Kafka Streams applications, as StreamsGroupHeartbeat carries them, and their internal topics."""

import itertools

from sequences import records
from sequences.session import MISSING_INTERNAL_TOPICS

TOPIC_RESOURCE = 2
COMPACTED = {"cleanup.policy": "compact"}


def internal_topic(name, partitions=0, replication_factor=0, configs=None):
    entries = [{"key": key, "value": value} for key, value in (configs or {}).items()]
    return {"name": name, "partitions": partitions, "replication_factor": replication_factor, "topic_configs": entries}


def subtopology(subtopology_id, sources=(), changelogs=(), sinks=(), repartitioned=(), copartitioned=None):
    """`copartitioned` is a pair: indexes into `sources`, and indexes into `repartitioned`."""
    groups = (
        [{"source_topics": copartitioned[0], "repartition_source_topics": copartitioned[1]}] if copartitioned else []
    )
    return {
        "subtopology_id": subtopology_id,
        "source_topics": list(sources),
        "state_changelog_topics": list(changelogs),
        "repartition_sink_topics": list(sinks),
        "repartition_source_topics": list(repartitioned),
        "copartition_groups": groups,
    }


class Topologies:
    def __init__(self, world, sources, admin):
        """Internal topics have random ids, so there are none unless `admin` has made the sequence expect such ids."""
        self.world = world
        self.sources = sources
        self.has_internal_topics = bool(admin.own_topics)
        self.numbers = itertools.count()
        self.names = []  # of the internal topics
        self.are_reported_missing = False
        world.listeners.append(self.follow_status)

    def follow_status(self, step, response):
        if step["api"] == "StreamsGroupHeartbeat" and response["error_code"] == 0 and response["member_epoch"] >= 0:
            codes = [status["status_code"] for status in response["status"] or []]
            self.are_reported_missing = MISSING_INTERNAL_TOPICS in codes

    def new_name(self, suffix):
        self.names.append(f"{self.world.name}-{next(self.numbers)}-{suffix}")
        return self.names[-1]

    def changelog(self):
        w = self.world
        configs = w.pick(None, COMPACTED, {**COMPACTED, "segment.ms": "600000"})
        return internal_topic(self.new_name("changelog"), 0, w.pick(0, 1, -1), configs)

    def changelogs(self):
        return [self.changelog() for _ in range(self.world.pick(0, 1, 1, 1, 2) if self.has_internal_topics else 0)]

    def repartition(self, partitions=None):
        partitions = self.world.pick(0, 0, 2, 4) if partitions is None else partitions
        return internal_topic(self.new_name("repartition"), partitions)

    def valid(self):
        w = self.world
        first, second = w.random.sample(self.sources, 2)

        def single():
            return [subtopology("0", w.some(self.sources, 2), self.changelogs())]

        def independent():
            return [subtopology("0", [first], self.changelogs()), subtopology("1", [second], self.changelogs())]

        def chain():
            topics = [self.repartition() for _ in range(w.pick(1, 1, 2))]
            sinks = [[topic["name"]] for topic in topics] + [[]]
            later = [subtopology(str(i), [], self.changelogs(), sinks[i], [t]) for i, t in enumerate(topics, 1)]
            return [subtopology("0", [first], sinks=sinks[0]), *later]

        def join():
            topic = self.repartition(0)
            joining = subtopology("1", [second], self.changelogs(), repartitioned=[topic], copartitioned=([0], [0]))
            return [subtopology("0", [first], sinks=[topic["name"]]), joining]

        shapes = [single, independent, *([chain, chain, join] if self.has_internal_topics else [])]
        return {"epoch": w.pick(0, 0, 3), "subtopologies": w.pick(*shapes)()}

    def unusual(self):
        """A topology that is invalid, that cannot be configured, or that no application would build."""
        w = self.world
        a, b, c = self.sources
        one, two = self.repartition(0), self.repartition(0)
        sized, other_size = self.repartition(2), self.repartition(5)

        def writing(*topics):
            return subtopology("0", [a], sinks=[topic["name"] for topic in topics])

        def reading(*topics, **fields):
            return subtopology("1", repartitioned=topics, **fields)

        shared = self.changelog()
        subtopologies = w.pick(
            [],
            [subtopology("0")],
            [subtopology("0", changelogs=[shared])],
            [subtopology("", [a, a])],
            [subtopology("0", [a]), subtopology("0", [b])],
            [subtopology("0", [a], [shared]), subtopology("1", [b], [shared])],
            [subtopology("0", [a, "absent"], [shared])],
            [subtopology("0", [f"absent-{i}" for i in range(w.pick(2, 3, 4, 6))])],
            [subtopology("0", [a], [self.changelog() for _ in range(w.pick(3, 4, 5))])],
            [subtopology("0", w.some([records.OFFSETS_TOPIC, records.SHARE_STATE_TOPIC, "not valid"]))],
            [subtopology("0", [a], sinks=w.some(["", "..", "x" * 250, "é"]))],
            [{**subtopology("0", [a]), "source_topic_regex": ["fixed-.*"]}],
            [subtopology("0", [a], [internal_topic(shared["name"], w.pick(6, -1))])],
            [subtopology("0", [a], [internal_topic(w.pick(a, b))])],
            [subtopology("0", [a, b], copartitioned=([0, 1], []))],
            [subtopology("0", [a, b], copartitioned=w.pick(([], []), ([0], []), ([0, 0], [])))],
            [subtopology("0", [a], copartitioned=w.pick(([1], []), ([-1], []), ([0], [0])))],
            [writing(one)],
            [reading(one)],
            [reading(sized)],
            [reading(one, sinks=[one["name"]])],
            [writing(one), reading(one, two, sinks=[two["name"]])],
            [subtopology("0", sinks=[one["name"]], repartitioned=[two]), reading(one, sinks=[two["name"]])],
            [writing(one), subtopology("2", [b], sinks=[one["name"]]), reading(one, changelogs=[shared])],
            [writing(one, two), reading(one, two, copartitioned=([], [0, 1]))],
            [writing(one, sized), reading(one, sized, copartitioned=([], [0, 1]))],
            [writing(sized, other_size), reading(sized, other_size, copartitioned=([], [0, 1]))],
            [writing(sized), reading(sized, sources=[b], copartitioned=([0], [0]))],
            [subtopology("0", [a], sinks=[c]), reading(internal_topic(c, w.pick(0, 1)))],
        )
        return {"epoch": w.rarely(0, -1, 2**31 - 1, probability=0.1), "subtopologies": subtopologies}

    def describe(self, topology):
        """Shows how the broker has created the internal topics."""
        w = self.world
        lists = "state_changelog_topics", "repartition_source_topics"
        names = {topic["name"] for sub in topology["subtopologies"] for name in lists for topic in sub[name]}
        if names := sorted(names & set(self.names)):
            w.send("Metadata", 1, topics=[{"name": name} for name in names])
            keys = ["cleanup.policy", "segment.ms"]
            resources = [
                {"resource_type": TOPIC_RESOURCE, "resource_name": n, "configuration_keys": keys} for n in names
            ]
            w.send("DescribeConfigs", 1, resources=resources)

    def delete_topic(self):
        """Kafka does not create a topic again that was deleted before any heartbeat had seen it."""
        if self.names and not self.are_reported_missing:
            self.world.send("DeleteTopics", 5, topic_names=[self.world.pick(*self.names)], timeout_ms=30_000)
