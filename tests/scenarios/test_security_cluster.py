"""TLS, SASL, ACLs, quotas and tokens in clusters: `cordwood --brokers 3`, beside Kafka, and after a move to Kafka."""

import contextlib
import re
import secrets
import socket
import sys
import urllib.request
from pathlib import Path

import harness
import live_files
import pytest
import security_keys
from broker_process import BrokerProcess
from cluster import CORDWOOD, KAFKA, Cluster
from cluster_node import SMALL_JVM, ClusterNode, random_id, read_properties
from cluster_requests import Connection
from confluent_kafka import Consumer, Producer, TopicPartition
from sasl_client import SCRAM_MODULE, SaslConnection
from schema_wire import encode_request
from secured_session import (
    ALL,
    AUTHORIZER,
    CREATE,
    DENY,
    GROUP,
    MECHANISM,
    PREFIXED,
    READ,
    TOPIC_AUTHORIZATION_FAILED,
    TRANSACTIONAL_ID,
    WRITE,
    LoginFailedError,
    Session,
    acl,
    acl_filter,
    quota_entry,
    scram_upsertion,
)

ROOT = Path(harness.ROOT)
sys.path.insert(0, str(ROOT / "python"))
import cordwood as package  # noqa: E402

HOST = "127.0.0.1"
DELEGATION_TOKEN_NOT_FOUND = 62
DELEGATION_TOKEN_REQUEST_NOT_ALLOWED = 64
THROTTLING_QUOTA_EXCEEDED = 89
# At this quota, a batch of this size is throttled for minutes.
LOW_BYTE_RATE, LARGE_BATCH = 1000, 300_000
ALICE_ACLS = [
    acl("alice", WRITE, "orders"),
    acl("alice", READ, "orders"),
    acl("alice", WRITE, "billing", TRANSACTIONAL_ID),
    acl("alice", READ, "readers", GROUP),
]


class Users:
    """A certificate authority, and a password for each user name."""

    def __init__(self, folder):
        self.ca = security_keys.authority(folder / "keys")
        self._secret = security_keys.password()

    def password(self, user):
        return f"{self._secret}{user}"

    def session(self, port, user):
        return Session(port, self.ca, user, self.password(user))

    def can_log_in(self, port, user):
        try:
            self.session(port, user).close()
        except LoginFailedError:
            return False
        return True

    def produce(self, port, user, topic, size=1):
        with self.session(port, user) as session:
            return session.produce(topic, size)

    def add_scram(self, user):
        return ["--add-scram", f"{MECHANISM}=[name={user},password={self.password(user)}]"]

    def client_settings(self, ports, user):
        return {
            "bootstrap.servers": ",".join(f"{HOST}:{port}" for port in ports),
            "security.protocol": "SASL_SSL",
            "ssl.ca.location": str(self.ca.certificate),
            "sasl.mechanism": MECHANISM,
            "sasl.username": user,
            "sasl.password": self.password(user),
            "log_level": 0,
        }

    def listener_settings(self, listener):
        """The broker itself logs in as admin."""
        jaas = f'{SCRAM_MODULE} required username="admin" password="{self.password("admin")}";'
        return {
            **self.ca.server().key_store(),
            **self.ca.trust_store(),
            "sasl.enabled.mechanisms": MECHANISM,
            f"listener.name.{listener}.scram-sha-512.sasl.jaas.config": jaas,
            "connection.failed.authentication.delay.ms": 0,
            "authorizer.class.name": AUTHORIZER,
            "super.users": "User:admin",
            "offsets.topic.num.partitions": 1,
            "transaction.state.log.num.partitions": 1,
        }


@pytest.fixture
def users(tmp_path):
    return Users(tmp_path)


def wait_for_same_rules(users, ports, count):
    """Waits until the brokers have the same `count` ACLs, users and quotas, and returns them."""

    def rules(port):
        with users.session(port, "admin") as admin:
            return admin.rules()

    def agree():
        views = [rules(port) for port in ports]
        return sum(map(len, views[0])) == count and all(view == views[0] for view in views)

    harness.wait_until(agree, "the same rules on all brokers")
    return rules(ports[0])


