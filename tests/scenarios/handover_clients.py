"""Group members and transactional producers that keep their state while the broker behind them is replaced."""

import itertools
import time

from sequences import records
from sequences.connection import COORDINATOR_NOT_READY, Connection, poll

LONG_MS = 900_000
# Also UNKNOWN_TOPIC_OR_PARTITION, LEADER_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER and CONCURRENT_TRANSACTIONS.
RETRIABLE = COORDINATOR_NOT_READY | {3, 5, 6, 51}
REBALANCE_IN_PROGRESS, UNSTABLE_OFFSET_COMMIT = 27, 88


def error_codes(value):
    """All error codes in a response except NONE."""
    if isinstance(value, list):
        return set().union(*map(error_codes, value))
    if isinstance(value, dict):
        return (
            {code for name, code in value.items() if name.endswith("error_code")} | error_codes([*value.values()])
        ) - {0}
    return set()


class Cluster:
    """The broker of the moment."""

    def __init__(self):
        self.connection = None
        self.port = None

    def connect(self, port):
        self.close()
        self.port = port
        self.connection = Connection(port)

    def close(self):
        if self.connection:
            self.connection.close()

    def attempt(self, api, version, **request):
        """Returns the first response without a retriable error."""

        def call():
            response = self.connection.call(api, version, **request)
            return None if error_codes(response) & RETRIABLE else response

        return poll(call, f"{api} {request} to stop failing with a retriable error")

    def call(self, api, version, **request):
        response = self.attempt(api, version, **request)
        assert not error_codes(response), f"{api} {request}: {response}"
        return response

    def create_topic(self, name, partition_count):
        topic = {"name": name, "num_partitions": partition_count, "replication_factor": 1}
        self.call("CreateTopics", 7, topics=[topic], timeout_ms=60_000)
        for index in range(partition_count):
            self.fetch(name, index)

    def fetch(self, topic, index):
        partition = {"partition": index, "fetch_offset": 0, "partition_max_bytes": 1 << 20}
        response = self.call("Fetch", 12, isolation_level=1, topics=[{"topic": topic, "partitions": [partition]}])
        return response["responses"][0]["partitions"][0]

    def committed_values(self, topic, index):
        """What a read_committed consumer sees."""
        fetched = self.fetch(topic, index)
        aborted = {(t["producer_id"], t["first_offset"]) for t in fetched["aborted_transactions"]}
        aborting, values = set(), []
        for batch in records.decode_batches(fetched["records"]):
            if (batch["producer_id"], batch["offset"]) in aborted:
                aborting.add(batch["producer_id"])
            if "marker" in batch:
                aborting.discard(batch["producer_id"])
            elif batch["producer_id"] not in aborting:
                values += (value.decode() for _, value in batch["records"])
        return values

    def stable_offset(self, group_id, topic):
        """The offset of partition 0, or "unstable" while a transaction has a pending one."""
        topics = [{"name": topic, "partition_indexes": [0]}]
        response = self.attempt("OffsetFetch", 7, group_id=group_id, topics=topics, require_stable=True)
        if error_codes(response) == {UNSTABLE_OFFSET_COMMIT}:
            return "unstable"
        assert not error_codes(response), response
        return response["topics"][0]["partitions"][0]["committed_offset"]


def offsets(topic, offset):
    return [{"name": topic, "partitions": [{"partition_index": 0, "committed_offset": offset}]}]


def sorted_deeply(value):
    if isinstance(value, dict):
        return {name: sorted_deeply(item) for name, item in value.items()}
    return sorted(map(sorted_deeply, value), key=repr) if isinstance(value, list) else value


