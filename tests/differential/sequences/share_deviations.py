"""The rules of deviations.py for ShareFetch and ShareAcknowledge."""

from sequences.adoption import adopt_share_state
from sequences.share_history import acquired_ranges, overlap, partition_histories, results_of

UNKNOWN_SERVER_ERROR, INVALID_RECORD_STATE = -1, 121
BATCH_WORDING = {
    "Member is not the owner of offset": "Member is not the owner of batch record",
    "The offset cannot be acknowledged. The offset is not acquired.": (
        "The batch cannot be acknowledged. The batch is not in the acquired state."
    ),
}


def own_results(steps, number, observation, apis=("ShareFetch",)):
    return results_of(observation["responses"].get(str(number), {})) if steps[number]["api"] in apis else {}


def take_deliveries(number, expected, actual, partitions):
    """Returns whether the responses differ only in the records of `partitions`, and then expects Cordwood's."""

    def rest(observation):
        response = observation["responses"][str(number)]
        results = results_of(response)
        for partition in partitions:
            # A session leaves out a partition about which there is nothing to say.
            result = results.get(partition, {})
            results[partition] = result.get("acknowledge_error_code", 0), result.get("acknowledge_error_message")
        return {**response, "responses": results}

    if str(number) not in actual["responses"] or rest(expected) != rest(actual):
        return False
    expected["responses"][str(number)] = actual["responses"][str(number)]
    return True


def word_errors_by_batch(steps, number, expected, actual):
    """Kafka tracks the last acquired batch by offset once a fetch has read an aborted batch beyond it.

    Cordwood reads no further than it acquires, so its errors keep speaking of the batch.
    """

    def was_split(partition):
        topics = steps[number]["request"]["topics"]
        entries = [p for t in topics for p in t["partitions"] if (t["topic_id"], p["partition_index"]) == partition]
        acknowledged = [(b["first_offset"], b["last_offset"]) for p in entries for b in p["acknowledgement_batches"]]
        last_range = -1, -1
        for acquisition in partition_histories(steps[:number])[partition].acquisitions:
            last_range = max(last_range, *acquisition.ranges, key=lambda each: each[1])
            if overlap([last_range], acknowledged) and any(first > last_range[1] for first, _ in acquisition.aborted):
                return True
        return False

    apis = "ShareFetch", "ShareAcknowledge"
    ours = own_results(steps, number, actual, apis)
    for partition, result in own_results(steps, number, expected, apis).items():
        field = "acknowledge_error_message" if steps[number]["api"] == "ShareFetch" else "error_message"
        wording = BATCH_WORDING.get(result[field])
        if wording and ours.get(partition, {}).get(field) == wording and was_split(partition):
            result[field] = wording


def start_inside_aborted_batch(steps, number, expected, actual):
    """Returns whether Kafka has thrown an exception because a share partition starts inside an aborted batch.

    It fails all partitions that the fetch has read, and keeps the records that it has acquired there locked.
    """
    ours = own_results(steps, number, actual)
    failed = [p for p, r in own_results(steps, number, expected).items() if r["error_code"] == UNKNOWN_SERVER_ERROR]
    if not failed:
        return False
    histories = partition_histories(steps[:number])
    topics = steps[number - 1]["observation"]["state"]["share_offsets"].get(steps[number]["request"]["group_id"], {})
    stored = results_of({"responses": topics.get("topics", [])})

    def starts_inside(partition):
        history = histories[partition]
        return history.cuts_aborted_batch(max(history.log_start, stored.get(partition, {}).get("start_offset", 0)))

    def is_correct(partition):
        result = ours.get(partition, {})
        return result.get("error_code", 0) == 0 and not overlap(acquired_ranges(result), histories[partition].aborted)

    if not any(map(starts_inside, failed)) or not all(map(is_correct, failed)):
        return False
    return take_deliveries(number, expected, actual, failed)


def continue_after_deleted_records(steps, number, expected, actual):
    """Returns whether Kafka has stopped delivering a partition because it keeps reading below the log start offset.

    That follows a record_limit fetch that ends before the log start offset, in the batch that contains it.
    """
    kafkas = own_results(steps, number, expected)
    ours = {
        p: ranges for p, result in own_results(steps, number, actual).items() if (ranges := acquired_ranges(result))
    }

    def is_stuck(partition):
        result = kafkas.get(partition, {})
        if acquired_ranges(result) or result.get("error_code", 0) != 0:
            return False
        return any(
            last.limits_records and last.ranges[-1][1] + 1 < last.log_start <= ours[partition][0][0]
            for last in partition_histories(steps[:number])[partition].acquisitions[-1:]
        )

    stuck = list(filter(is_stuck, ours))
    return bool(stuck) and take_deliveries(number, expected, actual, stuck)


def reject_range_around_start_offset(steps, number, expected, actual):
    """Returns whether the brokers have diverged over an acknowledgement that makes Kafka throw an exception.

    Its range contains the start offset, and no record is in flight there. Cordwood rejects only that partition.
    """
    step, own = steps[number], str(number)
    if step["api"] not in ("ShareFetch", "ShareAcknowledge") or own not in expected["responses"]:
        return False
    response = actual["responses"].get(own, {})
    partitions = [partition for topic in response.get("responses", []) for partition in topic["partitions"]]
    errors = [partition.get("acknowledge_error_code", partition["error_code"]) for partition in partitions]
    if expected["responses"][own]["error_code"] != UNKNOWN_SERVER_ERROR or INVALID_RECORD_STATE not in errors:
        return False
    expected["responses"][own] = response
    batches = [b for t in step["request"]["topics"] for p in t["partitions"] for b in p["acknowledgement_batches"]]
    has_fetched = step["request"].get("max_records", 0) > 0
    if len(batches) == 1 and not has_fetched and step["request"]["share_session_epoch"] > 0:
        return False
    # Kafka has abandoned the rest of the request at an arbitrary point.
    adopt_share_state(step["request"]["group_id"], expected, actual)
    return True


def count_only_records_after_start_offset(steps, number, expected, actual):
    """Returns whether Kafka has counted deleted records as complete, so that its lag is too small.

    It does if DeleteRecords has moved the start offset into an aborted batch. The excess cannot be larger than the
    deleted parts of such batches in the same partition, and the lag must be too small by the same amount.
    """
    kafkas, ours = (observation["records"].get("__share_group_state-0", []) for observation in (expected, actual))
    excesses = {}
    for theirs, own in zip(kafkas, ours, strict=False):
        if not (theirs["value"] and own["value"]):
            continue
        group_id, *partition = (theirs["key"][field] for field in ("group_id", "topic_id", "partition"))
        excess = theirs["value"]["delivery_complete_count"] - own["value"]["delivery_complete_count"]
        if 0 < excess <= partition_histories(steps[:number])[tuple(partition)].deleted_from_cut_batches:
            theirs["value"]["delivery_complete_count"] -= excess
            excesses[group_id, tuple(partition)] = excess
    for (group_id, partition), excess in excesses.items():
        offsets = results_of({"responses": expected["state"]["share_offsets"][group_id]["topics"]})
        offsets[partition]["lag"] += excess
    return bool(excesses)


RULES = (
    word_errors_by_batch,
    start_inside_aborted_batch,
    continue_after_deleted_records,
    reject_range_around_start_offset,
    count_only_records_after_start_offset,
)