def commit_and_read_transaction(users, ports, partitions):
    """Alice writes to each partition of `orders` in one transaction, and reads the records back."""
    value = secrets.token_hex(8).encode()
    settings = users.client_settings(ports, "alice")
    producer = Producer({**settings, "transactional.id": "billing"})
    producer.init_transactions(120)
    producer.begin_transaction()
    for partition in range(partitions):
        producer.produce("orders", value, partition=partition)
    producer.commit_transaction(120)

    consumer = Consumer({**settings, "group.id": "readers", "enable.auto.commit": False})
    consumer.assign([TopicPartition("orders", partition, 0) for partition in range(partitions)])
    seen = set()

    def has_read_all():
        seen.update(message.partition() for message in consumer.consume(100, 0.1) if message.value() == value)
        return len(seen) == partitions

    harness.wait_until(has_read_all, "the committed records")
    consumer.close()


def listening_ports(pid):
    sockets = live_files.open_by(pid)
    rows = [line.split() for line in Path(f"/proc/{pid}/net/tcp").read_text().splitlines()[1:]]
    return {int(row[1].split(":")[1], 16) for row in rows if row[3] == "0A" and f"socket:[{row[9]}]" in sockets}


def assert_demands_login(port, users):
    fetch = encode_request("Fetch", 13, {})
    for frame in (fetch, encode_request("CreateTopics", 7, {"topics": [{"name": "intruder"}]})):
        with contextlib.closing(SaslConnection(port)) as connection:
            assert connection.is_closed(after=frame)
    with contextlib.closing(SaslConnection(port)) as connection:
        assert connection.log_in("PLAIN", "admin", users.password("admin"))["error_code"] == 58
        assert connection.is_closed()


def test_local_cluster_over_sasl_ssl(tmp_path, users):
    settings = {
        **users.listener_settings("sasl_ssl"),
        "listeners": f"SASL_SSL://{HOST}:0",
        "delegation.token.secret.key": security_keys.password(),
        "cordwood.inspector.listener": "",
    }
    (tmp_path / "server.properties").write_text(security_keys.properties_text(settings))
    arguments = ["server.properties", "--brokers", 3, "--topic", "orders:3", "--log-format", "json"]

    with BrokerProcess(tmp_path, *arguments) as process:
        ports = [int(broker["address"].split(":")[1]) for broker in process.ready["brokers"]]
        with users.session(ports[0], "admin") as admin:
            admin.set_user("alice", users.password("alice"))
            admin.set_user("bob", users.password("bob"))
            admin.add_acls(*ALICE_ACLS, acl("bob", WRITE, "orders"))
            admin.set_quota("bob", "producer_byte_rate", LOW_BYTE_RATE)
            host_quota = quota_entry("localhost", "connection_creation_rate", 1000)
            host_quota["entity"][0]["entity_type"] = "ip"
            looked_up = admin.call("AlterClientQuotas", 1, entries=[host_quota], validate_only=True)
            assert looked_up["entries"][0]["error_code"] == 0
            described = admin.call("DescribeConfigs", 4, resources=[{"resource_type": 4, "resource_name": "1"}])
        rules = wait_for_same_rules(users, ports, 9)
        commit_and_read_transaction(users, ports, 3)

        def leader_throttles_bob():
            results = [users.produce(port, "bob", "orders", LARGE_BATCH) for port in ports]
            return any(error == 0 and pause > 60_000 for error, pause in results)

        harness.wait_until(leader_throttles_bob, "a throttled write")
        for port in ports:
            assert users.produce(port, "bob", "payments")[0] == TOPIC_AUTHORIZATION_FAILED
        with users.session(ports[1], "alice") as alice:
            assert alice.create_topic("mine")["topics"][0]["error_code"] == TOPIC_AUTHORIZATION_FAILED
            token = alice.create_token()

        def token_logs_in():
            with contextlib.suppress(LoginFailedError), Session.with_token(ports[2], users.ca, token) as session:
                return session.is_usable()
            return False

        harness.wait_until(token_logs_in, "a login with the token")

        def are_identical(partition):
            logs = [tmp_path / f"cordwood-cluster/broker-{n}/orders-{partition}/{0:020}.log" for n in (1, 2, 3)]
            return len({log.read_bytes() for log in logs}) == 1

        harness.wait_until(lambda: all(map(are_identical, range(3))), "identical replicas")

        own_ports = listening_ports(process.process.pid) - set(ports)
        assert len(own_ports) == 4
        assert int(re.search(rf"as broker 1 through {HOST}:(\d+)", process.output())[1]) in own_ports
        for port in own_ports:
            assert_demands_login(port, users)
        process.stop()
        visible = process.output() + str(described)
        assert "listener.name.cordwood_brokers.plain.sasl.jaas.config" in visible
        assert not re.search(r"cordwood_[\w-]{32}", visible), "the name of an internal login is visible"
        assert users.password("") not in process.output()

    # The JAAS entry creates only the first user, so it cannot undo a change of password.
    text = (tmp_path / "server.properties").read_text()
    (tmp_path / "server.properties").write_text(text.replace(users.password("admin"), security_keys.password()))
    with BrokerProcess(tmp_path, *arguments) as process:
        ports = [int(broker["address"].split(":")[1]) for broker in process.ready["brokers"]]
        assert wait_for_same_rules(users, ports, 9) == rules


