"""The inspector on tiered topics: in a running broker, on a stopped directory and with `--brokers`."""

import json
from concurrent.futures import ThreadPoolExecutor

import harness
import pytest
import s3_servers
import tiered
from inspector_http import Inspector

SETTINGS = {"cordwood.inspector.listener": "127.0.0.1:0", "cordwood.inspector.actions": "true"}
# The newest segments stay local, so that both tiers have records.
PARTLY_LOCAL = {"local.retention.bytes": 2 * tiered.SEGMENT_BYTES}
PARTITION = "topics/events/partitions/0"


def inspector_of(broker):
    return Inspector(f"http://127.0.0.1:{broker.inspector_port()}")


def settled_tiers(inspector):
    """Waits until the uploads and local retention have nothing left to do."""

    def settled():
        tiers, retention = inspector.api(f"{PARTITION}/tiers"), inspector.api(f"{PARTITION}/retention")
        is_idle = tiers["lag_segments"] == 0 and retention["goes_segments"] == 0
        return is_idle and tiers["local_start"] == retention["verdicts"][0]["base"] != "0" and tiers

    return harness.wait_until(settled, lambda: f"the uploads: {inspector.api(f'{PARTITION}/tiers')}")


def error_of(inspector, path):
    response = inspector.request(f"/api/v1/{path}")
    assert response.status == 409, response.text
    return json.loads(response.text)["error"]


def search(inspector, query=""):
    """Returns the records and the last page."""
    page = inspector.api(f"topics/events/search?limit=200&{query}")
    rows = page["rows"]
    while page["cursor"]:
        page = inspector.api(f"topics/events/search?limit=200&cursor={page['cursor']}")
        rows += page["rows"]
    return [row["record"] for row in rows], page


def browse(inspector, parameter, start, link):
    rows = []
    while start is not None:
        page = inspector.api(f"{PARTITION}/records?limit=23&{parameter}={start}")
        assert not page["incomplete"], page["says"]
        rows, start = rows + page["rows"], page[link]
    return rows


def assert_shows_all_records(inspector, topic):
    local_start = int(inspector.api(f"{PARTITION}/tiers")["local_start"])
    expected = [
        (each.offset, each.value.decode(), each.offset in topic.uncommitted, each.offset < local_start)
        for each in topic.written
    ]
    assert {each[3] for each in expected} == {True, False}
    for rows in (
        browse(inspector, "offset", 0, "next"),
        browse(inspector, "before", 1 << 40, "previous"),
        search(inspector)[0],
        search(inspector, "order=newest")[0],
    ):
        data = [row for row in rows if row["kind"] == "data"]
        shown = [(int(row["offset"]), row["value"]["text"], row["aborted"], row["in_remote_storage"]) for row in data]
        assert sorted(shown) == expected
    record = topic.written[7]
    assert inspector.request(f"/api/v1/{PARTITION}/records/{record.offset}/value").text == record.value.decode()
    later = search(inspector, f"from_ms={topic.timestamps[record.offset]}")[0]
    assert sorted(int(row["offset"]) for row in later) == [each.offset for each in topic.written[7:]]


@pytest.fixture(scope="module")
def filled(tmp_path_factory):
    """A broker whose topic has transactions in both tiers. The tests do not change it."""
    folder = tmp_path_factory.mktemp("tiered")
    with tiered.single_node(folder, settings=SETTINGS) as broker:
        topic = tiered.Topic(broker.start()).create(PARTLY_LOCAL)
        topic.fill_with_transactions()
        inspector = inspector_of(broker)
        yield folder, topic, inspector, settled_tiers(inspector)


@pytest.fixture
def running(tmp_path):
    with tiered.single_node(tmp_path, settings=SETTINGS) as broker:
        yield broker.start()


def test_the_tiers_agree_with_list_offsets_and_with_the_store(filled):
    folder, topic, inspector, tiers = filled
    offsets = topic.offsets()
    assert [int(tiers[name]) for name in ("log_start", "local_start", "highest_remote", "log_end")] == [
        offsets[each] for each in (tiered.EARLIEST, tiered.EARLIEST_LOCAL, tiered.LATEST_TIERED, tiered.LATEST)
    ]
    logs = tiered.stored_files(folder / "archive", "events", ".log")
    size = sum(path.stat().st_size for path in logs)
    assert (tiers["remote_segments"], tiers["remote_bytes"], tiers["problem"]) == (len(logs), size, None)
    assert str(folder / "archive") in tiers["store"]
    assert "local.retention.bytes" in tiers["local"][0]["says"]

    assert inspector.api(f"{PARTITION}/tiers?newest=2")["omitted_segments"] == len(logs) - 2
    rows = inspector.api(f"{PARTITION}/remote-segments")["rows"]
    assert [f"{int(row['base']):020}-{row['id']}.log" for row in reversed(rows)] == [path.name for path in logs]
    assert inspector.status("/api/v1/topics/__transaction_state/partitions/0/tiers") == 404

    def listed():
        return {row["name"]: row["remote_storage_bytes"] for row in inspector.api("topics")["rows"]}

    harness.wait_until(lambda: listed()["events"] == size, "the remote size in the list of topics")
    assert listed()["__transaction_state"] is None
    assert inspector.api("topics/events")["partitions"][0]["remote_storage_bytes"] == size


