"""The JSON file that measurements update and the report reads.

    {"machine": {"cpu": ..., "cores": ...},
     "rows": {ROW: {PEER: {"run": START_TIME, "smoke": false, "rounds": [{FIGURE: NUMBER}]}}},
     "warm_ups": {SUITE: {"peer": PEER, "seconds": 64, "settled": true}}}

A run replaces the entries of the rows and peers that it measures, and keeps the others.
"""

import json
import os
import platform
import re
from pathlib import Path
from typing import Any

from . import BenchmarkError
from .stats import Spread

Figures = dict[str, float]


def describe_machine() -> dict[str, Any]:
    model = re.search(r"^model name\s*: (.*)", Path("/proc/cpuinfo").read_text(), re.MULTILINE)
    return {
        "cpu": model[1] if model else platform.machine(),
        "cores": len(os.sched_getaffinity(0)),
        "memory_gib": round(os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30),
        "kernel": platform.release(),
    }


class Results:
    def __init__(self, path: Path) -> None:
        self.path = path
        try:
            stored = json.loads(path.read_text(encoding="utf-8-sig")) if path.exists() else {"rows": {}}
            self.rows: dict[str, dict[str, dict[str, Any]]] = stored["rows"]
            for peers in self.rows.values():
                if any(entry.keys() != {"run", "smoke", "rounds"} for entry in peers.values()):
                    raise ValueError("a row has other fields than run, smoke and rounds")
        except (OSError, ValueError, KeyError, TypeError, AttributeError) as error:
            raise BenchmarkError(f"{path} is not a results file ({error}); name another with --results") from error
        self.machine: dict[str, Any] = stored.get("machine", {})
        self.warm_ups: dict[str, dict[str, Any]] = stored.get("warm_ups", {})

    def save(self) -> None:
        self.path.parent.mkdir(parents=True, exist_ok=True)
        temporary = self.path.with_name(self.path.name + ".new")
        content = {"machine": self.machine, "rows": self.rows, "warm_ups": self.warm_ups}
        temporary.write_text(json.dumps(content, indent=1) + "\n")
        temporary.replace(self.path)

    def record(self, row: str, peer: str, rounds: list[Figures], run: str = "", smoke: bool = False) -> None:
        self.rows.setdefault(row, {})[peer] = {"run": run, "smoke": smoke, "rounds": rounds}

    def rounds(self, row: str, peer: str) -> list[Figures]:
        rounds: list[Figures] = self.rows.get(row, {}).get(peer, {}).get("rounds", [])
        return rounds

    def spread(self, row: str, peer: str, figure: str) -> Spread | None:
        """Returns None if the figure was not measured."""
        values = [figures[figure] for figures in self.rounds(row, peer) if figure in figures]
        return Spread.of(values) if values else None

    def median(self, row: str, peer: str, figure: str) -> float | None:
        spread = self.spread(row, peer, figure)
        return spread.median if spread else None

    def ratio(self, row: str, figure: str, peer: str, other: str) -> float | None:
        """Returns the median of `peer` divided by that of `other`, or None if one is missing."""
        return divide(self.median(row, peer, figure), self.median(row, other, figure))

    def paired_ratio(self, row: str, figure: str, peer: str, other: str) -> Spread | None:
        """Like ratio(), but round by round, which cancels a drift of the machine's speed. Both must be from one run."""
        entries = self.rows.get(row, {})
        if peer not in entries or other not in entries or entries[peer]["run"] != entries[other]["run"]:
            return None
        pairs = zip(self.rounds(row, peer), self.rounds(row, other), strict=True)
        return Spread.of([ours[figure] / theirs[figure] for ours, theirs in pairs])


def divide(dividend: float | None, divisor: float | None) -> float | None:
    return dividend / divisor if dividend is not None and divisor else None
