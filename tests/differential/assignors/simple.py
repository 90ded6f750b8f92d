#!/usr/bin/env python3
"""Compares our "simple" assignor for share groups with Apache Kafka's, on generated groups.

The argument is the program server_side_driver, and the jars are in $CORDWOOD_KAFKA_LIBS. server_side.py describes the
lines that both sides read. Each group goes through several rounds, in which members and partitions come and go. A round
starts from our result of the round before.

Our result must always be valid. It must equal Kafka's, except in the cases that
src/broker/groups/share/simple_assignor.h lists.
"""

import collections
import math
import os
import random
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path

from server_side import random_topic_id

SEED = int(os.environ.get("CORDWOOD_SEED", "1"))
GROUPS = int(os.environ.get("CORDWOOD_GROUPS", "500"))
ROUNDS = 5

Partition = tuple[int, int]  # the index of the topic, and of the partition
Targets = dict[str, set[Partition]]


@dataclass
class Group:
    is_homogeneous: bool
    topic_ids: list[str]
    partition_counts: list[int]
    subscriptions: dict[str, list[int]] = field(default_factory=dict)
    targets: Targets = field(default_factory=dict)

    def change(self, rng: random.Random) -> None:
        topics = range(len(self.topic_ids))
        self.subscriptions = {member: old for member, old in self.subscriptions.items() if rng.random() < 0.8}
        for _ in range(rng.randint(0 if self.subscriptions else 1, rng.choice([1, 3, 12]))):
            self.subscriptions["m" + random_topic_id(rng)[:8]] = []
        for member, old in self.subscriptions.items():
            if self.is_homogeneous:
                self.subscriptions[member] = list(topics)
            elif not old or rng.random() < 0.1:
                self.subscriptions[member] = rng.sample(topics, rng.randint(1, len(topics)))
        self.partition_counts[rng.choice(topics)] += rng.choice([0, 0, 1, 5])

    def lines(self) -> str:
        lines = [f"topic {topic} {count}" for topic, count in zip(self.topic_ids, self.partition_counts, strict=True)]
        for member, topics in self.subscriptions.items():
            held = collections.defaultdict(list)
            for topic, partition in sorted(self.targets.get(member, ())):
                held[self.topic_ids[topic]].append(str(partition))
            target = ";".join(f"{topic}:{','.join(partitions)}" for topic, partitions in held.items())
            lines.append(f"member {member} - {','.join(map(str, topics))} {target or '-'}")
        return "\n".join([*lines, f"assign simple {'homogeneous' if self.is_homogeneous else 'heterogeneous'}\n"])

    def parse(self, line: str) -> Targets:
        """Leaves out topics that a member does not subscribe to. Kafka keeps some, but never sends them."""
        targets: Targets = {}
        member = ""
        for word in line.replace("=", "= ").split():
            if word.endswith("="):
                member = word[:-1]
                targets[member] = set()
            else:
                topic, partition = map(int, word.split(":"))
                if topic in self.subscriptions[member]:
                    targets[member].add((topic, partition))
        return targets

    def pools(self) -> list[tuple[list[Partition], list[str]]]:
        """The partitions that are balanced together, with their subscribers."""
        topics = range(len(self.topic_ids))
        pools = [
            (
                [(topic, partition) for topic in pool for partition in range(self.partition_counts[topic])],
                [member for member, subscribed in self.subscriptions.items() if pool[0] in subscribed],
            )
            for pool in ([list(topics)] if self.is_homogeneous else [[topic] for topic in topics])
        ]
        return [(partitions, members) for partitions, members in pools if members]


def random_group(rng: random.Random) -> Group:
    count = rng.choice([1, 1, 2, 4])
    partition_counts = [rng.randint(1, rng.choice([3, 12, 40])) for _ in range(count)]
    return Group(rng.random() < 0.5, [random_topic_id(rng) for _ in range(count)], partition_counts)


def places(partitions: list[Partition], members: list[str]) -> int:
    return math.ceil(len(members) / len(partitions)) * len(partitions)


def is_valid(group: Group, targets: Targets) -> bool:
    for partitions, members in group.pools():
        shares = [targets[member] & set(partitions) for member in members]
        if set().union(*shares) != set(partitions):
            return False
        if not all(1 <= len(share) <= math.ceil(places(partitions, members) / len(members)) for share in shares):
            return False
    return True


def classify(group: Group, kafka: Targets, ours: Targets) -> str:
    if not is_valid(group, ours):
        return "INVALID"
    if kafka == ours:
        return "equal"
    for partitions, members in group.pools():
        total = places(partitions, members)
        per_member = total / len(members)
        if any(math.ceil(per_member * n) != -(-total * n // len(members)) for n in range(len(members) + 1)):
            return "Kafka rounds a quota wrongly"
        if sum(len(kafka[member] & set(partitions)) for member in members) < total:
            return "Kafka leaves a place vacant"
    has_same_counts = all(len(kafka[member]) == len(ours[member]) for member in ours)
    if group.is_homogeneous and len(group.topic_ids) > 1 and has_same_counts:
        return "partitions of several topics share a hash bucket"
    return "DIFFERENT"


def run(command: list[str], text: str) -> list[str]:
    return subprocess.run(command, input=text, stdout=subprocess.PIPE, text=True, check=True).stdout.splitlines()


def main() -> None:
    jars = os.environ.get("CORDWOOD_KAFKA_LIBS")
    if not jars:
        sys.exit("CORDWOOD_KAFKA_LIBS is not set: run this through ./dev")
    java = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", os.path.join(jars, "*")]
    rng = random.Random(SEED)
    groups = [random_group(rng) for _ in range(GROUPS)]
    outcomes: collections.Counter[str] = collections.Counter()
    failures = []
    for _ in range(ROUNDS):
        for group in groups:
            group.change(rng)
        text = "".join(group.lines() for group in groups)
        kafka_lines = run([*java, str(Path(__file__).with_name("ServerSide.java"))], text)
        for group, expected, actual in zip(groups, kafka_lines, run([sys.argv[1]], text), strict=True):
            outcome = classify(group, group.parse(expected), group.parse(actual))
            outcomes[outcome] += 1
            if outcome.isupper():
                failures.append(f"{outcome}\n{group.lines()}  Kafka:    {expected}\n  Cordwood: {actual}")
            group.targets = group.parse(actual)
    for failure in sorted(failures, key=len)[:4]:
        print(failure)
    print(f"{GROUPS * ROUNDS} assignments, seed {SEED}: {dict(outcomes)}")
    sys.exit(1 if failures else 0)


if __name__ == "__main__":
    main()