def test_python_cluster_uses_the_named_inter_broker_listener(users):
    settings = {
        **users.listener_settings("brokers"),
        "listeners": f"BROKERS://{HOST}:0,CLIENTS://{HOST}:0",
        "listener.security.protocol.map": "BROKERS:SASL_SSL,CLIENTS:SSL",
        "inter.broker.listener.name": "BROKERS",
        "min.insync.replicas": 2,
    }
    options = {"brokers": 2, "binary": harness.binary(), "timeout": 120}
    with pytest.raises(package.BrokerError, match=r"sasl\.mechanism\.inter\.broker\.protocol is not set"):
        package.Cluster(settings=settings, **options).start()

    settings["sasl.mechanism.inter.broker.protocol"] = MECHANISM
    with package.Cluster({"orders": 1}, settings=settings, **options) as cluster:
        cluster.kill_broker(2)
        cluster.start_broker(2)
        ports = [int(address.rpartition(":")[2]) for address in cluster.addresses.values()]

        def leader_accepts_write():
            return any(users.produce(port, "admin", "orders")[0] == 0 for port in ports)

        harness.wait_until(leader_accepts_write, "a replicated write")


class SecuredCluster(Cluster):
    """Runs with the security settings in examples/cluster, and makes its requests as admin."""

    def __init__(self, folder, users, brokers):
        self.users = users
        self.internal_ports = {}
        (folder / "ca.pem").write_text(users.ca.certificate.read_text())
        (folder / "node.pem").write_text(Path(users.ca.server().key_store()["ssl.keystore.location"]).read_text())
        (folder / "passwords.properties").write_text(f"node={users.password('node')}\n")
        settings = {
            "offsets.topic.replication.factor": 2,
            "transaction.state.log.replication.factor": 2,
            "default.replication.factor": 2,
            "delegation.token.secret.key": security_keys.password(),
            "listener.name.brokers.connections.max.reauth.ms": 3000,
        }
        format_options = [*users.add_scram("node"), *users.add_scram("admin")]
        super().__init__(folder, brokers, settings=settings, format_options=format_options)

    def configure(self, node, role, listener_name):
        super().configure(node, role, listener_name)
        example = read_properties(ROOT / f"examples/cluster/{role}-security.properties")
        node.settings |= {key: value.replace("/etc/kafka/secrets", str(self.folder)) for key, value in example.items()}
        if role == "broker":
            self.internal_ports[node.id] = harness.free_port()
            listeners = f"CLIENTS://{node.address},BROKERS://{HOST}:{self.internal_ports[node.id]}"
            node.settings |= {"listeners": listeners, "advertised.listeners": listeners}

    def connect(self, node_id=None):
        node = self.brokers[node_id] if node_id else self.reachable(self.brokers.values())[0]
        return Connection.taking_over(self.users.session(node.port, "admin"))

    def internal_certificate(self, node):
        plain = socket.create_connection((HOST, self.internal_ports[node.id]), 120)
        with self.users.ca.client_context().wrap_socket(plain, server_hostname=HOST) as secured:
            return secured.getpeercert(binary_form=True)


