"""Runs the steps of one sequence on one broker, and observes everything that each step causes.

A step is {"api", "version", "client", "request"} and optionally "until". Its observation has three parts:

  responses  by step number: this step's response, unless the broker holds it back, and those that it releases
  records    the new records in the internal topics
  state      the descriptions of the sequence's groups and transactions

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


def is_ending(transaction):
    state = transaction["transaction_state"]
    return state.startswith("Prepare") or (
        state == "Ongoing" and transaction["transaction_timeout_ms"] <= brokers.SHORT_MS
    )


def ordering_context(step):
    request = step["request"]
    if step["api"] == "OffsetFetch" and any(group["topics"] is None for group in request.get("groups", [request])):
        return "OffsetFetch of all topics"
    return step["api"]


class Session:
    def __init__(self, port, groups, transactional_ids):
        self.port = port
        self.groups = groups
        self.transactional_ids = transactional_ids
        self.control = Connection(port)
        self.idle = []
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
        for connection in [self.control, *self.idle, *(connection for _, connection in self.waiting.values())]:
            connection.close()

    def run(self, step):
        """Returns the step's observation."""
        number = str(next(self.numbers))
        connection = self.idle.pop() if self.idle else Connection(self.port)
        request = self.names.concrete(step["request"])
        responses = {}
        if self.may_block(step):
            connection.send(step["api"], step["version"], request, step["client"])
            self.waiting[number] = step, connection
        else:
            responses[number] = self.comparable(step, poll(lambda: self.call(connection, step, request), "a response"))
            self.idle.append(connection)

        if step["api"] in METADATA_APIS:
            self.wait_for_metadata()
        if self.waiting:
            self.wait_for_network()
        if step["api"] == "JoinGroup" and self.group_state(request["group_id"]) == "Dead":
            self.write_to_every_shard()
        if until := step.get("until"):
            self.wait_for_members(until["group"], until["members"])
        found = []
        state = poll(lambda: self.quiet_state(found), f"the broker to be quiet after step {number}")
        if self.waiting:
            self.wait_for_network()
        for held, (held_step, held_connection) in list(self.waiting.items()):
            if held_connection.has_response():
                responses[held] = self.comparable(held_step, held_connection.receive())
                self.idle.append(self.waiting.pop(held)[1])
        self.state = self.names.symbolic(state, "state")
        return {"responses": responses, "state": self.state, "records": self.logs.comparable(found)}

    def group_state(self, group):
        return self.state["groups"].get(group, {}).get("group_state", "Dead")

    def may_block(self, step):
        # The first member of a group gets its response from a timer, which no barrier would wait for.
        is_first = step["api"] == "JoinGroup" and self.group_state(step["request"]["group_id"]) in ("Empty", "Dead")
        return step["api"] in BLOCKING_APIS and not is_first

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

    def write_to_every_shard(self):
        """Kafka does not describe a new classic group until its shard commits a record, for whichever group."""
        topics = [{"name": brokers.BARRIER_TOPIC, "partitions": [{"partition_index": 0}]}]
        for group in brokers.BARRIER_GROUPS:
            self.control.call("OffsetCommit", 2, group_id=group, topics=topics)

    def wait_for_members(self, group, count):
        """Returns when a short timeout has expired and left `count` members. Its records may be uncommitted still."""
        poll(lambda: len(self.describe_groups()[group]["members"]) == count, f"{count} members in {group[:60]!r}")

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
        found += self.logs.read()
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
        modern = self.control.call("ConsumerGroupDescribe", 1, group_ids=self.groups)["groups"]
        groups = {group["group_id"]: group for group in modern if group["error_code"] == 0}
        if others := [group for group in self.groups if group not in groups]:
            groups |= {g["group_id"]: g for g in self.control.call("DescribeGroups", 5, groups=others)["groups"]}
        return groups

    def describe_transactions(self):
        if not self.transactional_ids:
            return {}
        states = self.control.call("DescribeTransactions", 0, transactional_ids=self.transactional_ids)
        return {state["transactional_id"]: state for state in states["transaction_states"]}
