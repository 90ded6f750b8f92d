"""The cases in which Cordwood differs from Kafka on purpose. tests/differential/differences.md gives the reasons.

A rule turns Kafka's observation of a step into the one that Cordwood must produce, so the case is still checked.
A rule that returns True ends the comparison, because the two brokers are in different states from then on.
Every rule has a script in known_differences.py, and tally.py reports and limits how often it applies.
"""

import copy
import dataclasses

from sequences import share_deviations, streams_deviations
from sequences.adoption import adopt_group, adopt_response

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


def write_each_tombstone_once(_steps, _number, expected, actual):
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


def delete_groups_in_request_order(steps, number, expected, actual):
    """Kafka can write the tombstones of several groups in another order. Within a group, the order must be equal."""
    if steps[number]["api"] != "DeleteGroups":
        return

    def by_group(records):
        return sorted(records, key=lambda record: record["key"].get("group", record["key"].get("group_id")))

    for log, records in expected["records"].items():
        if by_group(actual["records"].get(log, [])) == by_group(records):
            expected["records"][log] = actual["records"].get(log, [])


def rebalancing_group_before_upgrade(steps, number):
    """Returns the description of the classic group that this step tries to upgrade during a rebalance, or None."""
    step = steps[number]
    if step["api"] != "ConsumerGroupHeartbeat" or step["request"].get("member_epoch", 0) != 0 or number == 0:
        return None
    before = steps[number - 1]["observation"]["state"]["groups"].get(step["request"]["group_id"], {})
    return before if before.get("group_state") in ("PreparingRebalance", "CompletingRebalance") else None


def upgrade_without_common_protocol(steps, number, expected, actual):
    """Returns whether Kafka has thrown an exception while upgrading a group that has yet to choose its protocol."""
    request, own = steps[number]["request"], str(number)
    before = rebalancing_group_before_upgrade(steps, number)
    if not before or expected["responses"][own]["error_code"] != UNKNOWN_SERVER_ERROR:
        return False
    after = actual["state"]["groups"][request["group_id"]]
    if actual["responses"][own].get("error_code") != 0 or "group_epoch" not in after:
        return False
    instance_id = request.get("instance_id")
    kept = {m["member_id"] for m in before["members"] if instance_id is None or m["group_instance_id"] != instance_id}
    if {member["member_id"] for member in after["members"]} != kept | {actual["responses"][own]["member_id"]}:
        return False
    adopt_response(number, expected, actual)
    adopt_group(request["group_id"], expected, actual)
    return True


def keep_waiting_after_rejected_upgrade(steps, number, expected, actual):
    """Returns whether Kafka has released the waiting requests of a classic group that it then did not upgrade."""
    if not rebalancing_group_before_upgrade(steps, number):
        return False
    own = str(number)
    released = {response["error_code"] for held, response in expected["responses"].items() if held != own}
    if expected["responses"][own]["error_code"] == 0 or released != {REBALANCE_IN_PROGRESS}:
        return False
    if list(actual["responses"]) != [own]:
        return False
    expected["responses"] = {own: expected["responses"][own]}
    return True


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
    adopt_group(request["group_id"], expected, actual)
    return True


RULES = (
    respond_to_abandoned_requests,
    write_each_tombstone_once,
    write_tombstones_of_forgotten_group,
    delete_groups_in_request_order,
    upgrade_without_common_protocol,
    keep_waiting_after_rejected_upgrade,
    assign_nothing_without_subscription,
    *share_deviations.RULES,
    *streams_deviations.RULES,
)


@dataclasses.dataclass
class Expectation:
    observation: dict
    rules: list = dataclasses.field(default_factory=list)  # the names of the rules that applied
    ends_comparison: bool = False


def for_cordwood(steps, number, actual):
    """Returns the Expectation for step `number`, at which Cordwood's observation is `actual`."""
    expected = Expectation(steps[number]["observation"])
    for rule in RULES:
        if expected.ends_comparison or expected.observation == actual:
            break
        changed = copy.deepcopy(expected.observation)
        ends_comparison = bool(rule(steps, number, changed, actual))
        if ends_comparison or changed != expected.observation:
            expected = Expectation(changed, [*expected.rules, rule.__name__], ends_comparison)
    return expected