def without_messages(value):
    """Kafka's messages for a denial are dumps of its request objects."""
    if isinstance(value, dict):
        return {key: without_messages(each) for key, each in value.items() if key != "error_message"}
    return sorted(map(without_messages, value), key=repr) if isinstance(value, list) else value


def forwarded_requests():
    """One request for each forwarded API. A user without rights can change nothing with them."""
    entry = acl("bob", ALL, "orders")
    topic_config = {"resource_type": 2, "resource_name": "orders", "configs": [{"name": "segment.ms", "value": "9"}]}
    reassignment = {"name": "orders", "partitions": [{"partition_index": 0, "replicas": [1]}]}
    quorum = {"topic_name": "__cluster_metadata", "partitions": [{"partition_index": 0}]}
    return [
        ("CreateTopics", 7, {"topics": [{"name": name} for name in ("orders", "new", "twice", "twice")]}),
        ("DeleteTopics", 5, {"topic_names": ["orders", "absent"], "timeout_ms": 60_000}),
        ("CreateAcls", 3, {"creations": [entry]}),
        ("DeleteAcls", 3, {"filters": [acl_filter(entry)]}),
        ("AlterConfigs", 2, {"resources": [topic_config]}),
        ("CreatePartitions", 3, {"topics": [{"name": "orders", "count": 9}], "timeout_ms": 60_000}),
        ("CreateDelegationToken", 3, {"owner_principal_type": "User", "owner_principal_name": "admin"}),
        ("RenewDelegationToken", 2, {"hmac": b"unknown"}),
        ("ExpireDelegationToken", 2, {"hmac": b"unknown"}),
        ("ElectLeaders", 2, {"topic_partitions": [{"topic": "orders", "partitions": [0]}]}),
        ("IncrementalAlterConfigs", 1, {"resources": [topic_config]}),
        ("IncrementalAlterConfigs", 1, {"resources": [topic_config, topic_config]}),
        ("AlterPartitionReassignments", 0, {"topics": [reassignment]}),
        ("ListPartitionReassignments", 0, {"topics": [{"name": "orders", "partition_indexes": [0]}]}),
        ("AlterClientQuotas", 1, {"entries": [quota_entry("bob", "producer_byte_rate", 1)]}),
        ("AlterUserScramCredentials", 0, {"upsertions": [scram_upsertion("admin", "stolen")]}),
        ("DescribeQuorum", 2, {"topics": [quorum]}),
        ("UpdateFeatures", 2, {"feature_updates": [{"feature": "group.version", "upgrade_type": 3}]}),
        ("UnregisterBroker", 0, {"broker_id": 2}),
    ]


def check_forwarding(cluster, users):
    ours, kafka = (node.port for node in cluster.brokers.values())
    with users.session(ours, "admin") as admin:
        for user in ("alice", "bob", "carol"):
            admin.set_user(user, users.password(user))
        admin.add_acls(*ALICE_ACLS, acl("carol", CREATE, "carol-", pattern=PREFIXED), acl("bob", READ, "old"))
        admin.remove_acl(acl("bob", READ, "old"))
        admin.set_quota("carol", "controller_mutation_rate", 0.001)
    wait_for_same_rules(users, [ours, kafka], 11)

    with users.session(ours, "bob") as here, users.session(kafka, "bob") as there:
        for schema, version, values in forwarded_requests():
            responses = [without_messages(session.call(schema, version, **values)) for session in (here, there)]
            assert responses[0] == responses[1], schema

    # The controller finds Carol's ACL by her address, and her quota by her name.
    with users.session(ours, "carol") as carol:
        (created,) = carol.create_topic("carol-1")["topics"]
        assert (created["error_code"], created["num_partitions"]) == (0, -1)
        rejected = carol.create_topic("carol-2")
        assert rejected["topics"][0]["error_code"] == THROTTLING_QUOTA_EXCEEDED
        assert rejected["throttle_time_ms"] > 60_000


