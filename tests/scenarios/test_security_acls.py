"""ACLs on a running broker: when they take effect, the ACL APIs, and kafka-acls."""

import contextlib
import json
import secrets
from pathlib import Path

import harness
import live_files
import pytest
import wire
from broker_process import BrokerProcess
from wire import error_codes

ANY = 1
TOPIC, GROUP, CLUSTER, TRANSACTIONAL_ID, DELEGATION_TOKEN, USER = range(2, 8)
MATCH, LITERAL, PREFIXED = 2, 3, 4
ALL, READ, WRITE, ALTER, DESCRIBE = 2, 3, 4, 7, 8
DENY, ALLOW = 2, 3
TOPIC_AUTHORIZATION_FAILED, CLUSTER_AUTHORIZATION_FAILED, UNSUPPORTED_VERSION, SECURITY_DISABLED = 29, 31, 35, 54

# A client is User:ANONYMOUS on the plaintext listener, and User:alice on the other.
AUTHORIZER = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS",
}
PASSWORD = secrets.token_hex(8)


def acl(name, operation=READ, permission=ALLOW, **fields):
    return {
        "resource_type": TOPIC,
        "resource_name": name,
        "resource_pattern_type": LITERAL,
        "principal": "User:alice",
        "host": "*",
        "operation": operation,
        "permission_type": permission,
        **fields,
    }


def acl_filter(name=None, **fields):
    return {
        "resource_type_filter": ANY,
        "resource_name_filter": name,
        "pattern_type_filter": ANY,
        "operation": ANY,
        "permission_type": ANY,
        **fields,
    }


class Connection(wire.Connection):
    def __init__(self, port, source="127.0.0.1"):
        super().__init__(port, source=source)

    def create(self, *acls):
        return error_codes(self.call("CreateAcls", 3, {"creations": list(acls)}))

    def delete(self, *filters):
        return error_codes(self.call("DeleteAcls", 3, {"filters": list(filters)}))

    def acls(self):
        return self.call("DescribeAcls", 3, acl_filter())["resources"]

    def produce(self, topic):
        data = [{"name": topic, "partition_data": [{"records": wire.batch([(b"k", b"v")])}]}]
        return error_codes(self.call("Produce", 9, {"acks": 1, "timeout_ms": 60_000, "topic_data": data}))


class SecuredBroker:
    """A broker with the topics orders and other, and a connection of the super user."""

    def __init__(self, start_broker, stack, settings):
        self.start_broker, self.stack, self.settings = start_broker, stack, settings
        self.start()
        topics = [{"name": name, "num_partitions": 1, "replication_factor": 1} for name in ("orders", "other")]
        assert not error_codes(self.admin.call("CreateTopics", 7, {"topics": topics, "timeout_ms": 60_000}))

    def start(self):
        self.sasl_port = harness.free_port()
        login = f'org.apache.kafka.common.security.plain.PlainLoginModule required user_alice="{PASSWORD}";'
        settings = {
            "listeners": f"PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:{self.sasl_port}",
            "sasl.enabled.mechanisms": "PLAIN",
            "listener.name.sasl_plaintext.plain.sasl.jaas.config": login,
        }
        self.process = self.start_broker(settings={**AUTHORIZER, **settings, **self.settings})
        self.admin = self.stack.enter_context(contextlib.closing(Connection(self.process.port)))

    def alice(self, source="127.0.0.1"):
        connection = self.stack.enter_context(contextlib.closing(Connection(self.sasl_port, source)))
        assert not error_codes(connection.call("SaslHandshake", 1, {"mechanism": "PLAIN"}))
        assert not error_codes(connection.call("SaslAuthenticate", 2, {"auth_bytes": f"\0alice\0{PASSWORD}".encode()}))
        return connection


@pytest.fixture
def secured(start_broker):
    """secured(settings=None): a running SecuredBroker."""
    with contextlib.ExitStack() as stack:
        yield lambda settings=None: SecuredBroker(start_broker, stack, settings or {})


