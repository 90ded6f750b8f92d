"""The checks of the soak test fail on planted leaks, losses and alterations."""

import subprocess
import sys

import pytest
from soak import resources
from soak.records import KEYS, Stream, check_partition, check_transactions, transaction_values

# Acquires one kind of resource for each line of input. "nothing" acquires all of them and releases them again.
LEAKING_PROCESS = """
import mmap, os, pathlib, sys, threading
kind, folder, kept = sys.argv[1], pathlib.Path(sys.argv[2]), []
(folder / "log").write_bytes(b"x" * 4096)
log = open(folder / "log", "r+b", buffering=0)
print(flush=True)
for number, _ in enumerate(sys.stdin):
    if kind in ("memory_kib", "nothing"):
        kept.append(b"x" * 200_000)
    if kind in ("descriptors", "nothing"):
        kept.append(open(os.devnull))
    if kind in ("mappings", "nothing"):
        kept += [mmap.mmap(-1, 4096), mmap.mmap(-1, 4096)]
    if kind == "threads":
        threading.Thread(target=threading.Event().wait, daemon=True).start()
    if kind in ("disk_kib", "nothing"):
        log.write(os.urandom(200_000))
    if kind == "files":
        (folder / f"{number}.a").touch(), (folder / f"{number}.b").touch()
    if kind == "nothing" and number % 5 == 4:
        kept.clear(), log.seek(0), log.truncate()
    print(flush=True)
"""


@pytest.mark.parametrize("leaked", [*resources.TOLERANCES, "nothing"])
def test_a_leak_is_found_and_a_sawtooth_is_not(leaked, tmp_path):
    command = [sys.executable, "-c", LEAKING_PROCESS, leaked, tmp_path]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as process:
        samples = []
        for _ in range(30):
            assert process.stdout.readline()
            samples.append(resources.sample(process.pid, tmp_path))
            process.stdin.write(b"\n")
        process.stdout.readline()
    growing = resources.growth_within(samples)
    assert not growing if leaked == "nothing" else leaked in growing


SENT, NOW_MS = 3000, 30_000
# policy -> (configs, the offsets that the broker must keep)
POLICIES = {
    "time": ({"retention.ms": 10_000}, range(2001, SENT)),
    "size": ({"retention.bytes": 100_000}, range(2501, SENT)),
    "compaction": ({"cleanup.policy": "compact"}, [offset for offset in range(SENT - KEYS, SENT) if offset % 10]),
}


def checked_log(policy):
    """Returns the shortest log that the policy allows, the stream, and a function that checks a log."""
    configs, offsets = POLICIES[policy]
    stream = Stream("topic", 1, 100, 100, "none", configs, start_ms=0)
    log = [(offset, stream.record(0, offset)) for offset in offsets]
    return log, stream, lambda found: check_partition(stream, 0, found, SENT, SENT, NOW_MS)


@pytest.mark.parametrize("policy", POLICIES)
def test_lost_altered_and_repeated_records_are_found(policy):
    log, _, check = checked_log(policy)
    check(log)
    offset, (key, value, timestamp) = log[5]
    for broken, message in [
        (log[1:], "is lost"),
        (log[:-1], "is lost"),
        (log[:5] + log[6:], "is lost"),
        ([], "is lost"),
        ([*log[:5], (offset, (key, value[:-1] + b"!", timestamp)), *log[6:]], "is altered"),
        ([*log, (SENT, log[-1][1])], "is altered"),
        (log[:6] + log[5:], "repeated"),
    ]:
        with pytest.raises(AssertionError, match=message):
            check(broken)


def test_a_deleted_key_that_returns_is_found():
    log, stream, check = checked_log("compaction")
    tombstone = SENT - 10
    with pytest.raises(AssertionError, match="the key is still at"):
        check([(tombstone - KEYS, stream.record(0, tombstone - KEYS)), *log])


def test_lost_torn_and_aborted_transactions_are_found():
    def values(*numbers):
        return [value for number in numbers for value in transaction_values(number)]

    check_transactions("topic", values(1, 2, 4)[1:], committed=[1, 2, 4, 5], required=[2, 4])
    for broken in [values(2), values(4), values(2, 3, 4), values(2, 4)[:-1], values(2, 2, 4), values(0, 1, 2, 4), []]:
        with pytest.raises(AssertionError, match="lost|not committed"):
            check_transactions("topic", broken, committed=[1, 2, 4, 5], required=[2, 4])
