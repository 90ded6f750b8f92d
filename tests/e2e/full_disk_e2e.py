"""A disk that is full, on a tmpfs and, where loop devices can be had, on ext4.

Records are refused with a retriable code; everything else goes on: reading, committing, deleting, a clean stop, a start after a
kill and after a stop on a disk without a single free byte. Nothing acknowledged is lost, and when there is room again
records are taken without a restart.
"""
import os
import shutil
import subprocess
import time

import harness
import probes
import wire
from harness import check, check_equal
from wire import Connection, batch, produce

T = 1_700_000_000_000
STORAGE_ERROR = 56
NEARLY_FULL = "the disk is nearly full"


def commit(connection, group, offset):
    return wire.commit_offset(connection, group, "fill", 0, offset)


def begin_group(connection, group):
    harness.wait_until(lambda: wire.find_coordinator(connection, group) == 0 and commit(connection, group, 0) == 0,
                       "the group's coordinator")


def fill(connection):
    """Until records are refused; the number acknowledged."""
    payload = os.urandom(100_000)
    while True:
        code, offset = produce(connection, "fill", 0, batch([(b"k", payload)], base_timestamp=T))
        if code != 0:
            check_equal(code, STORAGE_ERROR, "answer when the disk is full")
            return wire.list_offset(connection, "fill", 0, -1)[2]
        check(offset < 5000, "the disk does not become full")


def take_the_rest(disk):
    """To the last byte, as another program might."""
    path = os.path.join(disk, "filler")
    with open(path, "ab", buffering=0) as f:
        for size in (1 << 20, 1 << 12, 1):
            try:
                while True:
                    if f.write(bytes(size)) == 0:
                        break
            except OSError:
                pass
        try:
            os.fsync(f.fileno())
        except OSError:
            pass
    return path


def read_all(connection, end, start=0):
    count = 0
    at = start
    while at < end:
        code, _, data = wire.fetch(connection, "fill", 0, at)
        check_equal(code, 0, f"fetch at {at}")
        found = [base for base, _ in wire.batches(data)]
        check(found and found[0] == at, f"a record of offset {at}")
        count += len(found)
        at = found[-1] + 1
    return count


