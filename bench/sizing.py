#!/usr/bin/env python3
"""Measures the memory that a broker needs for each partition, producer, group, offset and transactional id.

Each figure is the growth of the broker's anonymous resident memory, divided by the number of items.
"""

import os
import re
import tempfile
import time
from collections.abc import Callable
from pathlib import Path

from broker import BUILD

# isort: split
import harness
import wire

COUNT = 5000
PRODUCERS = 8
SETTLE_SECONDS = 2  # The allocator returns freed pages within a second.
SETTINGS = {"cordwood.inspector.listener": "", "group.initial.rebalance.delay.ms": "0"}


def own_memory(broker: harness.Cordwood) -> int:
    time.sleep(SETTLE_SECONDS)
    return int(re.findall(r"RssAnon:\s+(\d+)", Path(f"/proc/{broker.pid}/status").read_text())[0]) * 1024


def call(connection: wire.Connection, api: str, version: int, **fields: object) -> None:
    errors = wire.error_codes(connection.call(api, version, **fields))
    if errors:
        raise SystemExit(f"{api} failed with the error codes {errors}")


def write_to_all(connection: wire.Connection, producer_id: int) -> None:
    batch = wire.batch([(b"k", b"v")], producer_id=producer_id, producer_epoch=0, base_sequence=0)
    data = [{"name": "t", "partition_data": [{"index": index, "records": batch} for index in range(COUNT)]}]
    call(connection, "Produce", 7, acks=1, timeout_ms=wire.TIMEOUT_MS, topic_data=data)


def add_partitions(connection: wire.Connection) -> int:
    wire.create_topic(connection, "t", COUNT)
    write_to_all(connection, 0)
    return COUNT


def add_producers(connection: wire.Connection) -> int:
    for producer_id in range(1, PRODUCERS + 1):
        write_to_all(connection, producer_id)
    return PRODUCERS * COUNT


def add_groups(connection: wire.Connection) -> int:
    for index in range(COUNT):
        member = {"group_id": f"group-{index}", "session_timeout_ms": 600_000, "protocol_type": "consumer"}
        call(connection, "JoinGroup", 0, protocols=[{"name": "range"}], **member)
    return COUNT


def add_offsets(connection: wire.Connection) -> int:
    topics = [{"name": "t", "partitions": [{"partition_index": index} for index in range(COUNT)]}]
    for index in range(10):
        call(connection, "OffsetCommit", 2, group_id=f"offsets-{index}", topics=topics)
    return 10 * COUNT


def add_transactional_ids(connection: wire.Connection) -> int:
    for index in range(10 * COUNT):
        call(connection, "InitProducerId", 1, transactional_id=f"id-{index}", transaction_timeout_ms=60_000)
    return 10 * COUNT


ROWS: dict[str, Callable[[wire.Connection], int]] = {
    "partition with records": add_partitions,
    "idempotent producer, in each partition that it has written to": add_producers,
    "group with one member": add_groups,
    "committed offset": add_offsets,
    "transactional id": add_transactional_ids,
}


def main() -> None:
    os.environ.setdefault("CORDWOOD_BINARY", str(Path(BUILD, "cordwood")))
    with (
        tempfile.TemporaryDirectory() as folder,
        harness.Cordwood(folder, overrides=SETTINGS).start() as broker,
        wire.Connection(broker.port) as connection,
    ):
        for key_type in (0, 1):
            while connection.call("FindCoordinator", 1, key="any", key_type=key_type)["error_code"]:
                time.sleep(0.1)
        before = own_memory(broker)
        for name, add in ROWS.items():
            count = add(connection)
            after = own_memory(broker)
            print(f"{name}: {(after - before) / count:,.0f} bytes", flush=True)
            before = after


if __name__ == "__main__":
    main()
