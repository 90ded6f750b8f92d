"""The tables, charts and targets of the raw rows, and the report's description of the machine and the warm-up."""

from dataclasses import dataclass

from .charts import bar_chart, line_chart
from .page import Cell, Page
from .peers import BARE, CORDWOOD, GATHERING, KAFKA, KFAKE, PGO, TITLES
from .results import Results, divide


@dataclass(frozen=True)
class Line:
    row: str
    figure: str
    title: str
    label: str  # in charts and in the other tables
    is_rate: bool = False  # higher is better


BATCHES = Line(
    "raw/produce-16k",
    "cpu_s_per_gb",
    "CPU seconds per GB produced: 16 KB batches of 100 B records, 10 connections, 5 in flight",
    "produce 16 KB batches",
)
WIDE = Line(
    "raw/produce-wide",
    "cpu_s_per_gb",
    "CPU seconds per GB produced: 500 B records, 100 partitions in each request, 1 connection",
    "produce to 100 partitions",
)
PIPELINED = Line(
    "raw/produce-pipelined",
    "cpu_us_per_request",
    "CPU us per one-record request: 100 connections, 5 in flight",
    "produce single records, 5 in flight",
)
SINGLE = Line(
    "raw/produce-single",
    "cpu_us_per_request",
    "CPU us per one-record request: 100 connections, 1 in flight",
    "produce single records, 1 in flight",
)
FETCH = Line("raw/fetch", "cpu_s_per_gb", "CPU seconds per GB fetched: 1 MiB at a time, 10 connections", "fetch")
FLUSH = Line(
    "raw/flush",
    "records_per_s",
    "records per second with `flush.messages=1`: 100 producers, 10 partitions",
    "records per second with fsync",
    is_rate=True,
)
P50 = Line(
    "raw/latency",
    "p50_us",
    "produce-to-consume latency at 2,000 records per second over 10 partitions, p50 in us",
    "latency, p50",
)
P99 = Line(
    "raw/latency",
    "p99_us",
    "produce-to-consume latency at 2,000 records per second over 10 partitions, p99 in us",
    "latency, p99",
)
CACHED = Line(
    "raw/latency-cached",
    "p99_us",
    "p99 in us at 1,000 records per second while four consumers read from the page cache",
    "p99 beside readers of the page cache",
)
COLD = Line(
    "raw/latency-cold",
    "p99_us",
    "p99 in us at 1,000 records per second while four consumers read from a cold disk",
    "p99 beside readers of a cold disk",
)
CPU_LINES = [BATCHES, WIDE, PIPELINED, SINGLE, FETCH]
LINES = [*CPU_LINES, FLUSH, P50, P99, CACHED, COLD]
# A generator thread that is busier than this may have limited the broker's rate.
MAX_GENERATOR_BUSY = 0.9
# If other processes or the hypervisor take more than this, the latencies are theirs.
MAX_OTHER_CORES = 0.1


def advantage(results: Results, line: Line, other: str) -> float | None:
    """Returns how many times better Cordwood is than the other peer."""
    peers = (CORDWOOD, other) if line.is_rate else (other, CORDWOOD)
    return results.ratio(line.row, line.figure, *peers)


def percent(share: float | None) -> Cell:
    return None if share is None else f"{share:.0%}"


def report_machine(results: Results, page: Page) -> None:
    if machine := results.machine:
        hardware = f"{machine['cores']} cores ({machine['cpu']}), {machine['memory_gib']} GiB of memory"
        page.text("machine", f"The machine has {hardware} and Linux {machine['kernel']}.")


def report_figures(results: Results, page: Page) -> None:
    measured = dict.fromkeys(peer for line in LINES for peer in results.rows.get(line.row, {}))
    peers = [CORDWOOD, *(peer for peer in measured if peer not in (*TITLES, PGO)), KAFKA]
    page.table(
        "raw",
        ["", *(TITLES.get(peer, peer) for peer in peers), "times better than Kafka"],
        [
            [line.title, *(results.spread(line.row, p, line.figure) for p in peers), advantage(results, line, KAFKA)]
            for line in LINES
        ],
    )
    page.table(
        "other-servers",
        ["", TITLES[KFAKE], TITLES[BARE]],
        [[line.title, *(results.spread(line.row, p, line.figure) for p in (KFAKE, BARE))] for line in LINES],
    )
    title = "How many times better Cordwood is than Kafka 4.4.0 (below 1, Kafka is better)"
    labels = {line: f"CPU to {line.label}" if line in CPU_LINES else line.label for line in LINES}
    ratios = {labels[line]: {CORDWOOD: advantage(results, line, KAFKA)} for line in LINES}
    page.chart("other-servers", "broker-against-kafka", title, bar_chart(title, ratios))


