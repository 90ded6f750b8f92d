"""Follows the coordinators' topics, and reports the records that one sequence causes."""

import itertools

from sequences import records
from sequences.names import canonical

PREPARE_COMMIT, PREPARE_ABORT = 2, 3


class InternalTopics:
    def __init__(self, connection, names, partition_counts, owners):
        """Starts at the end of each partition. `owners` are the sequence's group ids and transactional ids."""
        self.connection = connection
        self.names = names
        self.owners = set(owners)
        self.resolved_regexes = frozenset()  # of (group id, regular expression)
        self.unfinished = frozenset()  # of (record type, owner), where the last such record announces another one
        topics = [
            {"name": topic, "partitions": [{"partition_index": i, "timestamp": -1} for i in range(count)]}
            for topic, count in partition_counts.items()
        ]
        ends = connection.call("ListOffsets", 1, replica_id=-1, topics=topics)["topics"]
        self.positions = {t["name"]: {p["partition_index"]: p["offset"] for p in t["partitions"]} for t in ends}

    def read(self):
        """Returns the records since the last call as the broker wrote them, each with its `log`."""
        topics = [
            {
                "topic": topic,
                "partitions": [
                    {"partition": index, "fetch_offset": offset, "partition_max_bytes": 1 << 26}
                    for index, offset in positions.items()
                ],
            }
            for topic, positions in self.positions.items()
        ]
        found = []
        for response in self.connection.call("Fetch", 4, topics=topics)["responses"]:
            for partition in response["partitions"]:
                topic, index = response["topic"], partition["partition_index"]
                assert partition["error_code"] == 0, f"cannot fetch {topic}-{index}: {partition}"
                for batch in records.decode_batches(partition["records"]):
                    self.positions[topic][index] = batch["offset"] + batch["count"]
                    found += ({"log": f"{topic}-{index}", **record} for record in self.own_records(topic, batch))
        return found

    def own_records(self, topic, batch):
        producer = {field: batch[field] for field in ("producer_id", "producer_epoch")}
        if "marker" in batch:
            if self.names.knows_producer(batch["producer_id"]):
                yield {"type": batch["marker"], **producer, "coordinator_epoch": batch["coordinator_epoch"]}
            return
        for key, value in batch["records"]:
            record = records.decode_coordinator_record(topic, key, value)
            owner, *rest = record["key"].values()
            if owner not in self.owners:
                continue
            if record["type"] == "ConsumerGroupRegularExpression":
                entry = {(owner, *rest)}
                self.resolved_regexes = self.resolved_regexes | entry if value else self.resolved_regexes - entry
            entry = {(record["type"], owner)}
            self.unfinished = self.unfinished | entry if announces_another(record) else self.unfinished - entry
            yield {**record, **producer} if batch["attributes"] & records.TRANSACTIONAL else record

    def comparable(self, found):
        """Groups the records of one step by log. Kafka writes a run of records of one type in hash table order."""
        found = self.names.symbolic(found, "record")
        logs = {}
        for log, entries in itertools.groupby(sorted(found, key=lambda r: r["log"]), lambda r: r.pop("log")):
            runs = itertools.groupby(list(entries), run_of)
            logs[log] = [record for _, run in runs for record in sorted(run, key=lambda r: canonical(r.get("key")))]
            hide_leader_after_downgrade(logs[log])
        return logs


def announces_another(record):
    """Whether the broker writes a further record by itself: when it has written markers, or created share state."""
    value = record["value"] or {}
    return value.get("transaction_status") in (PREPARE_COMMIT, PREPARE_ABORT) or bool(value.get("initializing_topics"))


def run_of(record):
    """Each removed member has several tombstones, which stay in their order. So do a share partition's records."""
    if record["type"] in ("ShareSnapshot", "ShareUpdate"):
        return "share state"
    return "removed members" if "member_id" in record.get("key", {}) and record["value"] is None else record["type"]


def hide_leader_after_downgrade(log):
    """Kafka makes an arbitrary member the leader when it converts a consumer group into a classic group."""
    if any(record["type"] == "ConsumerGroupMetadata" and record["value"] is None for record in log):
        for value in (record["value"] for record in log if record["type"] == "GroupMetadata" and record["value"]):
            if len(value["members"]) > 1 and value["leader"] in [member["member_id"] for member in value["members"]]:
                value["leader"] = "<any member>"