def test_acls_act_on_an_open_connection_once_they_are_acknowledged(secured):
    broker = secured()
    alice = broker.alice()
    assert alice.produce("orders") == {TOPIC_AUTHORIZATION_FAILED}
    assert not broker.admin.create(acl("o", WRITE, resource_pattern_type=PREFIXED))
    assert not alice.produce("orders")
    assert not broker.admin.create(acl("orders", ALL, DENY, principal="User:*"))
    assert alice.produce("orders") == {TOPIC_AUTHORIZATION_FAILED}
    assert not alice.produce("other")
    assert not broker.admin.produce("orders")
    assert not broker.admin.delete(acl_filter("orders"))
    assert not alice.produce("orders")
    denial = "User:alice is Denied operation = WRITE from host = 127.0.0.1 on resource = Topic:LITERAL:orders"
    assert denial in broker.process.output()


def test_acls_act_inside_a_fetch_session(secured):
    broker = secured()
    alice = broker.alice()
    assert not broker.admin.create(acl("orders"), acl("other"))

    def fetch(session_id, epoch, topics=()):
        wanted = [{"topic": name, "partitions": [{"partition_max_bytes": 10_000}]} for name in topics]
        values = {"max_bytes": 100_000, "session_id": session_id, "session_epoch": epoch, "topics": wanted}
        response = alice.call("Fetch", 12, values)
        assert response["error_code"] == 0
        partitions = {topic["topic"]: topic["partitions"][0] for topic in response["responses"]}
        return response["session_id"], {name: (p["error_code"], bool(p["records"])) for name, p in partitions.items()}

    session, partitions = fetch(0, 0, ["orders", "other"])
    assert session != 0
    assert partitions == {"orders": (0, False), "other": (0, False)}
    assert not broker.admin.delete(acl_filter("orders"))
    assert not broker.admin.produce("orders")
    assert not broker.admin.produce("other")
    assert fetch(session, 1) == (session, {"orders": (TOPIC_AUTHORIZATION_FAILED, False), "other": (0, True)})
    assert not broker.admin.create(acl("orders"))
    assert fetch(session, 2)[1]["orders"] == (0, True)


def test_a_hidden_topic_looks_like_a_missing_one(secured):
    broker = secured()
    alice = broker.alice()
    assert not broker.admin.create(acl("orders", DESCRIBE))
    topic_id = broker.admin.call("Metadata", 12, {"topics": [{"name": "other"}]})["topics"][0]["topic_id"]
    for name in ("other", "missing"):
        fetch = {"topics": [{"topic": name, "partitions": [{"partition": 0}, {"partition": 7}]}]}
        assert error_codes(alice.call("Fetch", 12, fetch)) == {TOPIC_AUTHORIZATION_FAILED}
        deletion = {"topics": [{"name": name}], "timeout_ms": 60_000}
        assert error_codes(alice.call("DeleteTopics", 6, deletion)) == {TOPIC_AUTHORIZATION_FAILED}
    by_id = alice.call("Metadata", 12, {"topics": [{"name": None, "topic_id": topic_id}]})["topics"][0]
    assert (by_id["error_code"], by_id["name"]) == (TOPIC_AUTHORIZATION_FAILED, None)
    page = alice.call("DescribeTopicPartitions", 0, {"response_partition_limit": 1})
    assert ([topic["name"] for topic in page["topics"]], page["next_cursor"]) == (["orders"], None)


