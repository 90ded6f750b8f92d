#!/usr/bin/env python3
"""Plays the authorization matrix on Cordwood and on Apache Kafka, and compares the responses. See README.md."""

import argparse
import collections
import concurrent.futures
import contextlib
import secrets
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path[:1] = [str(ROOT / folder) for folder in ("tests/differential", "tests/e2e", "tools")]

import harness  # noqa: E402
from schema_wire import MESSAGES  # noqa: E402
from sequences.brokers import LONG_LOCK_MS  # noqa: E402
from sequences.connection import Connection  # noqa: E402

from authorization import (  # noqa: E402, F401
    cluster_rows,
    comparison,
    group_rows,
    share_rows,
    streams_rows,
    topic_rows,
    transaction_rows,
)
from authorization.rights import ADMIN, SUPER, principals_for  # noqa: E402
from authorization.table import DENIALS, ROWS, Turn  # noqa: E402
from authorization.world import LONG_MS, World, error_codes  # noqa: E402

SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": f"User:ANONYMOUS;User:{ADMIN.name};User:{SUPER.name}",
    "sasl.enabled.mechanisms": "PLAIN",
    "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SASL:SASL_PLAINTEXT",
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "share.coordinator.state.topic.num.partitions": 1,
    # Nothing depends on the time that a request takes: each delay is zero or out of reach.
    "group.initial.rebalance.delay.ms": 0,
    "group.streams.initial.rebalance.delay.ms": 0,
    "group.consumer.assignor.offload.enable": "false",
    "group.max.session.timeout.ms": LONG_MS,
    **{
        f"group.{group_type}.{name}": value
        for group_type in ("consumer", "share", "streams")
        for name, value in {
            "assignment.interval.ms": 0,
            "session.timeout.ms": LONG_MS,
            "max.session.timeout.ms": LONG_MS,
        }.items()
    },
    "group.share.record.lock.duration.ms": LONG_LOCK_MS,
    "group.share.max.record.lock.duration.ms": LONG_LOCK_MS,
    "share.coordinator.write.timeout.ms": LONG_MS,
    "share.coordinator.state.topic.prune.interval.ms": LONG_MS,
    "share.coordinator.cold.partition.snapshot.interval.ms": LONG_MS,
    "offsets.commit.timeout.ms": LONG_MS,
    "offsets.retention.check.interval.ms": LONG_MS,
    "transaction.max.timeout.ms": LONG_MS,
    "connections.max.idle.ms": LONG_MS,
    "log.retention.ms": -1,
    "log.cleaner.dedupe.buffer.size": 2 << 20,
}
KAFKA_SETTINGS = {
    "broker.session.timeout.ms": 600_000,
    "controller.quorum.append.linger.ms": 0,
    "group.coordinator.append.linger.ms": 0,
    "share.coordinator.append.linger.ms": 0,
    "metadata.max.idle.interval.ms": 0,
}
# The second setting makes Cordwood advertise the telemetry APIs. Kafka serves them without advertising them.
CORDWOOD_SETTINGS = {"cordwood.inspector.listener": "", "cordwood.client.metrics.log": "true"}
PLAIN_MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule"
CLUSTER_ID = "Q29yZHdvb2RUZXN0MDAwMQ"
MAX_REPORTED_KINDS = 80


def create_broker(product, folder, principals, password):
    """Returns a formatted broker that is not started yet, and its SASL port."""
    folder.mkdir()
    plain, sasl, controller = (harness.free_port() for _ in range(3))
    users = " ".join(f'user_{principal.name}="{password}"' for principal in [ADMIN, *principals])
    listeners = f"PLAINTEXT://127.0.0.1:{plain},SASL://127.0.0.1:{sasl}"
    settings = {
        **SETTINGS,
        "listeners": f"{listeners},CONTROLLER://127.0.0.1:{controller}",
        "advertised.listeners": listeners,
        "controller.listener.names": "CONTROLLER",
        "listener.name.sasl.plain.sasl.jaas.config": f"{PLAIN_MODULE} required {users};",
        "delegation.token.secret.key": secrets.token_hex(16),
    }
    quorum = {"controller.quorum.bootstrap.servers": f"127.0.0.1:{controller}"}
    kafka = harness.Kafka(str(folder), overrides={**settings, **quorum, **KAFKA_SETTINGS})
    # Cordwood's kafka-storage saves starting another JVM.
    command = ["kafka-storage", "format", "--standalone", "-t", CLUSTER_ID, "-c", kafka.write_properties()]
    done = subprocess.run([harness.binary(), *command], capture_output=True, text=True, check=False)
    harness.check_equal(done.returncode, 0, f"kafka-storage format: {done.stderr}")
    if product == "kafka":
        return kafka, sasl
    return harness.Cordwood(str(folder), overrides={**settings, **CORDWOOD_SETTINGS}), sasl


