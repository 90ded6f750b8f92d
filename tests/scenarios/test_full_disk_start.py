"""Starts on a disk where another program takes every block that becomes free. Needs the right to mount a tmpfs."""

import contextlib
import os
import shutil
import subprocess

import harness
import probes
import processes
import pytest
import wire

KAFKA_STORAGE_ERROR = 56
DEFERRED = "too full to record this start"
COMPLETED = "This start has been recorded"


class Disk:
    def __init__(self, path):
        self.data = path / "data"
        self.filler = path / "filler"

    def fill(self):
        with self.filler.open("ab", buffering=0) as file:
            for size in (1 << 20, 1 << 12, 1):
                with contextlib.suppress(OSError):
                    while file.write(bytes(size)):
                        pass

    def metadata_segment(self):
        return max((self.data / "__cluster_metadata-0").glob("*.log"))

    def drop_reserve(self):
        """Leaves the metadata log as Kafka does, with no blocks allocated beyond its end."""
        os.truncate(self.metadata_segment(), self.metadata_segment().stat().st_size)


@pytest.fixture
def disk(tmp_path):
    path = tmp_path / "disk"
    path.mkdir()
    harness.skip_if(probes.why_no_mounts())
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", path], check=True)
    yield Disk(path)
    try:
        processes.close_all(processes.running())  # A broker cannot stop cleanly without its disk.
    finally:
        subprocess.run(["umount", "-l", path], check=True)


def delete_topics(broker, *names):
    """Returns the error code of the last topic."""
    with wire.Connection(broker.port) as connection:
        response = connection.call("DeleteTopics", 1, topic_names=names, timeout_ms=wire.TIMEOUT_MS)
    return response["responses"][-1]["error_code"]


def delete_records(broker, topic, offset):
    with wire.Connection(broker.port) as connection:
        return wire.delete_records(connection, topic, 0, offset)


def produce(broker, value):
    with wire.Connection(broker.port) as connection:
        return wire.produce(connection, "kept", 0, wire.batch([(b"k", value)]))[0]


def records(broker):
    """Returns the offsets of the topic `kept`, from its log start."""
    with wire.Connection(broker.port) as connection:
        start = wire.list_offset(connection, "kept", 0, -2)[2]
        return [offset for offset, _ in wire.batches(wire.fetch(connection, "kept", 0, max(start, 0))[2])]


def prepare(start_broker, disk, topics):
    broker = start_broker(disk.data)
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "kept", configs={"retention.ms": "-1"})
        for name, partitions in topics.items():
            wire.create_topic(connection, name, partitions=partitions)
    for value in (b"one", b"two", b"three"):
        assert produce(broker, value) == 0
    return broker


def restart_on_the_full_disk(start_broker, disk, times):
    for round_number in range(times):
        disk.fill()
        broker = start_broker(disk.data)
        assert records(broker) == [0, 1, 2], f"start {round_number}"
        disk.fill()
        if round_number % 3 == 2:
            broker.kill()
        else:
            assert broker.stop() == 0, broker.output()
    disk.fill()


def test_reads_and_deletions_work_after_any_number_of_starts(start_broker, disk, wait_until):
    assert prepare(start_broker, disk, {"many": 200}).stop() == 0
    disk.drop_reserve()
    restart_on_the_full_disk(start_broker, disk, times=4)

    broker = start_broker(disk.data)
    assert DEFERRED in broker.output()
    disk.fill()
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "new", expect=KAFKA_STORAGE_ERROR)
    assert delete_records(broker, "kept", 1) == 0
    assert delete_topics(broker, "many") == 0
    assert records(broker) == [1, 2]

    disk.filler.unlink()
    wait_until(lambda: COMPLETED in broker.output(), "the start to be recorded")
    wait_until(lambda: produce(broker, b"four") == 0, "records to be accepted")
    assert broker.stop() == 0
    broker = start_broker(disk.data)
    assert records(broker) == [1, 2, 3]
    assert not (disk.data / "many-0").exists()


def test_deletions_work_beyond_the_last_block_of_a_log_without_reserve(start_broker, disk):
    names = [f"t{i}" for i in range(45)]  # their deletions fill nearly one block
    assert prepare(start_broker, disk, dict.fromkeys(names, 1)).stop() == 0
    (disk.data / ".kafka_cleanshutdown").unlink()
    disk.drop_reserve()
    disk.fill()
    broker = start_broker(disk.data)
    disk.drop_reserve()
    disk.fill()
    for name in names:
        assert delete_topics(broker, name) == 0, name


def test_a_stop_on_a_full_disk_keeps_deleted_records_deleted(start_broker, disk):
    assert prepare(start_broker, disk, {}).stop() == 0
    restart_on_the_full_disk(start_broker, disk, times=2)
    broker = start_broker(disk.data)
    disk.fill()
    assert delete_records(broker, "kept", 2) == 0
    assert broker.stop() == 0, broker.output()
    disk.fill()
    assert records(start_broker(disk.data)) == [2]


@pytest.mark.long
def test_kafka_takes_over_after_many_starts_with_many_partitions(start_broker, disk, tmp_path, wait_until):
    assert prepare(start_broker, disk, {"many": 3000}).stop() == 0
    restart_on_the_full_disk(start_broker, disk, times=12)
    broker = start_broker(disk.data)
    assert DEFERRED in broker.output()
    assert delete_topics(broker, "many") == 0
    assert broker.stop() == 0

    copy = shutil.copytree(disk.data, tmp_path / "copy", ignore=shutil.ignore_patterns("*-delete"))
    with harness.Kafka(str(tmp_path), [str(copy)]) as kafka:
        kafka.start()
        wait_until(lambda: records(kafka) == [0, 1, 2], "Kafka to serve the records")
        assert produce(kafka, b"four") == 0
    assert not (copy / "many-0").exists()
