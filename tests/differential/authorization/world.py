"""One running broker with the resources that the rows use, and a connection for each principal."""

import base64
import itertools
import uuid

import harness
import wire
from sequences import records, streams
from sequences.connection import COORDINATOR_NOT_READY, Connection, poll
from sequences.topologies import subtopology

from authorization.rights import ADMIN, ANY, HIDDEN, OPEN, ZONES

LONG_MS = 36_000_000  # a timeout that no run reaches
TIMEOUT_MS = 60_000
SHARE_SESSION_LIMIT_REACHED = 133
UNKNOWN_ID = uuid.UUID(int=404)
LATEST, EARLIEST = -1, -2
METADATA_PARTITION = [{"topic_name": "__cluster_metadata", "partitions": [{}]}]
EVERY_ACL = dict.fromkeys(("resource_type_filter", "pattern_type_filter", "operation", "permission_type"), ANY)


def error_codes(value):
    """Returns the error codes other than NONE anywhere in a response."""
    if isinstance(value, list):
        return set().union(*map(error_codes, value))
    if not isinstance(value, dict):
        return set()
    own = {value.get(field, 0) for field in ("error_code", "partition_error_code", "acknowledge_error_code")} - {0}
    return own.union(*(error_codes(child) for child in value.values() if isinstance(child, list)))


def new_topic(name, partitions=1):
    return {"name": name, "num_partitions": partitions, "replication_factor": 1}


def join_request(group):
    timeouts = {"session_timeout_ms": LONG_MS, "rebalance_timeout_ms": LONG_MS}
    protocols = [{"name": "range", "metadata": records.subscription([f"{OPEN}-log"])}]
    return {"group_id": group, "protocol_type": "consumer", "protocols": protocols, **timeouts}


def consumer_join_request(group, **subscription):
    return {
        "group_id": group,
        "member_id": "m",
        "rebalance_timeout_ms": LONG_MS,
        "topic_partitions": [],
        **subscription,
    }


def streams_join_request(group, only_subtopology):
    return {"group_id": group, "member_id": "m", **streams.join_request({"subtopologies": [only_subtopology]}, "p")}


