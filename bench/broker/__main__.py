"""The command line of `./dev bench broker`."""

import argparse
import importlib
import os
import signal
import sys
from pathlib import Path
from types import ModuleType

import harness

from . import BUILD, ROOT, BenchmarkError, pgo_report, training
from .page import Page
from .peers import TITLES
from .results import Results
from .session import Session

SUITES = ["raw", "scaling", "clients", "share"]
REPORT = "report"
TRAIN = "train"
STEPS = [*SUITES, REPORT, TRAIN]


def suite(name: str) -> ModuleType:
    return importlib.import_module(f".{name}", __package__)


def comma_list(text: str) -> list[str]:
    return [word.strip() for word in text.split(",")]


def positive(text: str) -> float:
    if not 0 < float(text) < float("inf"):
        raise argparse.ArgumentTypeError(f"{text} is not a positive number")
    return float(text)


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="./dev bench broker", description="Measures brokers over the network.")
    add = parser.add_argument
    add("steps", nargs="*", metavar="STEP", help=f"some of {', '.join(STEPS)} (default: {' '.join(SUITES)})")
    add("--rows", type=comma_list, default=["*"], metavar="PATTERN,...", help="only these rows, such as 'produce-*'")
    add("--peers", type=comma_list, default=list(TITLES), metavar="NAME,...", help=f"only some of {', '.join(TITLES)}")
    add("--baseline", type=Path, action="append", default=[], metavar="PROGRAM", help="adds another Cordwood build")
    add("--pgo", type=Path, metavar="PROGRAM", help="adds the program of ./dev build pgo")
    add("--cordwood", type=Path, default=os.environ.get("CORDWOOD_BINARY", BUILD / "cordwood"), metavar="PROGRAM")
    add("--rounds", type=int, help="of each row (default: depends on the row)")
    add("--seconds", type=positive, help="of one round (default: 1)")
    add("--warm-up", type=int, default=60, metavar="SECONDS", help="of Kafka, at least (default: 60)")
    add("--smoke", action="store_true", help="one short round and no warm-up, to see that everything runs")
    add("--results", type=Path, default=BUILD / "broker.json", metavar="FILE", help="the file of results")
    add("--folder", type=Path, default=BUILD, metavar="DIR", help="for the brokers' data; use a disk, not a tmpfs")
    add("--docs", type=Path, default=ROOT / "docs", metavar="DIR", help=f"where {REPORT} updates performance.md")
    options = parser.parse_intermixed_args()
    options.folder = options.folder.resolve()
    for what, given, known in (("step", options.steps, STEPS), ("peer", options.peers, list(TITLES))):
        for word in given:
            if word not in known:
                parser.error(f"unknown {what} '{word}'; use {', '.join(known)}")
    if TRAIN in options.steps and options.steps != [TRAIN]:
        parser.error(f"{TRAIN} cannot be combined with other steps")
    if options.rounds is not None and options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if options.warm_up < 0:
        parser.error("--warm-up must not be negative")
    for program in (
        filter(None, [options.cordwood, options.pgo, *options.baseline]) if options.steps != [REPORT] else []
    ):
        if not (program.is_file() and os.access(program, os.X_OK)):
            parser.error(f"{program} is not a program")
    return options


def main() -> None:
    options = parse_options()
    steps = options.steps or SUITES
    if steps == [TRAIN]:
        with Session(options) as session:
            training.run(session)
        return
    if measured := [name for name in SUITES if name in steps]:
        with Session(options) as session:
            for name in measured:
                suite(name).run(session)
            if not session.has_measured:
                raise BenchmarkError("--rows and --peers select nothing; bench/README.md lists the rows")
    results = Results(options.results)
    if not results.rows:
        raise BenchmarkError(f"{options.results} has no results; run ./dev bench broker first")
    page = Page(results)
    for name in SUITES if REPORT in steps else measured:
        suite(name).report(results, page)
    pgo_report.report(results, page)
    print(page.terminal_text())
    if REPORT in steps:
        page.write(options.docs)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the peers are stopped
    try:
        main()
    except (BenchmarkError, harness.TestFailure) as error:
        sys.exit(f"bench broker: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
