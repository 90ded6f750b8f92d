"""Waits for the work that a broker does in the background after it has started or has responded to CreateTopics.

Kafka's controller responds before the broker applies a change. The broker then shows a partition's leader in Metadata
before it opens the log, and loads the coordinators after that.
"""

from collections.abc import Iterable, Mapping

import harness
import wire

LATEST_TIMESTAMP = -1


def partitions_of(partition_counts: Mapping[str, int]) -> list[tuple[str, int]]:
    return [(topic, index) for topic, count in partition_counts.items() for index in range(count)]


def wait_until_served(port: int, partitions: Iterable[tuple[str, int]]) -> None:
    """Returns when the broker leads these partitions and has opened their logs."""
    with wire.Connection(port) as connection:

        def wait_for_partition(topic: str, index: int) -> None:
            harness.wait_until(
                lambda: wire.list_offset(connection, topic, index, LATEST_TIMESTAMP)[0] == 0,
                f"the broker to serve {topic}-{index}",
            )

        for topic, index in partitions:
            wait_for_partition(topic, index)


def wait_until_coordinated(port: int, groups: Iterable[str]) -> None:
    """Returns when the coordinators of these groups have loaded. The offsets topic must exist."""
    with wire.Connection(port) as connection:

        def wait_for_group(group: str) -> None:
            harness.wait_until(
                lambda: connection.call("OffsetFetch", 2, group_id=group)["error_code"] == 0,
                f"the coordinator of {group}",
            )

        for group in groups:
            wait_for_group(group)
