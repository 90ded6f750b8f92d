"""Transactions and both types of groups, as the inspector, /metrics and the offline tools show them."""

import contextlib
import json
import re
import urllib.error
import urllib.parse
import urllib.request
from pathlib import Path

import coordinator_scene as scene
import harness
import pytest
import wire
from schema_wire import versioned


def get(url):
    with urllib.request.urlopen(url, timeout=60) as response:
        return response.read().decode()


def api(base, path, **parameters):
    return json.loads(get(f"{base}/api/v1/{path}?{urllib.parse.urlencode(parameters, quote_via=urllib.parse.quote)}"))


def url_of(broker):
    return re.search(r"inspector at (http://[\d.:]+)", broker.output()).group(1)


def metrics_of(broker):
    lines = (line.rsplit(" ", 1) for line in get(f"{url_of(broker)}/metrics").splitlines() if line[0] != "#")
    return {name: float(value) for name, value in lines}


@contextlib.contextmanager
def inspect(directory, tmp_path):
    with harness.Inspect(tmp_path, directory) as inspector:
        yield inspector.start().url


def all_open_transactions(base):
    """Each request reads at least one more partition of a directory."""
    while (page := api(base, "open-transactions"))["unchecked_partitions"] > 0:
        pass
    return page["rows"]


def check_scene(base):
    ids = api(base, "transactions")
    assert [(row["id"], row["state"]) for row in ids["rows"]] == [
        (scene.OPEN_ID, "Ongoing"),
        ("aborted", "CompleteAbort"),
        ("committed", "CompleteCommit"),
    ]
    assert ids["warnings"] == []
    assert [(row["topic"], row["standing"], row["transactional_id"]) for row in all_open_transactions(base)] == [
        ("stuck", "hanging", None),
        ("__consumer_offsets", "coordinated", scene.OPEN_ID),
        ("payments", "coordinated", scene.OPEN_ID),
    ]
    transaction = api(base, "transaction", id=scene.OPEN_ID)
    assert [topic["topic"] for topic in transaction["partitions"]] == ["__consumer_offsets", "payments"]
    partition = api(base, "topics/payments/partitions/0")
    (holder,) = partition["open_transactions"]
    assert (holder["transactional_id"], holder["holds_last_stable"]) == (scene.OPEN_ID, True)
    assert holder["first_offset"] == partition["last_stable"] == "4"

    assert [(row["name"], row["type"], row["state"]) for row in api(base, "groups")["rows"]] == [
        ("legacy", "classic", "Stable"),
        ("modern", "consumer", "Stable"),
    ]
    both = [{"topic": "orders", "partitions": [0, 1]}]
    (member,) = api(base, "groups/legacy")["members"]
    assert (member["assignment"], member["consumer"]) == (both, None)
    modern = api(base, "groups/modern")
    (member,) = modern["members"]
    assert member["assignment"] == member["consumer"]["target"] == both
    assert member["consumer"]["epoch"] == modern["assignment_epoch"] == modern["generation"]
    assert modern["offsets"] == []
    assert [(row["offset"], row["transactional_id"]) for row in modern["pending_offsets"]] == [("7", scene.OPEN_ID)]


@pytest.fixture
def staged_broker(start_broker, wait_until):
    broker = start_broker(settings=scene.SETTINGS)
    with scene.play(broker):
        wait_until(lambda: api(url_of(broker), "transactions")["open"] == 1, "the ended transactions to complete")
        yield broker


def test_live_broker_and_its_metrics(staged_broker):
    check_scene(url_of(staged_broker))
    metrics = metrics_of(staged_broker)
    expected = {
        'cordwood_groups{type="classic",state="Stable"}': 1,
        'cordwood_groups{type="consumer",state="Stable"}': 1,
        'cordwood_groups{type="consumer",state="Empty"}': 0,
        "cordwood_group_offset_commits_total": 3,
        'cordwood_transactional_ids{state="Ongoing"}': 1,
        'cordwood_transactional_ids{state="CompleteAbort"}': 1,
        'cordwood_transactions_total{outcome="committed"}': 1,
        'cordwood_transactions_total{outcome="aborted"}': 1,
        "cordwood_partitions_with_open_transactions": 3,
        "kafka_server_replicamanager_partitionswithlatetransactionscount": 1,
        'cordwood_coordinator_partitions{coordinator="group",state="active"}': 2,
        'cordwood_coordinator_partitions{coordinator="transaction",state="active"}': 2,
    }
    assert {name: metrics[name] for name in expected} == expected
    assert metrics["cordwood_classic_group_rebalances_total"] >= 1
    assert metrics["cordwood_consumer_group_rebalances_total"] >= 1
    assert metrics['cordwood_coordinator_load_max_seconds{coordinator="transaction"}'] > 0

    manual = (Path(harness.ROOT) / "docs/reference/monitoring.md").read_text()
    families = {
        name.split("{")[0] for name in metrics if re.match(r"cordwood_\w*(group|transaction|coordinator)", name)
    }
    assert [name for name in families if f"`{name}`" not in manual] == []


