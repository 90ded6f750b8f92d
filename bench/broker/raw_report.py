"""The tables and aims of the raw rows."""

from dataclasses import dataclass

from .page import Cell, Page, percent
from .peers import BARE, CORDWOOD, KAFKA, KFAKE, TITLES
from .results import Results


@dataclass(frozen=True)
class Line:
    row: str
    figure: str
    title: str
    is_rate: bool = False  # higher is better
    has_bare: bool = True
    aim: float | None = None  # Cordwood's highest multiple of the bare server's figure


RECORD = Line("raw/produce-record", "cpu_us_per_request", "CPU us per one-record request, 100 connections", aim=1.1)
BATCHES = Line("raw/produce-16k", "cpu_s_per_gb", "CPU seconds per GB in 16 KB batches, 10 connections", aim=1.25)
WIDE = Line("raw/produce-wide", "cpu_s_per_gb", "CPU seconds per GB, 16 KB batches for 100 partitions in each request")
FETCH = Line("raw/fetch", "cpu_s_per_gb", "CPU seconds per GB fetched, 1 MiB at a time, 10 connections")
FLUSH = Line(
    "raw/flush",
    "records_per_s",
    "one-record requests per second with `flush.messages=1`, 100 connections",
    is_rate=True,
    has_bare=False,
)
P50 = Line("raw/latency", "p50_us", "latency at 2,000 records per second, p50 in us")
P99 = Line("raw/latency", "p99_us", "latency at 2,000 records per second, p99 in us")
CACHED = Line("raw/latency-cached", "p99_us", "p99 in us beside readers of the page cache", aim=2)
COLD = Line("raw/latency-cold", "p99_us", "p99 in us beside readers of a cold disk")
LOADS = [RECORD, BATCHES, WIDE, FETCH, FLUSH]
LATENCIES = [P50, P99, CACHED, COLD]
BLOCKS = {
    "raw-produce": [RECORD, BATCHES],
    "raw-readers": [CACHED, Line(CACHED.row, "readers_mb_per_s", "MB per second that they read", is_rate=True)],
    # These rows appear only on the terminal.
    None: [
        *(WIDE, FETCH, FLUSH, P50, P99, COLD),
        Line(COLD.row, "readers_mb_per_s", "MB per second that they read from the disk", is_rate=True),
    ],
}
# A generator thread that is busier than this may have limited the broker's rate.
MAX_GENERATOR_BUSY = 0.9
# If other processes or the hypervisor take more than this, the latencies are theirs.
MAX_OTHER_CORES = 0.1


def figures_row(results: Results, line: Line) -> list[Cell]:
    ours, kafka, bare = (results.spread(line.row, peer, line.figure) for peer in (CORDWOOD, KAFKA, BARE))
    advantage = results.ratio(line.row, line.figure, *((CORDWOOD, KAFKA) if line.is_rate else (KAFKA, CORDWOOD)))
    return [line.title, ours, kafka, advantage, "-" if ours and not line.has_bare else bare]


def report_diagnostics(results: Results, page: Page) -> None:
    lines = [*LOADS, *LATENCIES]
    page.show(["", TITLES[KFAKE]], [[one.title, results.spread(one.row, KFAKE, one.figure)] for one in lines])
    for figure, title in (("kernel_share", "the kernel's share"), ("generator_busy", "the generator's busy share")):
        peers = (CORDWOOD, KAFKA, BARE)
        rows = [[one.title, *(percent(results.median(one.row, peer, figure)) for peer in peers)] for one in LOADS]
        page.show([title, *(TITLES[peer] for peer in peers)], rows)
    late: list[list[Cell]] = [[one.title, results.median(one.row, CORDWOOD, f"lag_{one.figure}")] for one in LATENCIES]
    page.show(["us by which the generator was late", TITLES[CORDWOOD]], late)
    for line in LOADS:
        if (results.median(line.row, CORDWOOD, "generator_busy") or 0) > MAX_GENERATOR_BUSY:
            page.warn(f"the load generator may have limited {line.row}")
    if (results.median(P50.row, CORDWOOD, "other_cores") or 0) > MAX_OTHER_CORES:
        page.warn(f"other processes or the hypervisor took CPU time during {P50.row}")


def report(results: Results, page: Page) -> None:
    header = ["", TITLES[CORDWOOD], TITLES[KAFKA], "times better", TITLES[BARE]]
    for block, lines in BLOCKS.items():
        page.show(header, [figures_row(results, line) for line in lines], block)
        for line in lines:
            if line.aim:
                ratio = results.ratio(line.row, line.figure, CORDWOOD, BARE)
                page.aim(f"{line.title}, as a multiple of the bare server's", ratio, at_most=line.aim)
    report_diagnostics(results, page)
