"""Resetting offsets, emptying topics, deleting groups, and listing ACLs and broker settings through the inspector."""

import json
import secrets
from pathlib import Path

import group_types_scene
import harness
import pytest
import wire
from broker_process import BrokerProcess
from inspector_http import Inspector
from security_keys import properties_text

SETTINGS = {
    "cordwood.inspector.listener": "127.0.0.1:0",
    "cordwood.inspector.actions": "true",
    "offsets.topic.num.partitions": "1",
}
AUTHORIZER = {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
TWO_PM_MS = 1_769_868_000_000  # 2026-01-31T14:00:00Z
CHANGES = {
    "groups/billing/offsets": {"topic": "orders", "to": "earliest"},
    "groups/billing/offsets/preview": {"topic": "orders", "to": "earliest"},
    "groups/billing/deletion": {"confirm": "billing"},
    "topics/orders/records/deletion": {"confirm": "orders"},
}


def inspector_of(broker, token=None):
    return Inspector(f"http://127.0.0.1:{broker.inspector_port()}", token)


def error_of(inspector, path, body, status):
    response = inspector.request(f"/api/v1/{path}", body)
    assert response.status == status, response.text
    return json.loads(response.text)["error"]


def column(rows, name):
    return [row[name] for row in rows]


def committed(inspector):
    return column(inspector.api("groups/billing")["offsets"], "committed")


@pytest.fixture
def broker(start_broker):
    """orders-0 has records of 13:00, 14:00 and 15:00 and orders-1 one of 13:00. `billing` has read orders-0."""
    broker = start_broker(settings={**group_types_scene.SETTINGS, **SETTINGS})
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, "orders", 2, {"retention.ms": "-1"})
        for partition, hours in [(0, -1), (0, 0), (0, 1), (1, -1)]:
            batch = wire.batch([(b"k", b"v")], TWO_PM_MS + hours * 3_600_000)
            assert wire.produce(connection, "orders", partition, batch)[0] == 0
        harness.wait_until(lambda: wire.find_coordinator(connection, "billing") == 0, "a coordinator")
        harness.wait_until(lambda: wire.commit_offset(connection, "billing", "orders", 0, 3) == 0, "the commit")
    return broker


def test_reset_to_a_time_commits_what_the_preview_shows(broker):
    inspector = inspector_of(broker)
    for to, expected in {
        "2026-01-31T14:00:00Z": ["1", "1"],
        "2026-01-31T19:30:00+05:30": ["1", "1"],
        "2026-01-31T06:00:00.001-08:00": ["2", "1"],
        "2999-01-01T00:00:00Z": ["3", "1"],
        "1969-12-31T23:59:59.999Z": ["0", "0"],
    }.items():
        rows = inspector.api("groups/billing/offsets/preview", {"topic": "orders", "to": to})["partitions"]
        assert (column(rows, "old_offset"), column(rows, "new_offset")) == (["3", None], expected), to
    assert committed(inspector) == ["3"]

    inspector.api("groups/billing/offsets", {"topic": "orders", "to": "2026-01-31T14:00:00Z"})
    assert committed(inspector) == ["1", "1"]
    assert "a time such as" in error_of(inspector, "groups/billing/offsets", {"topic": "orders", "to": "14:00"}, 400)


def test_emptying_keeps_the_topic_and_its_offsets(broker):
    inspector = inspector_of(broker)
    path = "topics/orders/records/deletion"
    assert "confirm" in error_of(inspector, path, {"confirm": "order"}, 400)
    one = inspector.api(path, {"confirm": "orders", "partition": 1})
    assert one["partitions"] == [{"partition": 1, "log_start": "1", "error": None}]
    assert column(inspector.api("topics/orders")["partitions"], "log_start") == ["0", "1"]

    def set_policy(policy):
        inspector.api("topics/orders/settings", {"changes": [{"name": "cleanup.policy", "value": policy}]})

    set_policy("compact")
    assert "cleanup.policy=compact" in error_of(inspector, path, {"confirm": "orders"}, 409)
    set_policy("compact,delete")
    both = inspector.api(path, {"confirm": "orders"})
    assert (both["failed"], column(both["partitions"], "log_start")) == (0, ["3", "1"])
    assert inspector.api("topics/orders/records", {"partition": 0, "key": "k", "value": "v"})["offset"] == "3"


