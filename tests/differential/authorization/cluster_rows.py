"""The rows for settings, the cluster and security."""

import uuid

from authorization.rights import (
    ALLOW,
    ALTER,
    ALTER_CONFIGS,
    CLUSTER,
    CREATE_TOKENS,
    DESCRIBE,
    DESCRIBE_CONFIGS,
    DESCRIBE_TOKENS,
    GROUP,
    LITERAL,
    READ,
    SUPER,
    TOKEN,
    TOPIC,
    USER,
    ZONES,
    Principal,
)
from authorization.table import row
from authorization.topic_rows import INVALID, LOGS, MISSING
from authorization.world import EVERY_ACL, LONG_MS, METADATA_PARTITION

TOPIC_CONFIG, BROKER_CONFIG, LOGGER_CONFIG, METRICS_CONFIG, GROUP_CONFIG = 2, 4, 8, 16, 32
UNKNOWN_CONFIG = 99
UNKNOWN_NODE = 99
CONFIG_KEYS = {
    TOPIC_CONFIG: "max.message.bytes",
    BROKER_CONFIG: "max.connections",
    METRICS_CONFIG: "interval.ms",
    GROUP_CONFIG: "consumer.heartbeat.interval.ms",
}
CONFIGURED = [
    *((TOPIC_CONFIG, name) for zone in ZONES for name in (f"{zone}-sink", f"{zone}-missing")),
    *((GROUP_CONFIG, name) for name in MISSING),
    (BROKER_CONFIG, "1"),
    (METRICS_CONFIG, "subscription"),
]
DELEGATION_TOKEN_NOT_FOUND = 62


@row("SaslHandshake", never_denied=True)
def sasl_handshake(turn):
    turn.call("after the login", mechanism="PLAIN")


@row("SaslAuthenticate", never_denied=True)
def sasl_authenticate(turn):
    turn.call("as another user", auth_bytes=f"\0{SUPER.name}\0{turn.world.password}".encode())


@row("ApiVersions", never_denied=True)
def api_versions(turn):
    request = {"client_software_name": "matrix", "client_software_version": "1"}
    response = turn.world.connection(turn.principal).wire.call("ApiVersions", turn.version, request)
    # Kafka has more APIs, so the list is compared with the one that a super user gets.
    is_complete = response["api_keys"] == turn.world.api_versions(request)["api_keys"]
    turn.record("all", {"error_code": response["error_code"], "is_complete": is_complete})


def new_client_instance(world):
    return {"client_instance_id": uuid.UUID(int=2**64 + next(world.numbers))}


@row("GetTelemetrySubscriptions", never_denied=True)
def get_telemetry_subscriptions(turn):
    turn.call("new client", **new_client_instance(turn.world))


@row("PushTelemetry", never_denied=True)
def push_telemetry(turn):
    instance = new_client_instance(turn.world)
    subscription_id = turn.world.admin("GetTelemetrySubscriptions", 0, **instance)["subscription_id"]
    turn.call("last push", subscription_id=subscription_id, terminating=True, **instance)


def bystander(turn):
    return Principal(turn.world.fresh("bystander"), ((ALLOW, TOPIC, LITERAL, "unused", READ),))


@row("DescribeAcls", (CLUSTER, DESCRIBE))
def describe_acls(turn):
    turn.call("of a super user", **EVERY_ACL, principal_filter="User:super", resource_name_filter="kafka-cluster")
    turn.call("of nobody", **EVERY_ACL, principal_filter="User:missing")


@row("CreateAcls", (CLUSTER, ALTER))
def create_acls(turn):
    turn.change("valid", creations=bystander(turn).acls())
    turn.change("invalid", creations=[{**acl, "resource_name": ""} for acl in bystander(turn).acls()])


@row("DeleteAcls", (CLUSTER, ALTER))
def delete_acls(turn):
    owner = bystander(turn)
    turn.world.admin("CreateAcls", 3, creations=owner.acls())
    turn.change("existing", filters=[{**EVERY_ACL, "principal_filter": f"User:{owner.name}"}])
    turn.change("missing", filters=[{**EVERY_ACL, "principal_filter": "User:missing"}])


