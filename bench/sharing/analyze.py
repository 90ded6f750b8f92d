#!/usr/bin/env python3
"""Lists the locks and cache lines that a broker's event loops share. See docs/contributing/internals/broker.md."""

import argparse
import json
import os
import statistics
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

from findings import Finding, Json, find_sharing

ROOT = Path(__file__).resolve().parents[2]
MAX_CLUSTER_LOOPS = 8  # the trace holds 64 loops, of all brokers together
MIN_PER_REQUEST = 0.01


@dataclass(frozen=True)
class Scenario:
    description: str
    workload: str = "records"
    options: dict[str, int | str] = field(default_factory=dict)


AUTHORIZER: dict[str, int | str] = {
    "broker.authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "broker.allow.everyone.if.no.acl.found": "true",
}
TLS: dict[str, int | str] = {
    "broker.listeners": "SSL://127.0.0.1:0",
    "broker.inter.broker.listener.name": "SSL",
    "broker.ssl.keystore.type": "PEM",
    "broker.ssl.keystore.location": "{directory}/server.pem",
    "ca_file": "{directory}/certificate.pem",
}
SCENARIOS = {
    "disjoint": Scenario("each loop has the producer and the waiting consumer of a partition of its own"),
    "medium": Scenario("disjoint, with records of 60 KB, which fit into one read", options={"record_bytes": 60_000}),
    "large": Scenario("disjoint, with records of 100 KB", options={"record_bytes": 100_000}),
    "acls": Scenario("disjoint, with the authorizer", options=AUTHORIZER),
    "tls": Scenario("disjoint, with TLS", options=TLS),
    "member": Scenario("disjoint, on a cluster member with one replica", options={"brokers": 1}),
    "quotas": Scenario("disjoint, with quotas for each client id", options={"has_quotas": 1}),
    "flush": Scenario("disjoint, with flush.messages=1", options={"topic.flush.messages": 1}),
    "tailing": Scenario("each partition's consumer waits on another loop", options={"consumer_shift": 1}),
    "one-partition": Scenario("all loops produce to and fetch from one partition", options={"partitions": 1}),
    "replicated": Scenario("three brokers, acks=all", options={"brokers": 3, "replicas": 3}),
    "commits": Scenario("all loops commit offsets of one group", "commits"),
    "connections": Scenario("each request comes on a new connection", "connections"),
    "calibration": Scenario("two threads that share one thing of each kind, without a broker", "calibration"),
}
UNSHARED_SCENARIOS = ("disjoint", "medium", "acls", "member")
CALIBRATION_FINDINGS = {
    ("lock", "share_mutex"),
    ("lock", "share_read_lock"),
    ("true sharing", "share_mutex"),
    ("true sharing", "share_read_lock"),
    ("true sharing", "share_use_count"),
    ("true sharing", "share_atomic_pointer"),
    ("true sharing", "share_plain_variable"),
    ("false sharing", "share_line_falsely"),
}


def write_certificate(directory: Path) -> None:
    key, certificate = directory / "key.pem", directory / "certificate.pem"
    request = [
        "openssl",
        "req",
        "-x509",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:P-256",
        "-nodes",
        "-subj",
        "/CN=broker",
    ]
    files = ["-keyout", str(key), "-out", str(certificate)]
    subprocess.run([*request, "-addext", "subjectAltName=IP:127.0.0.1", *files], check=True, capture_output=True)
    (directory / "server.pem").write_text(key.read_text() + certificate.read_text())


def run_trace(program: Path, scenario: Scenario, loops: int, rounds: int, environment: dict[str, str]) -> Json:
    if scenario.options.get("brokers", 0) not in (0, 1):
        loops = min(loops, MAX_CLUSTER_LOOPS)
    options = {"loops": loops, "partitions": loops, "rounds": rounds, "record_bytes": 100, **scenario.options}
    with tempfile.TemporaryDirectory(prefix="cordwood-sharing-") as directory:
        if "ca_file" in options:
            write_certificate(Path(directory))
        assignments = [f"{name}={value}".format(directory=directory) for name, value in options.items()]
        command = [str(program), scenario.workload, f"{directory}/data", *assignments]
        done = subprocess.run(command, capture_output=True, text=True, env=os.environ | environment, check=False)
    if done.returncode != 0:
        sys.exit(f"{' '.join(command)} failed with exit code {done.returncode}:\n{done.stderr}")
    trace: Json = json.loads(done.stdout)
    if scenario.workload != "calibration" and len(trace["loops"]) < loops:
        sys.exit(f"{' '.join(command)} traced only {len(trace['loops'])} of {loops} event loops")
    return trace


def print_finding(finding: Finding, figures: str, frames: int) -> None:
    print(f"  {finding.kind}: {figures}; {finding.instances} of them, each used by up to {finding.max_loops} loops")
    places = dict.fromkeys(f"{access}: {' < '.join(stack[:frames])}" for access, stack in finding.busiest_sites())
    for place in list(places)[:frames]:
        print(f"      {place}")


