#!/usr/bin/env python3
"""Measures the cost of 10,000 ACLs for a small produce. `./dev bench broker clients` measures TLS.

security_load.cc describes the load. CPU time is that of the whole broker process.
"""

import argparse
import contextlib
import os
import statistics
import subprocess
import sys
import tempfile

from broker.cpu import process_cpu
from broker.stats import Spread
from run import BUILD, PROGRAMS, ROOT
from warm_memory import warm_memory

sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))
import harness
import wire

PARTITIONS = 4
ACLS = 10_000
SMALL_REQUESTS = 40_000
QUIET = {"cordwood.inspector.listener": ""}
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}


def cost_of(broker: harness.Process, *arguments: object) -> float:
    before = process_cpu(broker.process.pid)
    subprocess.run([os.path.join(PROGRAMS, "security_load"), *map(str, arguments)], check=True)
    return (process_cpu(broker.process.pid) - before).total


def create_acls(broker: harness.Process, topic: str) -> None:
    """A third each: other users of the topic, other topics, and prefixes. One more lets the load write."""
    topic_type, literal, prefixed, write, allow = 2, 3, 4, 4, 3
    acls = [(topic, literal, "User:ANONYMOUS")]
    for n in range(ACLS // 3):
        acls += [(topic, literal, f"User:u{n}"), (f"load-x{n}", literal, "User:*"), (f"load-p{n}", prefixed, "User:*")]
    may_write = {"resource_type": topic_type, "host": "*", "operation": write, "permission_type": allow}
    creations = [
        {"resource_name": name, "resource_pattern_type": pattern, "principal": user, **may_write}
        for name, pattern, user in acls
    ]
    with wire.Connection(broker.port) as connection:
        errors = wire.error_codes(connection.call("CreateAcls", 1, creations=creations))
    harness.check_equal(errors, set(), "the error codes of CreateAcls")


def compare_small_produces(folder: str, args: argparse.Namespace) -> None:
    """The differences are small, so the brokers take many short turns, and neighbouring turns are compared."""
    program = harness.binary()
    variants = {"security off": (program, {}), f"{ACLS:,} ACLs": (program, AUTHORIZER), "off again": (program, {})}
    variants |= {path: (os.path.abspath(path), {}) for path in args.baseline}
    with contextlib.ExitStack() as stack, warm_memory(4):
        brokers = {}
        for index, (name, (path, settings)) in enumerate(variants.items()):
            os.environ["CORDWOOD_BINARY"] = path
            broker = harness.Cordwood(folder, [f"{folder}/small-{index}"], {**QUIET, **settings}, name=f"small-{index}")
            brokers[name] = stack.enter_context(broker).start()
            with wire.Connection(broker.port) as connection:
                wire.create_topic(connection, "load", PARTITIONS)
            if settings:
                create_acls(broker, "load")
        costs: dict[str, list[float]] = {name: [] for name in brokers}
        for turn in range(args.turns):
            for name in list(brokers)[:: 1 if turn % 2 else -1]:
                seconds = cost_of(brokers[name], brokers[name].port, "load", SMALL_REQUESTS)
                costs[name].append(seconds * 1e6 / SMALL_REQUESTS)
    print(f"{'':44}{'CPU us per produce':28}median ratio to the first row")
    for name, own in costs.items():
        ratio = statistics.median(a / b for a, b in zip(own, costs["security off"], strict=True))
        print(f"{name:44}{Spread.of(own)!s:28}{ratio:.3f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--turns", type=int, default=40, help="of small produces")
    parser.add_argument("--baseline", action="append", default=[], help="another build, for the small produces")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(dir=BUILD) as folder:
        compare_small_produces(folder, args)


if __name__ == "__main__":
    main()
