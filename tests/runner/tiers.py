"""Reads tests/tiers.toml, which assigns every test to a part of the test suite."""

import re
import tomllib
from dataclasses import dataclass, field
from pathlib import Path

TABLE = Path(__file__).resolve().parent.parent / "tiers.toml"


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

    def patterns(self, test):
        """Returns (pattern, case pattern) for each entry that names the ctest test."""
        if any(matches(pattern, test) for pattern in self.without):
            return []
        entries = ((pattern, *pattern.partition("::")) for pattern in self.tests)
        return [(pattern, case or "*") for pattern, program, _, case in entries if matches(program, test)]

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
            part.without = [pattern for name in part.without for pattern in parts[name].tests]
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
            print(f"{part.name:<15} {part.summary}")