def report_lines(program: Path, trace: Json, frames: int) -> None:
    lines = [finding for finding in find_sharing(program, trace) if finding.kind != "lock"]
    print(f"cache lines: {sum(line.count for line in lines) / trace['requests']:.2f} transfers per request")
    for line in lines:
        if line.count >= MIN_PER_REQUEST * trace["requests"]:
            print_finding(line, f"{line.count / trace['requests']:.2f} transfers per request", frames)


def report_locks(program: Path, trace: Json, frames: int) -> None:
    requests = trace["requests"]
    locks = find_sharing(program, trace)
    print(f"shared locks: {sum(lock.count for lock in locks) / requests:.2f} acquisitions per request")
    for lock in locks:
        if lock.count >= MIN_PER_REQUEST * requests:
            figures = f"taken {lock.count / requests:.2f} times and held {lock.hold_ns / requests:.0f} ns per request"
            print_finding(lock, figures, frames)
    cpu_ns = [loop["cpu_ns"] for loop in trace["loops"]]
    excess_us = (max(cpu_ns) - statistics.median(cpu_ns)) / requests / 1000
    print(f"CPU per request: {sum(cpu_ns) / requests / 1000:.1f} us; the busiest loop has {excess_us:.1f} us extra")


def check(program: Path) -> int:
    """Fails if loops with partitions of their own share a lock or a variable in at least every second round."""
    loops, rounds = 4, 40
    # With an arena for each thread, the allocator does not pass memory from one loop to another.
    environment = {"MALLOC_CONF": "narenas:64"}

    def recurring(name: str) -> list[Finding]:
        # An almost full disk would make the loops count its free space together.
        scenario = SCENARIOS[name]
        options = {**scenario.options, "broker.cordwood.min.free.bytes": 0}
        trace = run_trace(program, Scenario(name, scenario.workload, options), loops, rounds, environment)
        return [finding for finding in find_sharing(program, trace) if 2 * finding.max_count >= rounds]

    def function_of(finding: Finding) -> str:
        return finding.busiest_sites()[0][1][0].split()[0].split("::")[-1]

    found = {(finding.kind, function_of(finding)) for finding in recurring("calibration")}
    if found != CALIBRATION_FINDINGS:
        print(f"The trace is wrong about these findings of the calibration: {sorted(found ^ CALIBRATION_FINDINGS)}")
        return 1
    if not any(finding.kind == "lock" for finding in recurring("one-partition")):
        print("The trace does not see the locks of a partition that all loops use.")
        return 1
    failures = 0
    for name in UNSHARED_SCENARIOS:
        # False sharing depends on where the allocator happens to put objects, so it is not an error.
        findings = [finding for finding in recurring(name) if finding.kind != "false sharing"]
        print(f"{name}: {len(findings)} shared locks or variables")
        for finding in findings:
            print_finding(finding, f"{finding.count} times in {rounds} rounds", frames=6)
        failures += len(findings)
    return 1 if failures else 0


def main() -> int:
    scenarios = "\n".join(f"  {name:15}{scenario.description}" for name, scenario in SCENARIOS.items())
    parser = argparse.ArgumentParser(
        description=__doc__, epilog=f"scenarios:\n{scenarios}", formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("scenarios", nargs="*", metavar="SCENARIO", help="all by default")
    parser.add_argument("--loops", type=int, default=32, choices=range(2, 49), metavar="2..48")
    parser.add_argument("--rounds", type=int, default=50, help="locks are timed over ten times as many")
    parser.add_argument("--frames", type=int, default=3, help="how many stacks of a finding to show, and how deep")
    parser.add_argument("--arenas", type=int, help="of the allocator; as many as loops by default")
    parser.add_argument("--only", choices=["lines", "locks"])
    parser.add_argument("--instrumented", type=Path, default=ROOT / "build/tsan/bench/sharing_trace")
    parser.add_argument("--optimized", type=Path, default=ROOT / "build/bench/bench/sharing_trace")
    parser.add_argument("--check", action="store_true", help=check.__doc__)
    args = parser.parse_args()
    if unknown := [name for name in args.scenarios if name not in SCENARIOS]:
        parser.error(f"unknown scenario {unknown[0]}; --help lists them")
    if args.check:
        return check(args.instrumented)
    # The broker has an arena for each core, and the loops stand for cores.
    arenas = {"MALLOC_CONF": f"narenas:{args.arenas or args.loops}"}
    for name in args.scenarios or [name for name in SCENARIOS if name != "calibration"]:
        scenario = SCENARIOS[name]
        print(f"\n== {name}: {scenario.description}", flush=True)
        if args.only != "locks":
            trace = run_trace(args.instrumented, scenario, args.loops, args.rounds, arenas)
            report_lines(args.instrumented, trace, args.frames)
        if args.only != "lines":
            trace = run_trace(args.optimized, scenario, args.loops, 10 * args.rounds, arenas)
            report_locks(args.optimized, trace, args.frames)
    return 0


if __name__ == "__main__":
    sys.exit(main())
