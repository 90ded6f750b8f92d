"""The inspector and the metrics show a replica's state, its last scrub and its repairs."""

import time

from broker_process import BrokerProcess
from test_inspector_cluster import Inspector, inspectors_of, overrides, start

SCRUB_AT_ONCE = {"log.initial.task.delay.ms": 0, "cordwood.inspector.actions": "true"}
PARTITION = "topics/orders/partitions/0"
SEGMENT = "00000000000000000000.log"
LABELS = 'topic="orders",partition="0"'


def start_single_node(directory, **settings):
    settings = {"cordwood.inspector.listener": "127.0.0.1:0", **SCRUB_AT_ONCE, **settings}
    return BrokerProcess(directory, "--data-dir", "data", "--port", "0", "--log-format", "json", *overrides(settings))


def write_closed_segment(inspector):
    for value in ("anna", "bert", "cleo"):
        inspector.post("topics/orders/records", value=value)
    inspector.post(f"{PARTITION}/maintenance", kind="roll")
    inspector.post("topics/orders/records", value="dora")


def replace_in(segment, old, new):
    content = segment.read_bytes()
    assert content.count(old) == 1
    segment.write_bytes(content.replace(old, new))


def integrity_of(inspector):
    return inspector.get(PARTITION).get("integrity") or {}


def conditions(inspector):
    return [integrity and integrity["condition"] for integrity in inspector.replicas("integrity")]


def test_a_single_node_reports_what_its_scrubber_finds(tmp_path, wait_until):
    with start_single_node(tmp_path, **{"cordwood.scrub.bytes.per.second": 0}) as broker:
        inspector = Inspector(broker.ready["inspector_url"])
        inspector.post("topics", name="orders")
        write_closed_segment(inspector)
        assert (integrity_of(inspector)["condition"], integrity_of(inspector)["scrubbed_ms"]) == ("intact", None)
        (totals,) = inspector.get("integrity")["brokers"]
        assert (totals["intact"], totals["scrub_bytes_per_second"], totals["last_pass_ms"]) == (1, 0, None)
        assert inspector.metric(f"cordwood_replica_last_scrub_timestamp_seconds{{{LABELS}}}") == 0
        assert inspector.metric("cordwood_scrub_last_pass_timestamp_seconds") == 0
        broker.stop()

    replace_in(tmp_path / "data/orders-0" / SEGMENT, b"bert", b"burt")
    began = int(time.time())
    with start_single_node(tmp_path) as broker:
        inspector = Inspector(broker.ready["inspector_url"])
        wait_until(lambda: integrity_of(inspector).get("scrubbed_ms"), "the scrubber")
        wait_until(lambda: inspector.metric("cordwood_scrub_passes_total") > 0, "the end of the pass")
        shown = inspector.get("integrity")
        (row,) = shown["rows"]
        assert (row["topic"], row["integrity"]["condition"], shown["limits"]) == ("orders", "corrupt", None)
        assert SEGMENT in row["integrity"]["cause"]
        assert "cordwood repair" in integrity_of(inspector)["says"]
        (partition,) = inspector.get("topics/orders")["partitions"]
        assert (partition["state"], partition["condition"]) == ("online", "corrupt")
        assert inspector.metric(f'cordwood_replica_state{{{LABELS},state="corrupt"}}') == 1
        assert [inspector.metric(f'cordwood_replicas{{state="{state}"}}') for state in ("corrupt", "intact")] == [1, 0]
        assert inspector.metric('cordwood_topic_problems{topic="orders"}') == 1
        assert inspector.metric("cordwood_scrub_faults_total") == 1
        assert inspector.metric(f"cordwood_replica_last_scrub_timestamp_seconds{{{LABELS}}}") >= began
        assert inspector.metric("cordwood_scrub_last_pass_timestamp_seconds") >= began
        broker.stop()


def test_a_held_replica_says_why_and_shows_its_repair(tmp_path, wait_until):
    with start(tmp_path, **SCRUB_AT_ONCE) as cluster:
        at = inspectors_of(cluster)

        def control(broker, action):
            at[3].post(f"cluster/brokers/{broker}", action=action)
            state = "stopped" if action == "stop" else "running"
            wait_until(lambda: at[3].states()[broker - 1] == state, f"broker {broker} to {action}")

        cluster.tool("topics", "--create", "--topic", "orders", "--replica-assignment", "1:2")
        wait_until(lambda: conditions(at[1]) == ["intact"] * 2, "both replicas")
        write_closed_segment(at[1])
        wait_until(lambda: at[3].replicas("log_end") == ["4"] * 2, "two equal logs")

        # The only other replica is down, so the repair must wait.
        control(2, "stop")
        control(1, "stop")
        replace_in(tmp_path / "cordwood-cluster/broker-1/orders-0" / SEGMENT, b"bert", b"burt")
        control(1, "start")
        wait_until(lambda: conditions(at[1]) == ["waiting", None], "the repair to wait")
        (row,) = at[1].get("topics/orders")["partitions"]
        assert (row["state"], row["condition"]) == ("held", "waiting")
        assert SEGMENT in row["problem"]
        assert "offset 1 is missing" in row["problem"]
        for path, body in [("", None), ("/records?offset=0", None), ("/maintenance", {"kind": "roll"})]:
            status, problem = at[1].call(PARTITION + path, body)
            assert (status, "its repair is waiting" in problem["error"]) == (409, True), problem
        for scan in ("search", "follow"):
            assert "its repair is waiting" in at[1].get(f"topics/orders/{scan}")["warnings"][0]
        shown = at[3].get("integrity")
        assert [(row["broker"], row["integrity"]["condition"]) for row in shown["rows"]] == [(1, "waiting")]
        assert [(row["broker"], row["not_intact"]) for row in shown["brokers"]] == [(1, 1), (3, 0)]
        assert "not running" in shown["limits"]
        assert (at[3].get("integrity?from=1")["rows"], at[3].call("integrity?limit=0")[0]) == ([], 400)
        assert at[1].metric(f'cordwood_replica_state{{{LABELS},state="waiting"}}') == 1
        assert [at[n].metric('cordwood_replicas{state="waiting"}') for n in (1, 3)] == [1, 0]
        assert at[1].metric("cordwood_replica_faults_total") == 1

        control(1, "stop")
        wait_until(lambda: conditions(at[1]) == ["marked", None], "the stopped broker's directory")
        assert SEGMENT in integrity_of(at[1])["cause"]

        control(1, "start")
        control(2, "start")
        wait_until(lambda: conditions(at[1]) == ["intact"] * 2 and all(at[1].replicas("in_sync")), "the repair")
        (repair,) = [repair for repair in integrity_of(at[1])["repairs"] if repair["copied_bytes"] > 0]
        assert (repair["text"], repair["lost_records"]) == ("copied offsets 1 to 1 from broker 2", False)
        shown = at[3].get("integrity")
        assert (shown["total"], shown["limits"], repair in shown["repairs"]) == (0, None, True)
        assert at[1].metric("cordwood_replica_repair_bytes_total") == repair["copied_bytes"]
        assert at[1].metric("cordwood_replica_repairs_total") == shown["brokers"][0]["repairs"] > 0
        assert at[1].metric("cordwood_replica_losses_total") == 0
        assert at[1].get(f"{PARTITION}/records?offset=1")["rows"][0]["value"]["text"] == "bert"
        cluster.stop()