def test_only_real_denials_are_logged(secured):
    broker = secured()
    alice = broker.alice()
    assert not broker.admin.create(acl("new", ALL))
    creation = {"topics": [{"name": "new", "num_partitions": 1, "replication_factor": 1}]}
    requests = [
        ("CreateTopics", 7, creation),
        ("Metadata", 12, {"topics": None, "include_topic_authorized_operations": True}),
        ("DescribeTopicPartitions", 0, {}),
        ("ListGroups", 5, {}),
        ("InitProducerId", 5, {}),
        ("OffsetForLeaderEpoch", 4, {"topics": [{"topic": "new", "partitions": [{}]}]}),
        ("DeleteTopics", 5, {"topic_names": ["new"], "timeout_ms": 60_000}),
    ]
    for request in requests:
        assert not error_codes(alice.call(*request)), request
    assert alice.produce("orders") == {TOPIC_AUTHORIZATION_FAILED}
    assert broker.process.output().count("is Denied") == 1


def test_a_waiting_fetch_gets_no_records_after_its_acl_is_deleted(secured):
    broker = secured()
    alice = broker.alice()
    assert not broker.admin.create(acl("orders"))
    topics = [{"topic": "orders", "partitions": [{"partition_max_bytes": 10_000}]}]
    alice.send("Fetch", 12, {"max_wait_ms": 600_000, "min_bytes": 1, "topics": topics})
    assert not broker.admin.delete(acl_filter("orders"))
    assert not broker.admin.produce("orders")
    partition = alice.receive()["responses"][0]["partitions"][0]
    assert (partition["error_code"], partition["records"]) == (TOPIC_AUTHORIZATION_FAILED, b"")


@pytest.mark.parametrize("source", ["log", "snapshot"])
def test_acls_hold_from_the_first_request_after_a_kill(secured, wait_until, source):
    settings = {"allow.everyone.if.no.acl.found": "true"}
    if source == "snapshot":
        settings["metadata.log.max.record.bytes.between.snapshots"] = "1"
    broker = secured(settings)
    assert not broker.admin.create(acl("other", ALL, DENY), acl("other", WRITE))
    assert not broker.admin.delete(acl_filter("other", permission_type=DENY))
    assert not broker.admin.create(acl("orders", ALL, DENY, host="127.0.0.1"))
    if source == "snapshot":
        directory = Path(broker.process.dirs[0], "__cluster_metadata-0")

        def has_acl_in_snapshot():
            return b"User:alice\x0a127.0.0.1" in live_files.joined(directory, "*.checkpoint")

        wait_until(has_acl_in_snapshot, "a snapshot with the last ACL")
    before = broker.admin.acls()
    broker.process.kill()
    broker.start()
    alice = broker.alice()
    assert alice.produce("orders") == {TOPIC_AUTHORIZATION_FAILED}
    assert not alice.produce("other")
    assert broker.admin.acls() == before
    assert len(before) == 2


def test_hosts_and_networks(secured, cordwood):
    broker = secured()
    network = acl("orders", WRITE, host="127.0.0.0/30")
    assert broker.admin.create(network) == {UNSUPPORTED_VERSION}
    cordwood("features", "--bootstrap-server", broker.process.address(), "upgrade", "--release-version", "4.4")
    assert not broker.admin.create(network, acl("orders", WRITE, DENY, host="127.0.0.2"))
    allowed = [last for last in range(1, 5) if not broker.alice(f"127.0.0.{last}").produce("orders")]
    assert allowed == [1, 3]


def test_managing_acls_needs_permissions_on_the_cluster(secured):
    broker = secured()
    alice = broker.alice()

    def outcomes():
        described = error_codes(alice.call("DescribeAcls", 3, acl_filter()))
        return [described, alice.create(acl("orders")), alice.delete(acl_filter("orders"))]

    denied = {CLUSTER_AUTHORIZATION_FAILED}
    assert outcomes() == [denied, denied, denied]
    assert not broker.admin.create(acl("kafka-cluster", DESCRIBE, resource_type=CLUSTER))
    assert outcomes() == [set(), denied, denied]
    assert len(broker.admin.acls()) == 1
    assert not broker.admin.create(acl("kafka-cluster", ALTER, resource_type=CLUSTER))
    assert outcomes() == [set(), set(), set()]


