"""The tables, the chart and the targets of the suite."""

import statistics

from ..charts import bar_chart
from ..page import Cell, Page
from ..peers import BARE, CORDWOOD, KAFKA, TITLES
from ..results import Results, divide
from .workloads import REPLICATED, SINGLE_NODE, Workload

COST = "cpu_us_per_record"
WORKLOADS = [*SINGLE_NODE, REPLICATED]
TARGET_RATIO_TO_KAFKA = 4
TARGET_RATIO_TO_LIMIT = 1.25
MAX_FAIR_BATCH_RATIO = 1.25


def share_of_cost(results: Results, workload: Workload, figure: str) -> float | None:
    """Pools Cordwood's rounds, because one round has too few samples of the kernel's time."""
    rounds = results.rows.get(workload.key, {}).get(CORDWOOD, {}).get("rounds")
    if not rounds:
        return None
    return statistics.fmean(one[figure] for one in rounds) / statistics.fmean(one[COST] for one in rounds)


def limit_shares(results: Results, workload: Workload) -> tuple[float | None, float | None]:
    """Returns the shares of Cordwood's CPU time that the kernel takes, and that the codec or cipher alone takes."""
    kernel = share_of_cost(results, workload, "kernel_us_per_record")
    return kernel, share_of_cost(results, workload, "codec_or_cipher_us_per_record")


def ratio_to_kernel(results: Results, workload: Workload) -> float | None:
    """Compares Cordwood with its own time in the kernel, plus the codec or cipher alone."""
    return divide(1, sum(share or 0 for share in limit_shares(results, workload)))


def ratio_to_bare(results: Results, workload: Workload) -> float | None:
    """The bare server decrypts but does not decompress, so the codec's time is added to its own."""
    bare = results.median(workload.key, BARE, COST)
    if bare is None:
        return None
    codec = 0 if workload.uses_tls else results.median(workload.key, CORDWOOD, "codec_or_cipher_us_per_record")
    return divide(results.median(workload.key, CORDWOOD, COST), bare + (codec or 0))


def ratio_to_kafka(results: Results, workload: Workload) -> float | None:
    return results.ratio(workload.key, COST, KAFKA, CORDWOOD)


def cost_row(results: Results, workload: Workload) -> list[Cell]:
    costs = [results.spread(workload.key, peer, COST) for peer in (CORDWOOD, KAFKA)]
    return [workload.title, *costs, ratio_to_kafka(results, workload)]


def limit_row(results: Results, workload: Workload) -> list[Cell]:
    shares = [f"{share:.0%}" if share else None for share in limit_shares(results, workload)]
    bare = results.spread(workload.key, BARE, COST)
    return [workload.title, bare, ratio_to_bare(results, workload), *shares, ratio_to_kernel(results, workload)]


def size_row(results: Results, workload: Workload) -> list[Cell]:
    figures = ("kb_per_batch", "kb_per_request")
    return [workload.title, *(results.median(workload.key, peer, f) for f in figures for peer in (CORDWOOD, KAFKA))]


def add_target(results: Results, page: Page, workload: Workload) -> None:
    """A row needs to meet only one of the two targets. The limit is the bare server wherever that has run."""
    to_kafka = ratio_to_kafka(results, workload) or 0
    to_bare = ratio_to_bare(results, workload)
    to_limit = to_bare or ratio_to_kernel(results, workload)
    limit = "the bare server" if BARE in results.rows[workload.key] else "the kernel's share"
    is_near_limit = to_limit is not None and to_limit <= TARGET_RATIO_TO_LIMIT
    if to_kafka >= TARGET_RATIO_TO_KAFKA or (to_kafka and not is_near_limit):
        page.target(f"{workload.title}: work relative to Kafka", to_kafka, at_least=TARGET_RATIO_TO_KAFKA)
    if to_kafka < TARGET_RATIO_TO_KAFKA:
        page.target(f"{workload.title}: cost relative to {limit}", to_limit, at_most=TARGET_RATIO_TO_LIMIT)
    batch_ratio = results.ratio(workload.key, "kb_per_batch", CORDWOOD, KAFKA) or 0
    if batch_ratio > MAX_FAIR_BATCH_RATIO:
        title = f"{workload.title}: batch size relative to Kafka's; this row favours Cordwood"
        page.target(title, batch_ratio, at_most=MAX_FAIR_BATCH_RATIO)


def report(results: Results, page: Page) -> None:
    measured = [workload for workload in WORKLOADS if workload.key in results.rows]
    names = [TITLES[CORDWOOD], TITLES[KAFKA]]
    title = "Records per broker CPU second, relative to Kafka"
    bars = {workload.title: {CORDWOOD: ratio_to_kafka(results, workload)} for workload in measured}
    page.chart("clients", "broker-clients", title, bar_chart(title, bars))
    page.table(
        "clients",
        ["broker CPU us per record", *names, "times better"],
        [cost_row(results, workload) for workload in measured],
    )
    page.table(
        "clients-limits",
        ["", "bare server, CPU us per record", "Cordwood's multiple of that"]
        + ["kernel's share", "codec's or cipher's share", "Cordwood's multiple of both shares"],
        [limit_row(results, workload) for workload in measured],
    )
    page.table(
        "clients-sizes",
        ["mean size in KB", *(f"{unit}, {name}" for unit in ("batch", "request") for name in names)],
        [size_row(results, workload) for workload in measured],
    )
    for workload in measured:
        add_target(results, page, workload)
