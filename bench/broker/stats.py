"""Medians with their spread, and the rule that ends a warm-up."""

import math
import statistics
from collections.abc import Sequence
from dataclasses import dataclass

# A warm-up compares the last WINDOW passes with the WINDOW passes before them.
WINDOW = 3
MIN_IMPROVEMENT = 0.03


def number(value: float) -> str:
    """Formats a figure with three significant digits and no exponent."""
    if value == 0 or not math.isfinite(value):
        return f"{value:g}"
    rounded = float(f"{value:.3g}")
    return f"{rounded:,.{max(0, 2 - math.floor(math.log10(abs(rounded))))}f}"


@dataclass(frozen=True)
class Spread:
    """The median of the rounds, with the lowest and the highest round."""

    median: float
    low: float
    high: float
    rounds: int

    @staticmethod
    def of(values: Sequence[float]) -> "Spread":
        return Spread(statistics.median(values), min(values), max(values), len(values))

    def __str__(self) -> str:
        if self.low == self.high:
            return number(self.median)
        return f"{number(self.median)} ({number(self.low)} to {number(self.high)})"


def has_stopped_improving(curves: Sequence[Sequence[float]]) -> bool:
    """Each curve has the costs of one row, one per pass. The geometric mean over the rows evens out their noise."""
    if any(len(curve) < 2 * WINDOW for curve in curves):
        return False
    changes = [statistics.median(curve[-WINDOW:]) / statistics.median(curve[-2 * WINDOW : -WINDOW]) for curve in curves]
    return statistics.geometric_mean(changes) > 1 - MIN_IMPROVEMENT
