"""Translates between one broker's messages and a form that is the same for every correct broker.

Values that a broker may choose freely become symbols such as "<producer 2>", numbered by first appearance. A request
can use a symbol once a response has introduced it. Everything that is not listed here is compared exactly.
"""

import base64
import hashlib
import json
import re
import time
import uuid

from sequences import records

DAY_MS = 86_400_000
UNKNOWN_PRODUCER_ID = 10**15
UNKNOWN_TOPIC_ID = uuid.UUID(int=0xDEAD)

JAVA_UUID = re.compile(r"[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}")
KAFKA_UUID = re.compile(r"[\w-]{22}", re.ASCII)
PRODUCER_IN_TEXT = re.compile(r"(?<=producer )\d+|(?<=producerId )\d+|(?<=producer id )\d+|(?<=producerId=)\d+")
SYMBOL = re.compile(r"<(?:uuid|member) \d+>")

# Lists that clients treat as sets or maps, and that Kafka fills from hash tables or in several passes. All other lists
# must have Kafka's order.
TASK_LISTS = {"active_tasks", "standby_tasks", "warmup_tasks"}
STREAMS_GROUP = TASK_LISTS | {
    "client_tags",
    "members",
    "partitions",
    "repartition_sink_topics",
    "repartition_source_topics",
    "source_topics",
    "state_changelog_topics",
    "subtopologies",
    "task_end_offsets",
    "task_offsets",
    "topic_configs",
}
SHARE_STATE_APIS = [f"{verb}ShareGroupState" for verb in ("Initialize", "Read", "Write", "Delete")]
UNORDERED = {
    **{api: {"results", "partitions"} for api in [*SHARE_STATE_APIS, "ReadShareGroupStateSummary"]},
    "AddPartitionsToTxn": {
        "results_by_topic_v3_and_below",
        "results_by_transaction",
        "topic_results",
        "results_by_partition",
    },
    "AlterShareGroupOffsets": {"responses", "partitions"},
    "ConsumerGroupDescribe": {"groups", "members", "subscribed_topic_names", "topic_partitions", "partitions"},
    "ConsumerGroupHeartbeat": {"topic_partitions", "partitions"},
    "DeleteGroups": {"results"},
    "DeleteShareGroupOffsets": {"responses"},
    "DescribeConfigs": {"configs"},
    "DescribeGroups": {"groups", "members", "assigned_partitions", "partitions"},
    "DescribeProducers": {"active_producers"},
    "DescribeShareGroupOffsets": {"groups", "topics", "partitions"},
    "DescribeTransactions": {"topics", "partitions"},
    "Fetch": {"responses", "partitions", "aborted_transactions"},
    "JoinGroup": {"members"},
    "ListGroups": {"groups"},
    "ListOffsets": {"topics", "partitions"},
    "ListTransactions": {"transaction_states", "unknown_state_filters"},
    "Metadata": {"topics", "partitions"},
    "OffsetDelete": {"topics", "partitions"},
    "OffsetFetch of all topics": {"topics", "partitions"},
    "Produce": {"responses", "partition_responses"},
    "ShareAcknowledge": {"responses", "partitions"},
    "ShareFetch": {"responses", "partitions"},
    "ShareGroupDescribe": {"groups", "members", "subscribed_topic_names", "topic_partitions", "partitions"},
    "ShareGroupHeartbeat": {"topic_partitions", "partitions"},
    "StreamsGroupDescribe": {"groups", *STREAMS_GROUP},
    "StreamsGroupHeartbeat": {
        *TASK_LISTS,
        "partitions",
        "partitions_by_user_endpoint",
        "active_partitions",
        "standby_partitions",
    },
    "SyncGroup": {"assigned_partitions", "partitions"},
    "WriteTxnMarkers": {"markers", "topics", "partitions"},
    "state": {"subscribed_topic_names", "topic_partitions", "assigned_partitions", "topics", *STREAMS_GROUP},
    "record": {
        *TASK_LISTS,
        *(f"{tasks}_pending_revocation" for tasks in TASK_LISTS),
        "assigned_partitions",
        "deleting_topics",
        "initialized_topics",
        "initializing_topics",
        "last_assignment_configs",
        "members",
        "partition_ids",
        "partitions",
        "partitions_pending_revocation",
        "topic_partitions",
        "topics",
        "transaction_partitions",
    },
}


def canonical(value):
    return json.dumps(value, sort_keys=True)


