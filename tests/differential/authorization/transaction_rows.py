"""The rows for producer ids and transactions."""

from sequences import records

from authorization.group_rows import committed
from authorization.rights import (
    ALTER,
    CLUSTER,
    CLUSTER_ACTION,
    DESCRIBE,
    GROUP,
    HIDDEN,
    IDEMPOTENT_WRITE,
    OPEN,
    READ,
    TOPIC,
    TRANSACTION,
    WRITE,
    ZONES,
)
from authorization.table import row
from authorization.topic_rows import LOGS, MISSING
from authorization.world import LONG_MS

SINKS = [f"{zone}-sink" for zone in ZONES]


def unknown_producer(zone):
    return {"transactional_id": f"{zone}-missing", "producer_id": 1, "producer_epoch": 0}


@row("InitProducerId", (TRANSACTION, WRITE), (TOPIC, WRITE), (CLUSTER, IDEMPOTENT_WRITE))
def init_producer_id(turn):
    turn.change("idempotent")
    turn.change("id without epoch", producer_id=1)
    for zone in ZONES:
        turn.change(zone, transactional_id=turn.world.fresh(zone), transaction_timeout_ms=LONG_MS)
        turn.change(f"invalid timeout in {zone}", transactional_id=f"{zone}-missing", transaction_timeout_ms=-5)
    turn.change("empty id", transactional_id="", transaction_timeout_ms=LONG_MS)


@row("AddPartitionsToTxn", (TRANSACTION, WRITE), (TOPIC, WRITE), (CLUSTER, CLUSTER_ACTION), versions=(3,))
def add_partitions_to_txn(turn):
    def add(case, producer, *names):
        transaction = {**producer, "topics": [{"name": name, "partitions": [0]} for name in names]}
        for_clients = {f"v3_and_below_{key}": value for key, value in transaction.items()}
        turn.change(case, transactions=[transaction], **for_clients)

    for zone in ZONES:
        producer = turn.world.producer(turn.world.fresh(zone))
        add(f"{zone} id, missing topics", producer, *MISSING)
        add(f"{zone} id, internal topic", producer, records.OFFSETS_TOPIC)
        add(f"{zone} id, both sinks", producer, *SINKS)
        add(f"{zone} id, open sink", producer, SINKS[0])
        add(f"{zone}-missing", unknown_producer(zone), SINKS[0])


@row("AddOffsetsToTxn", (TRANSACTION, WRITE), (GROUP, READ))
def add_offsets_to_txn(turn):
    for zone in ZONES:
        producer = turn.world.producer(turn.world.fresh(zone))
        for group in reversed(MISSING):
            turn.change(f"{zone} id, {group}", group_id=group, **producer)
        turn.change(f"{zone}-missing", group_id=MISSING[0], **unknown_producer(zone))


@row("EndTxn", (TRANSACTION, WRITE))
def end_txn(turn):
    for zone in ZONES:
        producer = turn.world.producer(turn.world.fresh(zone), *SINKS)
        turn.change(zone, committed=True, **producer)
        turn.world.wait_for_markers(producer["transactional_id"])
        turn.change(f"{zone}-missing", **unknown_producer(zone))


@row("WriteTxnMarkers", (CLUSTER, CLUSTER_ACTION), (CLUSTER, ALTER))
def write_txn_markers(turn):
    for case, names in {"sinks": SINKS, "missing": MISSING}.items():
        topics = [{"name": name, "partition_indexes": [0]} for name in names]
        turn.change(case, markers=[{"producer_id": 10**9 + next(turn.world.numbers), "topics": topics}])


@row("TxnOffsetCommit", (TRANSACTION, WRITE), (GROUP, READ), (TOPIC, READ))
def txn_offset_commit(turn):
    world = turn.world
    for id_zone, group_zone in [(OPEN, OPEN), (OPEN, HIDDEN), (HIDDEN, OPEN)]:
        producer = world.producer(world.fresh(id_zone), records.OFFSETS_TOPIC)
        group = world.fresh(group_zone)
        for topic in LOGS + MISSING if id_zone == group_zone else LOGS[:1]:
            case = f"{id_zone} id, {group_zone} group, {topic}"
            turn.change(case, group_id=group, topics=committed(world, topic), **producer)


@row("DescribeTransactions", (TRANSACTION, DESCRIBE), (TOPIC, DESCRIBE))
def describe_transactions(turn):
    turn.call("all", transactional_ids=[*(f"{zone}-ongoing" for zone in ZONES), *MISSING, ""])


@row("ListTransactions", (TRANSACTION, DESCRIBE), (CLUSTER, DESCRIBE), never_denied=True)
def list_transactions(turn):
    turn.call("ongoing", state_filters=["Ongoing", "Unheard"], transactional_id_pattern=".*-ongoing")
    turn.call("invalid pattern", producer_id_filters=[0, 1], transactional_id_pattern="(")