def run(folder, disk, what):
    overrides = {"log.segment.bytes": "1048576", "log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "100",
                 "log.segment.delete.delay.ms": "0", "offsets.topic.num.partitions": "1"}
    own = os.path.join(disk, "data")
    with harness.Cordwood(folder, [own], overrides, name=what) as broker:
        broker.start()
        with Connection(broker.port) as c:
            wire.create_topic(c, "fill", configs={"retention.ms": "-1"})
            begin_group(c, "g")
            end = fill(c)
            check(end > 50, f"only {end} records fit")
            check_equal(read_all(c, end), end, "records while the disk is nearly full")
            filler = take_the_rest(disk)
            for _ in range(3):
                check_equal(produce(c, "fill", 0, batch([(b"k", b"v" * 5000)], base_timestamp=T))[0], STORAGE_ERROR, "produce")
            check_equal(read_all(c, end), end, "records on the full disk")
            check_equal(wire.list_offset(c, "fill", 0, -1)[2], end, "log end on the full disk")
        broker.kill()
        take_the_rest(disk)
        for round_ in range(6):
            reports = broker.output().count(NEARLY_FULL)
            broker.start()
            with Connection(broker.port) as c:
                harness.wait_until(lambda: wire.is_served(c, "fill", 0), "the log to recover")
                check_equal(wire.list_offset(c, "fill", 0, -1)[2], end, f"log end after start {round_} on the full disk")
                check_equal(read_all(c, end), end, "records after a start on the full disk")
                harness.wait_until(lambda: broker.output().count(NEARLY_FULL) > reports, "the broker to measure the disk")
                time.sleep(1.2)  # A log that was loaded late learns the result at the next measurement.
                check_equal(produce(c, "fill", 0, batch([(b"k", b"v" * 5000)], base_timestamp=T))[0], STORAGE_ERROR, "produce")
            if round_ % 2 == 0:
                check_equal(broker.stop(), 0, f"exit code of a stop on the full disk:\n{broker.output()[-2000:]}")
            else:
                broker.kill()
            take_the_rest(disk)
        broker.start()
        with Connection(broker.port) as c:
            harness.wait_until(lambda: wire.is_served(c, "fill", 0), "the log to recover")
            # Deleting makes room: whole segments go.
            check_equal(wire.delete_records(c, "fill", 0, end // 2), 0, "DeleteRecords on the full disk")
            harness.wait_until(lambda: produce(c, "fill", 0, batch([(b"k", b"again")], base_timestamp=T))[0] == 0,
                               "free space after records were deleted")
            os.remove(filler)
            check_equal(commit(c, "g", 7), 0, "a commit")
            new_end = wire.list_offset(c, "fill", 0, -1)[2]
            check_equal(new_end, end + 1, "log end when records are taken again")
            check_equal(read_all(c, new_end, end // 2), new_end - end // 2, "records after it all")
            # Once more, and a group commits below the floor.
            end = fill(c)
            check_equal(commit(c, "g", 8), 0, "a commit while records are refused")
        check_equal(broker.stop(), 0, "exit code at the end")
    shutil.copytree(own, os.path.join(folder, f"{what}-copy"))
    print(f"{what}: {end} records, refused when it was full, read, started, stopped and mended")


def run_many(folder, disk, what, partitions=300):
    """More logs than the reserve has blocks: their snapshots and index entries must not take the room of the next start."""
    shutil.rmtree(os.path.join(disk, "data"))
    with harness.Cordwood(folder, [os.path.join(disk, "many")], {}, name=f"{what}-many") as broker:
        broker.start()
        with Connection(broker.port) as c:
            wire.create_topic(c, "many", partitions=partitions, configs={"retention.ms": "-1"})
            for partition in range(partitions):
                check_equal(produce(c, "many", partition, batch([(b"k", b"v")], base_timestamp=T))[0], 0, "produce")
        for _ in range(3):
            take_the_rest(disk)
            check_equal(broker.stop(), 0, f"exit code of a stop on the full disk:\n{broker.output()[-2000:]}")
            take_the_rest(disk)
            broker.start()
            with Connection(broker.port) as c:
                for partition in range(partitions):
                    check_equal(wire.list_offset(c, "many", partition, T)[2], 0, "the record, found by its time")
    print(f"{what}: {partitions} partitions stopped and started with no byte free")


def why_not_mounted(folder, disk, what):
    """Mounts a small file system. Returns None, or the reason why it could not."""
    os.mkdir(disk)
    image = os.path.join(folder, "image")
    if what == "tmpfs":
        commands = [["mount", "-t", "tmpfs", "-o", "size=40m", "tmpfs", disk]]
    else:
        commands = [["mkfs.ext4", "-q", "-F", "-m", "0", image], ["mount", "-o", "loop", image, disk]]
        with open(image, "wb") as f:
            f.truncate(64 << 20)
    for command in commands:
        if reason := probes.why_no_programs(command[0]):
            return reason
        done = subprocess.run(command, capture_output=True, text=True, check=False)
        if done.returncode != 0:
            return f"{command[0]} failed: {' '.join(done.stderr.split())}"
    return None


def main():
    harness.skip_if(probes.why_no_mounts())
    with harness.workspace("full") as folder:
        for what in ("tmpfs", "ext4"):
            disk = os.path.join(folder, what)
            if reason := why_not_mounted(folder, disk, what):
                harness.skip_part(what, reason)
                continue
            try:
                run(folder, disk, what)
                run_many(folder, disk, what)
            finally:
                subprocess.run(["umount", "-l", disk], capture_output=True, check=False)


if __name__ == "__main__":
    harness.run(main)