def test_copy_of_a_directory_and_its_restored_parts(staged_broker, cordwood, start_broker, tmp_path):
    assert "may be incomplete or hanging" in cordwood("backup", "data", "backup").stderr
    assert "open transaction" not in cordwood("restore", "backup", "whole").stderr
    with inspect(tmp_path / "whole", tmp_path) as base:
        check_scene(base)
    report = cordwood("verify", "whole").stdout
    assert "payments-0 has an open transaction" in report
    assert "warning" not in report

    # Without __transaction_state, the open transaction hangs until the printed commands are run.
    warnings = cordwood("restore", "backup", "part", "orders", "payments", "--with-groups").stderr
    commands = re.findall(r"`kafka-transactions --bootstrap-server HOST:PORT (.*)`", warnings)
    assert len(commands) == 2, warnings
    restored = start_broker(tmp_path / "part", settings=scene.SETTINGS)
    assert api(url_of(restored), "open-transactions")["hanging"] == 2
    for command in commands:
        cordwood("transactions", "--bootstrap-server", restored.address(), *command.split())
    assert api(url_of(restored), "open-transactions")["total"] == 0
    modern = api(url_of(restored), "groups/modern")
    assert (modern["type"], modern["offsets"], modern["pending_offsets"]) == ("consumer", [], [])

    # The ids in __transaction_state cannot be renumbered.
    assert restored.stop() == 0
    rejected = cordwood("import", "part", "whole/__transaction_state-0", check=False)
    assert rejected.returncode != 0
    assert "has already handed out producer ids" in rejected.stderr


def test_ten_thousand_ids_come_in_pages(tmp_path):
    def record(number):
        times = {"transaction_last_update_timestamp_ms": 1_700_000_000_000, "transaction_start_timestamp_ms": -1}
        empty = {"transaction_status": 0, "transaction_partitions": None, "transaction_timeout_ms": 60_000}
        key = versioned("TransactionLogKey", 0, transactional_id=f"id-{number:05}")
        return key, versioned("TransactionLogValue", 0, producer_id=number, **empty, **times)

    directory = tmp_path / "__transaction_state-0"
    directory.mkdir()
    (directory / f"{0:020}.log").write_bytes(wire.batch([record(number) for number in range(10_000)]))
    with inspect(directory, tmp_path) as base:
        first = api(base, "transactions")
        assert (first["total"], len(first["rows"]), first["next"]) == (10_000, 100, 100)
        last = api(base, "transactions", limit=500, **{"from": 9_900})
        assert (last["rows"][-1]["id"], last["next"]) == ("id-09999", None)
        assert api(base, "transactions", search="ID-0999")["total"] == 10
        for path, parameters, status in [
            ("transactions", {"limit": 501}, 400),
            ("open-transactions", {"from": -1}, 400),
            ("transaction", {}, 400),
            ("transaction", {"id": ".."}, 404),
        ]:
            with pytest.raises(urllib.error.HTTPError) as failure:
                api(base, path, **parameters)
            failure.value.close()
            assert failure.value.code == status


def test_find_decodes_what_kafkas_coordinators_wrote(golden, cordwood):
    def lines(name):
        output = cordwood("find", golden(name, to=name)).stdout
        return [json.loads(line[line.index("{") :]) for line in output.splitlines()]

    by_type = {}
    for record in lines("consumer-offsets"):
        by_type.setdefault(record["type"], []).append(record)
    joined, left = by_type["consumer_group_member"]
    assert (joined["group"], joined["topics"], joined["protocol"]) == ("g-group-consumer", ["g-plain"], "consumer")
    assert left["deleted"]
    target = by_type["consumer_group_target_assignment"][0]["target"]
    assert target == by_type["consumer_group_current_assignment"][0]["assigned"]
    assert target[0]["partitions"] == [0]

    ongoing = [record for record in lines("transaction-state") if record["status"] == "Ongoing"]
    assert ongoing[-1]["partitions"] == [{"topic": "__consumer_offsets", "partition": 0}]
