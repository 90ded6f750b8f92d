"""A broker whose files are truncated, removed or linked elsewhere, or that runs out of descriptors."""

import os
import resource
import shutil

import pytest
import wire

KEEP_OLD_RECORDS = {"log.retention.ms": "-1"}
DELETE_AT_ONCE = {"log.segment.delete.delay.ms": "0", "log.initial.task.delay.ms": "0"}


def produce(connection, topic, value=b"x", partition=0):
    return wire.produce(connection, topic, partition, wire.batch([(None, value)]))


def read_offsets(broker, topic, start=0):
    """The base offset of every batch from `start` on; the batches of these tests hold one record each."""
    offsets = []
    with wire.Connection(broker.port) as connection:
        while True:
            error, end, data = wire.fetch(connection, topic, 0, start)
            assert error == 0
            if start >= end:
                return offsets
            offsets += [offset for offset, _ in wire.batches(data)]
            start = offsets[-1] + 1


def fill_segments(start_broker, cordwood, data, count=3):
    """Leaves topic `t` with `count` segments of one record each, and no broker running."""
    for index in range(count):
        if index > 0:
            cordwood("roll", data, "t")
        broker = start_broker()
        with wire.Connection(broker.port) as connection:
            if index == 0:
                wire.create_topic(connection, "t", configs={"retention.ms": "-1"})
            assert produce(connection, "t") == (0, index)
        assert broker.stop() == 0


@pytest.mark.parametrize("suffix", ["index", "timeindex"])
def test_a_truncated_index_is_rebuilt(broker, tmp_path, cordwood, wait_until, suffix):
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t", configs={"index.interval.bytes": "1", "retention.ms": "-1"})
        for offset in range(40):
            if offset == 20:
                os.truncate(tmp_path / f"data/t-0/{0:020}.{suffix}", 0)
            batch = wire.batch([(None, b"x" * 500)], base_timestamp=1_700_000_000_000 + offset)
            assert wire.produce(connection, "t", 0, batch) == (0, offset)
    assert read_offsets(broker, "t", 15) == list(range(15, 40))
    wait_until(lambda: "rebuilt" in broker.output(), "the rebuild")
    assert broker.stop() == 0
    assert (tmp_path / f"data/t-0/{0:020}.index").stat().st_size == 39 * 8
    cordwood("verify", "data")


def test_a_removed_segment_is_a_gap(start_broker, cordwood, tmp_path):
    fill_segments(start_broker, cordwood, "data")
    broker = start_broker()
    (tmp_path / f"data/t-0/{1:020}.log").unlink()
    assert read_offsets(broker, "t") == [0, 2]
    assert read_offsets(broker, "t") == [0, 2]
    assert broker.output().count("Offsets 1 to 1 are lost") == 1
    assert broker.stop() == 0


def test_a_removed_partition_directory_fails_that_partition_alone(broker, tmp_path, wait_until):
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t", partitions=2)
        shutil.rmtree(tmp_path / "data/t-0")
        wait_until(lambda: produce(connection, "t")[0] == 56, "KAFKA_STORAGE_ERROR")
        assert produce(connection, "t", partition=1) == (0, 0)
    assert "t-0 is offline" in broker.output()
    assert broker.stop() == 0


@pytest.mark.usefixtures("release_binary")  # sanitizers need descriptors of their own
def test_a_log_is_created_once_there_are_descriptors_again(start_broker, wait_until):
    broker = start_broker()
    pid = broker.pid
    limits = resource.prlimit(pid, resource.RLIMIT_NOFILE)
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "early")
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (len(os.listdir(f"/proc/{pid}/fd")) + 1, limits[1]))
        wire.create_topic(connection, "late", partitions=10)
        resource.prlimit(pid, resource.RLIMIT_NOFILE, (3, limits[1]))
        wire.create_topic(connection, "later", partitions=10)
        assert "cannot create the log of later-0" in broker.output()
        resource.prlimit(pid, resource.RLIMIT_NOFILE, limits)
        for topic in ("late", "later"):
            for partition in range(10):
                wait_until(lambda t=topic, p=partition: produce(connection, t, partition=p) == (0, 0), "a log")
    assert broker.stop() == 0


def test_deleting_a_topic_deletes_the_segments_behind_a_link(start_broker, cordwood, tmp_path, wait_until):
    fill_segments(start_broker, cordwood, "data", count=1)
    elsewhere = (tmp_path / "data/t-0").rename(tmp_path / "elsewhere")
    (tmp_path / "data/t-0").symlink_to(elsewhere)
    (elsewhere / "notes.txt").write_text("not a file of the log")
    broker = start_broker(settings=DELETE_AT_ONCE)
    cordwood("topics", "--bootstrap-server", broker.address(), "--delete", "--topic", "t")
    wait_until(lambda: not list((tmp_path / "data").glob("t-0*")), "the removal of the link")
    assert os.listdir(elsewhere) == ["notes.txt"]
    assert "notes.txt" in broker.output()


def test_a_link_target_that_another_log_uses_is_kept(start_broker, cordwood, tmp_path, wait_until):
    fill_segments(start_broker, cordwood, "data", count=1)
    broker = start_broker(settings={"log.segment.delete.delay.ms": "0"})
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "old")
    shutil.rmtree(tmp_path / "data/old-0")
    (tmp_path / "data/old-0").symlink_to("t-0")
    cordwood("topics", "--bootstrap-server", broker.address(), "--delete", "--topic", "old")
    wait_until(lambda: not list((tmp_path / "data").glob("old-0*")), "the removal of the link")
    assert "uses the same directory" in broker.output()
    assert (tmp_path / f"data/t-0/{0:020}.log").stat().st_size > 0


@pytest.mark.parametrize("keep_directory", [False, True])
def test_the_start_names_a_partition_that_had_records(start_broker, golden, keep_directory):
    data = golden("fresh-kraft")
    shutil.rmtree(data / "g.first-0")
    shutil.rmtree(data / "g.first-1")  # never had a record
    if keep_directory:
        (data / "g.first-0").mkdir()
    output = start_broker().output()
    assert "g.first-0 had records up to offset 1" in output
    assert "g.first-1 had records" not in output


def test_the_start_names_an_open_transaction(start_broker, golden):
    golden("kill-txn-before")
    output = start_broker(settings=KEEP_OLD_RECORDS).output()
    (line,) = (line for line in output.splitlines() if "open transaction" in line)
    for part in ("INFO", "g-kill-txn-0", "producer 10", "from offset 54", "read_committed", "find-hanging"):
        assert part in line
