"""The rules of deviations.py for StreamsGroupHeartbeat."""

from sequences.adoption import adopt_group, adopt_response

UNKNOWN_SERVER_ERROR = -1
TOPIC_STATUSES = {1, 2, 3}  # MISSING_SOURCE_TOPICS, INCORRECTLY_PARTITIONED_TOPICS, MISSING_INTERNAL_TOPICS
TASK_LISTS = "active_tasks", "standby_tasks", "warmup_tasks"


def list_endpoints_without_topics(steps, number, expected, actual):
    """Returns whether Kafka has thrown an exception, as it does if an endpoint has tasks while topics are missing."""
    own = str(number)
    if (
        steps[number]["api"] != "StreamsGroupHeartbeat"
        or expected["responses"][own]["error_code"] != UNKNOWN_SERVER_ERROR
    ):
        return False
    response = actual["responses"][own]
    statuses = {status["status_code"] for status in response.get("status") or []}
    if not (statuses & TOPIC_STATUSES and response.get("partitions_by_user_endpoint")):
        return False
    adopt_response(number, expected, actual)
    adopt_group(steps[number]["request"]["group_id"], expected, actual)
    return True


def task_set(assignment):
    return {
        (name, task["subtopology_id"], index)
        for name in TASK_LISTS
        for task in assignment[name]
        for index in task["partitions"]
    }


def misplaced_targets(steps, group_id):
    """Maps member ids to the tasks that Kafka wrongly takes for their targets after `steps`.

    Kafka caches the targets by member id for one assignment epoch. A heartbeat with another member's instance id moves
    that member's entry to its own member id, even if it is then rejected.
    """
    misplaced, before = {}, {}
    for number, step in enumerate(steps):
        request, observation = step["request"], step["observation"]
        group = observation["state"]["groups"].get(group_id, {})
        is_heartbeat = step["api"] == "StreamsGroupHeartbeat" and request["group_id"] == group_id
        if group.get("assignment_epoch") != before.get("assignment_epoch"):
            misplaced = {}
        elif is_heartbeat and request.get("instance_id") and request["member_epoch"] >= 0:
            holder = next((m for m in before.get("members", []) if m["instance_id"] == request["instance_id"]), None)
            if holder and holder["member_id"] != request["member_id"]:
                if observation["responses"][str(number)]["error_code"] != 0:
                    misplaced |= {
                        holder["member_id"]: set(),
                        request["member_id"]: task_set(holder["target_assignment"]),
                    }
                elif holder["member_id"] in misplaced:
                    misplaced[request["member_id"]] = misplaced.pop(holder["member_id"])
        before = group
    return misplaced


def without_reconciliation(observation, number, group_id, member_id):
    """Leaves out everything that depends on the tasks that this heartbeat gives to its member."""

    def without(value, *fields):
        return {field: item for field, item in value.items() if field not in fields}

    def is_own(record):
        return record["type"] == "StreamsGroupCurrentMemberAssignment" and record["key"]["member_id"] == member_id

    endpoints = "endpoint_information_epoch", "partitions_by_user_endpoint"
    response = without(observation["responses"][str(number)], "member_epoch", *TASK_LISTS, *endpoints)
    group = observation["state"]["groups"][group_id]
    members = {member["member_id"]: member for member in group["members"]}
    members[member_id] = without(members[member_id], "member_epoch", "assignment")
    records = [record for log in observation["records"].values() for record in log if not is_own(record)]
    return response, without(group, "group_state", "members"), members, records


def ignore_rejected_instance_id(steps, number, expected, actual):
    """Returns whether a rejected heartbeat has made Kafka move a member toward other tasks than its target."""
    request = steps[number]["request"]
    if steps[number]["api"] != "StreamsGroupHeartbeat" or expected == actual:
        return False
    group_id, member_id = request["group_id"], request["member_id"]

    def described(observation):
        members = observation["state"]["groups"].get(group_id, {}).get("members", [])
        return next((member for member in members if member["member_id"] == member_id), None)

    kafkas, ours = described(expected), described(actual)
    wrong_target = misplaced_targets(steps[: number + 1], group_id).get(member_id)
    if not kafkas or not ours or wrong_target is None or task_set(kafkas["assignment"]) - wrong_target:
        return False
    if task_set(ours["assignment"]) - task_set(ours["target_assignment"]):
        return False
    own = number, group_id, member_id
    if without_reconciliation(expected, *own) != without_reconciliation(actual, *own):
        return False
    adopt_response(number, expected, actual)
    adopt_group(group_id, expected, actual)
    return True


RULES = list_endpoints_without_topics, ignore_rejected_instance_id
