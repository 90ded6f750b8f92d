#!/usr/bin/env python3
"""Compares our server-side assignors with Apache Kafka's, and our patterns with RE2/J, on generated inputs.

The results must be identical. The argument is the program server_side_driver, and the jars are in
$CORDWOOD_KAFKA_LIBS. Both sides read these lines, where "-" is an empty list or no instance id:

  topic ID PARTITIONS
  member ID INSTANCE TOPIC_INDEX,... TOPIC_ID:PARTITION,...;...   the subscription and the present target
  assign ASSIGNOR SUBSCRIPTION_TYPE                               prints the assignment and starts a new group
  regex EXPRESSION NAME ...                                       prints the indexes of the matches, or the error
"""

import base64
import os
import random
import subprocess
import sys
from pathlib import Path

SEED = int(os.environ.get("CORDWOOD_SEED", "1"))
GROUPS = int(os.environ.get("CORDWOOD_GROUPS", "1500"))

# Pieces of expressions, separated by spaces.
VALID_ATOMS = (
    r"a b A - _ 1 . \. é \é \d \W \s \pL \p{Lu} \P{^Greek} [ab] [^a] [a-z] []a] [a-] [[:alpha:]_] [^\d.] \x61 \x{62}"
    r" \141 \Qa.\E ^ $ \b \B \A \z (a|b) (ab) (|a) (?i:a) (?i) (?-i) (?sU) (?:a*) (?P<n>b)"
)
OPERATORS = "* + ? *? | {2} {0} {1} {1,} {2,} {0,1} {0,2} {1,3}?"
FRAGMENTS = (
    r"( ) ( ) [ ] [^ { } {1 {2,1} {01} {1001} {,2} , : [: :] [:^word:] \ \p \p{ \P{Foo} \x \x{ \x{110000} \8 \1 \0"
    r" \Q \E \C \Z (? (?< (?P< (?P (?= (?i (?i- (?- > z-a"
)


def random_topic_id(rng):
    return base64.urlsafe_b64encode(rng.randbytes(16)).decode().rstrip("=")


def random_targets(rng, topics, subscriptions):
    """Returns each member's target. Some members are new, some have far too much, some hold unsubscribed topics."""
    targets = [{} for _ in subscriptions]
    holders = rng.sample(range(len(subscriptions)), rng.randint(0, len(subscriptions)))
    share = rng.choice([0.5, 0.9, 1.0])
    deleted = (random_topic_id(rng), rng.choice([0, 0, 3]))
    for index, (topic, count) in enumerate([*topics, deleted]):
        takers = [member for member in holders if index in subscriptions[member] or rng.random() < 0.1]
        for partition in range(count):
            if takers and rng.random() < share:
                targets[rng.choice(takers)].setdefault(topic, []).append(partition)
    return targets


def random_group(rng):
    scale = rng.choice([3, 8, 8, 30])
    topics = [(random_topic_id(rng), rng.randint(1, rng.choice([2, 10, 60]))) for _ in range(rng.randint(1, scale))]
    indexes = range(len(topics))
    is_homogeneous = rng.random() < 0.4
    subscriptions = [
        indexes if is_homogeneous else rng.sample(indexes, rng.randint(0, rng.choice([1, len(topics)])))
        for _ in range(rng.randint(1, scale))
    ]
    lines = [f"topic {topic} {count}" for topic, count in topics]
    for number, target in enumerate(random_targets(rng, topics, subscriptions)):
        member = rng.choice(["m", "m", "\ue000", "\U0001f600"]) + random_topic_id(rng)[:8]
        instance = f"i{rng.randint(0, 99)}-{number}" if rng.random() < 0.2 else "-"
        subscription = ",".join(map(str, subscriptions[number]))
        # Cordwood keeps and stores a target in this order. It decides the order within a bucket of Kafka's hash tables.
        by_id = sorted(target, key=lambda topic: base64.urlsafe_b64decode(topic + "=="))
        held = ";".join(f"{topic}:{','.join(map(str, target[topic]))}" for topic in by_id)
        lines.append(f"member {member} {instance} {subscription or '-'} {held or '-'}")
    assignor = rng.choice(["uniform", "uniform", "uniform", "range"])
    return "\n".join([*lines, f"assign {assignor} {'homogeneous' if is_homogeneous else 'heterogeneous'}"])


def random_regex(rng):
    tokens = f"{VALID_ATOMS} {OPERATORS} {FRAGMENTS if rng.random() < 0.5 else ''}".split()
    regex = "".join(rng.choices(tokens, k=rng.randint(1, 4)))
    if rng.random() < 0.3:
        regex = f"({regex}){rng.choice(OPERATORS.split())}{rng.choice(tokens)}"
    names = ["".join(rng.choices("aaabbA-1.é", k=rng.randint(0, 4))) for _ in range(25)]
    return " ".join(["regex", regex, *names])


def main():
    jars = os.environ.get("CORDWOOD_KAFKA_LIBS")
    if not jars:
        sys.exit("CORDWOOD_KAFKA_LIBS is not set: run this through ./dev")
    rng = random.Random(SEED)
    cases = [random_group(rng) for _ in range(GROUPS)] + [random_regex(rng) for _ in range(GROUPS * 5)]
    text = "".join(case + "\n" for case in cases)
    java = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", os.path.join(jars, "*")]
    kafka, ours = (
        subprocess.run(command, input=text, stdout=subprocess.PIPE, encoding="utf-8", check=True).stdout.splitlines()
        for command in ([*java, Path(__file__).with_name("ServerSide.java")], [sys.argv[1]])
    )
    differences = [(case, a, b) for case, a, b in zip(cases, kafka, ours, strict=True) if a != b]
    for case, expected, actual in sorted(differences, key=lambda difference: len(difference[0]))[:8]:
        print(f"{case}\n  Kafka:    {expected}\n  Cordwood: {actual}")
    print(f"{GROUPS} groups and {len(cases) - GROUPS} expressions, seed {SEED}: {len(differences)} differ")
    sys.exit(1 if differences else 0)


if __name__ == "__main__":
    main()
