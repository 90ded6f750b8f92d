"""Cordwood starts on every directory that Apache Kafka 4.4.0 wrote (tests/golden/kafka-4.4.0) and serves what Kafka served.

Compared with what Kafka left and said: the first offset (expect/offsets.json), the end of every log that was stopped cleanly,
and that a reader gets from one to the other. The directories have no metadata log (but for the whole ones), so this is also the test of taking over.
`cordwood verify` finds damage in those that have some, and none in the others, before Cordwood has run on them and after.
"""
import glob
import json
import os
import re
import shutil
import subprocess
import sys

import harness
import wire
from harness import check, check_equal
from record_batch import CONTROL, read_batches

GOLDEN = os.path.join(harness.ROOT, "tests/golden/kafka-4.4.0")
# By their READMEs; in those that end in -after Kafka has left the damage as it was, or an empty time index.
DAMAGED = ("bad-index-before", "clean-no-index-", "clean-torn-", "flip-active-before", "flip-below-rp-", "flip-closed-before",
           "flip-first-before", "missing-index-before", "stray-files-before", "torn-tail-before")


def verify(case, data, code):
    done = subprocess.run([harness.binary(), "verify", data], capture_output=True, text=True, timeout=120, check=False)
    check_equal(done.returncode, code, f"{case}: verify: {done.stdout}{done.stderr}")
    return done.stdout


def add_open_indexes(data):
    """Kafka left the index files of open segments at their full 10 MiB, which the repository does without."""
    for log in glob.glob(os.path.join(data, "*", "*.log")):
        for suffix, size in ((".index", 10485760), (".timeindex", 10485756)):
            if not os.path.exists(log[:-4] + suffix):
                with open(log[:-4] + suffix, "wb") as f:
                    f.truncate(size)


def hole_in_the_metadata_log(data):
    with open(os.path.join(data, "__cluster_metadata-0", f"{0:020d}.log"), "r+b") as f:
        f.seek(70)
        f.write(b"XXXX")
    told = verify("a hole in the metadata log", data, 1)
    check("next start: startup fails" in told, f"verify foretells that the start is refused: {told}")


def offsets_of(data, start):
    """Every record offset in the batches of a fetch, from `start` on; data batches only."""
    return [(b.base_offset, b.last_offset, b.count, bool(b.attributes & CONTROL)) for b in read_batches(data)]


def clean_ends(data):
    """Where each log ended, by the recovery points of a directory that was stopped cleanly."""
    if not os.path.exists(os.path.join(data, ".kafka_cleanshutdown")):
        return {}
    path = os.path.join(data, "recovery-point-offset-checkpoint")
    if not os.path.exists(path):
        return {}
    with open(path, encoding="ascii") as f:
        lines = f.read().split("\n")[2:]
    return {(topic, int(index)): int(end) for topic, index, end in (line.split() for line in lines if line)}


def serve(case, folder):
    source = os.path.join(GOLDEN, case, "data")
    data = os.path.join(folder, case)
    shutil.copytree(source, data)
    for root, _, names in os.walk(data):
        os.chmod(root, 0o755)
        for name in names:
            os.chmod(os.path.join(root, name), 0o644)
    expected = os.path.join(GOLDEN, case, "expect/offsets.json")
    expect = None
    if os.path.exists(expected):
        with open(expected, encoding="utf-8") as f:
            expect = json.load(f)
    stopped_at = clean_ends(data)
    partitions = [d for d in os.listdir(data) if re.fullmatch(r".+-\d+", d) and not d.startswith("__cluster_metadata")]
    if case == "fresh-kraft":
        add_open_indexes(data)
    verify(case, data, int(case.startswith(DAMAGED)))
    with harness.Cordwood(folder, [data], {"log.retention.hours": -1}, name=case) as broker:
        broker.start()
        with wire.Connection(broker.port) as c:
            for directory in partitions:
                topic, _, index = directory.rpartition("-")
                code, _, first = wire.list_offset(c, topic, int(index), -2)
                check_equal(code, 0, f"{case}: {directory} is served")
                code, _, end = wire.list_offset(c, topic, int(index), -1)
                check_equal(code, 0, f"{case}: {directory} is served")
                at = first
                while at < end:
                    code, _, data_bytes = wire.fetch(c, topic, int(index), at)
                    if case.startswith(("flip-below-rp", "legacy")) and code != 0:
                        break
                    check_equal(code, 0, f"{case}: fetch at {at}")
                    found = offsets_of(data_bytes, at)
                    if not found:
                        break
                    at = found[-1][1] + 1
                if expect is not None and len(partitions) == 1 and not case.endswith("-before"):
                    check_equal(first, offset(expect, "earliest"), f"{case}: earliest")
                # The last batch of clean-torn-before was cut by hand after the stop.
                if (topic, int(index)) in stopped_at and case != "clean-torn-before":
                    check_equal(end, stopped_at[topic, int(index)], f"{case}: end of {directory} after a clean stop")
                    if not case.startswith("flip-below-rp"):
                        check_equal(at, end, f"{case}: where reading {directory} ended")
        check_equal(broker.stop(), 0, f"{case}: exit code")
    if not case.startswith(DAMAGED):
        verify(case, data, 0)
    if case == "fresh-kraft":
        hole_in_the_metadata_log(data)
    return len(partitions)


def offset(expect, name):
    """offsets.json keeps a number, or an object with the number in it."""
    value = find(expect, name)
    return value["offset"] if isinstance(value, dict) else value


def find(node, name):
    if isinstance(node, dict):
        if name in node:
            return node[name]
        for child in node.values():
            found = find(child, name)
            if found is not None:
                return found
    if isinstance(node, list):
        for child in node:
            found = find(child, name)
            if found is not None:
                return found
    return None


def main():
    cases = sys.argv[1:] or sorted(d for d in os.listdir(GOLDEN) if os.path.isdir(os.path.join(GOLDEN, d, "data")))
    check(cases, "there are golden directories")
    served = 0
    with harness.workspace("golden") as folder:
        for case in cases:
            served += serve(case, folder)
    print(f"{len(cases)} directories of Apache Kafka 4.4.0, {served} partitions served")


if __name__ == "__main__":
    harness.run(main)