def test_groups_of_every_type_are_deleted_once_their_members_have_left(broker):
    inspector = inspector_of(broker)
    with group_types_scene.play(broker), wire.Connection(broker.port) as connection:
        for group, api in [("queue", "ShareGroupHeartbeat"), ("counter", "StreamsGroupHeartbeat")]:
            assert "active members" in error_of(inspector, f"groups/{group}/deletion", {"confirm": group}, 409)
            (member,) = inspector.api(f"groups/{group}")["members"]
            leave = {"group_id": group, "member_id": member["id"], "member_epoch": -1, "rack_id": None}
            if group == "queue":
                response = connection.call(api, 1, **leave, subscribed_topic_names=None)
            else:
                unset = ["instance_id", "topology", "active_tasks", "standby_tasks", "warmup_tasks", "process_id"]
                unset += ["user_endpoint", "client_tags", "task_offsets", "task_end_offsets"]
                response = connection.call(api, 0, **leave, **dict.fromkeys(unset))
            assert response["error_code"] == 0, response
    for group in ("queue", "counter", "billing"):
        inspector.api(f"groups/{group}/deletion", {"confirm": group})
    assert inspector.api("groups")["rows"] == []
    assert "no group" in error_of(inspector, "groups/billing/deletion", {"confirm": "billing"}, 404)


def test_other_sites_and_read_only_inspectors_change_nothing(broker, start_broker):
    for path, body in CHANGES.items():
        foreign = inspector_of(broker).request(f"/api/v1/{path}", body, {"Origin": "http://other.invalid"})
        assert foreign.status == 403, path
    broker.stop()
    inspector = inspector_of(start_broker(settings={**SETTINGS, "cordwood.inspector.actions": "false"}))
    assert [inspector.status(f"/api/v1/{path}", body) for path, body in CHANGES.items()] == [403] * len(CHANGES)
    assert column(inspector.api("topics/orders")["partitions"], "log_start") == ["0", "0"]


def test_settings_and_acls_need_the_token_and_show_no_secret(start_broker, tmp_path):
    token, secret = secrets.token_hex(12), secrets.token_hex(12)
    (tmp_path / "provided").write_text(f"rack={secret}\n")
    hidden = {
        "cordwood.inspector.token": token,
        "sasl.jaas.config": f'org.apache.kafka.common.security.plain.PlainLoginModule required user_a="{secret}";',
        "broker.rack": f"${{file:{tmp_path}/provided:rack}}",
        "plugin.api.key": secret,
        "sasl.oauthbearer.jwks.endpoint.url": f"https://user:{secret}@127.0.0.1:1/keys",
    }
    broker = start_broker(settings={**SETTINGS, **AUTHORIZER, **hidden, "super.users": "User:ANONYMOUS"})
    server = ["--bootstrap-server", broker.address()]
    harness.tool("acls", *server, "--add", "--deny-principal", "User:eve", "--operation", "Read", "--topic", "orders")
    default = ["--entity-type", "brokers", "--entity-default"]
    harness.tool("configs", *server, "--alter", *default, "--add-config", "log.retention.ms=5000000")

    def check(inspector):
        stranger = inspector.with_token(None)
        assert stranger.status("/api/v1/settings") == stranger.status("/api/v1/acls") == 401
        (acl,) = inspector.api("acls?search=EVE")["rows"]
        assert list(acl.values()) == ["TOPIC", "orders", "LITERAL", "User:eve", "*", "READ", "DENY"]
        rows = {row["name"]: row for row in inspector.api("settings")["rows"]}
        retention = rows["log.retention.ms"]
        assert (retention["value"], retention["source"]) == ("5000000", "dynamic default broker")
        return rows

    rows = check(inspector_of(broker, token))
    # DescribeConfigs withholds super.users too.
    assert {name for name, row in rows.items() if row["withheld"]} == {*hidden, "super.users"}
    assert secret not in json.dumps(rows)
    assert token not in json.dumps(rows)
    assert rows["log.segment.bytes"]["is_default"]
    assert [inspector_of(broker).status(f"/api/v1/{path}", body) for path, body in CHANGES.items()] == [401] * 4

    broker.stop()
    with harness.Inspect(str(tmp_path), "data") as inspect:
        stored = Inspector(inspect.start().url, inspect.token)
        assert "log.segment.bytes" not in check(stored)
        assert [stored.status(f"/api/v1/{path}", body) for path, body in CHANGES.items()] == [403] * 4


