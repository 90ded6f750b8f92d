#!/usr/bin/env python3
"""Records transcripts on Apache Kafka, replays them on Cordwood or on Kafka, and prints them. See README.md."""

import argparse
import contextlib
import itertools
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[3]
sys.path[:1] = [str(ROOT / folder) for folder in ("tests/differential", "tests/e2e", "tools")]

import harness  # noqa: E402

from sequences import brokers, golden, kinds, known_differences, transcript  # noqa: E402
from sequences.tally import Tally  # noqa: E402


@contextlib.contextmanager
def running(product, names):
    with harness.workspace("sequences") as folder:
        prepared = brokers.prepare_directory(Path(folder) / "prepared", names)
        with brokers.create(product, prepared, Path(folder) / product) as broker:
            brokers.wait_for_coordinators(broker.start().port)
            yield broker


def record_files(files):
    """`files` maps the names of sequences to their paths."""
    with running("kafka", list(files)) as kafka:
        for name, file in files.items():
            file.parent.mkdir(parents=True, exist_ok=True)
            transcript.save(transcript.record(name, kafka.port), file)


def record(args):
    names = [f"{kind}-{seed}" for seed in range(args.first, args.first + args.count) for kind in args.kinds]
    record_files({name: args.folder / f"{name}.json" for name in names})
    return 0


def record_golden(_args):
    files = {name: golden.file_of(name) for name in golden.NAMES}
    record_files(files)
    for obsolete in set(golden.FOLDER.glob("*.json.xz")) - set(files.values()):
        obsolete.unlink()
    return 0


def replay(args):
    transcripts = [transcript.load(file) for file in args.files]
    failures = 0
    tally = Tally()
    product = "kafka" if args.on_kafka else "cordwood"
    with running(product, [t["name"] for t in transcripts]) as broker:
        for recorded in transcripts:
            with contextlib.closing(transcript.replay(recorded, broker.port, tally, product)) as differences:
                reports = [report for _, report in itertools.islice(differences, args.steps)]
            if reports:
                failures += 1
                print(f"{recorded['name']} differs:", *reports, sep="\n", flush=True)
            broker.check_running()
    print(tally.report(), *tally.exceeded_limits(), f"{failures} of {len(transcripts)} sequences differ", sep="\n")
    return 1 if failures or tally.exceeded_limits() else 0


def show(args):
    steps = transcript.load(args.file)["steps"]
    if args.step is None:
        print(transcript.listing(steps))
    else:
        print(transcript.listing(steps[: args.step + 1]))
        print("state before:", transcript.brief(steps[max(args.step - 1, 0)]["observation"]["state"]))
        for part in ("records", "state"):
            print(f"{part} after:", transcript.brief(steps[args.step]["observation"][part]))
    return 0


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    commands = parser.add_subparsers(required=True)
    command = commands.add_parser("record", help="generate sequences against Kafka and save their transcripts")
    command.add_argument("folder", type=Path)
    command.add_argument("--kinds", nargs="+", choices=kinds.KINDS | known_differences.KINDS, default=list(kinds.KINDS))
    command.add_argument("--first", type=int, default=0, help="the first seed")
    command.add_argument("--count", type=int, default=10, help="the number of seeds for each kind")
    command.set_defaults(run=record)
    command = commands.add_parser("golden", help="record the transcripts in tests/golden/sequences again")
    command.set_defaults(run=record_golden)
    command = commands.add_parser("replay", help="replay transcripts on $CORDWOOD_BINARY and print the differences")
    command.add_argument("files", nargs="+", type=Path)
    command.add_argument("--on-kafka", action="store_true", help="replay on Kafka, to check that they are determined")
    command.add_argument("--steps", type=int, default=1, help="how many differing steps to print for each sequence")
    command.set_defaults(run=replay)
    command = commands.add_parser("show", help="print a transcript's requests and responses")
    command.add_argument("file", type=Path)
    command.add_argument("step", type=int, nargs="?", help="stop at this step and print its records and state")
    command.set_defaults(run=show)
    args = parser.parse_args()
    return args.run(args)


if __name__ == "__main__":
    sys.exit(main())