def test_records_are_read_from_both_tiers(filled):
    _, topic, inspector, _ = filled
    assert_shows_all_records(inspector, topic)


def test_a_lookup_and_a_life_include_the_remote_tier(running):
    topic = tiered.Topic(running).create(PARTLY_LOCAL)
    topic.fill(6)
    inspector = inspector_of(running)
    tiers = settled_tiers(inspector)
    remote, local = topic.written[31].offset, topic.written[-1].offset
    for offset, is_remote in ((remote, True), (local, False)):
        for question in (f"offset={offset}", f"timestamp_ms={topic.timestamps[offset]}"):
            lookup = inspector.api(f"{PARTITION}/lookup?{question}")
            assert (lookup["found_offset"], lookup["in_remote_storage"]) == (str(offset), is_remote)
            assert ("download" in [step["kind"] for step in lookup["steps"]]) == is_remote

    def stages(offset):
        steps = inspector.api(f"{PARTITION}/records/{offset}/life")["steps"]
        return [(step["stage"], step["done"]) for step in steps[-3:]]

    assert stages(remote) == [("upload", True), ("local_delete", True), ("end", False)]
    assert stages(tiers["local_start"]) == [("upload", True), ("local_delete", False), ("end", False)]
    assert stages(int(tiers["log_end"]) - 1) == [("upload", False), ("local_delete", False), ("end", False)]


def test_the_other_views_work_with_a_log_start_below_the_local_segments(filled):
    _, _, inspector, tiers = filled
    partition = inspector.api(PARTITION)
    assert (partition["tiered"], partition["log_start"], partition["damage"]) == (True, "0", [])
    assert [file["name"] for file in partition["files"] if "ignores" in file["says"]] == []
    segment = f"segments/{tiers['local_start']}"
    for view in ("compaction", "compaction/keys", "location", f"{segment}/map", f"{segment}/index"):
        inspector.api(f"{PARTITION}/{view}")
    records = [row for number in range(2) for row in metadata_records(inspector, number)]
    assert any("COPY_SEGMENT_FINISHED" in row["value"]["decoded"] for row in records)


def metadata_records(inspector, partition):
    return inspector.api(f"topics/{tiered.METADATA_TOPIC}/partitions/{partition}/records?offset=0")["rows"]


