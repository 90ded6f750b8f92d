"""Encodes and decodes what the protocol carries as bytes: batches, coordinator records and the consumer protocol."""

import functools

import wire
from record_batch import CONTROL, NOVEMBER_2023_MS, read_batches
from record_batch import TRANSACTIONAL as TRANSACTIONAL
from schema_wire import MESSAGES, Data, coder, versioned

OFFSETS_TOPIC = "__consumer_offsets"
TRANSACTIONS_TOPIC = "__transaction_state"
SHARE_STATE_TOPIC = "__share_group_state"
partition_for = wire.offsets_partition


def encode_batch(values, base_timestamp=NOVEMBER_2023_MS, **header):
    """`header` takes the keywords of wire.batch. The date is fixed, because transcripts are recorded."""
    return wire.batch([(None, value.encode()) for value in values], base_timestamp, **header)


def decode_batches(content):
    """Returns each uncompressed batch as a dictionary with either `marker` or `records`, a list of (key, value)."""
    batches = []
    for each in read_batches(content or b""):
        batch = {
            "offset": each.base_offset,
            "count": each.count,
            "attributes": each.attributes,
            "timestamp": each.max_timestamp,
            "producer_id": each.producer_id,
            "producer_epoch": each.producer_epoch,
            "sequence": each.base_sequence,
        }
        if each.attributes & CONTROL:
            kind, coordinator_epoch = each.marker()
            batch |= {"marker": ("abort", "commit")[kind], "coordinator_epoch": coordinator_epoch}
        else:
            batch["records"] = [(key, value) for _, key, value in each.records()]
        batches.append(batch)
    return batches


@functools.cache
def record_type(topic, number):
    if topic == TRANSACTIONS_TOPIC:
        return "TransactionLog"
    if topic == SHARE_STATE_TOPIC:
        return ("ShareSnapshot", "ShareUpdate")[number]
    prefixes = ("OffsetCommit", "GroupMetadata", "ConsumerGroup", "ShareGroup", "StreamsGroup")
    keys = (m for (kind, name), m in MESSAGES.items() if kind == "data" and name.startswith(prefixes))
    return next(m.name.removesuffix("Key") for m in keys if m.number == number and m.name.endswith("Key"))


def decode_versioned(name, content):
    data = Data(content)
    version = data.unpack(">h")
    return {"schema_version": version, **coder("data", name, version).decode(data)}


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
    return versioned("ConsumerProtocolSubscription", version, topics=topics, owned_partitions=owned, **fields)


def assignment(partitions, version=3, **fields):
    """The assignment in a classic consumer's SyncGroup. `partitions` maps topic names to partitions."""
    assigned = [{"topic": topic, "partitions": indexes} for topic, indexes in partitions.items()]
    return versioned("ConsumerProtocolAssignment", version, assigned_partitions=assigned, **fields)


def decode_assignment(content):
    """Returns None for bytes that are not an assignment of the consumer protocol."""
    try:
        return decode_versioned("ConsumerProtocolAssignment", content)
    except ValueError:
        return None
