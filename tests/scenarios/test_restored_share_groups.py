"""A share group continues in a directory that `restore TOPIC --with-groups` has created."""

import contextlib

import group_types_scene as scene
from sequences.connection import Connection, poll


def stored_partition(connection):
    """Returns the topic id of `jobs` and the stored state of its partition, or None while the coordinators load."""
    response = connection.call("DescribeShareGroupOffsets", 1, groups=[{"group_id": "queue", "topics": None}])
    for topic in response["groups"][0]["topics"]:
        (partition,) = topic["partitions"]
        if partition["error_code"] == 0:
            return topic["topic_id"], partition
    return None


def acquire(connection, topic_id):
    """Opens a session and returns the ranges that its first fetch acquires."""
    topics = [{"topic_id": topic_id, "partitions": [{"partition_index": 0}]}]
    limits = {"max_wait_ms": 500, "min_bytes": 1, "max_bytes": 1 << 20, "max_records": 20, "batch_size": 20}
    member = {"group_id": "queue", "member_id": "worker"}
    response = connection.call("ShareFetch", 2, **member, **limits, share_session_epoch=0, topics=topics)
    partitions = [partition for topic in response["responses"] for partition in topic["partitions"]]
    return [(one["first_offset"], one["last_offset"]) for p in partitions for one in p["acquired_records"]]


def test_a_share_group_continues_from_the_backup_of_a_follower(start_broker, cordwood, tmp_path):
    broker = start_broker(settings=scene.SETTINGS)
    with scene.play(broker):
        broker.kill()
    # Each restart raises the leader epoch, and a fetch stores that epoch in the group's state.
    assert broker.start().stop() == 0
    with contextlib.closing(Connection(broker.start().port)) as connection:
        topic_id, _ = poll(lambda: stored_partition(connection), "the stored state")
        assert poll(lambda: acquire(connection, topic_id), "records")[0] == (2, 3)
    assert broker.stop() == 0
    # A follower's files know only the epochs in which records were written.
    (tmp_path / "data/jobs-0/leader-epoch-checkpoint").write_text("0\n1\n0 0\n")
    cordwood("backup", "data", "backup")
    cordwood("restore", "backup", "restored", "jobs", "--with-groups")

    restored = start_broker(tmp_path / "restored", settings=scene.SETTINGS)
    with contextlib.closing(Connection(restored.port)) as connection:
        _, partition = poll(lambda: stored_partition(connection), "the restored state")
        assert partition["lag"] == 15
        cordwood("features", "--bootstrap-server", restored.address(), "upgrade", "--feature", "share.version=1")
        assert poll(lambda: acquire(connection, topic_id), "records")[0] == (2, 3)


def test_group_configs_are_restored_only_with_the_groups(start_broker, cordwood, tmp_path):
    broker = start_broker(settings=scene.SETTINGS)
    with scene.play(broker):
        assert broker.stop() == 0
    cordwood("backup", "data", "backup")

    def configs_after_restore(directory, *options):
        cordwood("restore", "backup", directory, "jobs", *options)
        restored = start_broker(tmp_path / directory, settings=scene.SETTINGS)
        group = ["--entity-type", "groups", "--entity-name", "queue"]
        return cordwood("configs", "--bootstrap-server", restored.address(), "--describe", *group).stdout

    assert "share.auto.offset.reset=earliest" in configs_after_restore("with", "--with-groups")
    assert "share.auto.offset.reset" not in configs_after_restore("without")
