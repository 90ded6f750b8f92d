"""Reads expected_failures.toml, and judges the runs of a test against it."""

import re
import tomllib
from dataclasses import dataclass

PASSES = "it passes, but is listed as failing"
KINDS = {
    "internals": "need the broker's Java objects",
    "plugin": "need a Java plugin or Kerberos",
    "setting": "need a setting that only Kafka's tests use",
    "difference": "meet a documented difference",
    "unrelated": "test only Kafka's own code",
}


@dataclass
class Verdict:
    name: str
    problem: str = ""  # why the run fails the suite
    kind: str = ""  # the key in KINDS of an expected failure


class Expectations:
    def __init__(self, text):
        self.failing, self.excluded = {}, {}
        for cause in tomllib.loads(text)["cause"]:
            if cause["kind"] not in KINDS or ("failing" in cause and not cause.get("error")):
                raise SystemExit(f"this cause needs a known kind, and an error for its tests: {cause['reason']}")
            for key, table in (("failing", self.failing), ("excluded", self.excluded)):
                for name in cause.get(key, []):
                    if name in self.failing or name in self.excluded:
                        raise SystemExit(f"{name} is listed twice")
                    table[name] = cause

    def exclusion(self, test):
        """Returns the cause for which the test does not run, or None."""
        return self.excluded.get(test.name) or self.excluded.get(test.class_name)

    def stale_entries(self, tests):
        existing = {test.name for test in tests} | {test.class_name for test in tests}
        running = {test.name for test in tests if not self.exclusion(test)}
        stale = [name for name in self.excluded if name not in existing]
        stale += [name for name in self.failing if name.partition("[")[0] not in running]
        return [Verdict(name, "it is listed, but no such test exists or runs") for name in stale]

    def judge(self, method, runs):
        """Returns a verdict for each run. A run that passes without a broker says nothing, and gets none."""
        verdicts = []
        unused = {name for name in self.failing if name.partition("[")[0] == method}
        for number, run in enumerate(runs, 1):
            name = f"{method}[{number}]" if len(runs) > 1 else method
            entry = name if name in self.failing else method
            unused.discard(entry)
            cause = self.failing.get(entry)
            if not cause or run.crashed:
                verdicts += [Verdict(name, run.error)] if run.error or run.brokers else []
            elif not run.error:
                verdicts.append(Verdict(name, PASSES))
            elif not re.search(cause["error"], run.error):
                verdicts.append(Verdict(name, f"it fails with another error than the listed one: {run.error}"))
            else:
                verdicts.append(Verdict(name, kind=cause["kind"]))
        return verdicts + [Verdict(name, "it is listed, but the test has no such run") for name in sorted(unused)]