@row("DescribeConfigs", (TOPIC, DESCRIBE_CONFIGS), (GROUP, DESCRIBE_CONFIGS), (CLUSTER, DESCRIBE_CONFIGS))
def describe_configs(turn):
    def resources(*pairs):
        keys = [*CONFIG_KEYS.values(), "super.users"]
        return [{"resource_type": kind, "resource_name": name, "configuration_keys": keys} for kind, name in pairs]

    turn.call("valid", resources=resources(*CONFIGURED, (BROKER_CONFIG, "")))
    invalid = [(TOPIC_CONFIG, name) for name in INVALID] + [(BROKER_CONFIG, "2"), (LOGGER_CONFIG, "2")]
    turn.call("invalid", resources=resources(*invalid, (GROUP_CONFIG, "")))
    turn.call("unknown type", resources=resources((UNKNOWN_CONFIG, "any")))


def alter_settings(turn):
    def resource(kind, name, value):
        configs = [{"name": CONFIG_KEYS.get(kind, "root"), "value": value}]
        return {"resource_type": kind, "resource_name": name, "configs": configs}

    for kind, name in CONFIGURED:
        value = 6000 + next(turn.world.numbers) % 6000
        turn.change(f"type {kind}, {name}", resources=[resource(kind, name, str(value))])
    turn.change("invalid values", resources=[resource(TOPIC_CONFIG, name, "many") for name in LOGS])
    turn.change("null values", resources=[resource(TOPIC_CONFIG, name, None) for name in LOGS])
    turn.change("another broker", resources=[resource(BROKER_CONFIG, "2", "100")])
    turn.change("logger of another broker", resources=[resource(LOGGER_CONFIG, "2", "INFO")])
    turn.change("unknown type", resources=[resource(UNKNOWN_CONFIG, "any", "1")])
    # Kafka never responds to AlterConfigs with a repeated resource.
    if turn.api == "IncrementalAlterConfigs":
        turn.change("repeated", resources=[resource(TOPIC_CONFIG, name, "10000") for name in LOGS * 2])


for api in ("AlterConfigs", "IncrementalAlterConfigs"):
    row(api, (TOPIC, ALTER_CONFIGS), (GROUP, ALTER_CONFIGS), (CLUSTER, ALTER_CONFIGS))(alter_settings)


@row("ListConfigResources", (CLUSTER, DESCRIBE_CONFIGS))
def list_config_resources(turn):
    turn.call("all")
    turn.call("unknown type", resource_types=[UNKNOWN_CONFIG])


@row("AlterReplicaLogDirs", (CLUSTER, ALTER))
def alter_replica_log_dirs(turn):
    topics = [{"name": name, "partitions": [0]} for name in LOGS]
    turn.change("present directory", dirs=[{"path": turn.world.broker.dirs[0], "topics": topics}])
    turn.change("missing directory", dirs=[{"path": "/missing", "topics": topics}])


@row("DescribeLogDirs", (CLUSTER, DESCRIBE))
def describe_log_dirs(turn):
    turn.call("named", topics=[{"topic": name, "partitions": [0]} for name in LOGS + MISSING])


@row("CreateDelegationToken", (USER, CREATE_TOKENS))
def create_delegation_token(turn):
    turn.change("own")
    if turn.version >= 3:
        for zone in ZONES:
            turn.change(zone, owner_principal_type="User", owner_principal_name=f"{zone}-other")


def change_token(turn, **period):
    world = turn.world
    # Kafka's controller finds a token by its HMAC only some time after it has created it.
    known = {"retry_on": DELEGATION_TOKEN_NOT_FOUND, **period}
    turn.change("own", hmac=world.token_of(turn.principal.name), **known)
    turn.change("of another user", hmac=world.token_of(f"{ZONES[0]}-owner"), **known)
    turn.change("missing", hmac=b"missing", **period)


@row("RenewDelegationToken", (TOKEN, DESCRIBE), never_denied=True)
def renew_delegation_token(turn):
    change_token(turn, renew_period_ms=LONG_MS)


