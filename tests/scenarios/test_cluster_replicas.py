"""The comparison of replicas accepts what may differ between brokers, and finds everything else."""

import pytest
from cluster_replicas import first_difference
from log_client import LogWriter


def write_log(directory, values, *, roll_at=(), cleaned=()):
    log = LogWriter(directory)
    for offset, value in enumerate(values):
        if offset in roll_at:
            log.roll()
        if offset in cleaned:
            log.end_offset += 1
        else:
            log.write([(b"key", bytes([value]))], timestamp=1)
    return directory


@pytest.mark.parametrize(
    ("other", "is_compacted", "expected"),
    [
        ({"values": b"abc"}, False, None),
        ({"values": b"abx"}, False, "where broker 2 has offsets 2-2"),
        ({"values": b"ab"}, False, "where broker 2 has the end of the log"),
        ({"values": b"abc", "cleaned": [0]}, False, "broker 1 has offsets 0-0"),
        ({"values": b"abc", "cleaned": [0]}, True, None),
        ({"values": b"xbc"}, True, "where broker 2 has offsets 0-0"),
        ({"values": b"abx"}, True, "where broker 2 has offsets 2-2"),
    ],
)
def test_differences(tmp_path, other, is_compacted, expected):
    directories = {1: write_log(tmp_path / "1", b"abc", roll_at=[2]), 2: write_log(tmp_path / "2", **other)}
    difference = first_difference(directories, is_compacted=is_compacted)
    assert difference is None if expected is None else expected in difference


def test_compaction_must_keep_the_latest_value(tmp_path):
    directories = {1: write_log(tmp_path / "1", b"ab"), 2: write_log(tmp_path / "2", b"ab", cleaned=[1])}
    (directories[2] / f"{2:020}.log").touch()
    assert "different latest values" in first_difference(directories, is_compacted=True)


def test_a_missing_replica_is_a_difference(tmp_path):
    assert "has no segment" in first_difference({1: write_log(tmp_path / "1", b"a"), 2: tmp_path / "2"})
