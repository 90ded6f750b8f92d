"""Reads tests/tiers.toml, which assigns every test to a part of the test suite."""

import functools
import re
import tomllib
from dataclasses import dataclass, field
from pathlib import Path

TABLE = Path(__file__).resolve().parent.parent / "tiers.toml"


@functools.cache
def matches(pattern, name):
    """Only `*` is special, because the names of cases contain brackets."""
    return re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), name, re.DOTALL) is not None


@dataclass
class Part:
    name: str
    tests: list[str]
    summary: str = ""
    long: bool = False
    repeats: bool = False
    without: list[str] = field(default_factory=list)
    replaces: list[str] = field(default_factory=list)
    others: dict[str, "Part"] = field(default_factory=dict, repr=False, compare=False)  # what @NAME refers to

    def patterns(self, test):
        """Returns (entry, case pattern) for each entry that names the ctest test."""
        entries = self.tests
        if any(self.resolve(entry, test) for entry in self.without):
            entries = [entry for entry in entries if entry.partition("::")[0] == test]
        return [found for entry in entries for found in self.resolve(entry, test)]

    def resolve(self, entry, test):
        if entry.startswith("@"):
            return self.others[entry[1:]].patterns(test)
        name, _, case = entry.partition("::")
        return [(entry, case or "*")] if matches(name, test) else []

    def takes(self, test, case, is_long):
        return (self.runs_full_size() or not is_long) and any(matches(cases, case) for _, cases in self.patterns(test))

    def runs_full_size(self):
        return self.long and not self.repeats


@dataclass
class Tiers:
    parts: dict[str, Part]
    expected_skips: list[dict[str, str]] = field(default_factory=list)

    @classmethod
    def load(cls, path=TABLE):
        table = tomllib.loads(path.read_text())
        parts = {name: Part(name, **fields) for name, fields in table["parts"].items()}
        for part in parts.values():
            part.others = parts
            for entry in part.tests + part.without:
                if entry.startswith("@") and entry[1:] not in parts:
                    raise SystemExit(f"{path}: {entry} in the part {part.name} names no part")
        return cls(parts, table.get("expected_skips", []))

    def homes(self):
        return [part for part in self.parts.values() if not part.repeats]

    def home(self, test, case, is_long):
        """Returns the first part that takes a pytest case, or None."""
        return next((part for part in self.homes() if part.takes(test, case, is_long)), None)

    def runs(self, name, test, case, is_long):
        part = self.parts[name]
        return part.takes(test, case, is_long) if part.repeats else self.home(test, case, is_long) is part

    def expects_skip(self, name, reason):
        return any(matches(skip["test"], name) and skip["reason"] in reason for skip in self.expected_skips)


def print_long_parts():
    for part in Tiers.load().parts.values():
        if part.long:
            print(f"{part.name:<11} {part.summary}")


def check_long_parts(names):
    """Exits with advice unless every name is that of a long part."""
    parts = {name: part for name, part in Tiers.load().parts.items() if part.long}
    successors = {old: part.name for part in parts.values() for old in part.replaces}
    for name in names:
        if name in successors:
            raise SystemExit(f"dev: the part '{name}' has been replaced; run ./dev test long {successors[name]}")
        if name.isdigit():
            raise SystemExit("dev: the long tests take no count; CORDWOOD_SEED_BUDGET=2 doubles their time for seeds")
        if name not in parts:
            raise SystemExit(f"dev: unknown part '{name}'; ./dev test long --list lists the parts")