def as_hex(content):
    """Bytes as a request carries them in a transcript."""
    return "hex:" + content.hex()


class Names:
    def __init__(self, fixed_topic_ids, coordinator_epoch):
        self.symbols = {}  # (kind, broker's value) -> symbol
        self.values = {}  # symbol -> broker's value
        self.counts = {}
        self.has_random_topics = False
        for name, topic_id in {**fixed_topic_ids, "none": uuid.UUID(int=0), "unknown": UNKNOWN_TOPIC_ID}.items():
            self.define("topic", topic_id, f"<topic {name}>")
        # The epoch counts elections, and a restart is an election for Kafka.
        self.define("coordinator_epoch", coordinator_epoch, "<coordinator epoch>")

    def define(self, kind, value, symbol):
        self.symbols[kind, value] = symbol
        self.values[symbol] = value

    def symbol(self, kind, value):
        if (kind, value) not in self.symbols:
            self.has_random_topics |= kind == "topic"
            self.counts[kind] = self.counts.get(kind, 0) + 1
            self.define(kind, value, f"<{kind} {self.counts[kind]}>")
        return self.symbols[kind, value]

    def knows_producer(self, producer_id):
        return ("producer", producer_id) in self.symbols

    def concrete(self, value, field=""):
        """Turns a request of a transcript into one for this broker."""
        if isinstance(value, dict):
            fields = {name: self.concrete(item, name) for name, item in value.items()}
            return records.encode_batch(**fields) if field == "records" else fields
        if isinstance(value, list):
            return [self.concrete(item) for item in value]
        if not isinstance(value, str):
            return value
        if value.startswith("hex:"):
            return bytes.fromhex(value[4:])
        if value in self.values:
            return self.values[value]
        return SYMBOL.sub(lambda match: self.values[match[0]], value)

    def symbolic(self, value, context, field=""):
        """Turns a response or a record into its comparable form. `context` is a key of UNORDERED or an API's name."""
        if isinstance(value, dict):
            if value.get("assignment_epochs"):  # This list is parallel to an unordered one.
                pairs = zip(value["partitions"], value["assignment_epochs"], strict=True)
                value = {**value, "assignment_epochs": [epoch for _, epoch in sorted(pairs)]}
            return {name: self.symbolic(item, context, name) for name, item in value.items()}
        if isinstance(value, list | tuple):
            items = [self.symbolic(item, context) for item in value]
            return sorted(items, key=canonical) if field in UNORDERED.get(context, ()) else items
        if isinstance(value, uuid.UUID):
            return self.symbol("topic", value)
        if isinstance(value, bytes):
            return self.symbolic_bytes(value, context, field)
        if isinstance(value, str):
            return self.symbolic_text(value, field)
        if isinstance(value, int):
            return self.symbolic_number(value, field)
        return value

    def symbolic_bytes(self, value, context, field):
        if field == "records":
            return self.symbolic(records.decode_batches(value), context)
        if field.endswith("assignment") and (decoded := records.decode_assignment(value)):
            return self.symbolic(decoded, context)
        if len(value) > 200:
            return f"{len(value)} bytes with SHA-256 {hashlib.sha256(value).hexdigest()}"
        return as_hex(value)

    def symbolic_text(self, text, field):
        if field in ("member_id", "leader") and KAFKA_UUID.fullmatch(text):
            return self.symbol("member", text)
        if field.endswith("error_message"):
            text = PRODUCER_IN_TEXT.sub(lambda match: str(self.symbolic_number(int(match[0]), "producer_id")), text)
            for (kind, value), symbol in self.symbols.items():
                if kind == "member":
                    text = text.replace(value, symbol)
                elif kind == "topic":
                    text = text.replace(base64.urlsafe_b64encode(value.bytes).decode().rstrip("="), symbol)
        return JAVA_UUID.sub(lambda match: self.symbol("uuid", match[0]), text)

    def symbolic_number(self, number, field):
        if field.endswith("producer_id") and 0 <= number != UNKNOWN_PRODUCER_ID:
            return self.symbol("producer", number)
        if "time" in field and abs(number - time.time() * 1000) < DAY_MS:
            return "<time>"
        if field == "coordinator_epoch":
            return self.symbols.get((field, number), number)
        if field == "metadata_hash" and number != 0 and self.has_random_topics:
            return self.symbol("hash", number)
        if field == "version" and number > 0:  # of the metadata that a regular expression was resolved against
            return "<metadata offset>"
        return "<port>" if field == "port" and number > 0 else number