def served_versions(port):
    """Maps the name of each API that the broker advertises to its versions."""
    requests = {message.number: message for (kind, _), message in MESSAGES.items() if kind == "request"}
    with contextlib.closing(Connection(port)) as connection:
        advertised = connection.call("ApiVersions", 0)["api_keys"]
    # Produce is advertised from version 0, but the schema has only the versions that are accepted.
    versions = {}
    for api in advertised:
        request = requests[api["api_key"]]
        versions[request.name] = range(max(api["min_version"], request.first), api["max_version"] + 1)
    return versions


def play(broker, port, password, plan):
    """`plan` lists (row, versions, principals). Returns the normalized responses."""
    results = {}
    if broker.process is None:
        broker.start()
    with contextlib.closing(World(broker, port, password)) as world:
        world.prepare(dict.fromkeys(principal for _, _, principals in plan for principal in principals))
        for row, versions, principals in plan:
            for version in versions:
                for principal in principals:
                    row.play(Turn(world, results, row.api, version, principal))
            world.wait_for_metadata()
        results.update({(api, 0, ADMIN.name, f"final {name}"): state for name, api, state in world.final_state()})
    names = {topic_id: name for name, topic_id in world.topic_ids.items()}
    return {key: comparison.normalized(key[0], response, names) for key, response in results.items()}


def check_rows_are_telling(rows, kafka):
    """A row whose requests Kafka never accepts, or never denies, would compare equal without testing anything."""
    for row in rows:
        outcomes = [error_codes(response) for key, response in kafka.items() if key[0] == row.api]
        harness.check(any(not codes & DENIALS for codes in outcomes), f"Kafka denies every {row.api} request")
        is_denied = any(codes & DENIALS for codes in outcomes)
        harness.check_equal(is_denied, not row.is_never_denied, f"whether Kafka denies any {row.api} request")
    denied = [key for key, response in kafka.items() if key[2] == SUPER.name and error_codes(response) & DENIALS]
    # Kafka rejects internal topics in a client's transaction with TOPIC_AUTHORIZATION_FAILED, whoever sends it.
    harness.check_equal([key for key in denied if "internal topic" not in key[3]], [], "denials of the super user")


def compare(kafka, cordwood):
    """Prints the differences, one example for each kind. Returns their number and the intended ones that occurred."""
    kinds = collections.defaultdict(list)
    used = set()
    for key in {**kafka, **cordwood}:
        for path, theirs, ours in comparison.differences(kafka.get(key), cordwood.get(key)):
            if intended := next((rule for rule in comparison.INTENDED if rule(key, path, theirs, ours)), None):
                used.add(intended)
            else:
                kinds[key[0], path, str(theirs)[:30], str(ours)[:30]].append((key, theirs, ours))
    for (api, path, _, _), examples in list(kinds.items())[:MAX_REPORTED_KINDS]:
        (_, version, principal, case), theirs, ours = examples[0]
        print(f"{api} v{version} by {principal}, {case}: {path} ({len(examples)} like it)")
        print(f"    Kafka:    {str(theirs)[:500]}\n    Cordwood: {str(ours)[:500]}")
    return sum(map(len, kinds.values())), used


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("apis", nargs="*", metavar="API", help="play only these rows, such as Fetch")
    parser.add_argument("--all-versions", action="store_true", default=harness.LONG, help="not only a sample")
    args = parser.parse_args()
    selected = args.apis
    harness.check_equal(set(selected) - set(ROWS), set(), "unknown APIs")
    principals = {api: principals_for(row.rights, harness.LONG) for api, row in ROWS.items()}
    everyone = dict.fromkeys(principal for of_row in principals.values() for principal in of_row)
    password = secrets.token_hex(16)
    with harness.workspace("authorization") as folder:
        cordwood, our_port = create_broker("cordwood", Path(folder) / "cordwood", everyone, password)
        kafka, their_port = create_broker("kafka", Path(folder) / "kafka", everyone, password)
        with cordwood, concurrent.futures.ThreadPoolExecutor(1) as pool, kafka:
            served = served_versions(cordwood.start().port)
            harness.check_equal(sorted(set(served) - set(ROWS)), [], "APIs without a row in the authorization matrix")
            harness.check_equal(sorted(set(ROWS) - set(served)), [], "rows for APIs that the broker does not serve")
            plan = []
            for api, versions in served.items():
                if api in (selected or ROWS):
                    sample = sorted({versions[0], versions[-1], *ROWS[api].extra_versions})
                    plan.append((ROWS[api], versions if args.all_versions else sample, principals[api]))
            our_play = pool.submit(play, cordwood, our_port, password, plan)
            theirs = play(kafka, their_port, password, plan)
            ours = our_play.result()
            harness.check_equal(cordwood.stop(), 0, "Cordwood's exit code")
        count, used = compare(theirs, ours)
        print(f"{len(plan)} APIs, {len(everyone)} principals, {len(theirs)} responses, {count} differences")
        harness.check_equal(count, 0, "differences from Kafka")
        check_rows_are_telling([row for row, _, _ in plan], theirs)
        unused = [rule.__name__ for rule in comparison.INTENDED if rule not in used]
        harness.check(selected or not unused, f"these intended differences did not occur: {unused}")


if __name__ == "__main__":
    harness.run(main)
