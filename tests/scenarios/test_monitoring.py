"""The values of the metrics that Kafka's dashboards use, and the lag of groups on one node and in a cluster."""

import os

import group_types_scene
import pytest
import wire
from inspector_http import Inspector
from monitored_cluster import MonitoredCluster, records, scrape, url_of

TOPICS = "kafka_server_brokertopicmetrics_"
CONTROLLERS = "kafka_controller_kafkacontroller_activecontrollercount"
UNCLEAN_ELECTIONS = "kafka_controller_controllerstats_uncleanleaderelections_total"
OFFSET_OUT_OF_RANGE, MESSAGE_TOO_LARGE, UNSUPPORTED_VERSION, INVALID_RECORD = 1, 10, 35, 87


@pytest.fixture
def broker(start_broker):
    return start_broker(settings={"cordwood.inspector.listener": "127.0.0.1:0", "offsets.topic.num.partitions": "1"})


@pytest.fixture
def cluster(tmp_path):
    with MonitoredCluster(tmp_path) as process:
        yield process
        process.stop()


def lag_of(metrics, group, topic):
    labels = f'{{group="{group}",topic="{topic}"}}'
    return tuple(metrics.get(f"cordwood_group_lag{part}{labels}") for part in ("", "_expiring", "_deleted"))


def test_requests_are_counted_by_topic_as_kafka_counts_them(broker):
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t", configs={"cleanup.policy": "compact", "max.message.bytes": 1000})
        assert [error for error, _ in wire.produce_ahead(connection, "t", 0, [records(1)] * 5)] == [0] * 5
        assert wire.produce(connection, "t", 0, wire.batch([(None, b"no key")]))[0] == INVALID_RECORD
        assert wire.produce(connection, "t", 0, wire.batch([(b"key", b"x" * 2000)]))[0] == MESSAGE_TOO_LARGE
        assert [wire.fetch(connection, "t", 0, offset)[0] for offset in (0, 5, 99)] == [0, 0, OFFSET_OUT_OF_RANGE]
        assert wire.fetch(connection, "t", 0, 0, max_bytes=-1)[0] == -1
    metrics = scrape(url_of(broker))
    for labels in ("", '{topic="t"}'):
        names = ("totalproduce", "failedproduce", "totalfetch", "failedfetch")
        assert [metrics[f"{TOPICS}{name}requests_total{labels}"] for name in names] == [7, 1, 4, 1]
    assert metrics['kafka_cluster_partition_atminisr{topic="t",partition="0"}'] == 1


def test_connections_loops_and_disks_have_real_values(broker, tmp_path, wait_until):
    url = url_of(broker)
    connections = 'kafka_server_socket_server_metrics_connection_count{listener="PLAINTEXT",networkProcessor="0"}'
    with wire.Connection(broker.port) as connection, wire.Connection(broker.port):
        wire.create_topic(connection, "t")
        wait_until(lambda: scrape(url)[connections] == 2, "two connections")
        before = scrape(url)
        for _ in range(20):
            wire.produce(connection, "t", 0, records(100))
    wait_until(lambda: scrape(url)[connections] == 0, "no connection")

    def busy_seconds(metrics):
        return [value for series, value in metrics.items() if series.startswith("cordwood_event_loop_busy")]

    metrics = scrape(url)
    assert sum(busy_seconds(metrics)) > sum(busy_seconds(before))
    assert metrics["kafka_network_socketserver_networkprocessoravgidle_percent"] < 1
    idle = "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent"
    wait_until(lambda: scrape(url)[idle] > 0.9, "idle loops")

    if os.path.exists(f"/proc/{broker.pid}/io"):
        with open(f"/proc/{broker.pid}/io") as file:
            written = int(dict(line.split(": ") for line in file)["write_bytes"])
        disk_writes = "kafka_server_kafkaserver_linux_disk_write_bytes"
        assert metrics[disk_writes] <= written <= scrape(url)[disk_writes]
    device = tmp_path.stat().st_dev
    if os.path.exists(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}"):
        [ratio] = [value for series, value in metrics.items() if "_device_busy_ratio" in series]
        assert 0 <= ratio <= 1


