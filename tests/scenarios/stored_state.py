"""Reads everything that a single node or a `--brokers` cluster has stored in tests/golden/cordwood-COMMIT.

The generator of those directories records what the release reported, and test_older_versions.py compares with that.
"""

import contextlib
import hashlib
import json
import uuid

import harness
import live_files
import tiered
import wire
from broker_process import BrokerProcess
from record_batch import CONTROL, Batch

MAX_INT32 = 2**31 - 1
# The stored data gets older every day. Each check for expiry first runs one interval after the start, so none ever runs
# in a test. The sessions of stored members start again when their group is loaded.
NOTHING_EXPIRES = dict.fromkeys(
    [
        "log.initial.task.delay.ms",
        "log.retention.check.interval.ms",
        "offsets.retention.check.interval.ms",
        "producer.id.expiration.check.interval.ms",
        "transaction.abort.timed.out.transaction.cleanup.interval.ms",
        "transaction.remove.expired.transaction.cleanup.interval.ms",
        "group.max.session.timeout.ms",
        *(
            f"group.{kind}.{name}session.timeout.ms"
            for kind in ("consumer", "share", "streams")
            for name in ("", "max.")
        ),
    ],
    MAX_INT32,
)
SETTINGS = {
    **NOTHING_EXPIRES,
    "cordwood.inspector.listener": "",
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
    "offsets.topic.num.partitions": 2,
    "transaction.state.log.num.partitions": 2,
    "share.coordinator.state.topic.num.partitions": 1,
    "group.initial.rebalance.delay.ms": 0,
    "group.streams.initial.rebalance.delay.ms": 0,
    "group.streams.assignment.interval.ms": 0,
}
LAYOUTS = {"single": [], "cluster": ["--brokers", "3"]}
STORES = {
    "tiered-kafka": tiered.directory_store,
    "tiered-aiven": lambda root: tiered.aiven_store(root, {"compression.enabled": "true"}),
}
PARTITIONS = [("orders", 0), ("orders", 1), ("payments", 0), ("jobs", 0)]
TRANSACTIONAL_IDS = ["committed", "aborted", "open"]
GROUP_KEY, TRANSACTION_KEY = 0, 1
GROUP_RESOURCE = 32
ANY = 1  # In an ACL filter.
# UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, COORDINATOR_LOAD_IN_PROGRESS,
# COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, NOT_ENOUGH_REPLICAS, CONCURRENT_TRANSACTIONS, UNKNOWN_TOPIC_ID
RETRIABLE = {3, 5, 6, 14, 15, 16, 19, 51, 100}