def check_token(cluster, users, issuer, other):
    with users.session(issuer.port, "alice") as alice:
        token = alice.create_token()

    def log_in():
        with contextlib.suppress(LoginFailedError):
            return Session.with_token(other.port, users.ca, token)
        return None

    with cluster.wait_for(log_in, f"a login with the token on {other}") as session:
        assert session.produce("payments")[0] == TOPIC_AUTHORIZATION_FAILED
        assert session.produce("orders")[0] != TOPIC_AUTHORIZATION_FAILED
        renewal = session.call("RenewDelegationToken", 2, hmac=token["hmac"], renew_period_ms=-1)
        assert renewal["error_code"] == DELEGATION_TOKEN_REQUEST_NOT_ALLOWED
    with users.session(other.port, "alice") as alice:

        def renew():
            return alice.call("RenewDelegationToken", 2, hmac=token["hmac"], renew_period_ms=-1)["error_code"]

        # Kafka's controller looks tokens up in a cache, which it can fill later than the brokers fill theirs.
        cluster.wait_for(lambda: renew() != DELEGATION_TOKEN_NOT_FOUND, "the controller to know the token")
        assert renew() == 0
        expiry = alice.call("ExpireDelegationToken", 2, hmac=token["hmac"], expiry_time_period_ms=-1)
        assert expiry["error_code"] == 0
    cluster.wait_for(lambda: log_in() is None, "the end of the token")


def check_start_errors(cluster, users):
    node = cluster.add_broker(CORDWOOD)
    del cluster.brokers[node.id]
    node.settings["initial.broker.registration.timeout.ms"] = 5000
    node.format(cluster.id)
    key = "listener.name.controller.plain.sasl.jaas.config"
    module = node.settings[key].split(" username=")[0]
    for password, cause in (("wrong", "the SASL login failed"), (users.password("guest"), "super.users")):
        node.settings[key] = f'{module} username="guest" password="{password}";'
        with contextlib.closing(node):
            node.launch()
            assert node.wait_for_exit() == 1
        last_line = node.output().splitlines()[-1]
        assert cause in last_line, last_line
        assert "the listener CONTROLLER, which uses SASL_SSL" in last_line


@pytest.mark.long
@pytest.mark.kafka
def test_mixed_cluster_replicates_over_sasl_ssl(tmp_path, users):
    cluster = SecuredCluster(tmp_path, users, [CORDWOOD, KAFKA])
    ours, kafka = cluster.brokers.values()
    (controller,) = cluster.controllers.values()
    key = "listener.name.controller.plain.sasl.jaas.config"
    controller.settings[key] = controller.settings[key].replace(";", f' user_guest="{users.password("guest")}";')
    kafka.java = [*SMALL_JVM, "-Dorg.slf4j.simpleLogger.log.org.apache.kafka.common.network.Selector=debug"]
    inspector, token = f"{HOST}:{harness.free_port()}", security_keys.password()
    ours.settings |= {"cordwood.inspector.listener": inspector, "cordwood.inspector.token": token}
    ports = [ours.port, kafka.port]

    def both_have_renewed_sessions():
        request = urllib.request.Request(f"http://{inspector}/metrics", headers={"Authorization": f"Bearer {token}"})
        with urllib.request.urlopen(request, timeout=120) as page:
            metrics = page.read().decode()
        at_kafka = rf"Successfully re-authenticated with /{HOST}"
        at_cordwood = r'reauthentications_total\{listener="BROKERS",result="success"\} [1-9]'
        return re.search(at_cordwood, metrics) and re.search(rf"\[SocketServer.*{at_kafka}", kafka.output())

    with cluster:
        cluster.create_topic("orders", partitions=2)
        cluster.wait_for_full_isrs()
        check_forwarding(cluster, users)
        commit_and_read_transaction(users, ports, 2)
        check_token(cluster, users, ours, kafka)
        check_token(cluster, users, kafka, ours)
        cluster.wait_for(both_have_renewed_sessions, "re-authentication in both directions")

        renewed = users.ca.server()
        store = {"listener.name.brokers.ssl.keystore.location": renewed.key_store()["ssl.keystore.location"]}
        for node in (ours, kafka):
            cluster.alter_broker(node.id, store)
            cluster.wait_for(lambda node=node: cluster.internal_certificate(node) == renewed.der(), "the certificate")

        # After a restart, Kafka leads both partitions, and all connections between the brokers are new.
        ours.swap(CORDWOOD)
        assert cluster.internal_certificate(ours) == renewed.der()
        cluster.wait_for_full_isrs()
        assert [cluster.leader("orders", partition) for partition in (0, 1)] == [kafka, kafka]
        commit_and_read_transaction(users, ports, 2)

        cluster.reassign({("orders", 1): [ours.id, kafka.id]})
        cluster.elect_preferred_leaders()
        assert [cluster.leader("orders", partition) for partition in (0, 1)] == [ours, ours]
        commit_and_read_transaction(users, ports, 2)
        cluster.assert_identical_replicas()
        check_start_errors(cluster, users)
        assert users.password("") not in ours.log.read_text()


