"""Runs the cases, judges their results and counts the verdicts."""

import concurrent.futures
import contextlib
import difflib
import itertools
import os
import re
import shlex
import shutil
import tempfile
import time

import harness
from case_files import Case, broker_settings, read_cases
from sides import Side, both, run_on_both
from tool_runners import NOT_OURS, KafkasTools, OwnTools


def difference(kafkas, ours):
    """Readable; empty when there is none."""
    said = []
    if kafkas["code"] != ours["code"]:
        said.append(f"  exit code: Kafka's {kafkas['code']}, ours {ours['code']}")
    for stream in ("stdout", "stderr"):
        if kafkas[stream] == ours[stream]:
            continue
        a, b = (f"{text}⊣" if text and not text.endswith("\n") else text for text in (kafkas[stream], ours[stream]))
        diff = difflib.unified_diff(
            a.rstrip("\n").split("\n") + ([""] if a.endswith("\n\n") else []),
            b.rstrip("\n").split("\n") + ([""] if b.endswith("\n\n") else []),
            f"Kafka's {stream}",
            f"our {stream}",
            lineterm="",
            n=2,
        )
        said += [f"  {line}".replace("\t", "⇥") for line in list(diff)[:60]]
    return "\n".join(said)


def flags_in(help_text):
    """The flags that a table of options declares: not those that its descriptions speak of."""
    declarations = re.findall(r"^(?:\* | {0,6})(-{1,2}[a-zA-Z].*?)(?:  |$)", help_text, flags=re.M)
    return {
        flag for declaration in declarations for flag in re.findall(r"(?:^|, )(-{1,2}[a-zA-Z][\w.-]*)", declaration)
    }


def missing_in_help(kafkas, ours):
    """Flags and sub-commands of Kafka's help that ours lacks. Our help and our parser are made of one declaration."""
    commands = {name for names in re.findall(r"^  \{([\w,-]+)\}", kafkas, flags=re.M) for name in names.split(",")}
    return sorted(flags_in(kafkas) - flags_in(ours) | commands - set(re.findall(r"[\w-]+", ours)))