@pytest.mark.long
def test_a_secured_member_acts_through_other_leaders_and_coordinators(tmp_path, wait_until):
    password = secrets.token_hex(12)
    module = "org.apache.kafka.common.security.plain.PlainLoginModule"
    jaas = f'{module} required username="node" password="{password}" user_node="{password}";'
    shared = SETTINGS | AUTHORIZER
    shared |= {
        "listeners": "SASL_PLAINTEXT://127.0.0.1:0",
        "security.inter.broker.protocol": "SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config": jaas,
        "super.users": "User:node",
    }
    client = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.jaas.config": jaas}
    (tmp_path / "client.properties").write_text(properties_text(client))
    (tmp_path / "cluster.properties").write_text(properties_text(shared | {"log.dirs": tmp_path / "cluster"}))
    arguments = ["--log-format", "json", "--brokers", 3]
    with BrokerProcess(tmp_path, tmp_path / "cluster.properties", *arguments) as cluster:
        token = Path(cluster.ready["inspector_token_file"]).read_text().strip()
        inspectors = [Inspector(broker["inspector_url"], token) for broker in cluster.ready["brokers"]]
        login = ["--command-config", tmp_path / "client.properties"]
        cluster.tool("topics", *login, "--create", "--topic", "orders", "--replica-assignment", "1,2,3")
        reset = ["--group", "billing", "--topic", "orders", "--reset-offsets", "--to-earliest", "--execute"]
        cluster.tool("consumer-groups", *login, *reset)
        coordinator = inspectors[0].api("groups/billing")["coordinator"]
        other, stopped = sorted({1, 2, 3} - {coordinator})
        inspector = inspectors[other - 1]
        for partition in range(3):
            inspector.api("topics/orders/records", {"partition": partition, "value": "v"})

        future = {"topic": "orders", "to": "2999-01-01T00:00:00Z"}
        rows = inspector.api("groups/billing/offsets/preview", future)["partitions"]
        assert (column(rows, "old_offset"), column(rows, "new_offset")) == (["0"] * 3, ["1"] * 3)
        inspector.api("groups/billing/offsets", future)
        assert committed(inspector) == ["1"] * 3
        assert password not in json.dumps(inspector.api("settings"))

        inspector.api(f"cluster/brokers/{stopped}", {"action": "stop"})
        wait_until(lambda: inspector.api("cluster")["offline"] == 1, "a partition without a leader")
        # That view has the controller's metadata, which the broker may not have applied yet.
        wait_until(
            lambda: "has no leader" in (inspector.api("topics/orders")["partitions"][stopped - 1]["problem"] or ""),
            "the broker to see it",
        )
        assert "has no leader" in error_of(inspector, "groups/billing/offsets", future, 409)
        path = "topics/orders/records/deletion"
        emptied = inspector.api(path, {"confirm": "orders"})
        assert emptied["failed"] == 1
        for row in emptied["partitions"]:
            expected = (None, "it has no leader") if row["partition"] == stopped - 1 else ("1", None)
            assert (row["log_start"], row["error"]) == expected
        assert "has no leader" in error_of(inspector, path, {"confirm": "orders", "partition": stopped - 1}, 409)
        inspector.api("groups/billing/deletion", {"confirm": "billing"})
        assert inspector.api("groups")["rows"] == []