@row("ExpireDelegationToken", (TOKEN, DESCRIBE), never_denied=True)
def expire_delegation_token(turn):
    change_token(turn, expiry_time_period_ms=LONG_MS)


@row("DescribeDelegationToken", (TOKEN, DESCRIBE), (USER, DESCRIBE_TOKENS), never_denied=True)
def describe_delegation_token(turn):
    owners = [*(f"{zone}-owner" for zone in ZONES), *MISSING]
    turn.call("of others", owners=[{"principal_type": "User", "principal_name": name} for name in owners])


@row("ElectLeaders", (CLUSTER, ALTER))
def elect_leaders(turn):
    turn.change("named", topic_partitions=[{"topic": name, "partitions": [0]} for name in LOGS + MISSING])
    turn.change("all", topic_partitions=None)


@row("AlterPartitionReassignments", (CLUSTER, ALTER))
def alter_partition_reassignments(turn):
    for case, replicas in {"unchanged": [1], "cancellation": None}.items():
        turn.change(case, topics=[{"name": name, "partitions": [{"replicas": replicas}]} for name in LOGS + MISSING])


@row("ListPartitionReassignments", (CLUSTER, DESCRIBE))
def list_partition_reassignments(turn):
    turn.call("named", topics=[{"name": name, "partition_indexes": [0]} for name in LOGS + MISSING])
    turn.call("all", topics=None)


@row("DescribeClientQuotas", (CLUSTER, DESCRIBE_CONFIGS))
def describe_client_quotas(turn):
    turn.call("all")
    turn.call("invalid", components=[{"entity_type": "unheard", "match": "any"}])


@row("AlterClientQuotas", (CLUSTER, ALTER_CONFIGS))
def alter_client_quotas(turn):
    entity = [{"entity_type": "user", "entity_name": bystander(turn).name}]
    for key in ("producer_byte_rate", "unheard"):
        turn.change(key, entries=[{"entity": entity, "ops": [{"key": key, "value": 1e6}]}])


@row("DescribeUserScramCredentials", (CLUSTER, DESCRIBE))
def describe_user_scram_credentials(turn):
    # Kafka never responds to a denied request whose list is null.
    turn.call("named", users=[{"name": "missing"}])
    turn.call("all", users=[])


@row("AlterUserScramCredentials", (CLUSTER, ALTER))
def alter_user_scram_credentials(turn):
    credential = {"mechanism": 1, "iterations": 4096, "salt": b"salt", "salted_password": turn.world.password.encode()}
    turn.change("new", upsertions=[{"name": bystander(turn).name, **credential}])
    turn.change("missing", deletions=[{"name": "missing", "mechanism": 1}])


@row("DescribeQuorum", (CLUSTER, DESCRIBE))
def describe_quorum(turn):
    turn.call("metadata log", topics=METADATA_PARTITION)
    turn.call("missing", topics=[{"topic_name": MISSING[0], "partitions": [{}]}])


@row("UpdateFeatures", (CLUSTER, ALTER))
def update_features(turn):
    for feature in ("group.version", "unheard.version"):
        turn.change(feature, feature_updates=[{"feature": feature, "max_version_level": 1}])


@row("DescribeCluster", (CLUSTER, DESCRIBE), (CLUSTER, ALTER_CONFIGS), never_denied=True)
def describe_cluster(turn):
    turn.call("with operations", include_cluster_authorized_operations=True)
    turn.call("without operations")


@row("UnregisterBroker", (CLUSTER, ALTER))
def unregister_broker(turn):
    turn.change("unknown broker", broker_id=UNKNOWN_NODE)


@row("UnregisterController", (CLUSTER, ALTER))
def unregister_controller(turn):
    turn.change("unknown controller", controller_id=UNKNOWN_NODE)


# Only Kafka can change its quorum, so these requests are for another cluster.
@row("AddRaftVoter", (CLUSTER, ALTER))
def add_raft_voter(turn):
    turn.change("another cluster", cluster_id="another", voter_id=UNKNOWN_NODE)


@row("RemoveRaftVoter", (CLUSTER, ALTER))
def remove_raft_voter(turn):
    turn.change("another cluster", cluster_id="another", voter_id=UNKNOWN_NODE)
