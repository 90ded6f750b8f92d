"""Copies one part of Cordwood's observation into the expected one, where Kafka's result is no use as an oracle.

Everything outside that part is still compared.
"""

from sequences.records import OFFSETS_TOPIC, SHARE_STATE_TOPIC


def group_of(record):
    key = record.get("key", {})
    return key.get("group", key.get("group_id"))


def adopt_response(number, expected, actual):
    expected["responses"][str(number)] = actual["responses"][str(number)]


def adopt_records(topic, group_id, expected, actual):
    """Adopts one group's records in an internal topic."""

    def others(observation, log):
        return [record for record in observation["records"].get(log, []) if group_of(record) != group_id]

    for log in {*expected["records"], *actual["records"]}:
        if log.startswith(topic) and others(expected, log) == others(actual, log):
            expected["records"].pop(log, None)
            if log in actual["records"]:
                expected["records"][log] = actual["records"][log]


def adopt_group(group_id, expected, actual):
    """Adopts a group's description, and its records in __consumer_offsets."""
    expected["state"]["groups"][group_id] = actual["state"]["groups"][group_id]
    adopt_records(OFFSETS_TOPIC, group_id, expected, actual)


def adopt_share_state(group_id, expected, actual):
    """Adopts a share group's start offsets and lag, and its records in __share_group_state."""
    expected["state"]["share_offsets"][group_id] = actual["state"]["share_offsets"][group_id]
    adopt_records(SHARE_STATE_TOPIC, group_id, expected, actual)
