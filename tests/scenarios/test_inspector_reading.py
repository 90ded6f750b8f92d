"""Any broker's inspector reads the whole topic, forwards and backwards, and says when it cannot."""

import harness
import pytest
import security_keys
from broker_process import BrokerProcess
from cluster import CORDWOOD, KAFKA, Cluster
from confluent_kafka import Producer
from inspector_http import Inspector as TokenInspector
from secured_session import DENY, READ, acl
from test_inspector_cluster import Inspector, inspectors_of, start
from test_security_cluster import HOST, SecuredCluster, Users


def produce(settings, records, topic="t"):
    """`records` are pairs of a partition and a key."""
    producer = Producer({"log_level": 0, "enable.idempotence": True, **settings})
    for partition, key in records:
        producer.produce(topic, "v", key, partition)
    assert producer.flush(120) == 0


def search(get, query=""):
    """Returns the keys of all matches, and the last page."""
    pages = [get(f"topics/t/search?{query}")]
    while pages[-1]["cursor"]:
        pages.append(get(f"topics/t/search?cursor={pages[-1]['cursor']}"))
    return [row["record"]["key"]["text"] for page in pages for row in page["rows"]], pages[-1]


def complete_search(get, query=""):
    keys, last = search(get, query)
    return None if last["incomplete"] else sorted(keys)


def assert_incomplete(page, partitions, reason):
    assert (page["incomplete"], page["caught_up"]) == (True, False)
    assert sorted(part["partition"] for part in page["unread"]) == partitions
    assert all(reason in part["reason"] for part in page["unread"]), page["unread"]
    assert int(page["scanned_offsets"]) < int(page["total_offsets"])


def test_every_broker_covers_the_whole_topic(tmp_path, wait_until):
    with start(tmp_path, **{"cordwood.inspector.actions": "true"}) as cluster:
        at = inspectors_of(cluster)
        cluster.tool("topics", "--create", "--topic", "t", "--replica-assignment", "1:2,2:3,3:2")
        produce({"bootstrap.servers": cluster.ready["bootstrap_servers"]}, [(n, f"k{n}") for n in range(3)])
        for inspector in at.values():
            wait_until(lambda one=inspector: one.get("topics/t"), "the topic")
            wait_until(lambda one=inspector: complete_search(one.get) == ["k0", "k1", "k2"], "all records")
            wait_until(lambda one=inspector: one.get("topics?search=t")["rows"][0]["records"] == "3", "the count")
        get = at[1].get
        wait_until(lambda: len(get("topics/t/follow")["rows"]) == 3, "all records in a follow")
        wait_until(lambda: [row["log_end"] for row in get("topics/t")["partitions"]] == ["1"] * 3, "the offsets")
        (record,) = wait_until(lambda: get("topics/t/partitions/2/records?offset=0"), "the record")["rows"]
        assert (record["key"]["text"], record["remote"], record["position"]) == ("k2", True, -1)
        (record,) = get("topics/t/partitions/0/records?offset=0")["rows"]
        assert (record["remote"], record["segment"], record["position"]) == (False, "0", 0)
        location = get("topics/t/partitions/2/location")
        assert not location["has_files"]
        assert [holder["inspector_url"] for holder in location["holders"]] == [at[3].url, at[2].url]

        at[1].post("cluster/brokers/3", action="kill")
        wait_until(lambda: get("topics/t")["partitions"][2]["leader"] == 2, "a new leader")
        wait_until(lambda: complete_search(get, "key=k2") == ["k2"], "the record at the new leader")
        wait_until(lambda: at[3].get("about").get("mode") == "directory", "the stopped broker's directory")
        # The other brokers may have got records since this one stopped.
        keys, last = search(at[3].get)
        assert "k2" in keys
        assert_incomplete(last, [0, 1, 2], "see broker")
        assert at[3].get("topics/t/partitions/2/records?offset=0")["incomplete"]
        assert at[3].call("topics/t/partitions/2/records/1/value")[0] == 409

        at[1].post("cluster/brokers/2", action="kill")
        wait_until(lambda: [row["leader"] for row in get("topics/t")["partitions"]] == [1, None, None], "no leaders")
        keys, last = search(get)
        assert keys == ["k0"]
        assert_incomplete(last, [1, 2], "no leader")
        assert get("topics?search=t")["rows"][0]["uncounted_partitions"] == 2
        assert at[1].call("topics/t/partitions/2/records?offset=0")[0] == 409