def report_limit(results: Results, page: Page) -> None:
    title = "CPU time as a multiple of the bare server's (shorter is better)"
    costs = {
        line.label: {peer: results.ratio(line.row, line.figure, peer, BARE) for peer in (CORDWOOD, KAFKA, KFAKE)}
        for line in CPU_LINES
    }
    page.chart("limit", "broker-against-limit", title, bar_chart(title, costs))
    page.table(
        "gathering",
        ["", TITLES[GATHERING], "Cordwood's multiple of that"],
        [
            [
                line.label if line.is_rate else f"CPU us to {line.label}",
                results.spread(line.row, GATHERING, line.figure),
                results.ratio(line.row, line.figure, CORDWOOD, GATHERING),
            ]
            for line in (PIPELINED, SINGLE, FLUSH)
        ],
    )
    peers = (CORDWOOD, KAFKA, KFAKE, BARE)
    page.table(
        "limit",
        ["the kernel's share of the CPU time", *(TITLES[peer] for peer in peers)],
        [[line.label, *(percent(results.median(line.row, p, "kernel_share")) for p in peers)] for line in CPU_LINES],
    )


def report_readers(results: Results, page: Page) -> None:
    peers = (CORDWOOD, KAFKA, KFAKE, BARE)
    page.table(
        "readers",
        ["the other consumers", *(TITLES[peer] for peer in peers)],
        [
            ["MB per second from the page cache", *(results.spread(CACHED.row, p, "readers_mb_per_s") for p in peers)],
            ["MB per second from a cold disk", *(results.spread(COLD.row, p, "readers_mb_per_s") for p in peers)],
            ["share that the disk delivered", *(percent(results.median(COLD.row, p, "disk_share")) for p in peers)],
            ["cores that the hypervisor took meanwhile", *(results.median(COLD.row, p, "stolen_cores") for p in peers)],
        ],
    )


def report_generator(results: Results, page: Page) -> None:
    lines = [*CPU_LINES, FLUSH]
    page.table(
        "generator",
        ["", "requests per second to Cordwood", "to Kafka", "to the bare server"]
        + ["busy share of a generator thread, with Cordwood", "with Kafka"],
        [
            [
                line.label,
                *(results.median(line.row, peer, "requests_per_s") for peer in (CORDWOOD, KAFKA, BARE)),
                *(percent(results.median(line.row, peer, "generator_busy")) for peer in (CORDWOOD, KAFKA)),
            ]
            for line in lines
        ],
    )
    peers = (CORDWOOD, KAFKA)
    page.table(
        "generator",
        ["us by which the generator was late", *(f"with {TITLES[peer]}" for peer in peers)],
        [
            [line.label, *(results.median(line.row, peer, f"lag_{line.figure}") for peer in peers)]
            for line in (P50, P99, CACHED, COLD)
        ],
    )


def report_warm_up(results: Results, page: Page) -> None:
    curves = results.warm_ups.get("raw", {}).get("curves", {})
    labels = {line.row: line.label for line in CPU_LINES} | {FLUSH.row: "produce with fsync"}
    series = {
        labels.get(row, "produce to waiting consumers"): [(second, cost / curve[-1][1]) for second, cost in curve]
        for row, curve in curves.items()
    }
    title = "Kafka's CPU time for the same work during its warm-up"
    page.chart("warm-up", "broker-warm-up", title, line_chart(title, "seconds", "multiple of the last pass", series))


def report_targets(results: Results, page: Page) -> None:
    for line, limit in ((BATCHES, 1.25), (WIDE, 1.25), (PIPELINED, 1.25), (SINGLE, 1), (FETCH, 1.25)):
        ratio = results.ratio(line.row, line.figure, CORDWOOD, BARE)
        page.target(f"{line.label}: CPU time over the bare server's", ratio, at_most=limit)
    page.target(f"{FLUSH.label} over Kafka's", advantage(results, FLUSH, KAFKA), at_least=10)
    page.target(f"{P50.label} over Kafka's", results.ratio(P50.row, P50.figure, CORDWOOD, KAFKA), at_most=0.5)
    cold, warm = (results.median(line.row, CORDWOOD, line.figure) for line in (COLD, P99))
    page.target(f"{COLD.label} over Cordwood's p99 without readers", divide(cold, warm), at_most=5)
    for line in [*CPU_LINES, FLUSH]:
        busy = results.median(line.row, CORDWOOD, "generator_busy")
        page.target(f"{line.label}: busy share of a generator thread", busy, at_most=MAX_GENERATOR_BUSY)
    other = results.median(P50.row, CORDWOOD, "other_cores")
    page.target(
        "cores that other processes or the hypervisor took during the latency row", other, at_most=MAX_OTHER_CORES
    )


def report(results: Results, page: Page) -> None:
    report_machine(results, page)
    report_figures(results, page)
    report_limit(results, page)
    report_readers(results, page)
    report_generator(results, page)
    report_warm_up(results, page)
    report_targets(results, page)
