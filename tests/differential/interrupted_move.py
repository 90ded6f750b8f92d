"""A move between log directories that one broker began and another one finds: Cordwood is killed in the middle and Apache Kafka starts
on the directories, then the other way round. The log is whole in either case.

Kafka takes Cordwood's unfinished copy for a stray, as it must: it may have holes. Cordwood begins Kafka's copy anew.
"""
import hashlib
import os
import re
import sys
import threading

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "e2e"))
import harness  # noqa: E402
import live_files
import wire  # noqa: E402
from harness import check_equal  # noqa: E402
from wire import Connection, batch, produce  # noqa: E402

T = 1_700_000_000_000
TOPIC = "moving"
BATCHES = 120
# The broker is killed when it has copied this much of the 108 MB.
MIN_COPIED_BYTES, MAX_COPIED_BYTES = 3_000_000, 100_000_000


def records(port):
    """offset -> digest of its batch, of the whole partition (one record a batch)."""
    found, at = {}, 0
    with Connection(port) as c:
        harness.wait_until(lambda: wire.is_served(c, TOPIC, 0), "a leader of the partition")
        end = wire.list_offset(c, TOPIC, 0, -1)[2]
        while at < end:
            code, _, data = wire.fetch(c, TOPIC, 0, at, max_bytes=4 << 20)
            check_equal(code, 0, f"fetch at {at}")
            for base, raw in wire.batches(data):
                check_equal(base, at, "offset")
                # Behind the leader epoch: each broker has its own.
                found[base] = hashlib.sha256(raw[16:]).digest()
                at = base + 1
    return found


def names(dirs):
    """Without the ids in the names."""
    return sorted((os.path.basename(d), re.sub(r"\.[0-9a-f]{32}-", "-", name))
                  for d in dirs for name in os.listdir(d) if name.startswith(TOPIC) and not name.endswith("-delete"))


def copied_bytes(directory: str) -> int:
    return sum(live_files.sizes(directory, f"{TOPIC}-0.*-future/*.log").values())


def kill_during_move(broker: harness.Process, here: str, target: str) -> bool:
    """Starts a move and kills the broker in the middle. If the move outruns this process, lets it finish and returns False."""
    request = threading.Thread(target=harness.java, args=(
        os.path.join(harness.ROOT, "tests/e2e/MoveReplica.java"), broker.address(), TOPIC, "0", target, "begin"))
    request.start()

    def is_moved() -> bool:
        return os.path.isdir(os.path.join(target, f"{TOPIC}-0")) and not os.path.isdir(os.path.join(here, f"{TOPIC}-0"))

    harness.wait_until(lambda: copied_bytes(target) >= MIN_COPIED_BYTES or is_moved(), "the move to begin", interval=0.0005)
    broker.pause()
    os.waitid(os.P_PID, broker.pid, os.WSTOPPED | os.WEXITED | os.WNOWAIT)
    is_caught = MIN_COPIED_BYTES <= copied_bytes(target) <= MAX_COPIED_BYTES
    if is_caught:
        broker.kill()
    else:
        broker.resume()
        harness.wait_until(is_moved, "the move to finish")
    request.join()
    return is_caught


def interrupt(broker, dirs):
    """Asks for a move and kills the broker once a part of it is copied; the names of where the log lies and where it is to go."""
    for _ in range(10):
        before = names(dirs)
        here = next(d for d in dirs if os.path.isdir(os.path.join(d, f"{TOPIC}-0")))
        target = next(d for d in dirs if d != here)
        if kill_during_move(broker, here, target):
            break
    else:
        raise harness.TestFailure("the move cannot be caught")
    left = names(dirs)
    print(f"{type(broker).__name__} leaves {left}", flush=True)
    check_equal(left, sorted([*before, (os.path.basename(target), f"{TOPIC}-0-future")]), "what the kill left")
    return os.path.basename(here), os.path.basename(target)


def go_on(broker, dirs, left, expected):
    """The other broker starts on it: the same records at once and when its directories are as in `left`."""
    broker.start()
    check_equal(records(broker.port), expected, f"{type(broker).__name__}: records right after the start")
    harness.wait_until(lambda: names(dirs) == sorted(left), f"{type(broker).__name__} to leave {sorted(left)}")
    check_equal(records(broker.port), expected, f"{type(broker).__name__}: records after that")
    with Connection(broker.port) as c:
        code, offset = produce(c, TOPIC, 0, batch([(b"k", b"behind it")], base_timestamp=T))
        check_equal((code, offset), (0, len(expected)), "produce behind it")
    with_one_more = records(broker.port)
    check_equal({o: d for o, d in with_one_more.items() if o in expected}, expected, "records after one more")
    return with_one_more


def main():
    with harness.workspace("interrupted-move") as folder:
        dirs = [os.path.join(folder, "one"), os.path.join(folder, "two")]
        overrides = {"metadata.log.dir": dirs[0], "log.segment.delete.delay.ms": "0"}
        with harness.Cordwood(folder, dirs, overrides) as cordwood, harness.Kafka(folder, dirs, overrides) as kafka:
            cordwood.start()
            with Connection(cordwood.port) as c:
                wire.create_topic(c, TOPIC, 1, {"segment.bytes": "1048576", "retention.ms": "-1", "file.delete.delay.ms": "0"})
                for i in range(BATCHES):
                    value = b"%d " % i + os.urandom(900_000)
                    check_equal(produce(c, TOPIC, 0, batch([(b"k", value)], base_timestamp=T))[0], 0, "produce")
            expected = records(cordwood.port)
            check_equal(len(expected), BATCHES, "records before the move")
            here, target = interrupt(cordwood, dirs)
            expected = go_on(kafka, dirs, [(here, f"{TOPIC}-0"), (target, f"{TOPIC}-0-stray")], expected)
            print("Apache Kafka goes on with the log where it was and without the copy", flush=True)
            stray = target
            _, target = interrupt(kafka, dirs)
            go_on(cordwood, dirs, [(target, f"{TOPIC}-0"), (stray, f"{TOPIC}-0-stray")], expected)
            print("Cordwood brings the move that Apache Kafka began to its end", flush=True)
            check_equal(cordwood.stop(), 0, "exit code")


if __name__ == "__main__":
    harness.run(main)
