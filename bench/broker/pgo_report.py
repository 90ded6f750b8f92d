"""Compares the profile-guided build with the release build, Kafka and the bare server."""

import copy

from . import raw_report
from .clients import tables
from .page import Cell, Page
from .peers import BARE, CORDWOOD, KAFKA, PGO
from .results import Results


def in_place_of_cordwood(results: Results) -> Results:
    """Returns the rows in which the profile-guided build has run, with its rounds as Cordwood's."""
    replaced = copy.copy(results)
    replaced.rows = {key: peers | {CORDWOOD: peers[PGO]} for key, peers in results.rows.items() if PGO in peers}
    return replaced


def report(results: Results, page: Page) -> None:
    optimized = in_place_of_cordwood(results)
    rows: list[list[Cell]] = [
        [
            line.label,
            results.spread(line.row, PGO, line.figure),
            results.ratio(line.row, line.figure, PGO, CORDWOOD),
            raw_report.advantage(optimized, line, KAFKA),
            results.ratio(line.row, line.figure, PGO, BARE),
        ]
        for line in (*raw_report.CPU_LINES, raw_report.FLUSH, raw_report.P50)
    ]
    rows += [
        [
            workload.title,
            results.spread(workload.key, PGO, tables.COST),
            results.ratio(workload.key, tables.COST, PGO, CORDWOOD),
            tables.ratio_to_kafka(optimized, workload),
            tables.ratio_to_bare(optimized, workload),
        ]
        for workload in tables.WORKLOADS
    ]
    page.table("pgo", ["", "profile-guided build", "/ release build", "times better than Kafka", "/ bare server"], rows)
