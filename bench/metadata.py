#!/usr/bin/env python3
"""Measures the cost of a metadata change as the metadata grows, and a failover, beside Apache Kafka."""

import argparse
import functools

from broker.command import REPORT, measure_and_report, parse_options, positive, run_main
from broker.metadata_rows import failover, growth
from broker.peers import CORDWOOD, KAFKA

SMOKE_SCALE = 0.01


def main() -> None:
    rows = [*(operation.name for _, operation in growth.ROWS), "failover"]
    description = f"{__doc__} The rows are {', '.join(rows)}. The step {REPORT} only updates the pages."
    parser = argparse.ArgumentParser(prog="./dev bench metadata", description=description)
    parser.add_argument("--scale", type=positive, metavar="FACTOR", help="multiplies all sizes (default: 1)")
    options = parse_options(parser, "metadata", [REPORT], [CORDWOOD, KAFKA], warm_up_seconds=20)
    scale = options.scale or (SMOKE_SCALE if options.smoke else 1)
    runs = [] if options.steps else [functools.partial(suite.run, scale=scale) for suite in (growth, failover)]
    measure_and_report(options, runs, [growth.report, failover.report])


if __name__ == "__main__":
    run_main("metadata", main)