def test_pages_count_records_in_a_compacted_topic(tmp_path):
    settings = ["cordwood.inspector.listener=127.0.0.1:0", "cordwood.inspector.actions=true"]
    arguments = ["--port", "0", "--log-format", "json", *(word for one in settings for word in ("--override", one))]
    with BrokerProcess(tmp_path, *arguments) as broker:
        inspector = Inspector(broker.ready["inspector_url"])
        broker.tool("topics", "--create", "--topic", "t", "--config", "cleanup.policy=compact")
        keys = ["hot" if n % 100 else str(n) for n in range(20_000)]
        produce({"bootstrap.servers": broker.ready["bootstrap_servers"]}, [(0, key) for key in keys])
        for kind in ("roll", "compact"):
            inspector.post("topics/t/partitions/0/maintenance", kind=kind)
        left = [*range(0, 20_000, 100), 19_999]

        def followed():
            return [int(row["record"]["offset"]) for row in inspector.get("topics/t/follow")["rows"]]

        harness.wait_until(lambda: followed() == left[-20:], "the newest records of the compacted log")
        offsets, before = [], 20_000
        while before is not None:
            page = inspector.get(f"topics/t/partitions/0/records?before={before}")
            offsets, before = [int(row["offset"]) for row in page["rows"]] + offsets, page["previous"]
        assert offsets == left
        assert search(inspector.get, "order=newest")[0] == [keys[offset] for offset in reversed(left)]


@pytest.mark.long
@pytest.mark.kafka
def test_a_search_outlasts_a_frozen_and_a_killed_leader(tmp_path):
    cluster = Cluster(tmp_path, [CORDWOOD] * 3, settings={"min.insync.replicas": 1})
    address = f"{HOST}:{harness.free_port()}"
    cluster.brokers[1].settings["cordwood.inspector.listener"] = address
    get = Inspector(f"http://{address}/").get
    with cluster:
        cluster.create_topic("t", replicas=[2, 3])
        keys = sorted(f"k{n}" for n in range(30))
        produce({"bootstrap.servers": cluster.bootstrap_servers}, [(0, key) for key in keys])
        for fail, recover in (("pause", "resume"), ("kill", "start")):
            cluster.wait_for_full_isrs()
            cluster.wait_for(lambda: complete_search(get) == keys, "all records")
            first = get("topics/t/search?limit=1")
            leader = cluster.leader("t")
            getattr(leader, fail)()
            rest, last = search(get, f"cursor={first['cursor']}")
            # On a very slow machine, the election may take longer than a search waits.
            assert last["incomplete"] or [row["record"]["key"]["text"] for row in first["rows"]] + rest == keys
            cluster.wait_for(lambda: complete_search(get) == keys, "all records at the new leader")
            getattr(leader, recover)()


@pytest.mark.long
@pytest.mark.kafka
def test_a_secured_broker_reads_from_a_kafka_broker(tmp_path):
    users = Users(tmp_path)
    cluster = SecuredCluster(tmp_path, users, [CORDWOOD, KAFKA])
    ours, kafka = cluster.brokers.values()
    address, token = f"{HOST}:{harness.free_port()}", security_keys.password()
    ours.settings |= {"cordwood.inspector.listener": address, "cordwood.inspector.token": token}
    # Kafka's broker applies ACLs to the principal of the other broker.
    kafka.settings |= {"super.users": "User:admin", "allow.everyone.if.no.acl.found": "true"}
    get = TokenInspector(f"http://{address}/", token).api
    with cluster:
        cluster.create_topic("t", settings={"min.insync.replicas": 1}, replicas=[kafka.id])
        settings = users.client_settings([ours.port, kafka.port], "admin")
        producer = Producer({**settings, "transactional.id": "pay", "compression.type": "zstd"})
        producer.init_transactions(120)
        for key, end in (("aborted", producer.abort_transaction), ("committed", producer.commit_transaction)):
            producer.begin_transaction()
            producer.produce("t", "v", key)
            assert producer.flush(120) == 0
            end(120)

        def followed():
            return [(row["record"]["key"]["text"], row["record"]["aborted"]) for row in get("topics/t/follow")["rows"]]

        cluster.wait_for(lambda: followed() == [("aborted", True), ("committed", False)], "both transactions")
        cluster.wait_for(lambda: search(get, "order=newest")[0] == ["committed", "aborted"], "the newest first")
        (holder,) = get("topics/t/partitions/0/location")["holders"]
        assert (holder["broker"], holder["host"], holder["inspector_url"]) == (kafka.id, HOST, None)

        with users.session(ours.port, "admin") as admin:
            admin.add_acls(acl("node", READ, "t", permission=DENY))
        cluster.wait_for(lambda: "AUTHORIZATION" in str(search(get)[1]["unread"]), "the denial")
        assert_incomplete(search(get)[1], [0], "the broker's own principal")
        assert token not in kafka.output()
