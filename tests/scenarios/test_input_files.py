"""Commands read CSV, JSON and properties files as people save them, or name the file, the line and the cause.

The tables of accepted and rejected forms are unit tests in src/cli/input. These tests check what the commands do.
"""

import json

import pytest


@pytest.fixture
def tool(cordwood, broker):
    """Runs a command against a broker with the topic `orders`: one partition with ten records."""

    def run(command, *args, **options):
        return cordwood(command, "--bootstrap-server", broker.address(), *args, **options)

    run("topics", "--create", "--topic", "orders", "--partitions", "1")
    run("console-producer", "--topic", "orders", input="record\n" * 10)
    return run


def assert_rejected(done, message):
    assert done.returncode == 1, done
    assert message in done.stderr, done
    assert "Exception" not in done.stderr + done.stdout, done


def committed(tool, group):
    done = tool("consumer-groups", "--reset-offsets", "--group", group, "--all-topics", "--to-current", "--export")
    return done.stdout.strip()


def test_reset_offsets_reads_files_as_people_save_them(tool, tmp_path):
    files = [
        b"orders,0,1\n\n",
        b"orders;0;2\r",
        b"orders, 0, 3.0,\r\n",
        "Topic\tPartition\tOffset\r\norders\t0\t4\r\n".encode("utf-16"),
        "sep=;\r\nReport;;\r\n;;\r\norders;0;5\u00a0\r\n".encode("utf-8-sig"),
    ]
    for offset, content in enumerate(files, 1):
        (tmp_path / "plan.csv").write_bytes(content)
        tool("consumer-groups", "--reset-offsets", "--group", "g", "--from-file", "plan.csv", "--execute")
        assert committed(tool, "g") == f"orders,0,{offset}", content


def test_reset_offsets_reads_its_own_export(tool, tmp_path):
    reset = ["consumer-groups", "--reset-offsets", "--group", "a,b", "--group", "c"]
    (tmp_path / "plan.csv").write_text(tool(*reset, "--topic", "orders", "--to-offset", "7", "--export").stdout)
    tool(*reset, "--from-file", "plan.csv", "--execute")
    assert [committed(tool, "a,b"), committed(tool, "c")] == ["orders,0,7", "orders,0,7"]


def test_a_bad_row_changes_no_offset_of_any_group(tool, tmp_path):
    reset = ["consumer-groups", "--reset-offsets", "--group", "a", "--group", "b", "--execute"]
    tool(*reset, "--topic", "orders", "--to-offset", "1")
    assert_rejected(tool(*reset, "--from-file", "plan.csv", check=False), "plan.csv")
    for row, cause in [
        ("b,Total,1,5", 'topic "Total" does not exist'),
        ("b,orders,1,5", 'topic "orders" has no partition 1'),
        ("b,orders,0,1.234", 'the offset "1.234" is ambiguous'),
        ("a,orders,0,5", "the offset of orders-0 is 5 here but 4 on line 1"),
    ]:
        (tmp_path / "plan.csv").write_text(f"a,orders,0,4\n{row}\n")
        assert_rejected(tool(*reset, "--from-file", "plan.csv", check=False), f"plan.csv line 2: {cause}")
    assert [committed(tool, "a"), committed(tool, "b")] == ["orders,0,1", "orders,0,1"]


@pytest.mark.parametrize(
    "command",
    [
        "delete-records --offset-json-file",
        "leader-election --election-type preferred --path-to-json-file",
        "reassign-partitions --execute --reassignment-json-file",
        "reassign-partitions --generate --broker-list 1 --topics-to-move-json-file",
    ],
)
def test_json_files(tool, tmp_path, command):
    entries = [{"topic": "orders", "partition": 0, "offset": 4.0, "replicas": [1]}]
    plan = tmp_path / "plan.json"
    plan.write_text(json.dumps({"partitions": entries, "topics": entries}, indent=1), "utf-16", newline="\r\n")
    assert "orders" in tool(*command.split(), plan.name).stdout
    plan.write_text('{\n  "version": 1\n  "partitions": []\n}\n')
    assert_rejected(tool(*command.split(), plan.name, check=False), 'plan.json line 3, column 3: expected ","')


