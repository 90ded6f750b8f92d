"""A log directory that fails under a running broker: Apache Kafka and Cordwood answer alike, and both end with the last one.

Two log directories; below the second one every change fails from some moment on (a preloaded library: a read-only remount and
a broken disk), or it vanishes altogether. Each API is asked before and after, of a partition in the lost directory and of one
in the other. Then the first directory, which holds the metadata, fails as well.
"""
import errno
import os
import shutil
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "e2e"))
import harness  # noqa: E402
import wire  # noqa: E402
from harness import check_equal  # noqa: E402
from wire import Connection, batch, produce  # noqa: E402

T = 1_700_000_000_000
TOPIC = "parts"
PARTITIONS = 6


def compile_library(folder):
    library = os.path.join(folder, "failing_disk.so")
    source = os.path.join(harness.ROOT, "tests/e2e/failing_disk.c")
    subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", library, source, "-ldl"], check=True)
    return library


def metadata(connection, topic=TOPIC):
    """partition -> (error, leader, replicas, isr, offline replicas), of Metadata v7."""
    described = wire.only(connection.call("Metadata", 7, topics=[{"name": topic}], allow_auto_topic_creation=False), "topics")
    fields = ("error_code", "leader_id", "replica_nodes", "isr_nodes", "offline_replicas")
    return {p["partition_index"]: (described["error_code"], *(p[field] for field in fields)) for p in described["partitions"]}


def log_dirs(connection):
    """directory -> (error, number of partitions), of DescribeLogDirs v1."""
    return {os.path.basename(result["log_dir"]): (result["error_code"], sum(len(t["partitions"]) for t in result["topics"]))
            for result in connection.call("DescribeLogDirs", 1, topics=None)["results"]}


def alter_log_dir(connection, path, partition, topic=TOPIC):
    return wire.alter_log_dir(connection, topic, partition, path)


def fetch_code(connection, partition):
    return wire.fetch(connection, TOPIC, partition, 0)[0]


def answers(connection, dirs, lost, kept):
    """What every API says of the two partitions."""
    told = {}
    for name, partition in (("lost", lost), ("kept", kept)):
        told[name] = {
            "produce": produce(connection, TOPIC, partition, batch([(b"k", b"v")], base_timestamp=T))[0],
            "fetch": fetch_code(connection, partition),
            "latest offset": wire.list_offset(connection, TOPIC, partition, -1)[0],
            "by time": wire.list_offset(connection, TOPIC, partition, T)[0],
            "delete records": wire.delete_records(connection, TOPIC, partition, 1),
            "metadata": metadata(connection)[partition],
        }
    told["alter log dirs"] = {
        "unknown path": alter_log_dir(connection, "/nowhere", kept),
        "relative path": alter_log_dir(connection, os.path.basename(dirs[0]), kept),
        "unknown partition": alter_log_dir(connection, dirs[0], 99),
        "unknown topic": alter_log_dir(connection, dirs[0], 0, "nope"),
        "where it lies": alter_log_dir(connection, dirs[0], kept),
        "of the lost": alter_log_dir(connection, dirs[0], lost) if metadata(connection)[lost][2] == -1 else None,
        "to the failed one": alter_log_dir(connection, dirs[1], kept) if metadata(connection)[lost][2] == -1 else None,
    }
    told["log dirs"] = {path: error for path, (error, _) in log_dirs(connection).items()}
    return told


def remove_directory(path: str) -> None:
    """The running broker creates and renames checkpoint files meanwhile, so one pass may not be enough."""
    def is_removed() -> bool:
        shutil.rmtree(path, ignore_errors=True)
        return not os.path.exists(path)
    harness.wait_until(is_removed, f"the removal of {path}")


class Scenario:
    def __init__(self, make, folder, library, how):
        self.folder = folder
        self.how = how
        self.dirs = [os.path.join(folder, "one"), os.path.join(folder, "two")]
        self.switch = os.path.join(folder, "switch")
        os.environ.update({"FAILING_SWITCH": self.switch, "FAILING_PREFIX": self.dirs[1], "LD_PRELOAD": library,
                           # A sanitizer's runtime would be first otherwise.
                           "ASAN_OPTIONS": "verify_asan_link_order=0"})
        try:
            overrides = {"metadata.log.dir": self.dirs[0], "replica.high.watermark.checkpoint.interval.ms": "1000"}
            self.broker = make(folder, self.dirs, overrides)
            self.broker.start()
        finally:
            for name in ("FAILING_SWITCH", "FAILING_PREFIX", "LD_PRELOAD", "ASAN_OPTIONS"):
                del os.environ[name]

    def place_of(self, partition):
        return next(i for i, d in enumerate(self.dirs) if os.path.isdir(os.path.join(d, f"{TOPIC}-{partition}")))

    def break_it(self):
        if self.how == "vanished":
            remove_directory(self.dirs[1])
        else:
            with open(self.switch, "w", encoding="ascii") as f:
                f.write(str(self.how))

    def run(self):
        with self.broker, Connection(self.broker.port) as c:
            wire.create_topic(c, TOPIC, PARTITIONS, {"retention.ms": "-1"})
            for i in range(PARTITIONS):
                harness.wait_until(lambda i=i: produce(c, TOPIC, i, batch([(b"k", b"v")] * 3, base_timestamp=T))[0] == 0,
                                   "a produce before anything has failed")
            places = {self.place_of(i): i for i in range(PARTITIONS)}
            check_equal(sorted(places), [0, 1], "directories that hold partitions")
            before = answers(c, self.dirs, places[1], places[0])
            self.break_it()
            first = produce(c, TOPIC, places[1], batch([(b"k", b"v")], base_timestamp=T))[0]
            # Until the broker has noticed, and the controller with it.
            harness.wait_until(lambda: produce(c, TOPIC, places[1], batch([(b"k", b"v")], base_timestamp=T))[0] != 0
                               and metadata(c)[places[1]][2] == -1, "the broker to notice that the directory has failed")
            time.sleep(1)
            after = answers(c, self.dirs, places[1], places[0])
            self.broker.check_running()
            return {"before": before, "at once": None if self.how == "vanished" else first, "after": after,
                    "end": self.lose_the_other(c, places[0])}

    def lose_the_other(self, connection, partition):
        if self.how == "vanished":
            remove_directory(self.dirs[0])
            try:
                wire.create_topic(connection, "unheard-of")
            except (AssertionError, OSError):
                pass
        return self.broker.wait_for_exit() if self.how == "vanished" else None


def main():
    kinds = {"read-only": errno.EROFS, "broken": errno.EIO, "vanished": "vanished"}
    with harness.workspace("failed") as folder:
        library = compile_library(folder)
        for name, how in kinds.items():
            told = {}
            for side, make in (("kafka", lambda f, dirs, o: harness.Kafka(f, dirs, o).format()), ("cordwood", harness.Cordwood)):
                own = os.path.join(folder, f"{name}-{side}")
                os.makedirs(own)
                told[side] = Scenario(make, own, library, how).run()
            print(f"{name}: {told['kafka']}")
            for part in told["kafka"]:
                check_equal(told["cordwood"][part], told["kafka"][part], f"{name}: {part}")
            print(f"{name}: Cordwood answers as Apache Kafka does")


if __name__ == "__main__":
    harness.run(main)