class World:
    """Each zone has these resources, whose names begin with the zone's:

    ZONE-log       a topic with a record, which no row changes
    ZONE-sink      a topic that rows write to
    ZONE-classic   a stable classic group with offsets in both logs
    ZONE-consumer  a consumer group that reads open-log; open-mixed reads both logs
    ZONE-share     a share group that reads open-log; open-share-mixed reads both logs
    ZONE-streams   a streams group that reads open-log; open-streams-mixed reads both logs
    ZONE-ongoing   a transaction in both sinks
    ZONE-owner     the owner of a delegation token
    ZONE-missing   never exists
    """

    def __init__(self, broker, port, password):
        self.broker, self.port, self.password = broker, port, password
        self.is_kafka = isinstance(broker, harness.Kafka)
        self.connections = {}
        self.numbers = itertools.count(1)
        self.share_sessions = itertools.count()
        self.topic_ids = {}
        self.spare_topics = {}
        self.members = {}
        self.tokens = {}

    def close(self):
        for connection in self.connections.values():
            connection.close()

    def connection(self, principal, number=0):
        connection = self.connections.get((principal.name, number))
        if connection is None or connection.wire.socket is None:
            connection = self.connections[principal.name, number] = Connection(self.port)
            connection.call("SaslHandshake", 1, mechanism="PLAIN")
            login = connection.call("SaslAuthenticate", 2, auth_bytes=f"\0{principal.name}\0{self.password}".encode())
            harness.check_equal(login["error_code"], 0, f"the login of {principal.name}")
        return connection

    def inspect(self, api, version, **request):
        return self.connection(ADMIN).call(api, version, **request)

    def open_share_session(self, **request):
        """The session stays open. Cordwood allows 100 on one connection, so several connections are used."""
        connection = self.connection(ADMIN, 1 + next(self.share_sessions) // 50)
        error = connection.call("ShareFetch", 1, **request)["error_code"]
        harness.check(error != SHARE_SESSION_LIMIT_REACHED, "the matrix opens too many share sessions")

    def admin(self, api, version, **request):
        """Sends a request that must succeed, and repeats it while a coordinator is not ready."""

        def attempt():
            response = self.inspect(api, version, **request)
            return not error_codes(response) & COORDINATOR_NOT_READY and response

        response = poll(attempt, f"the coordinator for {api}")
        harness.check(not error_codes(response), f"{api} {request} failed: {response}")
        return response

    def fresh(self, zone):
        """Returns a name that was never used. Both brokers get the same sequence of names."""
        return f"{zone}-{next(self.numbers)}"

    def topic(self, name, key="name"):
        """Returns the fields that name a topic in any version. A missing topic gets an unknown id."""
        return {key: name, "topic_id": self.topic_ids.get(name, UNKNOWN_ID)}

    def metadata_end(self):
        return self.admin("DescribeQuorum", 0, topics=METADATA_PARTITION)["topics"][0]["partitions"][0][
            "high_watermark"
        ]

    def wait_for_metadata(self):
        """Kafka's controller responds before the broker's metadata cache has the change."""
        if self.is_kafka:
            last = self.metadata_end() - 1
            request = {"client_software_name": "matrix", "client_software_version": "1"}
            poll(lambda: self.api_versions(request)["finalized_features_epoch"] >= last, "the broker's metadata")

    def api_versions(self, request):
        return self.connection(ADMIN).wire.call("ApiVersions", 3, request)

    def offsets(self, names, timestamp):
        topics = [{"name": name, "partitions": [{"timestamp": timestamp}]} for name in names]
        return self.inspect("ListOffsets", 1, replica_id=-1, topics=topics)

    def wait_until_served(self, *names):
        poll(lambda: not error_codes(self.offsets(names, LATEST)), f"the logs of {names}")

    def create_topics(self, *names):
        created = self.admin("CreateTopics", 7, topics=[new_topic(name) for name in names])
        self.topic_ids.update({topic["name"]: topic["topic_id"] for topic in created["topics"]})
        self.wait_until_served(*names)

    def spare_topic(self, zone):
        """Returns a topic that may be deleted. It is the same one until that happens."""
        name = self.spare_topics.get(zone)
        if name is None or error_codes(self.offsets([name], LATEST)):
            name = self.spare_topics[zone] = self.fresh(zone)
            self.create_topics(name)
        return name

    def append(self, topic):
        data = [{"name": topic, "partition_data": [{"records": wire.batch([(b"key", b"value")], leader_epoch=0)}]}]
        self.admin("Produce", 3, acks=-1, timeout_ms=TIMEOUT_MS, topic_data=data)

    def commit_offsets(self, group, **member):
        topics = [{"name": f"{zone}-log", "partitions": [{"committed_offset": 1}]} for zone in ZONES]
        self.admin("OffsetCommit", 2, group_id=group, topics=topics, **member)
        return group

    def join(self, group):
        """Joins a classic group and returns the member id. The group then waits for SyncGroup."""
        return self.admin("JoinGroup", 3, **join_request(group))["member_id"]

    def stable_member(self, group):
        member = self.join(group)
        assignments = [{"member_id": member, "assignment": records.assignment({f"{OPEN}-log": [0]})}]
        self.admin("SyncGroup", 0, group_id=group, generation_id=1, member_id=member, assignments=assignments)
        return member

    def producer(self, transactional_id, *topics):
        """Returns the fields that identify a new producer. Its transaction is open if there are topics."""
        ids = self.admin("InitProducerId", 0, transactional_id=transactional_id, transaction_timeout_ms=LONG_MS)
        producer = {
            "transactional_id": transactional_id,
            **{key: ids[key] for key in ("producer_id", "producer_epoch")},
        }
        if topics:
            partitions = [{"name": name, "partitions": [0]} for name in topics]
            self.admin("AddPartitionsToTxn", 4, transactions=[{**producer, "topics": partitions}])
        return producer

    def wait_for_markers(self, transactional_id):
        def state():
            return self.inspect("DescribeTransactions", 0, transactional_ids=[transactional_id])["transaction_states"][
                0
            ]

        poll(lambda: not state()["transaction_state"].startswith("Prepare"), f"the markers of {transactional_id}")

    def token_of(self, owner):
        """Returns the HMAC of one token for each owner. Kafka needs much CPU time to create a token."""
        if owner not in self.tokens:
            request = {"owner_principal_type": "User", "owner_principal_name": owner}
            self.tokens[owner] = self.admin("CreateDelegationToken", 3, **request)["hmac"]
        return self.tokens[owner]

    def share_key(self, group):
        """The key with which FindCoordinator looks up the share coordinator."""
        return f"{group}:{base64.urlsafe_b64encode(UNKNOWN_ID.bytes).decode().rstrip('=')}:0"

    def wait_for_share_partitions(self, group, topics):
        """A share group creates the state of a topic in the background, after the heartbeat that subscribed to it."""

        def initialized():
            described = self.admin("DescribeShareGroupOffsets", 0, groups=[{"group_id": group, "topics": None}])
            return {topic["topic_name"] for topic in described["groups"][0]["topics"]}

        poll(lambda: initialized() == set(topics), f"the share partitions of {group}")

    def prepare_share_group(self, group, topics):
        member = {"group_id": group, "member_id": "m", "subscribed_topic_names": topics}
        epoch = self.admin("ShareGroupHeartbeat", 1, **member)["member_epoch"]
        self.wait_for_share_partitions(group, topics)
        self.members[group] = self.admin("ShareGroupHeartbeat", 1, member_epoch=epoch, **member)["member_epoch"]

    def prepare_streams_group(self, group, topics):
        request = streams_join_request(group, subtopology("0", topics))
        self.members[group] = self.admin("StreamsGroupHeartbeat", 1, **request)["member_epoch"]

    def acl_count(self):
        return sum(len(resource["acls"]) for resource in self.admin("DescribeAcls", 1, **EVERY_ACL)["resources"])

    def prepare(self, principals):
        acls = [acl for principal in principals for acl in principal.acls()]
        self.admin("CreateAcls", 3, creations=acls)
        self.create_topics(*(f"{zone}-{kind}" for zone in ZONES for kind in ("log", "sink")))
        for key_type in (0, 1):
            self.admin("FindCoordinator", 1, key="any", key_type=key_type)
        self.admin("FindCoordinator", 6, coordinator_keys=[self.share_key("any")], key_type=2)
        for zone in ZONES:
            self.append(f"{zone}-log")
            group = f"{zone}-classic"
            self.members[group] = self.stable_member(group)
            self.commit_offsets(group, generation_id_or_member_epoch=1, member_id=self.members[group])
            self.producer(f"{zone}-ongoing", f"{OPEN}-sink", f"{HIDDEN}-sink")
            self.token_of(f"{zone}-owner")
        for group, zones in {f"{OPEN}-consumer": [OPEN], f"{HIDDEN}-consumer": [OPEN], f"{OPEN}-mixed": ZONES}.items():
            request = consumer_join_request(group, subscribed_topic_names=[f"{zone}-log" for zone in zones])
            self.members[group] = self.admin("ConsumerGroupHeartbeat", 1, **request)["member_epoch"]
        for kind, prepare in {"share": self.prepare_share_group, "streams": self.prepare_streams_group}.items():
            for zone in ZONES:
                prepare(f"{zone}-{kind}", [f"{OPEN}-log"])
            prepare(f"{OPEN}-{kind}-mixed", [f"{zone}-log" for zone in ZONES])
        poll(lambda: self.acl_count() == len(acls), "the ACLs")
        poll(lambda: len(self.admin("DescribeDelegationToken", 3, owners=None)["tokens"]) == len(ZONES), "the tokens")
        self.wait_for_metadata()

    def log_positions(self):
        """Every durable change moves one of these. That includes groups, transactions and metadata."""
        # The controller works in order, so this waits for a block of producer ids that it reserves in the background.
        self.inspect("DeleteTopics", 1, topic_names=[f"{OPEN}-missing"], timeout_ms=TIMEOUT_MS)
        data = [f"{zone}-{kind}" for zone in ZONES for kind in ("log", "sink")]
        ends = self.offsets(
            [*data, records.OFFSETS_TOPIC, records.TRANSACTIONS_TOPIC, records.SHARE_STATE_TOPIC], LATEST
        )
        return self.metadata_end(), ends, self.offsets(data, EARLIEST)

    def final_state(self):
        """Yields (name, API, response) for everything that the rows may have changed."""
        groups = self.admin("ListGroups", 5)
        yield "groups", "ListGroups", groups
        share_groups, other_groups = [], []
        for group in groups["groups"]:
            query = {"group_id": group["group_id"], "topics": None}
            (share_groups if group["group_type"] == "share" else other_groups).append(query)
        yield "committed offsets", "OffsetFetch", self.admin("OffsetFetch", 8, groups=other_groups)
        api = "DescribeShareGroupOffsets"
        yield "share offsets", api, self.inspect(api, 1, groups=share_groups)
        yield "topics", "Metadata", self.admin("Metadata", 7, topics=None)
        yield "transactions", "ListTransactions", self.admin("ListTransactions", 0)
        yield "quotas", "DescribeClientQuotas", self.admin("DescribeClientQuotas", 1)
        yield "credentials", "DescribeUserScramCredentials", self.admin("DescribeUserScramCredentials", 0)
        for name, timestamp in {"log ends": LATEST, "log starts": EARLIEST}.items():
            yield name, "ListOffsets", self.offsets([f"{zone}-sink" for zone in ZONES], timestamp)
