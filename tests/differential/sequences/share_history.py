"""What a transcript says about the partitions of a share group. A partition is a pair of a topic id and an index."""

import collections
import dataclasses

RECORD_LIMIT = 1  # an acquire mode


def results_of(response):
    """Maps partitions to their entries in a ShareFetch or ShareAcknowledge response."""
    topics = response.get("responses", [])
    return {(topic["topic_id"], entry["partition_index"]): entry for topic in topics for entry in topic["partitions"]}


def acquired_ranges(result):
    return [(each["first_offset"], each["last_offset"]) for each in result.get("acquired_records", [])]


def overlap(ranges, others):
    """Whether two lists of inclusive ranges share an offset."""
    return any(
        first <= other_last and other_first <= last for first, last in ranges for other_first, other_last in others
    )


@dataclasses.dataclass
class Acquisition:
    """The records that one ShareFetch got from Kafka, and the state of the log at that time."""

    ranges: list
    limits_records: bool
    log_start: int
    aborted: list


@dataclasses.dataclass
class PartitionHistory:
    log_start: int = 0
    log_starts: set = dataclasses.field(default_factory=set)  # every value that DeleteRecords has set
    aborted: list = dataclasses.field(default_factory=list)  # the inclusive range of each aborted batch
    acquisitions: list = dataclasses.field(default_factory=list)

    def cuts_aborted_batch(self, start_offset):
        return any(first < start_offset <= last for first, last in self.aborted)

    @property
    def deleted_from_cut_batches(self):
        """The number of records that DeleteRecords has removed from aborted batches while it kept the rest of them."""
        return sum(
            max((start - first for start in self.log_starts if first < start <= last), default=0)
            for first, last in self.aborted
        )


def partition_histories(steps):
    """Maps partitions to their history up to the end of `steps`, whose records all come from share_logs.py."""
    histories = collections.defaultdict(PartitionHistory)
    topic_ids = {}
    uncommitted = collections.defaultdict(list)  # transactional id -> (history, range)
    for step in steps:
        for number, response in step["observation"]["responses"].items():
            answered = steps[int(number)]
            api, request = answered["api"], answered["request"]
            if api == "CreateTopics":
                topic_ids |= {topic["name"]: topic["topic_id"] for topic in response["topics"]}
            elif api == "Produce" and request["transactional_id"]:
                (topic,) = request["topic_data"]
                (data,) = topic["partition_data"]
                first = response["responses"][0]["partition_responses"][0]["base_offset"]
                batch = first, first + len(data["records"]["values"]) - 1
                history = histories[topic_ids[topic["name"]], data["index"]]
                uncommitted[request["transactional_id"]].append((history, batch))
            elif api == "EndTxn":
                for history, batch in uncommitted.pop(request["transactional_id"], []):
                    history.aborted += [] if request["committed"] else [batch]
            elif api == "DeleteRecords":
                for topic in response["topics"]:
                    for entry in topic["partitions"]:
                        history = histories[topic_ids[topic["name"]], entry["partition_index"]]
                        history.log_start = max(history.log_start, entry["low_watermark"])
                        history.log_starts.add(history.log_start)
            elif api == "ShareFetch":
                limits_records = answered["version"] >= 2 and request.get("share_acquire_mode") == RECORD_LIMIT
                for partition, result in results_of(response).items():
                    if ranges := acquired_ranges(result):
                        history = histories[partition]
                        acquisition = Acquisition(ranges, limits_records, history.log_start, list(history.aborted))
                        history.acquisitions.append(acquisition)
    return histories