def test_the_apis_are_disabled_without_an_authorizer(broker):
    with contextlib.closing(Connection(broker.port)) as connection:
        assert error_codes(connection.call("DescribeAcls", 3, acl_filter())) == {SECURITY_DISABLED}
        assert connection.create(acl("t")) == connection.delete(acl_filter()) == {SECURITY_DISABLED}


def test_kafka_acls_removes_only_what_is_confirmed(start_broker, cordwood):
    broker = start_broker(settings=AUTHORIZER)

    def acls(*arguments, **options):
        return cordwood("acls", "--bootstrap-server", broker.address(), *arguments, **options)

    def topics():
        return [json.loads(line)["resourceName"] for line in acls("--list", "--json").stdout.splitlines()]

    acls("--add", "--allow-principal", "User:alice", "--topic", "a", "--topic", "b", "--topic", "c")
    unanswered = acls("--remove", "--topic", "a", input="", check=False)
    assert unanswered.returncode == 1
    assert "Use --force" in unanswered.stdout
    asked = acls("--remove", "--topic", "a", "--topic", "b", "--allow-principal", "User:alice", input="n\nY\r\n")
    assert asked.stdout.startswith(
        "Are you sure you want to remove ACLs: \n"
        " \t(principal=User:alice, host=*, operation=ALL, permissionType=ALLOW)\n"
        " from resource filter `ResourcePattern(resourceType=TOPIC, name=a, patternType=LITERAL)`? (y/n)\n"
    )
    assert topics() == ["a", "c"]
    assert acls("--remove", "--topic", "c", "--force").stdout == ""
    assert topics() == ["a"]


HOSTS = """
    127.0.0.1 localhost ::1 10.0.0.0/8 10.1.2.3/0 010.0.0.0/08 10.0.0.0/33 10.0.0.256/8 10.0.0/8 10.0.0.0/ /
    10.0.0.0/100 10.0.0.0/+8 10.0.0.0/8/8 */8 ::/0 ::1/128 2001:DB8::/32 [2001:db8::]/32 2001:db8::/+32 2001:db8::/0032
    ::/129 ::/-1 ::/-0 ::/ ::/x ::/99999999999 ::g/64 1::2::3/64 :/64 1:2:3:4:5:6:7/64 1:2:3:4:5:6:7::/64 00001::/16
    10000::/16 ::1.2.3.4/96 ::01.2.3.4/96 ::ffff:10.0.0.0/104 fe80::%1/64 fe80::%/64 10.0.0.0/8:9092
"""


