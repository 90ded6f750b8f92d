"""The command line that `./dev bench broker` and `./dev bench metadata` share: options, steps and error handling."""

import argparse
import os
import signal
import sys
from collections.abc import Callable, Sequence
from pathlib import Path

import harness

from . import BUILD, ROOT, BenchmarkError
from .page import Page
from .results import Results
from .session import Session

REPORT = "report"


def comma_list(text: str) -> list[str]:
    return [word.strip() for word in text.split(",")]


def positive(text: str) -> float:
    if not 0 < float(text) < float("inf"):
        raise argparse.ArgumentTypeError(f"{text} is not a positive number")
    return float(text)


def parse_options(
    parser: argparse.ArgumentParser, name: str, steps: Sequence[str], peers: Sequence[str], warm_up_seconds: int
) -> argparse.Namespace:
    """Adds the common options to those that the parser has."""
    add = parser.add_argument
    add("steps", nargs="*", metavar="STEP", help=f"some of {', '.join(steps)}")
    add("--rows", type=comma_list, default=["*"], metavar="PATTERN,...", help="only the rows that match")
    add("--peers", type=comma_list, default=list(peers), metavar="NAME,...", help=f"only some of {', '.join(peers)}")
    add("--baseline", type=Path, action="append", default=[], metavar="PROGRAM", help="adds another Cordwood build")
    add("--cordwood", type=Path, default=os.environ.get("CORDWOOD_BINARY", BUILD / "cordwood"), metavar="PROGRAM")
    add("--rounds", type=int, help="of each row (default: depends on the row)")
    add("--seconds", type=positive, help="of one round (default: 1)")
    add("--warm-up", type=int, default=warm_up_seconds, metavar="SECONDS", help="of Kafka (default: %(default)s)")
    add("--smoke", action="store_true", help="one short round and no warm-up, to see that everything runs")
    add("--results", type=Path, default=BUILD / f"{name}.json", metavar="FILE", help="the file of results")
    add("--folder", type=Path, default=BUILD, metavar="DIR", help="for the brokers' data; use a disk, not a tmpfs")
    add("--docs", type=Path, default=ROOT / "docs", metavar="DIR", help=f"where {REPORT} updates performance.md")
    options = parser.parse_intermixed_args()
    options.folder = options.folder.resolve()
    for what, given, known in (("step", options.steps, steps), ("peer", options.peers, peers)):
        for word in given:
            if word not in known:
                parser.error(f"unknown {what} '{word}'; use {', '.join(known)}")
    if options.rounds is not None and options.rounds < 1:
        parser.error("--rounds must be at least 1")
    if options.warm_up < 0:
        parser.error("--warm-up must not be negative")
    for program in [options.cordwood, *options.baseline] if options.steps != [REPORT] else []:
        if not (program.is_file() and os.access(program, os.X_OK)):
            parser.error(f"{program} is not a program")
    return options


def measure_and_report(
    options: argparse.Namespace,
    runs: Sequence[Callable[[Session], None]],
    reports: Sequence[Callable[[Results, Page], None]],
) -> None:
    """Prints the tables of the results file after the runs. The step `report` also writes them into the pages."""
    costs: dict[str, str] = {}
    if runs:
        with Session(options) as session:
            for run in runs:
                run(session)
        if not (costs := session.costs):
            raise BenchmarkError("--rows and --peers select nothing; bench/README.md lists the rows")
    results = Results(options.results)
    if not results.rows:
        raise BenchmarkError(f"{options.results} has no results; run the benchmark first")
    page = Page(results)
    for report in reports:
        report(results, page)
    for number, program in enumerate(options.baseline, 1):
        page.compare_with_baseline(f"baseline-{number}", program.name, costs)
    print(page.terminal_text())
    if REPORT in options.steps:
        page.write(options.docs)


def run_main(name: str, main: Callable[[], None]) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that the peers are stopped
    try:
        main()
    except (BenchmarkError, harness.TestFailure) as error:
        sys.exit(f"bench {name}: {error}")
    except KeyboardInterrupt:
        sys.exit(130)