class Comparison:
    MAX_RETRIES = 3
    RETRY_PAUSE_SECONDS = 1

    def __init__(self, arguments, runner, own):
        self.arguments = arguments
        self.runner = runner
        self.own = own
        self.counts = {}
        self.failures = []
        self.times = []

    def note(self, kind, file, verdict):
        self.counts.setdefault((file, kind), {}).setdefault(verdict, 0)
        self.counts[(file, kind)][verdict] += 1

    def selected(self, case):
        if "slow" in case.marks and not self.arguments.slow or self.arguments.everyday and not case.everyday:
            return False
        return not self.arguments.k or re.search(self.arguments.k, case.name())

    def run_together(self, files, kind, sides):
        """The cases that only wait, all at once."""
        cases = [
            item
            for items in files
            for item in items
            if isinstance(item, Case) and "together" in item.marks and self.selected(item)
        ]
        self.runner.runs_overlap = True
        with concurrent.futures.ThreadPoolExecutor(len(cases) or 1) as pool:
            for case, results in zip(
                cases, pool.map(lambda case: self.run_with_retries(case, kind, sides), cases), strict=False
            ):
                self.judge(case, kind, results)
        self.runner.runs_overlap = False

    def run_file(self, path, items, kind, sides):
        """A step that fails ends the file, and counts as a difference."""
        file = os.path.basename(path)[: -len(".txt")]
        try:
            self.run_items(items, kind, sides)
        except harness.TestFailure as e:
            self.note(kind, file, "different")
            self.found_difference(f"{file}, a step [{kind} brokers]", f"{e}\n  The rest of the file was not compared.")

    def found_difference(self, name, told):
        self.failures.append(f"{name}: {told}")
        print(self.failures[-1], flush=True)

    def run_with_retries(self, case, kind, sides):
        """Only a case that is marked with `! retry` runs more than once."""
        results = run_on_both(case, sides)
        for _ in range(self.MAX_RETRIES if "retry" in case.marks and self.selected(case) else 0):
            if not (told := difference(results[0][0], results[1][0])):
                break
            print(
                f"retried: {case.name()} [{kind} brokers]  cases/{case.file}.txt:{case.line}: "
                f"{case.marks['retry']}\n{told}",
                flush=True,
            )
            self.note(kind, case.file, "retries")
            time.sleep(self.RETRY_PAUSE_SECONDS)
            results = run_on_both(case, sides)
        return results

    def run_items(self, items, kind, sides):
        items = [item for item in items if not (isinstance(item, Case) and "together" in item.marks)]
        cases = [i for i, item in enumerate(items) if isinstance(item, Case) and self.selected(item)]
        if not cases:
            return
        both(lambda side: (self.runner.step(side.broker.address(), {"step": "clean"}), side.empty_directory()), sides)
        only = "both"
        for item in items[: cases[-1] + 1]:
            if isinstance(item, tuple) and item[0] == "only":
                only = item[1]
            elif only not in ("both", kind):
                continue
            elif isinstance(item, tuple):
                both(lambda side, item=item: getattr(side, {"file": "write"}.get(item[0], item[0]))(*item[1:]), sides)
            elif isinstance(item, dict):
                both(lambda side, item=item: self.runner.step(side.broker.address(), item), sides)
            elif not {"kafka", "cordwood"} & item.marks.keys() or kind in item.marks:
                self.run_case(item, kind, sides)

    def run_case(self, case, kind, sides):
        selected = self.selected(case)
        if "slow" in case.marks and not selected:
            return
        tool = case.words[0]
        if tool in NOT_OURS and not self.own.knows(tool):
            if selected:
                self.note(kind, case.file, "not ours")
            return
        results = self.run_with_retries(case, kind, sides)
        if selected:
            self.judge(case, kind, results)

    def judge(self, case, kind, results):
        (kafkas, raw_kafkas), (ours, raw_ours) = results
        seconds = max(kafkas["seconds"], ours["seconds"])
        self.times.append((seconds, f"{case.name()} [{kind}]"))
        told = difference(kafkas, ours)
        if "--help" in case.words and (missing := missing_in_help("".join(raw_kafkas), "".join(raw_ours))):
            told += f"\n  our help lacks {' '.join(missing)}"
        if "slow" in case.marks and abs(kafkas["seconds"] - ours["seconds"]) > 15:
            told += f"\n  Kafka's took {kafkas['seconds']:.0f} s, ours {ours['seconds']:.0f} s"
        if not case.seconds and kafkas["code"] == "still running" == ours["code"]:
            told += "\n  both were still running after 100 s: say  ! seconds N  if they should be"
        if "differs" in case.marks:
            verdict = "differs on purpose" if told else "equal after all"
        else:
            verdict = "different" if told else "equal"
        self.note(kind, case.file, verdict)
        if self.arguments.show:
            print(f"--- {case.name()} [{kind}] {seconds:.1f} s\n$ {shlex.join(case.words)}")
            for label, code, (out, err) in (("Kafka's", kafkas["code"], raw_kafkas), ("ours", ours["code"], raw_ours)):
                print(f"{label}: {code}\n{out}\n[stderr]\n{err}")
        if verdict == "equal after all":
            told = f"  is marked as different ({case.marks['differs']}) and no longer is"
        if verdict in ("different", "equal after all"):
            self.found_difference(
                f"{case.name()} [{kind} brokers]  cases/{case.file}.txt:{case.line}",
                f"\n  $ {shlex.join(case.words)}\n{told}",
            )

    def report(self):
        verdicts = ["equal", "different", "differs on purpose", "equal after all", "not ours", "retries"]
        rows = [["", "brokers", *verdicts]]
        total = [0] * len(verdicts)
        for (file, kind), counts in sorted(self.counts.items()):
            numbers = [counts.get(v, 0) for v in verdicts]
            total = [a + b for a, b in zip(total, numbers, strict=False)]
            rows.append([file, kind, *map(str, numbers)])
        rows.append(["all", "", *map(str, total)])
        widths = [max(len(row[i]) for row in rows) for i in range(len(rows[0]))]
        for row in rows:
            print(
                "  ".join(
                    cell.ljust(w) if i < 2 else cell.rjust(w)
                    for i, (cell, w) in enumerate(zip(row, widths, strict=False))
                )
            )
        for seconds, name in sorted(self.times, reverse=True)[:5]:
            if seconds > 3:
                print(f"slow: {seconds:.0f} s  {name}")
        return bool(self.failures)


