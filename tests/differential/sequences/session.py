"""Runs the steps of one sequence on one broker, and observes everything that each step causes.

A step is {"api", "version", "client", "request"}, and may have these options:

  until       the effect of a short timeout to wait for: {"group", "members"} or {"share_state_records"}
  connection  the name of a connection that only such steps use; the API DISCONNECT closes it
  may_wait    whether the broker may hold this ShareFetch back

Its observation has three parts:

  responses  by step number: this step's response, unless the broker holds it back, and those that it releases
  records    the new records in the internal topics
  state      the descriptions of the sequence's groups and transactions, and the offsets of its share groups

The observation is taken when the broker is quiet. Requests on a control connection establish that; nothing sleeps.
"""

import itertools
import time

from sequences import brokers, records
from sequences.connection import Connection, poll
from sequences.internal_topics import InternalTopics
from sequences.names import Names

COORDINATOR_LOAD_IN_PROGRESS = 14
TOPIC_RESOURCE = 2
METADATA_APIS = {"CreateTopics", "CreatePartitions", "DeleteTopics", "IncrementalAlterConfigs", "UpdateFeatures"}
BLOCKING_APIS = {"JoinGroup", "SyncGroup"}
DISCONNECT = "Disconnect"
SHARE_PARTITION_APIS = {"ShareFetch", "ShareAcknowledge", "DeleteTopics", DISCONNECT}
MISSING_INTERNAL_TOPICS = 3  # a status of a streams group
DESCRIBE_APIS = {"share": "ShareGroupDescribe", "streams": "StreamsGroupDescribe"}


def is_ending(transaction):
    state = transaction["transaction_state"]
    return state.startswith("Prepare") or (
        state == "Ongoing" and transaction["transaction_timeout_ms"] <= brokers.SHORT_MS
    )


def is_becoming_empty(group, earlier_state):
    """A rebalance that starts without members but with a pending member id is ended by a timer of 0 ms.

    A rebalance that was already running keeps its long timeout.
    """
    return group["group_state"] == "PreparingRebalance" != earlier_state and not group["members"]


def lists_share_partitions(record):
    return record["type"] == "ShareGroupStatePartitionMetadata"


def share_state_count(found):
    return sum(record["log"].startswith(records.SHARE_STATE_TOPIC) for record in found)


def ordering_context(step):
    request = step["request"]
    if step["api"] == "OffsetFetch" and any(group["topics"] is None for group in request.get("groups", [request])):
        return "OffsetFetch of all topics"
    return step["api"]