def test_lag_on_a_single_node_with_odd_group_ids(broker, wait_until):
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "t")
        wire.produce(connection, "t", 0, records(9))
        wait_until(lambda: wire.find_coordinator(connection, "billing") == 0, "the coordinator")
        wait_until(lambda: wire.commit_offset(connection, "billing", "t", 0, 2) == 0, "a commit")
        for group in ('a"} 1\\\nb', "x" * 30_000, "x" * 30_001, "\x1b[2J\r"):
            assert wire.commit_offset(connection, group, "t", 0, 3) == 0
    metrics = scrape(url_of(broker))
    assert lag_of(metrics, "billing", "t") == (7, 0, 0)
    assert lag_of(metrics, r"a\"} 1\\\nb", "t") == (6, 0, 0)
    lags = [series for series in metrics if series.startswith("cordwood_group_lag{")]
    assert len(lags) == 5
    assert all(len(series) < 400 and series.isprintable() for series in lags)


def test_lag_of_a_share_group_leaves_out_finished_records(start_broker):
    broker = start_broker(settings=group_types_scene.SETTINGS)
    with group_types_scene.play(broker):
        assert lag_of(scrape(url_of(broker)), "queue", "jobs") == (15, 0, 0)


def test_lag_of_partitions_that_other_brokers_hold(cluster, wait_until):
    cluster.stage_lagging_groups()
    wait_until(lambda: lag_of(scrape(cluster.urls[1]), "late", "aging") == (10, 10, 0), "the lag")
    wait_until(lambda: lag_of(scrape(cluster.urls[1]), "lost", "aging") == (8, 6, 2), "the loss")
    assert scrape(cluster.urls[1])["cordwood_group_lag_unknown_partitions"] == 0
    assert lag_of(scrape(cluster.urls[2]), "late", "aging") == (None, None, None)
    with wire.Connection(cluster.ports[2]) as connection:
        assert wire.list_offset(connection, "aging", 0, -1000)[0] == UNSUPPORTED_VERSION

    cluster.create("fresh", "3")
    Inspector(cluster.urls[1]).api("cluster/brokers/3", {"action": "kill"})
    wait_until(lambda: scrape(cluster.urls[1])["kafka_controller_kafkacontroller_fencedbrokercount"] == 1, "the kill")
    cluster.commit("late", "fresh", 0, 0)
    cluster.produce(2, "aging", 0, records(1))
    wait_until(lambda: lag_of(scrape(cluster.urls[1]), "lost", "aging") == (9, 6, 2), "the lag without broker 3")
    metrics = scrape(cluster.urls[1])
    assert lag_of(metrics, "late", "fresh") == (None, None, None)
    assert metrics["cordwood_group_lag_unknown_partitions"] >= 1


def test_one_broker_reports_the_controller_and_the_winner_an_unclean_election(cluster, wait_until):
    def act(action, number):
        Inspector(cluster.urls[3]).api(f"cluster/brokers/{number}", {"action": action})

    def is_settled(*running):
        brokers = Inspector(cluster.urls[3]).api("cluster")["brokers"]
        return [broker["state"] for broker in brokers] == [("stopped", "running")[n in running] for n in (1, 2, 3)]

    def values(series, *numbers):
        return [scrape(cluster.urls[number]).get(series) for number in numbers]

    assert values(CONTROLLERS, 1, 2, 3) == [1, 0, 0]
    cluster.create("t", "1:2", "min.insync.replicas=1", "unclean.leader.election.enable=true")
    cluster.produce(1, "t", 0, records(1))
    assert values('kafka_network_requestmetrics_requests_total{request="FetchFollower"}', 1)[0] > 0
    assert values('kafka_network_requestmetrics_requests_total{request="FetchConsumer"}', 1) == [None]

    act("stop", 1)
    wait_until(lambda: is_settled(2, 3) and values(CONTROLLERS, 2, 3) == [1, 0], "broker 2 to report the controller")
    assert values(UNCLEAN_ELECTIONS, 2, 3) == [0, 0]
    act("stop", 2)
    wait_until(lambda: is_settled(3), "broker 2 to stop")
    act("start", 1)
    wait_until(lambda: is_settled(1, 3) and values(UNCLEAN_ELECTIONS, 1, 3) == [1, 0], "an unclean election")
