"""The inspector's JSON, its actions and the replication metrics in `cordwood --brokers 3`."""

import json
import shutil
import urllib.error
import urllib.request

import pytest
from broker_process import BrokerProcess
from cluster_requests import Connection
from confluent_kafka import Producer

SETTINGS = {
    "cordwood.inspector.listener": "127.0.0.1:0",
    "offsets.topic.num.partitions": 1,
    "transaction.state.log.num.partitions": 1,
    "auto.leader.rebalance.enable": "false",
}
REPLICA_MANAGER = "kafka_server_replicamanager_"


class Inspector:
    def __init__(self, url):
        self.url = url

    def call(self, path, body=None):
        """Returns the status and the JSON, or (0, None) while the broker stops or starts."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(f"{self.url}api/v1/{path}", data, {"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                return response.status, json.load(response)
        except urllib.error.HTTPError as error:
            return (0, None) if error.code == 503 else (error.code, json.load(error))
        except OSError:
            return 0, None

    def get(self, path):
        """Returns {} unless the request succeeds."""
        status, body = self.call(path)
        return body if status == 200 else {}

    def post(self, path, **body):
        status, done = self.call(path, body)
        assert status == 200, done
        return done

    def metric(self, series):
        with urllib.request.urlopen(f"{self.url}metrics", timeout=60) as response:
            lines = response.read().decode().splitlines()
        return float(dict(line.rsplit(" ", 1) for line in lines if not line.startswith("#"))[series])

    def cluster_in_contact(self):
        """Returns the cluster page, or None while the broker has lost its controller, as it does after a pause."""
        shown = self.get("cluster")
        return shown if shown and shown["controller"]["problem"] is None else None

    def states(self):
        return [broker["state"] for broker in self.get("cluster").get("brokers", [])]

    def replicas(self, field, topic="orders"):
        return [replica[field] for replica in self.get(f"topics/{topic}/partitions/0/replicas").get("replicas", [])]


def overrides(settings):
    return [word for key, value in settings.items() for word in ("--override", f"{key}={value}")]


def start(directory, **settings):
    arguments = ["--brokers", "3", "--port", "0", "--log-format", "json", *overrides({**SETTINGS, **settings})]
    return BrokerProcess(directory, *arguments)


def inspectors_of(cluster):
    return {broker["id"]: Inspector(broker["inspector_url"]) for broker in cluster.ready["brokers"]}


@pytest.fixture
def cluster(tmp_path):
    with start(tmp_path, **{"cordwood.inspector.actions": "true"}) as process:
        yield process
        process.stop()


@pytest.fixture
def at(cluster):
    """The inspectors by broker id."""
    return inspectors_of(cluster)


@pytest.fixture
def create(cluster, at, wait_until):
    def create_topic(topic, assignment):
        cluster.tool("topics", "--create", "--topic", topic, "--replica-assignment", assignment)

        def is_ready(inspector):
            states = {row["state"] for row in inspector.get(f"topics/{topic}").get("partitions", [])}
            return states and states <= {"online", "remote"}

        wait_until(lambda: all(is_ready(inspector) for inspector in at.values()), f"{topic} on every broker")

    return create_topic


def test_a_stopped_follower_falls_behind_and_catches_up(cluster, at, create, tmp_path, wait_until):
    create("orders", "1:2:3")
    at[2].post("topics/orders/settings", changes=[{"name": "min.insync.replicas", "value": "2"}])
    at[2].post("topics/orders/records", value="first")
    wait_until(lambda: at[3].replicas("log_end") == ["1"] * 3, "three equal logs")
    shown = wait_until(at[2].cluster_in_contact, "the controller")
    assert [(row["leaders"], row["replicas"]) for row in shown["brokers"]] == [(1, 1), (0, 1), (0, 1)]
    assert [row["inspector_url"] for row in shown["brokers"]] == [inspector.url for inspector in at.values()]
    assert (shown["total"], shown["controller"]["id"], shown["controller"]["problem"]) == (0, 100, None)
    assert at[2].get("topics/__cluster_metadata")["partitions"][0]["leader"] == 100
    assert at[2].metric('cordwood_topic_problems{topic="orders"}') == 0
    assert at[2].metric("kafka_controller_kafkacontroller_activecontrollercount") == 0
    assert at[2].metric("kafka_server_kafkaserver_brokerstate") == 3
    wait_until(lambda: at[2].metric("cordwood_controller_reachable") == 1, "the controller")
    wait_until(lambda: at[2].metric("kafka_server_brokertopicmetrics_replicationbytesin_total") > 0, "bytes in")
    wait_until(lambda: at[1].metric("kafka_server_brokertopicmetrics_replicationbytesout_total") > 0, "bytes out")
    assert (
        "only to the replica on broker 2" in at[2].post("topics/orders/partitions/0/maintenance", kind="roll")["says"]
    )

    at[3].post("cluster/brokers/3", action="kill")
    wait_until(lambda: at[1].states() == ["running", "running", "stopped"], "broker 3 to stop")
    at[1].post("topics/orders/records", value="second")
    shown = at[1].get("cluster")
    assert (shown["under_replicated"], shown["under_min_isr"], shown["offline"]) == (1, 0, 0)
    assert (shown["rows"][0]["topic"], shown["rows"][0]["isr"]) == ("orders", [1, 2])
    assert at[1].replicas("in_sync") == [True, True, False]
    assert at[1].replicas("log_end")[:2] == ["2", "2"]
    assert at[1].replicas("source")[2] != "log"
    wait_until(lambda: at[1].metric(REPLICA_MANAGER + "atminisrpartitioncount") == 1, "the new minimum ISR")
    assert [at[n].metric(REPLICA_MANAGER + "underreplicatedpartitions") for n in (1, 2)] == [1, 0]
    series = '{topic="orders",partition="0"}'
    assert [at[n].metric("kafka_cluster_partition_insyncreplicascount" + series) for n in (1, 2)] == [2, 0]
    assert at[1].metric("kafka_cluster_partition_replicascount" + series) == 3
    assert at[1].metric("kafka_controller_kafkacontroller_fencedbrokercount") == 1
    steps = at[1].get("topics/orders/partitions/0/records/1/life")["steps"]
    stages = [step["stage"] for step in steps]
    assert stages[stages.index("replicate") + 1] == "high_watermark"
    assert steps[stages.index("replicate")]["done"]

    # The stopped broker shows its directory, changes no data, and can start itself.
    about = at[3].get("about")
    assert (about["mode"], about["local_cluster"], about["actions"]) == ("directory", True, False)
    assert at[3].replicas("lag") == ["0", "0", "1"]
    assert at[3].call("topics/orders/records", {"value": "x"})[0] == 409
    shutil.rmtree(tmp_path / "cordwood-cluster/broker-3")
    at[3].post("cluster/brokers/3", action="start")
    wait_until(lambda: at[3].replicas("in_sync") == [True] * 3, "a full ISR")
    wait_until(lambda: at[3].replicas("log_end") == ["2"] * 3, "the refilled log")
    wait_until(lambda: at[1].metric(REPLICA_MANAGER + "isrexpands_total") >= 1, "the expansion to be counted")

    assert at[1].call("cluster/brokers/4", {"action": "stop"})[0] == 404
    assert at[1].call("cluster/brokers/4294967297", {"action": "stop"})[0] == 404
    assert at[1].call("cluster/brokers/1", {"action": "pause"})[0] == 400


def test_partitions_groups_and_transactions_on_other_brokers(cluster, at, create, wait_until):
    create("spread", "1,2")
    at[1].post("topics/spread/records", partition=1, value="far")
    rows = at[1].get("topics/spread")["partitions"]
    assert [(row["state"], row["problem"]) for row in rows] == [("online", None), ("remote", None)]
    wait_until(lambda: at[1].get("topics?search=spread")["rows"][0]["problems"] == 0, "no problems")
    assert at[1].get("topics?search=spread")["rows"][0]["remote_partitions"] == 1
    assert at[3].metric(REPLICA_MANAGER + "offlinereplicacount") == 0
    assert "see broker 2" in at[1].call("topics/spread/partitions/1")[1]["error"]
    for scan in ("search", "follow"):
        wait_until(lambda scan=scan: at[1].get(f"topics/spread/{scan}")["rows"], f"the record in a {scan}")

    reset = ["--group", "billing", "--topic", "spread", "--reset-offsets", "--to-earliest", "--execute"]
    cluster.tool("consumer-groups", *reset)
    for inspector in at.values():
        assert [(row["name"], row["lag"]) for row in inspector.get("groups")["rows"]] == [("billing", "1")]
    assert at[3].post("groups/billing/offsets", topic="spread", partition=1, to="latest")["offset"] == "1"
    assert at[3].get("groups/billing")["coordinator"] == at[3].replicas("broker", "__consumer_offsets")[0]

    producer = Producer(
        {"bootstrap.servers": cluster.ready["bootstrap_servers"], "transactional.id": "pay", "log_level": 0}
    )
    producer.init_transactions(120)
    producer.begin_transaction()
    for partition in (0, 1):
        producer.produce("spread", "open", partition=partition)
    assert producer.flush(120) == 0
    for broker_id in (1, 2):  # At least one of them is not the coordinator.
        rows = at[broker_id].get("open-transactions")["rows"]
        assert [(row["standing"], row["transactional_id"]) for row in rows] == [("coordinated", "pay")]
    producer.commit_transaction(120)

    assert at[1].call("topics", {"name": "wide", "replication_factor": 4})[0] == 400
    at[1].post("topics", name="pair", replication_factor=2)
    assert len(at[1].get("topics/pair")["partitions"][0]["replicas"]) == 2

    at[1].post("cluster/brokers/2", action="stop")
    wait_until(lambda: at[1].states()[1] == "stopped", "broker 2 to stop")
    first = at[1].get("cluster")["rows"][0]
    assert (first["topic"], first["partition"], first["leader"]) == ("spread", 1, None)
    wait_until(lambda: at[1].metric('cordwood_topic_problems{topic="spread"}') == 1, "the offline partition")
    assert [row["state"] for row in at[2].get("topics/spread")["partitions"]] == ["remote", "online"]
    assert at[2].get("topics?search=spread")["rows"][0]["problems"] == 0


def test_a_broker_in_another_process_says_what_it_cannot_know(cluster, at, create, tmp_path, wait_until):
    create("spread", "1")
    reset = ["--group", "billing", "--topic", "spread", "--reset-offsets", "--to-earliest", "--execute"]
    cluster.tool("consumer-groups", *reset)
    producer = Producer(
        {"bootstrap.servers": cluster.ready["bootstrap_servers"], "transactional.id": "pay", "log_level": 0}
    )
    producer.init_transactions(120)
    controller = wait_until(at[1].cluster_in_contact, "the controller")["controller"]
    settings = {
        "process.roles": "broker",
        "node.id": 4,
        "broker.rack": "east",
        "listeners": "PLAINTEXT://127.0.0.1:0",
        "log.dirs": tmp_path / "member",
        "controller.listener.names": "CONTROLLER",
        "controller.quorum.bootstrap.servers": controller["address"],
        "cordwood.inspector.listener": "127.0.0.1:0",
        "cordwood.inspector.actions": "true",
    }
    environment = {"CLUSTER_ID": cluster.ready["cluster_id"]}
    with BrokerProcess(tmp_path, "--log-format", "json", *overrides(settings), env=environment) as member:
        far = Inspector(member.ready["inspector_url"])
        create("orders", "4:1,1:4")
        wait_until(
            lambda: [row["state"] for row in far.get("topics/orders").get("partitions", [])] == ["online"] * 2, "logs"
        )
        producer.begin_transaction()
        producer.produce("orders", "open", partition=0)
        assert producer.flush(120) == 0

        shown = wait_until(far.cluster_in_contact, "the controller")
        assert (shown["brokers"][3]["rack"], shown["can_control"]) == ("east", False)
        assert (shown["controller"]["id"], shown["controller"]["embedded"]) == (100, False)
        assert far.call("cluster/brokers/1", {"action": "stop"})[0] == 409
        assert (far.replicas("source"), far.replicas("log_end")) == (["log", "leader"], ["1", "1"])
        followed = far.get("topics/orders/partitions/1/replicas")
        assert [replica["source"] for replica in followed["replicas"]] == ["unknown", "log"]
        assert "See the inspector of broker 1" in followed["limits"]

        groups = far.get("groups")
        assert groups["rows"] == []
        assert "have their coordinator on broker" in groups["warnings"][0]
        assert "coordinates the group id" in far.call("groups/billing")[1]["error"]
        (change,) = far.post("groups/billing/offsets/preview", topic="spread", to="2999-01-01T00:00:00Z")["partitions"]
        assert (change["old_offset"], change["new_offset"]) == ("0", "0")
        assert far.post("groups/billing/offsets", topic="spread", to="latest")["offset"] == "0"
        far.post("groups/billing/deletion", confirm="billing")
        assert far.call("groups/billing/deletion", {"confirm": "billing"})[0] == 404
        assert "coordinates the transactional id" in far.call("transaction?id=pay")[1]["error"]
        (transaction,) = far.get("open-transactions")["rows"]
        assert transaction["standing"] == "unknown"
        assert "kafka-transactions" in transaction["says"]
        producer.commit_transaction(120)

    # A reassignment to a broker that is down cannot finish.
    with Connection("127.0.0.1", int(cluster.ready["brokers"][0]["address"].rpartition(":")[2])) as connection:
        assert connection.reassign({("spread", 0): [4]}) == 0
    (moving,) = [row for row in at[1].get("cluster")["rows"] if row["topic"] == "spread"]
    assert (moving["adding"], moving["removing"], moving["under_replicated"]) == ([4], [1], False)
    wait_until(lambda: at[1].metric(REPLICA_MANAGER + "reassigningpartitions") == 1, "the reassignment")
    assert at[1].metric('kafka_cluster_partition_underreplicated{topic="spread",partition="0"}') == 0


def test_a_broker_whose_directory_is_unreadable_can_still_be_started(at, tmp_path, wait_until):
    directory = tmp_path / "cordwood-cluster/broker-3"
    at[1].post("cluster/brokers/3", action="kill")
    wait_until(lambda: at[1].states()[2] == "stopped", "broker 3 to stop")
    shutil.rmtree(directory)
    directory.write_text("not a directory")
    at[1].post("cluster/brokers/3", action="start")
    wait_until(lambda: at[1].get("cluster")["brokers"][2]["failure"], "the start to fail")
    assert "cannot be shown" in at[3].get("about")["warnings"][0]
    assert (at[3].states(), at[3].get("topics")["rows"]) == (["running", "running", "stopped"], [])

    directory.unlink()
    at[3].post("cluster/brokers/3", action="start")
    wait_until(lambda: at[3].states() == ["running"] * 3, "broker 3 to start")


def test_brokers_cannot_be_stopped_without_actions(tmp_path):
    with start(tmp_path) as process:
        inspector = inspectors_of(process)[1]
        assert not inspector.get("cluster")["can_control"]
        assert inspector.call("cluster/brokers/2", {"action": "kill"})[0] == 403
