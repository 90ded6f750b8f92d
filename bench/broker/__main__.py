"""The command line of `./dev bench broker`."""

import argparse

from . import clients, raw, scaling, share, training
from .command import REPORT, measure_and_report, parse_options, run_main
from .peers import TITLES
from .session import Session

SUITES = {"raw": raw, "scaling": scaling, "clients": clients, "share": share}
TRAIN = "train"


def main() -> None:
    description = f"Measures brokers over the network. Without a step, it runs {', '.join(SUITES)}."
    parser = argparse.ArgumentParser(prog="./dev bench broker", description=description)
    options = parse_options(parser, "broker", [*SUITES, REPORT, TRAIN], list(TITLES), warm_up_seconds=60)
    steps = options.steps or list(SUITES)
    if steps == [TRAIN]:
        with Session(options) as session:
            training.run(session)
    elif TRAIN in steps:
        parser.error(f"{TRAIN} cannot be combined with other steps")
    else:
        runs = [suite.run for name, suite in SUITES.items() if name in steps]
        reports = [suite.report for name, suite in SUITES.items() if name in steps or REPORT in steps]
        measure_and_report(options, runs, reports)


if __name__ == "__main__":
    run_main("broker", main)