class Brokers:
    """A connection to each broker. A request goes to one after the other, until it reaches the responsible one."""

    def __init__(self, connections):
        self.connections = connections

    def try_call(self, api, version, **request):
        """Returns the first response without a retriable error. The next request starts with the same broker."""
        responses = []

        def attempt():
            responses[:] = [self.connections[0].call(api, version, **request)]
            if not wire.error_codes(responses) & RETRIABLE:
                return responses[0]
            self.connections.append(self.connections.pop(0))
            return None

        return harness.wait_until(attempt, lambda: f"{api} to succeed; the last response was {responses}")

    def call(self, api, version, **request):
        response = self.try_call(api, version, **request)
        assert not wire.error_codes(response), f"{api}: {response}"
        return response

    def produce(self, topic, partition, batch, transactional_id=None, version=12):
        """Returns the base offset."""
        request = wire.produce_request(topic, partition, batch, -1, transactional_id)
        return wire.produce_result(self.call("Produce", version, **request))[1]

    def fetch(self, topic, partition, offset, isolation_level=0):
        request = wire.fetch_request(topic, partition, offset, isolation_level=isolation_level)
        return wire.only(self.call("Fetch", 4, **request), "responses", "partitions")

    def partition(self, topic, index):
        # A new leader responds to ListOffsets only when its high watermark has caught up.
        topics = [{"name": topic, "partitions": [{"partition_index": index, "timestamp": -1}]}]
        end = wire.only(self.call("ListOffsets", 1, replica_id=-1, topics=topics), "topics", "partitions")["offset"]
        offset, batches, aborted = 0, [], set()
        while offset < end:
            committed = self.fetch(topic, index, offset, isolation_level=1)
            aborted |= {each["first_offset"] for each in committed["aborted_transactions"] or []}
            batches.append(Batch(self.fetch(topic, index, offset)["records"]))
            offset = batches[-1].last_offset + 1
        return {
            "high_watermark": end,
            "last_stable_offset": self.fetch(topic, index, 0)["last_stable_offset"],
            "aborted_from": sorted(aborted),
            "records": [
                [record.offset, timestamp, record.key, record.value, headers]
                for batch in batches
                if not batch.attributes & CONTROL
                for record, timestamp, headers in batch.records_in_full()
            ],
        }

    def offsets(self, group):
        response = self.call("OffsetFetch", 2, group_id=group, topics=None)
        return {
            f"{topic['name']}-{each['partition_index']}": [each["committed_offset"], each["metadata"]]
            for topic in response["topics"]
            for each in topic["partitions"]
        }

    def transaction(self, transactional_id):
        response = self.call("DescribeTransactions", 0, transactional_ids=[transactional_id])
        state = wire.only(response, "transaction_states")
        return {**state, "topics": {topic["topic"]: sorted(topic["partitions"]) for topic in state["topics"]}}

    def own_configs(self, resource_type, name):
        """Returns the settings that were set for this topic or group."""
        resources = [{"resource_type": resource_type, "resource_name": name, "configuration_keys": None}]
        configs = wire.only(self.call("DescribeConfigs", 4, resources=resources), "results")["configs"]
        dynamic_topic_config, dynamic_group_config = 1, 8
        own = (dynamic_topic_config, dynamic_group_config)
        return {config["name"]: config["value"] for config in configs if config["config_source"] in own}

    def acls(self):
        filters = ["resource_type_filter", "pattern_type_filter", "operation", "permission_type"]
        resources = self.call("DescribeAcls", 3, **dict.fromkeys(filters, ANY))["resources"]
        return sorted(
            [each["resource_type"], each["resource_name"], each["pattern_type"], *acl.values()]
            for each in resources
            for acl in each["acls"]
        )

    def share_offsets(self, group):
        response = self.call("DescribeShareGroupOffsets", 1, groups=[{"group_id": group, "topics": None}])
        partition = wire.only(response, "groups", "topics", "partitions")
        return {"start_offset": partition["start_offset"], "lag": partition["lag"]}

    def state(self):
        """Returns everything as JSON values."""
        metadata = self.call("Metadata", 12, topics=None)
        state = {
            "cluster_id": metadata["cluster_id"],
            "topics": {
                topic["name"]: {
                    "id": topic["topic_id"],
                    "replicas": sorted([p["partition_index"], p["replica_nodes"]] for p in topic["partitions"]),
                    "configs": self.own_configs(wire.TOPIC, topic["name"]),
                }
                for topic in metadata["topics"]
            },
            "partitions": {f"{topic}-{index}": self.partition(topic, index) for topic, index in PARTITIONS},
            "transactions": {name: self.transaction(name) for name in TRANSACTIONAL_IDS},
            "groups": {
                "classic": wire.only(self.call("DescribeGroups", 5, groups=["classic"]), "groups"),
                "consumer": wire.only(self.call("ConsumerGroupDescribe", 1, group_ids=["consumer"]), "groups"),
                "share": wire.only(self.call("ShareGroupDescribe", 1, group_ids=["share"]), "groups"),
                "streams": wire.only(self.call("StreamsGroupDescribe", 0, group_ids=["streams"]), "groups"),
            },
            "offsets": {group: self.offsets(group) for group in ("classic", "consumer", "streams", "pipeline")},
            "share_group": {**self.share_offsets("share"), "configs": self.own_configs(GROUP_RESOURCE, "share")},
            "acls": self.acls(),
        }
        return as_json(state)

    def share_fetch(self, member_id, topic_id):
        """Opens a share session for partition 0. Returns each acquired range as [first, last, delivery count]."""
        topics = [{"topic_id": topic_id, "partitions": [{"partition_index": 0}]}]
        limits = {"max_wait_ms": 1000, "min_bytes": 1, "max_records": 100, "batch_size": 100}

        def acquire():
            response = self.call("ShareFetch", 2, group_id="share", member_id=member_id, topics=topics, **limits)
            partitions = [partition for topic in response["responses"] for partition in topic["partitions"]]
            return [list(each.values()) for partition in partitions for each in partition["acquired_records"]]

        return harness.wait_until(acquire, "records of the share group")


def _as_text(value):
    return str(value) if isinstance(value, uuid.UUID) else value.decode("latin-1")


def as_json(value):
    return json.loads(json.dumps(value, default=_as_text))


def log_digest(directory):
    """The SHA-256 of a replica's batches, however they are divided into segments."""
    return hashlib.sha256(live_files.joined(directory, "*.log")).hexdigest()


def arguments(layout):
    overrides = [f"--override={key}={value}" for key, value in SETTINGS.items()]
    return [*LAYOUTS[layout], "--data-dir", "data", "--port", "0", "--log-format", "json", *overrides]


@contextlib.contextmanager
def running(folder, layout):
    """Runs the brokers of one of LAYOUTS on folder/data, and stops them cleanly."""
    with BrokerProcess(folder, *arguments(layout)) as process, contextlib.ExitStack() as stack:
        ports = [int(address.rpartition(":")[2]) for address in process.ready["bootstrap_servers"].split(",")]
        yield Brokers([stack.enter_context(wire.Connection(port)) for port in ports])