def requests_to_compare():
    """Yields (API, version, request). The requests build on each other."""
    stored = [
        acl(name, operation, permission, resource_pattern_type=pattern, principal=principal, host=host)
        for name in ("a", "ab", "*")
        for pattern in (LITERAL, PREFIXED)
        for operation, permission, principal, host in ((READ, ALLOW, "User:alice", "*"), (ALL, DENY, "User:*", "::1"))
    ]
    stored += [acl("kafka-cluster", resource_type=kind) for kind in range(GROUP, USER + 1)]
    filters = [
        acl_filter(name, pattern_type_filter=kind) for name in (None, "", "ab", "abc", "*") for kind in range(1, 6)
    ]
    for field in ("resource_type_filter", "pattern_type_filter", "operation", "permission_type"):
        filters += [acl_filter(**{field: value}) for value in (0, 2, 3, 7, 99, -1)]
    filters += [acl_filter(principal_filter=name) for name in ("User:*", "User:alice", "")]
    filters += [acl_filter(host_filter=name) for name in ("*", "::1", "0:0:0:0:0:0:0:1")]
    for version in (1, 2, 3):
        yield "CreateAcls", version, {"creations": stored + stored[:2]}
        yield "CreateAcls", version, {"creations": []}
        yield "DeleteAcls", version, {"filters": []}
        yield from (("DescribeAcls", version, one) for one in filters)
        yield "DeleteAcls", version, {"filters": [acl_filter("a"), acl_filter(operation=99), acl_filter()]}
    for one in filters:
        yield "CreateAcls", 3, {"creations": stored}
        yield "DeleteAcls", 3, {"filters": [one]}
    for field in ("resource_type", "resource_pattern_type", "operation", "permission_type"):
        for value in (0, 1, 2, 15, 16, -1):
            yield "CreateAcls", 3, {"creations": [acl(f"{field}{value}"), acl("x", **{field: value}), acl("")]}
    odd = [acl("x", principal=name) for name in ("", ":", "alice", "Group:a", "User:", "User:a:b", "User:Zoë\n")]
    odd += [acl("x", host=host) for host in ("", " ", *HOSTS.split())]
    odd += [acl(name, resource_type=CLUSTER, resource_pattern_type=PREFIXED) for name in ("", "*", "kafka-cluster")]
    yield from (("CreateAcls", 3, {"creations": [one]}) for one in odd)
    yield "DeleteAcls", 3, {"filters": [acl_filter()]}
    many = [acl(f"t{number}") for number in range(10_001)]
    yield "CreateAcls", 3, {"creations": [acl(""), acl("x", principal="alice"), *many]}
    yield "CreateAcls", 3, {"creations": many[1:]}
    yield "CreateAcls", 3, {"creations": many}
    yield "DeleteAcls", 3, {"filters": [acl_filter(operation=99), acl_filter()]}
    yield "DeleteAcls", 3, {"filters": [acl_filter("t0")]}
    yield "DeleteAcls", 3, {"filters": [acl_filter(), acl_filter("t1")]}
    yield "DeleteAcls", 3, {"filters": [acl_filter()]}


def in_any_order(value, key=None):
    """Sorts the lists that Kafka fills from hash tables."""
    if isinstance(value, dict):
        return {name: in_any_order(item, name) for name, item in value.items()}
    if not isinstance(value, list):
        return value
    items = [in_any_order(item) for item in value]
    return sorted(items, key=repr) if key in ("resources", "acls", "matching_acls") else items


def response_of(port, api, version, request):
    with contextlib.closing(Connection(port)) as connection:
        try:
            return in_any_order(connection.call(api, version, request))
        except wire.Closed:
            return "closed"


@pytest.mark.long
@pytest.mark.parametrize(("release", "settings"), [("4.4-IV1", AUTHORIZER), ("4.4-IV0", AUTHORIZER), ("4.0-IV3", {})])
def test_the_apis_respond_like_kafka(start_broker, cordwood, wait_until, tmp_path, release, settings):
    ours = start_broker(settings=settings)
    cordwood("features", "--bootstrap-server", ours.address(), "upgrade", "--metadata", release)
    with harness.Kafka(str(tmp_path), [str(tmp_path / "kafka")], settings).format(release=release) as kafka:
        kafka.start()
        for api, version, request in requests_to_compare():
            expected, actual = (response_of(broker.port, api, version, request) for broker in (kafka, ours))
            assert actual == expected, f"{api} v{version} {request!s:.500}"
            if api != "DescribeAcls":
                # Kafka's broker applies a change after its controller has responded.
                stored = response_of(ours.port, "DescribeAcls", 3, acl_filter())
                wait_until(
                    lambda stored=stored: response_of(kafka.port, "DescribeAcls", 3, acl_filter()) == stored,
                    f"the same ACLs after {api} {request!s:.500}",
                )


@pytest.mark.parametrize(("users", "warns"), [("User:a, User:b", True), ("User:CN=a,O=b;User:c", False)])
def test_super_users_separated_by_a_comma_cause_a_warning(users, warns, tmp_path):
    settings = {**AUTHORIZER, "super.users": users, "cordwood.inspector.listener": ""}
    overrides = [word for key, value in settings.items() for word in ("--override", f"{key}={value}")]
    with BrokerProcess(tmp_path, "--ephemeral", *overrides) as broker:
        assert ("Use semicolons" in broker.output()) == warns