class Session:
    def __init__(self, port, groups, transactional_ids, features):
        self.port = port
        self.groups = groups
        self.transactional_ids = transactional_ids
        self.features = features
        self.control = Connection(port)
        self.idle = []
        self.named = {}
        self.waiting = {}  # step number -> (step, connection)
        self.numbers = itertools.count()
        self.state = {"groups": {}, "transactions": {}}
        self.control.call("DeleteGroups", 0, groups_names=[""])  # All sequences share the empty group id.
        topics = self.control.call("Metadata", 7, topics=[{"name": records.TRANSACTIONS_TOPIC}])["topics"]
        self.names = Names(brokers.TOPIC_IDS, topics[0]["partitions"][0]["leader_epoch"])
        self.logs = InternalTopics(self.control, self.names, brokers.INTERNAL_TOPICS, groups + transactional_ids)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        waiting = [connection for _, connection in self.waiting.values()]
        for connection in [self.control, *self.idle, *self.named.values(), *waiting]:
            connection.close()

    def run(self, step):
        """Returns the step's observation."""
        number = str(next(self.numbers))
        connection = self.take_connection(step)
        request = self.names.concrete(step["request"])
        responses = {}
        if step["api"] == DISCONNECT:
            self.named.pop(step["connection"]).close()
            self.wait_for_network()
        elif self.may_block(step):
            connection.send(step["api"], step["version"], request, step["client"])
            self.waiting[number] = step, connection
        else:
            responses[number] = self.comparable(step, poll(lambda: self.call(connection, step, request), "a response"))
            self.return_connection(step, connection)

        if step["api"] in METADATA_APIS:
            self.wait_for_metadata()
        if self.waiting:
            self.wait_for_network()
        is_new_classic_group = step["api"] == "JoinGroup" and self.group_state(request["group_id"]) == "Dead"
        if is_new_classic_group or step["api"] == "StreamsGroupHeartbeat":
            self.write_to_shard_of(request["group_id"])
        statuses = responses.get(number, {}).get("status") or []
        if any(status["status_code"] == MISSING_INTERNAL_TOPICS for status in statuses):
            self.wait_for_internal_topics(request["group_id"])
        found = []
        until = step.get("until", {})
        if "members" in until:
            self.wait_for_members(until["group"], until["members"])
        if "share_state_records" in until:
            self.wait_for_share_state(found, until["share_state_records"])
        if "share" in self.features and (step["api"] in SHARE_PARTITION_APIS or self.waiting):
            self.wait_for_share_partitions()
        state = poll(lambda: self.quiet_state(found), f"the broker to be quiet after step {number}")
        if self.waiting:
            self.wait_for_network()
        for held, (held_step, held_connection) in list(self.waiting.items()):
            if held_connection.has_response():
                responses[held] = self.comparable(held_step, held_connection.receive())
                self.return_connection(*self.waiting.pop(held))
        self.state = self.names.symbolic(state, "state")
        return {"responses": responses, "state": self.state, "records": self.logs.comparable(found)}

    def take_connection(self, step):
        if name := step.get("connection"):
            if name not in self.named:
                self.named[name] = Connection(self.port)
            return self.named[name]
        return self.idle.pop() if self.idle else Connection(self.port)

    def return_connection(self, step, connection):
        if "connection" not in step:
            self.idle.append(connection)

    def group_state(self, group):
        return self.state["groups"].get(group, {}).get("group_state", "Dead")

    def may_block(self, step):
        # The first member of a group gets its response from a timer, which no barrier would wait for.
        is_first = step["api"] == "JoinGroup" and self.group_state(step["request"]["group_id"]) in ("Empty", "Dead")
        return (step["api"] in BLOCKING_APIS and not is_first) or step.get("may_wait", False)

    def call(self, connection, step, request):
        """Returns None while Kafka has no block of producer ids."""
        connection.send(step["api"], step["version"], request, step["client"])
        response = connection.receive()
        is_loading = step["api"] == "InitProducerId" and response.get("error_code") == COORDINATOR_LOAD_IN_PROGRESS
        return None if is_loading else response

    def comparable(self, step, response):
        if step["api"] == "ListGroups":
            response["groups"] = [group for group in response["groups"] if group["group_id"] in self.groups]
        if step["api"] == "ListTransactions":
            states = response["transaction_states"]
            response["transaction_states"] = [s for s in states if s["transactional_id"] in self.transactional_ids]
        return self.names.symbolic(response, ordering_context(step))

    def wait_for_shards(self):
        """Returns when the group coordinator has committed all earlier writes. A rejected write waits for them."""
        self.control.call("DeleteGroups", 0, groups_names=brokers.ABSENT_GROUPS)

    def wait_for_network(self):
        """Returns when earlier requests are handled and the responses that are due have arrived.

        A request can overtake another one that the broker reads in the same poll, and so can a response. A second
        round trip cannot.
        """
        self.wait_for_shards()
        self.wait_for_shards()

    def write_to_shard_of(self, group):
        """Kafka shows a new classic group or a newly configured topology only after the shard commits any record."""
        count = brokers.INTERNAL_TOPICS[records.OFFSETS_TOPIC]
        shard = records.partition_for(group, count)
        barrier = next(other for other in brokers.BARRIER_GROUPS if records.partition_for(other, count) == shard)
        topics = [{"name": brokers.BARRIER_TOPIC, "partitions": [{"partition_index": 0}]}]
        self.control.call("OffsetCommit", 2, group_id=barrier, topics=topics)

    def wait_for_members(self, group, count):
        """Returns when a short timeout has expired and left `count` members. Its records may be uncommitted still."""
        poll(lambda: len(self.describe_groups()[group]["members"]) == count, f"{count} members in {group[:60]!r}")

    def wait_for_share_state(self, found, count):
        """Adds new records to `found` until expired locks have caused `count` records."""
        poll(lambda: found.extend(self.logs.read()) or share_state_count(found) >= count, "record locks to expire")

    def wait_for_share_partitions(self):
        """Returns when the partition leader has the results of its earlier requests to the share coordinator.

        In Kafka, DescribeShareGroupOffsets goes through the same thread and connection as those requests. The first
        one here may overtake a request that is still queued. The second cannot.
        """
        groups = [{"group_id": "absent", "topics": [{"topic_name": brokers.BARRIER_TOPIC, "partitions": [0]}]}]
        for _ in range(2):
            self.control.call("DescribeShareGroupOffsets", 0, groups=groups)
            brokers.wait_for_share_coordinator(self.control)

    def wait_for_internal_topics(self, group):
        """Returns when the broker has created the topics that a streams group's heartbeat reported as missing."""
        subtopologies = self.describe_groups()[group]["topology"]["subtopologies"]
        lists = "state_changelog_topics", "repartition_source_topics"
        topics = [{"name": topic["name"]} for sub in subtopologies for name in lists for topic in sub[name]]

        def exist():
            return all(topic["error_code"] == 0 for topic in self.control.call("Metadata", 1, topics=topics)["topics"])

        poll(exist, f"the internal topics of {group[:60]!r}")
        self.wait_for_metadata()

    def wait_for_metadata(self):
        """Returns when all parts of the broker have seen the earlier metadata changes.

        Kafka publishes one batch of changes at a time, and shows it in responses before its other parts have seen it.
        The first change here may be in the same batch as the earlier ones. The second cannot.
        """
        self.publish_a_change()
        self.publish_a_change()

    def publish_a_change(self):
        resource = {"resource_type": TOPIC_RESOURCE, "resource_name": brokers.BARRIER_TOPIC}
        value = str(time.monotonic_ns())
        change = {**resource, "configs": [{"name": "retention.ms", "value": value}]}
        self.control.call("IncrementalAlterConfigs", 0, resources=[change])

        def is_visible():
            query = {**resource, "configuration_keys": ["retention.ms"]}
            return (
                self.control.call("DescribeConfigs", 1, resources=[query])["results"][0]["configs"][0]["value"] == value
            )

        poll(is_visible, "a metadata change to become visible")

    def quiet_state(self, found):
        """Adds new records to `found`. Returns the state, or None if the broker has work left."""
        resolved = self.logs.resolved_regexes
        state = {"groups": self.describe_groups(), "transactions": self.describe_transactions()}
        if "share" in self.features:
            state["share_offsets"] = self.describe_share_offsets()
        new = self.logs.read()
        found += new
        # The descriptions were taken before the records, so they may lack the share partitions that these list.
        if self.logs.unfinished or any(map(lists_share_partitions, new)):
            return None
        if any(is_becoming_empty(group, self.group_state(name)) for name, group in state["groups"].items()):
            return None
        regexes = {
            (group_id, member["subscribed_topic_regex"])
            for group_id, group in state["groups"].items()
            for member in group["members"]
            if member.get("subscribed_topic_regex")
        }
        if not regexes <= resolved or any(map(is_ending, state["transactions"].values())):
            return None
        return state

    def describe_groups(self):
        if not self.groups:
            return {}
        self.wait_for_shards()
        groups = {}
        for api in ["ConsumerGroupDescribe", *(DESCRIBE_APIS[feature] for feature in self.features)]:
            modern = self.control.call(api, 1, group_ids=self.groups)["groups"]
            groups |= {group["group_id"]: group for group in modern if group["error_code"] == 0}
        if others := [group for group in self.groups if group not in groups]:
            groups |= {g["group_id"]: g for g in self.control.call("DescribeGroups", 5, groups=others)["groups"]}
        return groups

    def describe_share_offsets(self):
        """Kafka takes seconds to compute the lag of several groups in one request."""

        def describe(group):
            query = {"group_id": group, "topics": None}
            return self.control.call("DescribeShareGroupOffsets", 1, groups=[query])["groups"][0]

        return {group: describe(group) for group in self.groups if group}

    def describe_transactions(self):
        if not self.transactional_ids:
            return {}
        states = self.control.call("DescribeTransactions", 0, transactional_ids=self.transactional_ids)
        return {state["transactional_id"]: state for state in states["transaction_states"]}
