"""The tables, the chart and the aim of the suite."""

import statistics

from ..charts import bar_chart
from ..page import Cell, Page, percent
from ..peers import CORDWOOD, KAFKA, TITLES
from ..results import Results
from .workloads import CODECS, DEFAULTS, GZIP, OTHER_SETTINGS, REPLICATED, Workload

COST = "cpu_us_per_record"
HEADLINE = [*DEFAULTS, REPLICATED]
BLOCKS = {"clients-defaults": HEADLINE, "clients-codecs": CODECS, "clients-settings": OTHER_SETTINGS}
GZIP_AIM = 2.5  # times Kafka's work per CPU second
MAX_FAIR_BATCH_RATIO = 1.25


def ratio_to_kafka(results: Results, workload: Workload) -> float | None:
    return results.ratio(workload.key, COST, KAFKA, CORDWOOD)


def kernel_share(results: Results, workload: Workload) -> float | None:
    """Pools Cordwood's rounds, because one round has too few samples of the kernel's time."""
    if not (rounds := results.rounds(workload.key, CORDWOOD)):
        return None
    kernel, total = (statistics.fmean(one[figure] for one in rounds) for figure in ("kernel_us_per_record", COST))
    return kernel / total


def report_costs(results: Results, page: Page) -> None:
    header = ["broker CPU us per record", TITLES[CORDWOOD], TITLES[KAFKA], "times better"]
    peers = (CORDWOOD, KAFKA)
    title = "Records per broker CPU second, relative to Kafka"
    bars = {one.title: {CORDWOOD: ratio_to_kafka(results, one)} for one in HEADLINE}
    page.chart("clients-defaults", "broker-clients", title, bar_chart(title, bars))
    for block, workloads in BLOCKS.items():
        rows: list[list[Cell]] = [
            [one.title, *(results.spread(one.key, peer, COST) for peer in peers), ratio_to_kafka(results, one)]
            for one in workloads
        ]
        page.show(header, rows, block)
    # The README repeats the first table without the spread, so the two are updated together.
    rows = [
        [one.title, *(results.median(one.key, peer, COST) for peer in peers), ratio_to_kafka(results, one)]
        for one in HEADLINE
    ]
    page.table("headline", header, rows)


def report_batches(results: Results, page: Page) -> None:
    rows: list[list[Cell]] = []
    for one in (one for workloads in BLOCKS.values() for one in workloads):
        sizes = [results.median(one.key, peer, "kb_per_batch") for peer in (CORDWOOD, KAFKA)]
        rows.append([one.title, *sizes, percent(kernel_share(results, one))])
        if (results.ratio(one.key, "kb_per_batch", CORDWOOD, KAFKA) or 0) > MAX_FAIR_BATCH_RATIO:
            page.warn(f"Kafka got much smaller batches in {one.key}, which favours Cordwood")
    header = ["", "KB per batch, Cordwood", f"KB per batch, {TITLES[KAFKA]}", "kernel's share of Cordwood's CPU time"]
    page.show(header, rows, "clients-batches")


def report(results: Results, page: Page) -> None:
    report_costs(results, page)
    report_batches(results, page)
    title = f"{GZIP.title}: work per CPU second, as a multiple of Kafka's"
    page.aim(title, ratio_to_kafka(results, GZIP), at_least=GZIP_AIM)