class ClassicGroup:
    """The first member is dynamic and leads the group. Later members are static."""

    def __init__(self, cluster, group_id, topic, partition_count):
        self.cluster = cluster
        self.group_id = group_id
        self.topic = topic
        self.partition_count = partition_count
        self.member_ids = {}  # by instance id
        self.generation = None
        self.assignments = {}

    def join_request(self, instance_id):
        return {
            "group_id": self.group_id,
            "member_id": self.member_ids.get(instance_id, ""),
            "group_instance_id": instance_id,
            "session_timeout_ms": LONG_MS,
            "rebalance_timeout_ms": LONG_MS,
            "protocol_type": "consumer",
            "protocols": [{"name": "range", "metadata": records.subscription([self.topic])}],
        }

    def identity(self, instance_id):
        identity = {"member_id": self.member_ids[instance_id], "group_instance_id": instance_id}
        return {"group_id": self.group_id, "generation_id": self.generation, **identity}

    def add_member(self):
        """Runs a whole rebalance."""
        newcomer = f"instance-{len(self.member_ids)}" if self.member_ids else None
        self.cluster.attempt("DescribeGroups", 5, groups=[self.group_id])  # The shard is loaded.
        connections = {instance_id: Connection(self.cluster.port) for instance_id in [*self.member_ids, newcomer]}
        connections[newcomer].send("JoinGroup", 9 if newcomer else 3, self.join_request(newcomer))
        for instance_id in self.member_ids:
            poll(lambda i=instance_id: self.heartbeat(i) == REBALANCE_IN_PROGRESS, "the rebalance to start")
            connections[instance_id].send("JoinGroup", 9, self.join_request(instance_id))
        for instance_id, connection in connections.items():
            joined = connection.receive()
            connection.close()
            assert joined["error_code"] == 0, joined
            self.member_ids[instance_id], self.generation = joined["member_id"], joined["generation_id"]
        count = len(self.member_ids)
        self.assignments = {
            member_id: records.assignment({self.topic: list(range(i, self.partition_count, count))})
            for i, member_id in enumerate(self.member_ids.values())
        }
        self.check_members()

    def heartbeat(self, instance_id):
        return self.cluster.attempt("Heartbeat", 4, **self.identity(instance_id))["error_code"]

    def check_members(self):
        """Every member has its assignment in the generation that it knows. The leader syncs first."""
        assignments = [{"member_id": member_id, "assignment": share} for member_id, share in self.assignments.items()]
        for instance_id, member_id in self.member_ids.items():
            synced = self.cluster.call("SyncGroup", 4, assignments=assignments, **self.identity(instance_id))
            assert synced["assignment"] == self.assignments[member_id]
            assert self.heartbeat(instance_id) == 0

    def commit_identity(self):
        return {"member_id": self.member_ids[None], "generation_id_or_member_epoch": self.generation}

    def describe(self):
        return sorted_deeply(self.cluster.call("DescribeGroups", 6, groups=[self.group_id])["groups"][0])


class ConsumerGroup:
    def __init__(self, cluster, group_id, topic, partition_count, **subscription):
        """`subscription` has the fields that each member joins with. The default subscribes to `topic` by name."""
        self.cluster = cluster
        self.group_id = group_id
        self.topic = topic
        self.partition_count = partition_count
        self.subscription = {"subscribed_topic_names": [topic], **subscription}
        self.members = {}  # member id -> (epoch, assignment)

    def heartbeat(self, member_id, **fields):
        """Acknowledges the member's assignment. Returns whether the response changes its epoch or assignment."""
        before = epoch, owned = self.members.get(member_id, (0, []))
        request = {"member_epoch": epoch, "topic_partitions": owned, "subscribed_topic_names": None, **fields}
        response = self.cluster.call(
            "ConsumerGroupHeartbeat", 1, group_id=self.group_id, member_id=member_id, **request
        )
        assigned = sorted_deeply(response["assignment"]["topic_partitions"]) if response["assignment"] else owned
        self.members[member_id] = response["member_epoch"], assigned
        return self.members[member_id] != before

    def start_adding_member(self):
        """Every second member is static."""
        number = len(self.members)
        instance_id = f"instance-{number}" if number % 2 else None
        self.heartbeat(f"member-{number}", instance_id=instance_id, rebalance_timeout_ms=LONG_MS, **self.subscription)

    def reconcile(self):
        def is_stable():
            changes = [self.heartbeat(member_id) for member_id in self.members]
            topics = [topic for _, assigned in self.members.values() for topic in assigned]
            owned = sorted(itertools.chain.from_iterable(topic["partitions"] for topic in topics))
            assert len(owned) == len(set(owned)), f"two members own one partition: {self.members}"
            is_complete = owned == list(range(self.partition_count))
            return is_complete and not any(changes) and self.describe()["group_state"] == "Stable"

        poll(is_stable, f"{self.group_id} to become stable")
        assert all(assigned for _, assigned in self.members.values()), self.members

    def add_member(self):
        self.start_adding_member()
        self.reconcile()

    def check_members(self):
        for member_id in self.members:
            assert not self.heartbeat(member_id), f"{member_id} of {self.group_id} was rebalanced"

    def commit_identity(self):
        return {"member_id": "member-0", "generation_id_or_member_epoch": self.members["member-0"][0]}

    def describe(self):
        return sorted_deeply(self.cluster.call("ConsumerGroupDescribe", 1, group_ids=[self.group_id])["groups"][0])