def test_previews_count_remote_records_and_no_local_copies(filled):
    _, _, inspector, tiers = filled

    def preview(settings):
        changes = [{"name": name, "value": value} for name, value in settings.items()]
        return inspector.api("topics/events/settings/preview", {"changes": changes})

    assert preview({"local.retention.bytes": "1"})["deleted_bytes"] == 0
    switched_off = preview({"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
    assert switched_off["deleted_remote_bytes"] == tiers["remote_bytes"]
    assert switched_off["partitions"][0]["new_log_start"] == tiers["local_start"]

    assert inspector.api(f"{PARTITION}/retention")["tiered"]["new_log_start"] == "0"
    limited = inspector.api(f"{PARTITION}/retention?retention_bytes={3 * tiered.SEGMENT_BYTES}")["tiered"]
    assert 0 < limited["goes_segments"] < tiers["remote_segments"]
    assert limited["new_log_start"] == tiers["remote"][limited["goes_segments"]]["base"]


def test_a_missing_object_is_an_error_and_never_a_gap(running, tmp_path):
    topic = tiered.Topic(running).create(PARTLY_LOCAL)
    topic.fill(6)
    inspector = inspector_of(running)
    tiers = settled_tiers(inspector)
    lost = tiers["remote"][1]["base"]
    tiered.stored_files(tmp_path / "archive", "events", ".log")[1].unlink()

    for view in (f"records?offset={lost}", f"records/{lost}/value", f"records/{lost}/life", f"lookup?offset={lost}"):
        assert f"from remote storage at offset {lost}" in error_of(inspector, f"{PARTITION}/{view}")
    page = inspector.api(f"{PARTITION}/records?offset=0&limit=200")
    assert (page["incomplete"], page["next"], len(page["rows"])) == (True, lost, int(lost))
    records, last = search(inspector)
    assert f"skipped offsets {lost} to" in last["unread"][0]["reason"]
    assert int(records[-1]["offset"]) == topic.written[-1].offset
    assert '"incomplete":true' in inspector.request("/api/v1/topics/events/search/export").text


def test_it_says_why_a_segment_is_not_copied(running):
    topic = tiered.Topic(running).create(PARTLY_LOCAL)
    inspector = inspector_of(running)
    tiered.Transactions(topic, "open").append()
    topic.fill(2)

    def reason():
        return inspector.api(f"{PARTITION}/tiers")["local"][0]["says"]

    assert "a transaction that starts at offset 0 is still open" in reason()
    assert topic.alter({"remote.log.copy.disable": "true", "local.retention.bytes": -2}) == (0, None)
    topic.wait_for(lambda: "remote.log.copy.disable" in reason(), reason)


def test_a_stopped_directory_with_and_without_its_store(running, tmp_path):
    topic = tiered.Topic(running).create(PARTLY_LOCAL)
    topic.fill_with_transactions()
    live = settled_tiers(inspector_of(running))
    running.stop()
    with harness.Inspect(tmp_path, tmp_path / "data", "--remote-storage", f"file://{tmp_path}/archive") as inspect:
        inspector = Inspector(inspect.start().url)
        assert inspector.api(f"{PARTITION}/tiers") == live
        assert inspector.api("topics/events")["partitions"][0]["log_start"] == "0"
        assert_shows_all_records(inspector, topic)
    with harness.Inspect(tmp_path, tmp_path / "data") as inspect:
        inspector = Inspector(inspect.start().url)
        tiers = inspector.api(f"{PARTITION}/tiers")
        assert tiers["remote"] == live["remote"]
        assert "--remote-storage" in tiers["problem"]
        assert "--remote-storage" in error_of(inspector, f"{PARTITION}/records?offset=0")
        newest = inspector.api(f"{PARTITION}/records?before={1 << 40}&limit=200")
        assert (newest["rows"][0]["offset"], newest["incomplete"]) == (live["local_start"], True)
        assert inspector.api(PARTITION)["damage"] == []


@pytest.mark.long
def test_a_hung_store_delays_no_other_request_and_no_stop(tmp_path):
    with s3_servers.Moto(tmp_path) as server, s3_servers.Proxy(server.start()) as proxy:
        store = server.settings("events/", through=proxy)
        with tiered.single_node(tmp_path, settings=SETTINGS, store=store) as broker, ThreadPoolExecutor(5) as pool:
            topic = tiered.Topic(broker.start()).create(PARTLY_LOCAL)
            topic.fill(9)
            inspector = inspector_of(broker)
            tiers = settled_tiers(inspector)
            secret = store["rsm.config.storage.aws.secret.access.key"]
            assert secret not in json.dumps([tiers, inspector.api("settings")])

            proxy.fault = "hang"
            pages = [f"{PARTITION}/records?offset={span['base']}" for span in tiers["remote"][:5]]
            waiting = [pool.submit(error_of, inspector, page) for page in pages[:4]]
            topic.wait_for(lambda: proxy.hanging >= len(waiting), "more reads than the inspector has workers")
            assert inspector.status("/metrics") == 200
            assert inspector.api(f"{PARTITION}/records?offset={tiers['local_start']}")["rows"]
            assert all("did not respond" in each.result() for each in waiting)

            held = len(proxy.requests)
            pool.submit(inspector.request, f"/api/v1/{pages[-1]}")
            topic.wait_for(lambda: len(proxy.requests) > held, "another read")
            broker.stop()


@pytest.mark.long
def test_every_broker_of_a_local_cluster_reads_the_remote_tier(tmp_path):
    settings = {**tiered.fast_settings(3), **SETTINGS}
    del settings["remote.log.metadata.manager.listener.name"]
    overrides = [word for key, value in settings.items() for word in ("--override", f"{key}={value}")]
    options = [
        "--brokers",
        "3",
        "--port",
        "0",
        "--log-format",
        "json",
        "--remote-storage",
        f"file://{tmp_path}/archive",
    ]
    with harness.Process(str(tmp_path / "cluster.log")) as cluster:
        ready = json.loads(cluster.launch([harness.binary(), *options, *overrides], r'(\{.*"control_token".*\})\n')[1])
        servers = ready["bootstrap_servers"]
        configs = {**tiered.TOPIC_SETTINGS, **PARTLY_LOCAL}
        words = [word for key, value in configs.items() for word in ("--config", f"{key}={value}")]
        create = ["--create", "--topic", "events", "--replica-assignment", "1:2"]
        harness.tool("topics", "--bootstrap-server", servers, *create, *words)
        cluster.port = int(servers.split(",")[0].rpartition(":")[2])
        topic = tiered.Topic(cluster)
        topic.fill(6)
        leader, follower, other = (Inspector(each["inspector_url"].rstrip("/")) for each in ready["brokers"])

        def follower_reads_its_own_replica():
            shown = follower.api("topics/events")["partitions"][0]
            return shown["offsets_from"] is None and int(shown["high_watermark"]) > topic.written[-1].offset

        topic.wait_for(follower_reads_its_own_replica, "the follower's high watermark")
        for inspector in (leader, follower):
            settled_tiers(inspector)
            assert_shows_all_records(inspector, topic)
        assert [int(row["offset"]) for row in search(other)[0]] == [each.offset for each in topic.written]

        def stopped_about():
            try:
                return follower.api("about")["mode"] == "directory"
            except (OSError, AssertionError):  # The port closes briefly.
                return False

        leader.api("cluster/brokers/2", {"action": "stop"})
        topic.wait_for(stopped_about, "the inspector of the stopped broker")
        assert follower.api(f"{PARTITION}/records?offset=0")["rows"][0]["in_remote_storage"]
