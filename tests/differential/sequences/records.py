"""Encodes and decodes what the protocol carries as bytes: batches, coordinator records and the consumer protocol."""

import functools
import struct

import wire
from schema_wire import Data

from sequences.connection import coder, schemas

OFFSETS_TOPIC = "__consumer_offsets"
TRANSACTIONS_TOPIC = "__transaction_state"
SHARE_STATE_TOPIC = "__share_group_state"
TRANSACTIONAL = 0x10
CONTROL = 0x20
BATCH_HEADER = struct.Struct(">qiibIhiqqqhii")


def java_hash(text):
    """String.hashCode() as an unsigned number."""
    units = text.encode("utf-16-be")
    return functools.reduce(
        lambda h, unit: (31 * h + unit) & 0xFFFFFFFF, struct.unpack(f">{len(units) // 2}H", units), 0
    )


def partition_for(key, partition_count):
    """The partition of an internal topic that holds a group or a transactional id."""
    value = java_hash(key)
    return (0 if value == 1 << 31 else min(value, (1 << 32) - value)) % partition_count


def encode_batch(values, **header):
    """`header` takes the keywords of wire.batch."""
    return wire.batch([(None, value.encode()) for value in values], **header)


def varint(data):
    value = data.uvarint()
    return (value >> 1) ^ -(value & 1)


def nullable_bytes(data):
    size = varint(data)
    return None if size < 0 else data.take(size)


def decode_batches(content):
    """Returns each uncompressed batch as a dictionary with either `marker` or `records`, a list of (key, value)."""
    batches = []
    for _, raw in wire.batches(content or b""):
        offset, _, _, _, _, attributes, _, _, timestamp, producer_id, epoch, sequence, count = BATCH_HEADER.unpack_from(
            raw
        )
        data = Data(raw[BATCH_HEADER.size :])
        records = []
        for _ in range(count):
            record = Data(nullable_bytes(data))
            _ = record.take(1), varint(record), varint(record)
            records.append((nullable_bytes(record), nullable_bytes(record)))
        batch = {
            "offset": offset,
            "count": count,
            "attributes": attributes,
            "timestamp": timestamp,
            "producer_id": producer_id,
            "producer_epoch": epoch,
            "sequence": sequence,
        }
        if attributes & CONTROL:
            key, value = records[0]
            batch["marker"] = ("abort", "commit")[struct.unpack(">hh", key)[1]]
            batch["coordinator_epoch"] = struct.unpack(">hi", value)[1]
        else:
            batch["records"] = records
        batches.append(batch)
    return batches


@functools.cache
def record_type(topic, number):
    if topic == TRANSACTIONS_TOPIC:
        return "TransactionLog"
    if topic == SHARE_STATE_TOPIC:
        return ("ShareSnapshot", "ShareUpdate")[number]
    prefixes = ("OffsetCommit", "GroupMetadata", "ConsumerGroup", "ShareGroup", "StreamsGroup")
    keys = (m for (kind, name), m in schemas().items() if kind == "data" and name.startswith(prefixes))
    return next(m.name.removesuffix("Key") for m in keys if m.number == number and m.name.endswith("Key"))


def decode_versioned(name, content):
    data = Data(content)
    version = data.unpack(">h")
    return {"schema_version": version, **coder("data", name, version).decode(data)}


def encode_versioned(name, version, /, **values):
    return struct.pack(">h", version) + coder("data", name, version).encode(values)


def decode_coordinator_record(topic, key, value):
    data = Data(key)
    name = record_type(topic, data.unpack(">h"))
    return {
        "type": name,
        "key": coder("data", name + "Key", 0).decode(data),
        "value": value and decode_versioned(name + "Value", value),
    }


def subscription(topics, owned=None, version=3, **fields):
    """The metadata of a classic consumer's JoinGroup. `owned` maps topic names to partitions."""
    owned = [{"topic": topic, "partitions": partitions} for topic, partitions in (owned or {}).items()]
    return encode_versioned("ConsumerProtocolSubscription", version, topics=topics, owned_partitions=owned, **fields)


def assignment(partitions, version=3, **fields):
    """The assignment in a classic consumer's SyncGroup. `partitions` maps topic names to partitions."""
    assigned = [{"topic": topic, "partitions": indexes} for topic, indexes in partitions.items()]
    return encode_versioned("ConsumerProtocolAssignment", version, assigned_partitions=assigned, **fields)


def decode_assignment(content):
    """Returns None for bytes that are not an assignment of the consumer protocol."""
    try:
        return decode_versioned("ConsumerProtocolAssignment", content)
    except ValueError:
        return None