def test_delete_records_deletes_nothing_if_a_partition_is_unknown(tool, tmp_path):
    (tmp_path / "plan.json").write_text(
        '{"partitions": [\n{"topic": "orders", "partition": 0, "offset": 4},\n'
        '{"topic": "ordres", "partition": 0, "offset": 4}]}'
    )
    done = tool("delete-records", "--offset-json-file", "plan.json", check=False)
    assert_rejected(done, 'plan.json line 3, column 1: topic "ordres" does not exist')
    assert tool("get-offsets", "--topic", "orders", "--time", "earliest").stdout == "orders:0:0\n"


def test_properties_files_from_windows(tool, tmp_path):
    (tmp_path / "client.properties").write_text("request.timeout.ms=60000 \r\nsecurity.protocol=PLAINTEXT \r\n")
    (tmp_path / "topic.properties").write_text("retention.ms\u00a0=\u00a01234567\r\n", "utf-16")
    entity = ["--entity-type", "topics", "--entity-name", "orders", "--command-config", "client.properties"]
    tool("configs", "--alter", *entity, "--add-config-file", "topic.properties")
    assert "retention.ms=1234567 " in tool("configs", "--describe", *entity).stdout


def test_every_command_names_a_malformed_properties_file(cordwood, broker, tmp_path):
    (tmp_path / "bad.properties").write_text("acks=1\npath=C:\\users\n")
    server = f"--bootstrap-server {broker.address()}"
    for command in [
        f"broker-api-versions {server} --command-config FILE",
        f"cluster cluster-id {server} --command-config FILE",
        f"configs {server} --alter --entity-type topics --entity-name t --add-config-file FILE",
        f"console-consumer {server} --topic t --command-config FILE",
        f"console-consumer {server} --topic t --formatter-config FILE",
        f"console-producer {server} --topic t --reader-config FILE",
        f"consumer-groups {server} --list --command-config FILE",
        f"consumer-perf-test {server} --topic t --num-records 1 --command-config FILE",
        f"e2e-latency {server} --topic t --num-records 1 --producer-acks 1 --record-size 1 --command-config FILE",
        f"features {server} --command-config FILE describe",
        f"get-offsets {server} --command-config FILE",
        f"groups {server} --list --command-config FILE",
        f"log-dirs {server} --describe --command-config FILE",
        f"metadata-quorum {server} --command-config FILE describe --status",
        f"producer-perf-test {server} --topic t --num-records 1 --record-size 1 --throughput 1 --command-config FILE",
        f"topics {server} --list --command-config FILE",
        f"transactions {server} --command-config FILE list",
        "storage info --config FILE",
    ]:
        done = cordwood(*command.replace("FILE", "bad.properties").split(), check=False)
        assert done.returncode == 1, done
        assert "bad.properties line 2: " in done.stdout + done.stderr, done
        assert "NoSuchFileException" not in done.stdout + done.stderr, done


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "latin-1"])
def test_storage_format_creates_the_directory_that_the_file_names(cordwood, tmp_path, encoding):
    settings = [
        "node.id=1 ",
        "log.dirs=donn\u00e9es",
        "process.roles=broker,controller",
        "controller.listener.names=CONTROLLER",
        "listeners=PLAINTEXT://127.0.0.1:1,CONTROLLER://127.0.0.1:2",
        "controller.quorum.bootstrap.servers=127.0.0.1:2",
    ]
    (tmp_path / "server.properties").write_text("\r\n".join(settings), encoding)
    cordwood("storage", "format", "-c", "server.properties", "-t", "Z29sZGVuLXNldC1vbmUtMQ", "--standalone")
    assert (tmp_path / "donn\u00e9es" / "meta.properties").exists()


def test_marks_and_line_ends_stay_out_of_records(tool, tmp_path):
    tool("topics", "--create", "--topic", "t", "--partitions", "1")
    wide = tool("console-producer", "--topic", "t", input="wide\r\n".encode("utf-16"), text=False, check=False)
    assert wide.returncode == 1
    assert b"UTF-16" in wide.stderr
    tool("console-producer", "--topic", "t", input="first\r\n".encode("utf-8-sig"), text=False)
    (tmp_path / "payloads.txt").write_text("second\r\n\r\n", "utf-16")
    tool("producer-perf-test", "--topic", "t", "--num-records", 1, "--throughput", -1, "--payload-file", "payloads.txt")
    read = ["--topic", "t", "--partition", 0, "--offset", "earliest", "--max-messages", 2]
    assert tool("console-consumer", *read, text=False).stdout == b"first\nsecond\n"