# Members of share and streams groups would otherwise wait for several seconds for their first assignment.
QUICK_GROUPS = {
    "group.share.min.heartbeat.interval.ms": "200",
    "group.share.heartbeat.interval.ms": "200",
    "group.share.assignment.interval.ms": "0",
    "group.streams.assignment.interval.ms": "0",
    "group.streams.initial.rebalance.delay.ms": "0",
    "share.coordinator.state.topic.num.partitions": "1",
}


@contextlib.contextmanager
def brokers(kind, folder, settings):
    settings = {**QUICK_GROUPS, **dict(settings)}
    with contextlib.ExitStack() as stack:
        pair = []
        for number in (1, 2):
            home = tempfile.mkdtemp(prefix=f"{kind}{number}-", dir=folder)
            if kind == "kafka":
                broker = harness.Kafka(
                    home,
                    overrides={
                        "offsets.topic.num.partitions": "4",
                        "transaction.state.log.num.partitions": "4",
                        "log.index.size.max.bytes": "65536",
                        **dict(settings),
                    },
                )
                broker.format(release="4.4-IV2")
            else:
                broker = harness.Cordwood(home, overrides={"group.initial.rebalance.delay.ms": "0", **dict(settings)})
            pair.append(stack.enter_context(broker))
        both(lambda broker: broker.start(), pair)
        yield pair


def warm_up(runner, sides):
    """A new JVM takes seconds to load a consumer's classes, which is longer than some cases wait."""
    both(lambda side: runner.step(side.broker.address(), {"step": "warm_up"}), sides)
    for side in sides:
        command = ["kafka-console-consumer", "--bootstrap-server", side.broker.address(), "--topic", "warm"]
        runner.run([*command, "--from-beginning", "--max-messages", "1", "--timeout-ms", "20000"], "", 60)


def compare(arguments, paths):
    files = [read_cases(path) for path in paths]
    folder = tempfile.mkdtemp(prefix="cordwood-cli-")
    runner, own = KafkasTools(folder), OwnTools(folder)
    comparison = Comparison(arguments, runner, own)
    groups = {}  # files by the settings of their brokers
    for path, items in zip(paths, files, strict=False):
        if any(isinstance(item, Case) and comparison.selected(item) for item in items):
            groups.setdefault(broker_settings(path), {})[path] = items
    try:
        for kind, (settings, group) in itertools.product(("kafka", "cordwood"), groups.items()):
            if arguments.brokers not in (kind, "both"):
                continue
            dead = harness.free_port()
            with brokers(kind, folder, settings) as pair:
                sides = [Side(runner, pair[0], dead), Side(own, pair[1], dead)]
                warm_up(runner, sides)
                comparison.run_together(group.values(), kind, sides)
                for path, items in group.items():
                    if runner.left:
                        # A leftover thread can keep a core busy, as the fetchers of kafka-replica-verification do.
                        print(f"replacing the JVM of Kafka's tools, which has the threads {runner.left}", flush=True)
                        runner.replace_tools()
                        both(lambda side: runner.step(side.broker.address(), {"step": "clean"}), sides)
                        warm_up(runner, sides)
                    print(f"{os.path.basename(path)} [{kind} brokers]", flush=True)
                    comparison.run_file(path, items, kind, sides)
    finally:
        runner.close()
        if arguments.keep:
            print(f"files: {folder}")
        else:
            shutil.rmtree(folder, ignore_errors=True)
    return comparison
