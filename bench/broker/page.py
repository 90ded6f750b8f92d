"""Collects the tables, charts and targets of a report.

A block of Markdown named NAME replaces the text between `<!-- bench:NAME -->` and `<!-- /bench:NAME -->` in
docs/reference/performance.md or bench/details.md, whichever has these markers. Charts go into docs/pictures/. Targets
appear on the terminal only.
"""

import os
import re
from collections.abc import Sequence
from pathlib import Path

from . import BenchmarkError
from .results import Results
from .stats import Spread, number

Cell = str | float | Spread | None  # None is a figure that was not measured

PICTURES = "<pictures>"  # stands for the path from a page to the folder of the charts


def cell_text(cell: Cell) -> str:
    if cell is None:
        return ""
    return number(cell) if isinstance(cell, int | float) else str(cell).replace("|", "\\|")


class Page:
    def __init__(self, results: Results) -> None:
        self._results = results
        self._blocks: dict[str, list[str]] = {}
        self._tables: list[list[list[str]]] = []
        self._pictures: dict[str, str] = {}
        self._targets: list[str] = []

    def text(self, block: str, markdown: str) -> None:
        """Appends a paragraph to the block."""
        self._blocks.setdefault(block, []).append(markdown)

    def table(self, block: str, header: Sequence[str], rows: Sequence[Sequence[Cell]]) -> None:
        """Appends a table to the block. Rows and columns without any figure are left out."""
        rows = [row for row in rows if any(cell is not None for cell in row[1:])]
        if not rows:
            return
        columns = [index for index in range(len(header)) if any(row[index] is not None for row in rows)]
        cells = [[cell_text(row[index]) for index in columns] for row in (header, *rows)]
        self._tables.append(cells)
        lines = [f"| {' | '.join(row)} |" for row in cells]
        self.text(block, "\n".join([lines[0], "|---" * len(columns) + "|", *lines[1:]]))

    def chart(self, block: str, name: str, description: str, svg: str | None) -> None:
        """Appends pictures/NAME.svg to the block. `svg` comes from charts.py, which returns None without data."""
        if svg:
            self._pictures[f"{name}.svg"] = svg
            self.text(block, f"![{description}]({PICTURES}/{name}.svg)")

    def target(
        self, title: str, ratio: float | None, *, at_most: float | None = None, at_least: float | None = None
    ) -> None:
        goal = f"at most {at_most:g}" if at_most is not None else f"at least {at_least:g}"
        if ratio is None:
            verdict = "no data"
        else:
            is_met = (at_most is None or ratio <= at_most) and (at_least is None or ratio >= at_least)
            verdict = "met" if is_met else "MISSED"
        self._targets.append(f"{verdict:8}{cell_text(ratio):>8}  {goal:14}{title}")

    def warnings(self) -> list[str]:
        """Lists the results that should not be published."""
        found = []
        rows = self._results.rows
        if smoke := [key for key, peers in rows.items() if any(entry["smoke"] for entry in peers.values())]:
            found.append(f"these rows come from a smoke run: {', '.join(smoke)}")
        if mixed := [key for key, peers in rows.items() if len({entry["run"] for entry in peers.values()}) > 1]:
            found.append(f"the peers of these rows were measured in different runs: {', '.join(mixed)}")
        for suite, warm_up in self._results.warm_ups.items():
            if not warm_up["settled"]:
                found.append(f"Kafka was not seen to stop improving in the warm-up for {suite}")
        return found

    def terminal_text(self) -> str:
        lines = []
        for cells in self._tables:
            widths = [max(map(len, column)) for column in zip(*cells, strict=True)]
            lines += ["", *("  ".join(map(str.ljust, row, widths)).rstrip() for row in cells)]
        if self._targets:
            lines += ["", "Targets:", *self._targets]
        return "\n".join([*lines, *(f"\nWarning: {warning}" for warning in self.warnings())])

    def write(self, docs: Path) -> None:
        """Changes nothing if a block has no markers. Blocks without results keep their text."""
        manual, details = docs / "reference/performance.md", docs.resolve().parent / "bench/details.md"
        if not manual.is_file():
            raise BenchmarkError(f"{manual} does not exist; --docs names the folder that has it")
        texts = {path: path.read_text(encoding="utf-8") for path in (manual, details) if path.is_file()}
        missing = []
        for block, parts in self._blocks.items():
            begin, end = f"<!-- bench:{block} -->", f"<!-- /bench:{block} -->"
            for path, text in texts.items():
                if found := re.search(f"{re.escape(begin)}.*?{re.escape(end)}", text, re.DOTALL):
                    pictures = os.path.relpath((docs / "pictures").resolve(), path.resolve().parent)
                    new = "\n\n".join([begin, *parts, end]).replace(PICTURES, pictures)
                    texts[path] = text[: found.start()] + new + text[found.end() :]
                    break
            else:
                missing += [begin, end]
        if missing:
            message = f"some results have no place; add these lines to {manual} or {details}:"
            raise BenchmarkError("\n".join([message, *missing]))
        (docs / "pictures").mkdir(exist_ok=True)
        for name, svg in self._pictures.items():
            (docs / "pictures" / name).write_text(svg, encoding="utf-8")
        for path, text in texts.items():
            path.write_text(text, encoding="utf-8")
        print(f"\nUpdated {' and '.join(map(str, texts))}, and {len(self._pictures)} charts in {docs / 'pictures'}")
