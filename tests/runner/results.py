#!/usr/bin/env python3
"""Collects the outcomes of a command's tests in a file, one JSON line each, and prints the closing summary."""

import argparse
import json
import re
import sys
from dataclasses import asdict, dataclass
from pathlib import Path
from xml.etree import ElementTree

from tiers import Tiers


@dataclass
class Outcome:
    status: str  # passed, failed or skipped
    name: str
    reason: str = ""


def read_report(path, prefix):
    """Returns the cases of a JUnit file that pytest or GoogleTest wrote."""
    outcomes = []
    for case in ElementTree.parse(path).iter("testcase"):
        suite = f"{case.get('classname')}." if case.get("status") else ""  # only GoogleTest writes a status
        name = f"{prefix}::{suite}{case.get('name')}"
        if case.find("failure") is not None or case.find("error") is not None:
            outcomes.append(Outcome("failed", name))
        elif (skipped := case.find("skipped")) is not None:
            outcomes.append(Outcome("skipped", name, skipped.get("message", "").strip().split("\n")[-1]))
        elif case.get("status") == "notrun":
            outcomes.append(Outcome("skipped", name, "the test is disabled"))
        else:
            outcomes.append(Outcome("passed", name))
    return outcomes


def read_ctest_report(path, reports):
    """Returns the outcomes of a ctest run: each case of a test that left a file in `reports`, or else the test."""
    outcomes = []
    for test in ElementTree.parse(path).iter("testcase"):
        name = test.get("name")
        reasons = re.findall(r"^SKIPPED: (.*)", test.findtext("system-out") or "", re.MULTILINE)
        found = [Outcome("skipped", name, reason) for reason in reasons]
        has_cases = (reports / f"{name}.xml").exists()
        if has_cases:
            found += read_report(reports / f"{name}.xml", re.sub(r"\.\d+$", "", name))
        # ctest reports a missing program as skipped too, and a program can fail after its last case has passed.
        was_skipped = test.find("skipped[@message='SKIP_RETURN_CODE=77']") is not None and reasons
        if test.get("status") == "run":
            found += [] if has_cases else [Outcome("passed", name)]
        elif not was_skipped and not any(outcome.status == "failed" for outcome in found):
            found.append(Outcome("failed", name))
        outcomes += found
    return outcomes


def append(path, outcomes):
    with path.open("a") as file:
        file.writelines(json.dumps(asdict(outcome)) + "\n" for outcome in outcomes)


def summarize(outcomes, expects_skip):
    """Returns the lines to print, and whether the run has passed."""
    names = {"passed": [], "skipped": [], "failed": []}
    for outcome in outcomes:
        if outcome.status == "skipped" and not expects_skip(outcome.name, outcome.reason):
            names["failed"].append(f"{outcome.name}: skipped, which tests/tiers.toml does not expect: {outcome.reason}")
        else:
            names[outcome.status].append(outcome.name + (f": {outcome.reason}" if outcome.reason else ""))
    lines = [f"{status.upper()} {name}" for status in ("skipped", "failed") for name in names[status]]
    lines.append(", ".join(f"{len(names[status])} {status}" for status in ("passed", "failed", "skipped")))
    return lines, bool(outcomes) and not names["failed"]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("results", type=Path)
    action = parser.add_mutually_exclusive_group()
    action.add_argument("--add-report", type=Path, metavar="FILE", help="add the cases of a JUnit file")
    action.add_argument("--add-failure", metavar="STEP", help="add a step that failed outside a test")
    action.add_argument("--only-expected-skips", action="store_true", help="count any other skip as a failure")
    args = parser.parse_args()
    if args.add_report:
        append(args.results, read_report(args.add_report, args.add_report.stem))
    elif args.add_failure:
        append(args.results, [Outcome("failed", args.add_failure)])
    else:
        outcomes = [Outcome(**json.loads(line)) for line in args.results.read_text().splitlines()]
        lines, passed = summarize(outcomes, Tiers.load().expects_skip if args.only_expected_skips else lambda *_: True)
        print("\n".join(lines))
        return 0 if passed else 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