def enforced_rules(users, port):
    """What each user can do: fail to log in, or write to some topics, throttled or not."""
    outcome = {}
    for user in ("alice", "bob", "carol"):
        if not users.can_log_in(port, user):
            continue
        results = {topic: users.produce(port, user, topic) for topic in ("team-a", "team-secret", "other")}
        allowed = {topic for topic, (error, _) in results.items() if error != TOPIC_AUTHORIZATION_FAILED}
        is_throttled = users.produce(port, user, "team-a", LARGE_BATCH)[1] > 60_000
        outcome[user] = (allowed, is_throttled)
    return outcome


@pytest.mark.kafka
def test_directory_moves_to_kafka_and_back_with_the_same_rules(tmp_path, users):
    node = ClusterNode(tmp_path, 1, CORDWOOD, HOST)
    controller = f"{HOST}:{harness.free_port()}"
    node.settings |= {
        **users.listener_settings("clients"),
        "process.roles": "broker,controller",
        "listeners": f"CLIENTS://{node.address},CONTROLLER://{controller}",
        "listener.security.protocol.map": "CLIENTS:SASL_SSL,CONTROLLER:SSL",
        "listener.name.controller.ssl.client.auth": "required",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.bootstrap.servers": controller,
        "inter.broker.listener.name": "CLIENTS",
        "sasl.mechanism.inter.broker.protocol": MECHANISM,
        "super.users": "User:admin;User:CN=broker",
        "delegation.token.secret.key": security_keys.password(),
        "cordwood.inspector.listener": "",
    }
    node.format(random_id(), "--standalone", *users.add_scram("admin"))
    properties = node.properties.read_text()
    secret_is_denied = acl("*", WRITE, "team-secret", permission=DENY)
    all_topics = {"team-a", "team-secret", "other"}

    def move_to(product, expected):
        harness.wait_until(lambda: enforced_rules(users, node.port) == expected, f"the changes on {node}")
        with users.session(node.port, "admin") as admin:
            rules = admin.rules()
        node.swap(product)
        assert node.properties.read_text() == properties
        assert enforced_rules(users, node.port) == expected
        with users.session(node.port, "admin") as admin:
            assert admin.rules() == rules

    with contextlib.closing(node):
        node.start()
        with users.session(node.port, "admin") as admin:
            for topic in sorted(all_topics):
                assert admin.create_topic(topic)["topics"][0]["error_code"] == 0
            for user in ("alice", "bob"):
                admin.set_user(user, users.password(user))
            admin.add_acls(acl("*", WRITE, "team-", pattern=PREFIXED), secret_is_denied, acl("alice", ALL, "other"))
            admin.set_quota("bob", "producer_byte_rate", LOW_BYTE_RATE)
        with users.session(node.port, "alice") as alice:
            token = alice.create_token()
        move_to(KAFKA, {"alice": ({"team-a", "other"}, False), "bob": ({"team-a"}, True)})

        with Session.with_token(node.port, users.ca, token) as session:
            harness.wait_until(lambda: session.produce("other")[0] == 0, "a write with the token")
        with users.session(node.port, "admin") as admin:
            admin.set_user("carol", users.password("carol"))
            admin.remove_user("alice")
            admin.remove_acl(secret_is_denied)
            admin.add_acls(acl("carol", WRITE, "*"))
            admin.set_quota("bob", "producer_byte_rate", None)
            admin.set_quota("carol", "producer_byte_rate", LOW_BYTE_RATE)
        move_to(CORDWOOD, {"bob": ({"team-a", "team-secret"}, False), "carol": (all_topics, True)})

        with Session.with_token(node.port, users.ca, token) as session:
            harness.wait_until(lambda: session.produce("other")[0] == 0, "a write with the token")
        node.stop()
