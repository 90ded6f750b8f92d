#!/usr/bin/env python3
"""Runs Apache Kafka's integration tests on $CORDWOOD_BINARY, and compares the outcomes with expected_failures.toml."""

import argparse
import json
import os
import sys
from collections import Counter
from dataclasses import asdict
from fnmatch import fnmatchcase
from pathlib import Path
from xml.etree import ElementTree

import workers
from expectations import KINDS, PASSES, Expectations
from releases import HERE, ROOT, find_tests

sys.path.append(str(ROOT / "tests/e2e"))
import checks  # noqa: E402
import probes  # noqa: E402


def parse_arguments():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", metavar="CLASS[.METHOD]", help="run only these tests; * matches anything")
    parser.add_argument("--resume", action="store_true", help="keep the saved results that agree with the list")
    parser.add_argument("--excluded", action="store_true", help="also run the excluded tests")
    parser.add_argument("--jobs", type=int, default=10, help="JVMs side by side (default: 10)")
    parser.add_argument(
        "--retries", type=int, default=2, help="further attempts after an unexpected failure (default: 2)"
    )
    parser.add_argument("--work", type=Path, default=ROOT / "build/kafka-suite", help="the folder for results and logs")
    parser.add_argument("--junit-xml", type=Path, metavar="FILE")
    args = parser.parse_args()
    args.work = args.work.resolve()
    return args


def select(tests, patterns):
    def matches(test, pattern):
        return fnmatchcase(test.name, pattern) or fnmatchcase(test.class_name, pattern)

    for pattern in patterns:
        if not any(matches(test, pattern) for test in tests):
            sys.exit(f"no test matches {pattern}")
    return [test for test in tests if any(matches(test, pattern) for pattern in patterns or ["*"])]


def run(tests, expectations, args):
    """Returns the runs of each test, and saves them for --resume."""
    binary = Path(os.environ.get("CORDWOOD_BINARY", ROOT / "build/dev/cordwood")).absolute()
    for folder in ("logs", "results"):
        (args.work / folder).mkdir(exist_ok=True)
    saved = {test: args.work / "results" / f"{test.name}.json" for test in tests}
    results = {
        test: [workers.Run(**run) for run in json.loads(path.read_text())["runs"]]
        for test, path in saved.items()
        if args.resume and path.exists()
    }

    def is_unexpected(test):
        return any(verdict.problem for verdict in expectations.judge(test.name, results[test]))

    def may_retry(test):
        passes = any(verdict.problem == PASSES for verdict in expectations.judge(test.name, results[test]))
        return not passes and not any(run.crashed for run in results[test])

    pending = [test for test in tests if test not in results or is_unexpected(test)]
    for test in pending:
        workers.log_path(args.work, test).unlink(missing_ok=True)
    for attempt in range(1 + args.retries):
        # Kafka's tests have fixed timeouts and some races, so a failed one is repeated under less load.
        jobs = min(args.jobs, 2) if attempt else args.jobs
        for count, (test, runs, seconds) in enumerate(workers.run_tests(pending, binary, args.work, jobs), 1):
            results[test] = runs
            saved[test].write_text(json.dumps({"seconds": seconds, "runs": list(map(asdict, runs))}))
            status = "UNEXPECTED" if is_unexpected(test) else "ok"
            prefix = f"retry {attempt}: " if attempt else ""
            print(f"{prefix}{count}/{len(pending)} {test.name} {status} ({seconds:.1f} s)", flush=True)
        pending = [test for test in pending if is_unexpected(test) and may_retry(test)]
    return results


def print_counts(verdicts_by_test, exclusions):
    verdicts = [(test, verdict) for test, found in verdicts_by_test.items() for verdict in found]
    passed = Counter(test.release for test, verdict in verdicts if not verdict.problem and not verdict.kind)
    print(f"{passed.total()} of {len(verdicts)} runs pass, in {len({t.class_name for t, _ in verdicts})} classes")
    for release, count in Counter(test.release for test, _ in verdicts).items():
        print(f"  {passed[release]} of {count} from Kafka {release}")
    for title, kinds in (
        ("runs fail as expected", Counter(verdict.kind for _, verdict in verdicts if verdict.kind)),
        ("methods are excluded", Counter(cause["kind"] for cause in exclusions)),
    ):
        print(f"{kinds.total()} {title}")
        for kind, count in kinds.most_common():
            print(f"  {count} {KINDS[kind]}")


def write_report(path, verdicts):
    """Writes a JUnit file. It leaves out the expected failures, so that they do not count as passed."""
    suite = ElementTree.Element("testsuite", name="kafka_suite")
    for verdict in verdicts:
        if not verdict.kind:
            case = ElementTree.SubElement(suite, "testcase", name=verdict.name)
            if verdict.problem:
                ElementTree.SubElement(case, "failure", message=ascii(verdict.problem))
    path.parent.mkdir(parents=True, exist_ok=True)
    ElementTree.ElementTree(suite).write(path)


def main():
    args = parse_arguments()
    checks.skip_if(probes.why_no_namespaces(*workers.sandbox(args.work)))
    expectations = Expectations((HERE / "expected_failures.toml").read_text())
    tests = find_tests(args.work)
    chosen = select(tests, args.names)
    results = run([test for test in chosen if args.excluded or not expectations.exclusion(test)], expectations, args)
    verdicts_by_test = {test: expectations.judge(test.name, runs) for test, runs in results.items()}
    verdicts = expectations.stale_entries(tests) + [v for found in verdicts_by_test.values() for v in found]
    problems = [verdict for verdict in verdicts if verdict.problem]
    for verdict in problems:
        print(f"FAILED {verdict.name}: {verdict.problem[:600]}")
    print_counts(verdicts_by_test, [expectations.exclusion(test) for test in chosen if test not in results])
    print(f"{len(problems)} outcomes disagree with expected_failures.toml; the logs are in {args.work / 'logs'}")
    if args.junit_xml:
        write_report(args.junit_xml, verdicts)
    return 1 if problems or not verdicts else 0


if __name__ == "__main__":
    sys.exit(main())
