"""The cases in which Cordwood differs from Kafka on purpose. docs/reference/compat.md gives the reasons.

A rule turns Kafka's observation of a step into the one that Cordwood must produce, so the case is still checked.
A rule that returns True ends the comparison, because the two brokers are in different states from then on.
"""

import copy

from sequences import share_deviations, streams_deviations

UNKNOWN_SERVER_ERROR, UNKNOWN_MEMBER_ID, REBALANCE_IN_PROGRESS = -1, 25, 27


def respond_to_abandoned_requests(steps, number, expected, actual):
    """Kafka never responds to a JoinGroup or SyncGroup that is sent again, nor to the SyncGroup of a removed member."""
    step = steps[number]
    for held, response in actual["responses"].items():
        if int(held) == number or any(held in other["observation"]["responses"] for other in steps):
            continue
        earlier = steps[int(held)]
        members = expected["state"]["groups"][earlier["request"]["group_id"]]["members"]
        is_member = any(member["member_id"] == earlier["request"]["member_id"] for member in members)
        is_replaced = earlier["api"] == step["api"] and response.get("error_code") == REBALANCE_IN_PROGRESS
        is_removed = earlier["api"] == "SyncGroup" and not is_member and response.get("error_code") == UNKNOWN_MEMBER_ID
        if is_replaced or is_removed:
            expected["responses"][held] = response


def write_each_tombstone_once(expected, actual):
    """Kafka writes two tombstones for an offset that is both committed and pending. Cordwood may write one."""
    for log, records in expected["records"].items():
        single = [record for i, record in enumerate(records) if record.get("value", True) or record not in records[:i]]
        if actual["records"].get(log) == single:
            expected["records"][log] = single


def write_tombstones_of_forgotten_group(steps, number, expected, actual):
    """A JoinGroup with an unknown member id makes Kafka forget an empty consumer group, without writing tombstones."""
    request = steps[number]["request"]

    def is_rejected_join(index, step):
        error = step["observation"]["responses"].get(str(index), {}).get("error_code")
        is_join = step["api"] == "JoinGroup" and step["request"]["group_id"] == request["group_id"]
        return is_join and error == UNKNOWN_MEMBER_ID

    if steps[number]["api"] != "JoinGroup" or not any(is_rejected_join(*entry) for entry in enumerate(steps[:number])):
        return
    types = ["ConsumerGroupTargetAssignmentMetadata", "ConsumerGroupPartitionMetadata", "ConsumerGroupMetadata"]
    tombstones = [{"type": name, "key": {"group_id": request["group_id"]}, "value": None} for name in types]
    for log, records in expected["records"].items():
        if actual["records"].get(log) == [*tombstones, *records]:
            expected["records"][log] = actual["records"][log]


def delete_groups_in_request_order(step, expected, actual):
    """Kafka can write the tombstones of several groups in another order. Within a group, the order must be equal."""
    if step["api"] != "DeleteGroups":
        return

    def by_group(records):
        return sorted(records, key=lambda record: record["key"].get("group", record["key"].get("group_id")))

    for log, records in expected["records"].items():
        if by_group(actual["records"].get(log, [])) == by_group(records):
            expected["records"][log] = actual["records"].get(log, [])


def upgrade_differently(steps, number, expected, actual):
    """Returns whether this step is an upgrade of a classic group that leaves the two brokers in different states."""
    step, own = steps[number], str(number)
    if step["api"] != "ConsumerGroupHeartbeat" or step["request"].get("member_epoch", 0) != 0 or number == 0:
        return False
    before = steps[number - 1]["observation"]["state"]["groups"].get(step["request"]["group_id"], {})
    if before.get("group_state") not in ("PreparingRebalance", "CompletingRebalance"):
        return False
    error = expected["responses"][own]["error_code"]
    if error == UNKNOWN_SERVER_ERROR and actual["responses"][own].get("error_code") == 0:
        expected.update(actual)  # Kafka has thrown an exception, so there is nothing to compare with.
        return True
    if error != 0 and len(expected["responses"]) > 1 and len(actual["responses"]) == 1:
        expected["responses"] = {own: expected["responses"][own]}  # A rejected upgrade releases no waiting request.
        return True
    return False


def assign_nothing_without_subscription(steps, number, expected, actual):
    """Returns whether Kafka has treated a new member without a subscription like the others.

    It does if that member triggers a pending assignment. The partitions that it gets are then consumed by nobody.
    """
    request = steps[number]["request"]
    if steps[number]["api"] != "ConsumerGroupHeartbeat" or number == 0 or expected == actual:
        return False
    before = steps[number - 1]["observation"]["state"]["groups"].get(request["group_id"], {})
    is_empty = request.get("subscribed_topic_names") == [] and not request.get("subscribed_topic_regex")
    if before.get("group_state") != "Assigning" or request.get("member_epoch") != 0 or not is_empty:
        return False
    members = actual["state"]["groups"][request["group_id"]]["members"]
    targets = [m["target_assignment"]["topic_partitions"] for m in members if m["member_id"] == request["member_id"]]
    if targets != [[]]:
        return False
    expected.update(state=actual["state"], records=actual["records"])
    return True


def for_cordwood(steps, number, actual):
    """Returns the observation to expect, and whether the rest of the sequence can still be compared."""
    expected = copy.deepcopy(steps[number]["observation"])
    respond_to_abandoned_requests(steps, number, expected, actual)
    write_each_tombstone_once(expected, actual)
    write_tombstones_of_forgotten_group(steps, number, expected, actual)
    delete_groups_in_request_order(steps[number], expected, actual)
    share_deviations.word_errors_by_batch(steps, number, expected, actual)
    diverging_rules = (
        upgrade_differently,
        assign_nothing_without_subscription,
        *share_deviations.DIVERGING_RULES,
        *streams_deviations.DIVERGING_RULES,
    )
    return expected, not any(rule(steps, number, expected, actual) for rule in diverging_rules)
