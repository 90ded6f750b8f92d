#!/usr/bin/env python3
"""Measures the cost of security: TLS on Cordwood and on Apache Kafka in turns, and 10,000 ACLs on Cordwood.

Kafka runs with the JVM options of its start scripts, and is warmed with the same loads first. security_load.cc
describes the loads. CPU time is that of the whole broker process.
"""

import argparse
import contextlib
import ctypes
import itertools
import os
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from run import BUILD, JVM, PROGRAMS, ROOT
from warm_memory import warm_memory

sys.path.insert(0, os.path.join(ROOT, "tests/e2e"))
sys.path.insert(0, os.path.join(ROOT, "tests/scenarios"))
import harness
import security_keys
import wire

PARTITIONS = 4
DELETE_TOPICS = 20
CREATE_ACLS = 30
ACLS = 10_000
SMALL_REQUESTS = 40_000
QUIET = {"cordwood.inspector.listener": ""}
# Deleted topics give their memory back at once.
DELETE_AT_ONCE = {"log.segment.delete.delay.ms": "100", "log.initial.task.delay.ms": "0"}
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
topic_numbers = itertools.count()


def cpu_seconds(broker: harness.Process) -> float:
    """Unlike /proc/PID/stat, the process's CPU clock is exact."""
    clock = ctypes.c_int()
    if error := ctypes.CDLL(None).clock_getcpuclockid(broker.process.pid, ctypes.byref(clock)):
        raise OSError(error, os.strerror(error))
    return time.clock_gettime(clock.value)


def cost_of(broker: harness.Process, *arguments: object) -> float:
    before = cpu_seconds(broker)
    subprocess.run([os.path.join(PROGRAMS, "security_load"), *map(str, arguments)], check=True)
    return cpu_seconds(broker) - before


@contextlib.contextmanager
def new_topic(broker: harness.Process) -> Iterator[str]:
    name = f"load-{next(topic_numbers)}"
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, name, PARTITIONS)
        time.sleep(0.5)  # Kafka opens the logs after it has responded.
        yield name
        connection.call(DELETE_TOPICS, 1, struct.pack(">i", 1) + wire.string(name) + struct.pack(">i", 30_000))


def spread(values: list[float], digits: int = 2) -> str:
    return f"{statistics.median(values):.{digits}f} ({min(values):.{digits}f} to {max(values):.{digits}f})"


def measure_tls(broker: harness.Process, port: int, ca: Path, megabytes: int) -> dict[str, float]:
    with new_topic(broker) as topic:
        return {
            f"CPU seconds per GB {done} over TLS": cost_of(broker, port, topic, load, megabytes, ca) * 1000 / megabytes
            for load, done in (("produce", "produced"), ("fetch", "fetched"))
        }


def compare_tls(folder: str, args: argparse.Namespace) -> None:
    ca = security_keys.authority(Path(folder) / "keys")
    common = {**ca.server().key_store("PKCS12"), **DELETE_AT_ONCE}
    ours_tls, kafka_tls, kafka_plain, controller = (harness.free_port() for _ in range(4))
    kafka_listeners = f"PLAINTEXT://127.0.0.1:{kafka_plain},SSL://127.0.0.1:{kafka_tls}"
    ours = harness.Cordwood(
        folder,
        [f"{folder}/cordwood"],
        {**common, **QUIET, "listeners": f"PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:{ours_tls}"},
    )
    kafka = harness.Kafka(
        folder,
        [f"{folder}/kafka"],
        {
            **common,
            "listeners": f"{kafka_listeners},CONTROLLER://127.0.0.1:{controller}",
            "advertised.listeners": kafka_listeners,
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT",
            "controller.quorum.bootstrap.servers": f"127.0.0.1:{controller}",
        },
    )
    kafka.port = kafka_plain
    with ours, kafka:
        sides = [(ours.start(), ours_tls), (kafka.format(release="4.4").start(), kafka_tls)]
        for side, seconds in zip(sides, (1, args.warm_up), strict=True):
            end = time.monotonic() + seconds
            while time.monotonic() < end:
                measure_tls(*side, ca.certificate, args.megabytes)
        with warm_memory(4):
            rounds = [
                [measure_tls(*side, ca.certificate, args.megabytes) for side in sides] for _ in range(args.rounds)
            ]
    print(f"{'':44}{'Cordwood':28}{'Kafka':28}ratio")
    for name in rounds[0][0]:
        figures = [[both[side][name] for both in rounds] for side in (0, 1)]
        ratio = statistics.median(figures[0]) / statistics.median(figures[1])
        print(f"{name:44}{spread(figures[0]):28}{spread(figures[1]):28}{ratio:.2f}", flush=True)


def create_acls(broker: harness.Process, topic: str) -> None:
    """A third each: other users of the topic, other topics, and prefixes. One more lets the load write."""
    topic_type, literal, prefixed, write, allow = 2, 3, 4, 4, 3
    acls = [(topic, literal, "User:ANONYMOUS")]
    for n in range(ACLS // 3):
        acls += [(topic, literal, f"User:u{n}"), (f"load-x{n}", literal, "User:*"), (f"load-p{n}", prefixed, "User:*")]
    entries = [
        bytes([topic_type]) + wire.string(name) + bytes([pattern]) + wire.string(user) + wire.string("*")
        for name, pattern, user in acls
    ]
    body = struct.pack(">i", len(entries)) + b"".join(entry + bytes([write, allow]) for entry in entries)
    with wire.Connection(broker.port) as connection:
        response = connection.call(CREATE_ACLS, 1, body)
    (error,) = struct.unpack_from(">h", response, 8)
    harness.check_equal(error, 0, "the error code of CreateAcls")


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
                seconds = cost_of(brokers[name], brokers[name].port, "load", "small", SMALL_REQUESTS)
                costs[name].append(seconds * 1e6 / SMALL_REQUESTS)
    print(f"\n{'':44}{'CPU us per produce':28}median ratio to the first row")
    for name, own in costs.items():
        ratio = statistics.median(a / b for a, b in zip(own, costs["security off"], strict=True))
        print(f"{name:44}{spread(own):28}{ratio:.3f}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="of the comparison with Kafka; 0 skips it")
    parser.add_argument("--megabytes", type=int, default=500, help="produced and fetched in a round")
    parser.add_argument("--warm-up", type=int, default=60, help="seconds of load before Kafka is measured")
    parser.add_argument("--turns", type=int, default=40, help="of small produces")
    parser.add_argument("--baseline", action="append", default=[], help="another build, for the small produces")
    args = parser.parse_args()
    harness.JAVA[:] = JVM
    with tempfile.TemporaryDirectory(dir=BUILD) as folder:
        if args.rounds:
            compare_tls(folder, args)
        compare_small_produces(folder, args)


if __name__ == "__main__":
    main()
