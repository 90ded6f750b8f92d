#!/usr/bin/env python3
"""Runs one part of tests/tiers.toml with ctest, in a tree that is already built, and adds its outcomes to a file.

A failed test is an outcome. The exit code is 1 only if the part could not run.
"""

import argparse
import json
import os
import random
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import results
from tiers import Tiers, matches

# The most output that ctest keeps of a test. It must include the lines that report a skip.
MAX_OUTPUT = str(16 << 20)


def registered_tests(build):
    """Returns the tree's tests in ctest's order."""
    listing = subprocess.check_output(["ctest", "--test-dir", build, "--show-only=json-v1"])
    return [test["name"] for test in json.loads(listing)["tests"]]


def programs(part, tests):
    """Returns the GoogleTest programs that the part needs. Their tests are named PROGRAM.SHARD."""
    return sorted({test.partition(".")[0] for test in tests if part.patterns(test) and matches("*_test.*", test)})


def table_errors(tiers, part, tests):
    errors = [f"{test} is in no part" for test in tests if not any(p.patterns(test) for p in tiers.parts.values())]
    # A part without any test here belongs to another build.
    for checked in [p for p in tiers.parts.values() if p is part or any(map(p.patterns, tests))]:
        for entry in checked.tests + checked.without:
            if not entry.startswith("@") and not any(matches(entry.partition("::")[0], test) for test in tests):
                errors.append(f"{entry} in the part {checked.name} matches no test")
    return errors


def seed_variables(part):
    """A long part starts from a new seed, unless the caller has chosen one. tests/e2e/seeds.py reads the variables."""
    if not part.runs_full_size():
        return {}
    defaults = {"CORDWOOD_SEED": str(random.randrange(1 << 30)), "CORDWOOD_SEED_BUDGET": "1"}
    return {name: os.environ.get(name, default) for name, default in defaults.items()}


def run(part, build, tests, jobs, only):
    chosen = {str(n): test for n, test in enumerate(tests, 1) if part.patterns(test) and matches(only, test)}
    if not chosen:
        sys.exit(f"no test of the part '{part.name}' matches '{only}'; tests/tiers.toml lists the names")
    reports = build / "reports"
    reports.mkdir(exist_ok=True)
    # The other reports may belong to a part that is running in the same tree.
    for test in chosen.values():
        (reports / f"{test}.xml").unlink(missing_ok=True)
    times = build / f"times-{part.name}.xml"
    times.unlink(missing_ok=True)
    environment = {**os.environ, "CORDWOOD_PART": part.name} | ({"CORDWOOD_LONG": "1"} if part.runs_full_size() else {})
    seeds = seed_variables(part)
    repeat = " ".join([*(f"{name}={value}" for name, value in seeds.items()), "./dev test long", part.name])
    if seeds:
        print(f"To repeat this run: {repeat}", flush=True)
    command = [
        "ctest",
        "--test-dir",
        build,
        "-I",
        ",".join(["0,0,0", *chosen]),
        "-j",
        str(jobs),
        "--output-on-failure",
    ]
    command += ["--test-output-size-passed", MAX_OUTPUT, "--output-junit", times]
    done = subprocess.run(command, env=environment | seeds, check=False)
    outcomes = results.read_ctest_report(times, reports)
    for outcome in outcomes:
        if seeds and outcome.status == "failed":
            test = outcome.name.partition("::")[0]
            pattern = test if test in tests else f"{test}.*"  # the shards of a GoogleTest program
            outcome.reason = f"repeat it with {repeat} --only {shlex.quote(pattern)}"
    if done.returncode != 0 and not any(outcome.status == "failed" for outcome in outcomes):
        outcomes.append(results.Outcome("failed", "ctest", f"exit code {done.returncode}"))
    return outcomes


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part")
    parser.add_argument("--build", type=Path, required=True)
    action = parser.add_mutually_exclusive_group(required=True)
    action.add_argument("--results", type=Path)
    action.add_argument("--programs", action="store_true", help="only list the test programs to build")
    action.add_argument("--list", action="store_true", help="only list the tests")
    parser.add_argument("--jobs", type=int, default=os.cpu_count())
    parser.add_argument("--only", default="*", metavar="PATTERN", help="run only the tests with such a name")
    args = parser.parse_args()
    tiers = Tiers.load()
    part = tiers.parts[args.part]
    tests = registered_tests(args.build)
    if errors := table_errors(tiers, part, tests):
        sys.exit("\n".join(f"tests/tiers.toml: {error}" for error in errors))
    if args.programs:
        print(*programs(part, tests))
    elif args.list:
        print(*(test for test in tests if part.patterns(test) and matches(args.only, test)), sep="\n")
    else:
        results.append(args.results, run(part, args.build.resolve(), tests, args.jobs, args.only))


if __name__ == "__main__":
    signal.signal(signal.SIGINT, signal.SIG_DFL)  # no traceback; tests/supervise.py ends ctest and the tests
    main()