class Producer:
    """Writes to both partitions of a topic of its own, and commits offsets of that topic for a group.

    `generation` is 1 for the protocol before KIP-890 and 2 for the one after it.
    """

    def __init__(self, cluster, name, generation, group, timeout_ms=LONG_MS):
        self.cluster = cluster
        self.name = name  # of the transactional id and of the topic
        self.generation = generation
        self.group = group
        self.identity = None
        self.sequence = 0
        self.last_produce = None
        self.pending, self.committed = [], []
        cluster.create_topic(name, 2)
        self.init(timeout_ms)

    def init(self, timeout_ms=LONG_MS):
        """Starts a new instance, which aborts an open transaction."""
        self.adopt(
            self.cluster.call("InitProducerId", 4, transactional_id=self.name, transaction_timeout_ms=timeout_ms)
        )
        self.pending = []

    def adopt(self, response):
        self.identity = {field: response[field] for field in ("producer_id", "producer_epoch")}
        self.sequence = 0

    def write(self, value):
        """Adds a record to each partition, and the number of records in a partition as the group's offset."""
        own = {"transactional_id": self.name, **self.identity}
        if self.generation == 1:
            add = {**own, "topics": [{"name": self.name, "partitions": [0, 1]}]}
            self.cluster.call("AddPartitionsToTxn", 3, **{f"v3_and_below_{name}": field for name, field in add.items()})
            self.cluster.call("AddOffsetsToTxn", 3, group_id=self.group.group_id, **own)
        header = {"attributes": records.TRANSACTIONAL, "base_timestamp": int(time.time() * 1000), **self.identity}
        batch = records.encode_batch([value], base_sequence=self.sequence, **header)
        data = [{"name": self.name, "partition_data": [{"index": index, "records": batch} for index in (0, 1)]}]
        request = {"transactional_id": self.name, "acks": -1, "timeout_ms": 60_000, "topic_data": data}
        self.last_produce = request, self.produce(request)
        self.sequence += 1
        self.pending.append(value)
        commit = {"group_id": self.group.group_id, "topics": offsets(self.name, len(self.committed + self.pending))}
        self.cluster.call(
            "TxnOffsetCommit", 3 if self.generation == 1 else 5, **own, **commit, **self.group.commit_identity()
        )

    def produce(self, request):
        response = self.cluster.call("Produce", 9 if self.generation == 1 else 12, **request)
        return {p["index"]: p["base_offset"] for p in response["responses"][0]["partition_responses"]}

    def repeat_last_batch(self):
        request, base_offsets = self.last_produce
        assert self.produce(request) == base_offsets, "a duplicate was appended"

    def try_to_end(self, commit):
        version = 3 if self.generation == 1 else 5
        return self.cluster.attempt("EndTxn", version, transactional_id=self.name, committed=commit, **self.identity)

    def end(self, commit):
        response = self.try_to_end(commit)
        assert response["error_code"] == 0, f"{self.name}: {response}"
        if self.generation == 2:
            self.adopt(response)
        self.committed += self.pending if commit else []
        self.pending = []

    def describe(self):
        return sorted_deeply(self.cluster.call("DescribeTransactions", 0, transactional_ids=[self.name]))[
            "transaction_states"
        ][0]

    def wait_for_state(self, state):
        poll(lambda: self.describe()["transaction_state"] == state, f"{self.name} to reach {state}")

    def check_visible(self):
        """Consumers see exactly the committed records and offsets. No transaction may be ending."""
        for index in (0, 1):
            assert self.cluster.committed_values(self.name, index) == self.committed, self.name
            fetched = self.cluster.fetch(self.name, index)
            assert (fetched["last_stable_offset"] < fetched["high_watermark"]) == bool(self.pending), self.name
        expected = "unstable" if self.pending else len(self.committed) or -1
        assert self.cluster.stable_offset(self.group.group_id, self.name) == expected, self.name
