"""Collects the tables, charts and aims of a report.

A block of Markdown named NAME replaces the text between `<!-- bench:NAME -->` and `<!-- /bench:NAME -->` in the page
that has these markers. A block is written only if all its figures were measured, so a short run updates some tables and
leaves the others. Charts go into docs/pictures/. Aims appear on the terminal only.
"""

import os
import re
from collections import defaultdict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from . import BenchmarkError
from .peers import CORDWOOD, TITLES
from .results import Results
from .stats import Spread, number

Cell = str | float | Spread | None  # None is a figure that was not measured

PICTURES = "<pictures>"  # stands for the path from a page to the folder of the charts
# The comparison with a baseline marks the rows that cost more than this multiple.
MAX_BASELINE_RATIO = 1.1


def cell_text(cell: Cell) -> str:
    if cell is None:
        return ""
    return number(cell) if isinstance(cell, int | float) else str(cell).replace("|", "\\|")


def percent(share: float | None) -> Cell:
    return None if share is None else f"{share:.0%}"


@dataclass
class Block:
    paragraphs: list[str] = field(default_factory=list)
    pictures: dict[str, str] = field(default_factory=dict)  # SVG by file name
    rounds: set[int] = field(default_factory=set)  # how many its figures have
    is_complete: bool = True


class Page:
    def __init__(self, results: Results) -> None:
        self._results = results
        self._blocks: dict[str, Block] = defaultdict(Block)
        self._tables: list[list[list[str]]] = []
        self._aims: list[str] = []
        self._warnings: list[str] = []

    def table(self, block: str, header: Sequence[str], rows: Sequence[Sequence[Cell]]) -> None:
        """Appends a table to the block. The terminal does not show it."""
        cells = [cell for row in rows for cell in row]
        lines = [f"| {' | '.join(map(cell_text, row))} |" for row in (header, *rows)]
        self._blocks[block].paragraphs.append("\n".join([lines[0], "|---" * len(header) + "|", *lines[1:]]))
        self._blocks[block].rounds |= {cell.rounds for cell in cells if isinstance(cell, Spread)}
        self._blocks[block].is_complete &= None not in cells

    def show(self, header: Sequence[str], rows: Sequence[Sequence[Cell]], block: str | None = None) -> None:
        """Shows the measured rows and columns of a table on the terminal. With `block`, it also calls table()."""
        if block:
            self.table(block, header, rows)
        if rows := [row for row in rows if any(cell is not None for cell in row[1:])]:
            columns = [index for index in range(len(header)) if any(row[index] is not None for row in rows)]
            self._tables.append([[cell_text(row[index]) for index in columns] for row in (header, *rows)])

    def chart(self, block: str, name: str, description: str, svg: str | None) -> None:
        """Appends pictures/NAME.svg to the block. `svg` is None if figures are missing."""
        if svg:
            self._blocks[block].pictures[f"{name}.svg"] = svg
            self._blocks[block].paragraphs.append(f"![{description}]({PICTURES}/{name}.svg)")
        else:
            self._blocks[block].is_complete = False

    def aim(
        self, title: str, value: float | None, *, at_most: float | None = None, at_least: float | None = None
    ) -> None:
        if value is not None:
            aim = f"at most {at_most:g}" if at_most is not None else f"at least {at_least:g}"
            self._aims.append(f"{number(value):>8}  (aim: {aim})  {title}")

    def warn(self, text: str) -> None:
        self._warnings.append(text)

    def compare_with_baseline(self, peer: str, title: str, costs: Mapping[str, str]) -> None:
        """`costs` names a figure for each row, in which lower is better."""
        rows: list[list[Cell]] = []
        for key, cost in costs.items():
            if ratio := self._results.paired_ratio(key, cost, CORDWOOD, peer):
                figures = [self._results.spread(key, name, cost) for name in (CORDWOOD, peer)]
                rows.append([key, cost, *figures, ratio, "WORSE" if ratio.median > MAX_BASELINE_RATIO else None])
        header = ["row", "figure", TITLES[CORDWOOD], title, f"Cordwood / {title}", f"above {MAX_BASELINE_RATIO}"]
        self.show(header, rows)

    def warnings(self) -> list[str]:
        """Lists the results that should not be published."""
        found = list(self._warnings)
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
        if self._aims:
            lines += ["", "Aims:", *self._aims]
        return "\n".join([*lines, *(f"\nWarning: {warning}" for warning in self.warnings())])

    def write(self, docs: Path) -> None:
        """Changes nothing if a block has no markers."""
        manual, root = docs / "reference/performance.md", docs.resolve().parent
        if not manual.is_file():
            raise BenchmarkError(f"{manual} does not exist; --docs names the folder that has it")
        paths = [path for path in (manual, root / "bench/details.md", root / "README.md") if path.is_file()]
        texts = {path: path.read_text(encoding="utf-8") for path in paths}
        complete = {name: block for name, block in self._blocks.items() if block.is_complete}
        for name, block in self._blocks.items():
            begin, end = f"<!-- bench:{name} -->", f"<!-- /bench:{name} -->"
            for path, text in texts.items():
                if found := re.search(f"{re.escape(begin)}.*?{re.escape(end)}", text, re.DOTALL):
                    if block.is_complete:
                        pictures = os.path.relpath((docs / "pictures").resolve(), path.resolve().parent)
                        new = "\n\n".join([begin, *block.paragraphs, self._caption(block), end])
                        texts[path] = text[: found.start()] + new.replace(PICTURES, pictures) + text[found.end() :]
                    break
            else:
                raise BenchmarkError(f"a table has no place; add the lines {begin} and {end} to {manual}")
        (docs / "pictures").mkdir(exist_ok=True)
        for block in complete.values():
            for name, svg in block.pictures.items():
                (docs / "pictures" / name).write_text(svg, encoding="utf-8")
        for path, text in texts.items():
            path.write_text(text, encoding="utf-8")
        print(f"\nUpdated: {', '.join(complete) or 'nothing'}")
        if kept := [name for name in self._blocks if name not in complete]:
            print(f"Left as they were, because figures are missing: {', '.join(kept)}")

    def _caption(self, block: Block) -> str:
        """Each block names its machine, because the blocks of a page may come from different runs."""
        cpu = re.sub(r"\((R|TM)\)| Processor", "", self._results.machine["cpu"])
        hardware = f"{self._results.machine['cores']} cores of an {cpu}"
        if not block.rounds:
            return f"*Measured on {hardware}.*"
        low, high = min(block.rounds), max(block.rounds)
        rounds = f"{low} to {high}" if low < high else str(low)
        return f"*{rounds} round{'s' * (high > 1)} on {hardware}.*"
