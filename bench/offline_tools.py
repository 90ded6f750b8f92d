"""How fast are the tools that look at files, and the commands' starts, beside Kafka's?

  offline_tools.py [--mib N] [--runs N] [--folder DIR] [--compare]

verify       GB a CPU second over a log in the page cache, one thread
dump         CPU and wall seconds of `dump-log --print-data-log` and of kafka-dump-log over the same log, taking turns: to
             /dev/null, and to a file, which costs both a copy into the page cache
find         CPU and wall seconds of `find` over it, by key, expression and offsets
repair       CPU seconds of `repair --dry-run` over it with one bit flipped
start        wall time of --help of each command, ours and Kafka's, the two taking turns

The log holds the flights (examples/flights) again and again in batches of 100 records. With --compare the two dumps must be the
same, line by line. CPU seconds are those of the whole process; they stay comparable when others are at work.
"""
import argparse
import os
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))
sys.path.insert(0, os.path.join(ROOT, "examples", "flights"))
sys.path.insert(0, os.path.join(ROOT, "tests", "differential", "cli"))
import flights  # noqa: E402
import harness  # noqa: E402
import wire  # noqa: E402
from tool_runners import MAIN_CLASSES, NOT_OURS  # noqa: E402
from warm_memory import warm_memory  # noqa: E402

# The options of kafka-run-class. What the script itself takes is left out, in Kafka's favour.
JAVA = ["java", "-Xmx256M", "-server", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20", "-XX:InitiatingHeapOccupancyPercent=35",
        "-XX:+ExplicitGCInvokesConcurrent", "-XX:MaxInlineLevel=15", "-Djava.awt.headless=true", "-Dcom.sun.management.jmxremote=true",
        "-Dorg.slf4j.simpleLogger.defaultLogLevel=error"]


def measured(command, out=None, codes=(0,)):
    """CPU seconds and wall seconds of a process."""
    if out and os.path.exists(out):
        os.remove(out)
    with open(out or os.devnull, "wb") as target:
        begun = time.monotonic()
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=target, stderr=subprocess.PIPE)
        errors = process.stderr.read()
        _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode not in codes:
        sys.exit(f"{command}: {process.returncode}: {errors.decode()[-1000:]}")
    return usage.ru_utime + usage.ru_stime, time.monotonic() - begun


def make_log(path, mib):
    """Batches of 100 flights, with the offsets of one log."""
    templates = []
    batch = []
    for _, key, value, _ in flights.records():
        batch.append((key, value))
        if len(batch) == 100:
            templates.append(wire.batch(batch, base_timestamp=1_700_000_000_000))
            batch = []
        if len(templates) == 200:
            break
    offset = 0
    with open(path, "wb") as f:
        while f.tell() < mib << 20:
            for template in templates:
                f.write(offset.to_bytes(8, "big") + template[8:])
                offset += 100
    return os.path.getsize(path)


def best(runs, command, **options):
    return min(measured(command, **options) for _ in range(runs))


def compare_starts(ours, kafka, runs):
    for name, main_class in MAIN_CLASSES.items():
        if name in NOT_OURS:
            continue
        sides = ([ours, name.removeprefix("kafka-")], [*kafka, main_class])
        walls = [[measured([*side, "--help"], codes=(0, 1))[1] for side in sides] for _ in range(runs)]
        own, theirs = map(statistics.median, zip(*walls))
        print(f"start of {name}: cordwood {own * 1000:.1f} ms, kafka {theirs * 1000:.0f} ms, ratio {theirs / own:.0f}")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--mib", type=int, default=1000)
    parser.add_argument("--runs", type=int, default=3)
    parser.add_argument("--folder")
    parser.add_argument("--compare", action="store_true")
    arguments = parser.parse_args()
    ours = harness.binary()
    kafka = [*JAVA, "-cp", f"{harness.kafka_libs()}/*"]
    with tempfile.TemporaryDirectory(dir=arguments.folder) as folder, warm_memory():
        partition = os.path.join(folder, "flights-0")
        os.mkdir(partition)
        log = os.path.join(partition, "00000000000000000000.log")
        size = make_log(log, arguments.mib)
        gb = size / 1e9
        print(f"a log of {gb:.2f} GB")
        measured(["cat", log])
        cpu, wall = best(arguments.runs, [ours, "verify", "--threads", "1", log], codes=(0, 1))
        print(f"verify: {gb / cpu:.2f} GB a CPU second ({cpu:.2f} s of CPU, {wall:.2f} s)")
        for name, words in (("key", ["--key", "N14228"]), ("expression", ["--value-matches", "needle-[0-9]+"]),
                            ("offsets", ["--from-offset", "1000", "--to-offset", "2000"])):
            cpu, wall = best(arguments.runs, [ours, "find", partition, "--count", *words])
            print(f"find by {name}: {cpu:.2f} s of CPU, {wall:.2f} s")
        texts = [os.path.join(folder, name) for name in ("ours.txt", "kafka.txt")]
        words = ["--print-data-log", "--files", log]
        for target, outs in (("/dev/null", (None, None)), ("a file", texts)):
            times = [[], []]
            for _ in range(arguments.runs):
                times[0].append(measured([ours, "dump-log", *words], out=outs[0]))
                times[1].append(measured([*kafka, "org.apache.kafka.tools.DumpLogSegments", *words], out=outs[1]))
            (own, own_wall), (theirs, their_wall) = ([min(column) for column in zip(*side)] for side in times)
            print(f"dump with data to {target}: cordwood {own:.2f} s of CPU, {own_wall:.2f} s by the clock; kafka {theirs:.1f}, "
                  f"{their_wall:.1f}; ratio by CPU {theirs / own:.1f}, by the clock {their_wall / own_wall:.1f}")
        if arguments.compare:
            with open(texts[0], "rb") as a, open(texts[1], "rb") as b:
                lines = 0
                for x, y in zip(a, b, strict=True):
                    lines += 1
                    if x != y:
                        sys.exit(f"line {lines}: {x!r} instead of {y!r}")
            print(f"the two dumps are the same, {lines} lines")
        with open(log, "r+b") as f:
            f.seek(size // 2)
            byte = f.read(1)
            f.seek(size // 2)
            f.write(bytes([byte[0] ^ 1]))
        cpu, wall = best(1, [ours, "repair", "--dry-run", partition], codes=(0, 1))
        print(f"repair --dry-run: {cpu:.2f} s of CPU, {wall:.2f} s")
    compare_starts(ours, kafka, arguments.runs)


if __name__ == "__main__":
    main()
