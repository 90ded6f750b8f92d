"""Removes what differs between any two brokers from a response, and accepts the intended differences from Kafka."""

import re
import uuid

UNKNOWN_TOPIC_ID = 100
RANDOM_UUID = re.compile(r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")
# A field keeps its value if that stands for "none", so that a denial cannot hide a real value behind the mask.
NO_VALUE = (0, -1, "", b"", None)
MASKED = {
    "port", "session_id", "log_dir", "total_bytes", "usable_bytes", "token_id", "hmac", "transaction_start_time_ms",
    "issue_timestamp", "expiry_timestamp", "max_timestamp", "issue_timestamp_ms", "expiry_timestamp_ms",
    "max_timestamp_ms",
}  # fmt: skip
MASKED_IN_QUORUM = {
    "leader_epoch", "high_watermark", "log_end_offset", "last_fetch_timestamp", "last_caught_up_timestamp",
}  # fmt: skip


def normalized(api, response, topic_names):
    """Sorts every list, because Kafka has many in hash order. `topic_names` maps the known topic ids to names."""
    masked = MASKED | MASKED_IN_QUORUM if api == "DescribeQuorum" else MASKED

    def visit(value):
        if isinstance(value, dict):
            return {k: "masked" if k in masked and v not in NO_VALUE else visit(v) for k, v in value.items()}
        if isinstance(value, list):
            items = [visit(item) for item in value]
            return sorted(items, key=repr) if len(items) > 1 else items
        if isinstance(value, uuid.UUID):
            return value.int if value.int < 1000 else f"id of {topic_names.get(value, 'something new')}"
        return RANDOM_UUID.sub("uuid", value) if isinstance(value, str) else value

    if api == "Fetch" and "responses" in response:
        # Kafka lists a topic a second time for its denied and unknown partitions.
        topics = [{**topic, "partitions": [one]} for topic in response["responses"] for one in topic["partitions"]]
        response = {**response, "responses": topics}
    return visit(response)


def differences(kafka, cordwood, path=""):
    """Yields (path, Kafka's value, Cordwood's value) for each difference."""
    if kafka == cordwood:
        return
    if isinstance(kafka, dict) and isinstance(cordwood, dict) and kafka.keys() == cordwood.keys():
        for key in kafka:
            yield from differences(kafka[key], cordwood[key], f"{path}.{key}")
    elif isinstance(kafka, list) and isinstance(cordwood, list) and len(kafka) == len(cordwood):
        for theirs, ours in zip(kafka, cordwood, strict=True):
            yield from differences(theirs, ours, path)
    else:
        yield path, kafka, cordwood


def is_request_dump(_key, path, kafka, cordwood):
    """Kafka's message for a denied cluster operation is a dump of its internal request object."""
    return (
        path.endswith(".error_message")
        and str(kafka).startswith("Request Request(")
        and cordwood in (None, "Cluster authorization failed.")
    )


def is_unknown_topic_id_in_share_session(key, path, kafka, cordwood):
    """Kafka throws an exception when it authorizes a topic id that has no name. Cordwood reports UNKNOWN_TOPIC_ID."""
    api, _, _, case = key
    if api not in ("ShareFetch", "ShareAcknowledge") or not case.endswith("-missing"):
        return False
    if path == ".responses":
        return kafka == [] and [p["error_code"] for topic in cordwood for p in topic["partitions"]] == [
            UNKNOWN_TOPIC_ID
        ]
    return (path, kafka, cordwood) == (".error_code", -1, 0) or (path, kafka) == (".acquisition_lock_timeout_ms", 0)


# Each takes (API, version, principal, case), the path and both values.
# tests/differential/differences.md gives the reasons.
INTENDED = [is_request_dump, is_unknown_topic_id_in_share_session]
