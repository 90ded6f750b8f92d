"""`cordwood find --decode` and `--field`, the console consumers' `--formatter decode`, and absent partitions."""

import csv
import io
import json
import os
import struct
import uuid

import pytest
import security_keys
import wire
from broker_process import BrokerProcess
from mock_registry import MockRegistry, framed
from record_batch import TRANSACTIONAL
from schema_wire import varint

CUSTOMER = {"type": "record", "name": "Customer", "fields": [{"name": "id", "type": "long"}]}
FIELDS = [{"name": "customer", "type": CUSTOMER}, {"name": "city", "type": "string"}]
ORDER = json.dumps({"type": "record", "name": "Order", "fields": FIELDS})
ZURICH = '{"customer":{"id":17},"city":"Zürich"}'
OSLO = '{"customer":{"id":18},"city":"Oslo"}'
AN_ID = uuid.UUID("123e4567-e89b-12d3-a456-426614174000")
SERIALIZATION = "org.apache.kafka.common.serialization"


def avro_string(text):
    return varint(len(text.encode())) + text.encode()


def order(customer, city):
    return varint(customer) + avro_string(city)


def registered(schema_id, schema):
    """Returns the key and the value of a record in _schemas."""
    name = {"subject": f"subject-{schema_id}", "version": 1}
    key, value = {"keytype": "SCHEMA", **name, "magic": 1}, {**name, "id": schema_id, "schema": schema}
    return json.dumps(key).encode(), json.dumps(value).encode()


SCHEMAS = [registered(1, ORDER), registered(2, '"string"')]
ORDERS = [(framed(2, avro_string("ada")), framed(1, order(17, "Zürich"))), (b"bob", framed(1, order(18, "Oslo")))]
UNKNOWN = (b"eve", framed(9, b"\xff\xfe"))


def json_lines(done):
    return [json.loads(line) for line in done.stdout.splitlines()]


@pytest.fixture
def write_log(tmp_path):
    """write_log(path, records, **options): a partition directory with one batch for each record."""

    def write(path, records, **options):
        (tmp_path / path).mkdir(parents=True)
        segment = tmp_path / path / f"{0:020}.log"
        segment.write_bytes(b"".join(wire.batch([r], base_offset=at, **options) for at, r in enumerate(records)))
        return segment

    return write


@pytest.fixture
def find(cordwood, write_log):
    """find(*args): searches the topic orders in a directory that also has its schemas."""
    write_log("data/_schemas-0", SCHEMAS)
    write_log("data/orders-0", ORDERS)
    return lambda *args, **options: cordwood("find", "data", "orders", *args, **options)


def produce(broker, topic, records):
    with wire.Connection(broker.port) as connection:
        wire.create_topic(connection, topic)
        assert wire.produce(connection, topic, 0, wire.batch(records))[0] == 0


def consume(cordwood, broker, count, *options, formatter="decode", properties=(), **run):
    start = ["--topic", "orders", "--partition", 0, "--offset", "earliest", "--max-messages", count]
    pairs = [word for pair in properties for word in ("--formatter-property", pair)]
    arguments = ["--bootstrap-server", broker.address(), *start, "--formatter", formatter, *pairs, *options]
    return cordwood("console-consumer", *arguments, **run)


def test_every_output_format_has_the_decoded_values(find):
    text = find("--decode")
    assert [line.split(" ", 2)[2] for line in text.stdout.splitlines()] == [
        f"key=ada value={ZURICH}",
        f"key=bob value={OSLO}",
    ]
    assert text.stderr == ""
    first = json_lines(find("--decode", "--json"))[0]
    assert (first["key"], first["value"], first["value_schema_id"]) == ("ada", json.loads(ZURICH), 1)
    rows = csv.DictReader(io.StringIO(find("--decode", "-f", "csv").stdout))
    assert [(row["key"], row["value"]) for row in rows] == [("ada", ZURICH), ("bob", OSLO)]
    assert find("--decode", "-f", "raw").stdout == f"{ZURICH}\n{OSLO}\n"
    assert json_lines(find("--decode", "--json", "--values", "hex"))[0]["value"] == ORDERS[0][1].hex()
    assert "customer" not in find().stdout


@pytest.mark.parametrize(
    ("options", "offsets"),
    [
        (["--field", "customer.id=17"], [0]),
        (["--field", "customer.id>=17", "--field", "city=Oslo"], [1]),
        (["--field", "customer.id=17", "--key", "bob"], []),
        (["--decode", "--value-matches", "customer"], [0, 1]),  # a literal that is not in the stored bytes
        (["--value-matches", "customer"], []),
        (["--decode", "--key-matches", "^ada$"], [0]),
        (["--decode", "--key", "ada"], [0]),
        (["--decode", "--key", "bob"], [1]),
    ],
)
def test_filters_see_decoded_records(find, options, offsets):
    done = find(*options, "--json")
    assert ([record["offset"] for record in json_lines(done)], done.stderr) == (offsets, "")


def test_a_field_filter_extracts_the_stored_bytes(find, cordwood):
    find("--decode", "--field", "city=Oslo", "--format", "segment", "--to", "extract")
    [record] = json_lines(cordwood("find", "extract/orders-0", "--json", "--values", "hex"))
    assert (record["offset"], record["value"]) == (1, ORDERS[1][1].hex())


def test_fields_of_plain_json_and_of_internal_topics(cordwood, write_log, golden):
    write_log("t-0", [(None, b'{"city": "Z\\u00fcrich"}'), (None, b"plain text"), (None, None)])
    done = cordwood("find", "t-0", "--field", "city=Zürich", "--count")
    assert (done.stdout, done.stderr) == ("1\n", "")
    data = golden("consumer-offsets")
    found = json_lines(cordwood("find", data, "--field", "group=g-group-classic", "--decode", "--json"))
    assert {record["record"]["group"] for record in found} == {"g-group-classic"}
    assert cordwood("find", data, "--decode").stdout == cordwood("find", data).stdout


def test_undecodable_records_are_shown_raw_and_counted(find, cordwood, write_log):
    write_log("data/mixed-0", [UNKNOWN, ORDERS[0], (None, framed(1, order(17, "Zürich")[:-2])), UNKNOWN])
    shown = cordwood("find", "data", "mixed", "--decode", "--json")
    unknown, good, truncated, _ = json_lines(shown)
    assert unknown["value_base64"] == "AAAAAAn//g==" and "schema 9" in unknown["value_error"]
    assert "value_error" not in good and "city" in truncated["value_error"]
    assert "the output has 3 records that could not be decoded" in shown.stderr
    assert (
        'value=\\x00\\x00\\x00\\x00\\t\\xff\\xfe value_error="' in cordwood("find", "data/mixed-0", "--decode").stdout
    )

    for search in (["--field", "customer.id=17"], ["--decode", "--value-matches", "customer"]):
        done = cordwood("find", "data", "mixed", *search, "--count")
        summary, *reasons = done.stderr.splitlines()
        assert done.stdout == "1\n" and "incomplete, because 3 records could not be decoded" in summary
        assert [reason.split(":")[0].strip() for reason in reasons] == ["mixed-0@0", "mixed-0@2"]
        assert "because 1 record could" in cordwood("find", "data", "mixed", *search, "--limit", 1).stderr


def test_a_short_key_without_its_schema_makes_a_search_incomplete(cordwood, write_log):
    write_log("t-0", [(framed(2, avro_string("US")), None)])  # 8 bytes, like a long
    assert "incomplete" in cordwood("find", "t-0", "--decode", "--key", "US").stderr
    assert cordwood("find", "t-0", "--decode").stderr == ""


def test_excluded_records_do_not_make_a_search_incomplete(cordwood, write_log):
    write_log("t-0", [UNKNOWN], attributes=TRANSACTIONAL, producer_id=1, producer_epoch=0, base_sequence=0)
    assert "incomplete" in cordwood("find", "t-0", "--field", "a=1").stderr
    assert cordwood("find", "t-0", "--field", "a=1", "--committed").stderr == ""
    assert cordwood("find", "t-0", "--field", "a=1", "--key", "other").stderr == ""


def test_decoded_strings_stay_text(find, cordwood, write_log):
    write_log("data/t-0", [(None, framed(2, avro_string(text))) for text in ("=1+cmd()", "\x1b[2J\n")])
    rows = list(csv.DictReader(io.StringIO(cordwood("find", "data/t-0", "--decode", "-f", "csv").stdout)))
    assert rows[0]["value"] == "'=1+cmd()"
    assert cordwood("find", "data/t-0", "--decode").stdout.endswith("value=\\x1b[2J\\n\n")


def test_records_that_decode_to_much_text_are_each_printed_once(cordwood, write_log, tmp_path):
    schema = {"type": "record", "name": "R", "fields": [{"name": "n" * 100_000, "type": "int"}]}
    (tmp_path / "r.avsc").write_text(json.dumps(schema))
    batches = [wire.batch([(None, varint(at + n)) for n in range(60)], base_offset=at) for at in (0, 60)]
    write_log("t-0", []).write_bytes(b"".join(batches))
    for limit in (120, 100):
        done = cordwood("find", "t-0", "--value-schema", "r.avsc", "-f", "raw", "--limit", limit)
        assert [value for record in json_lines(done) for value in record.values()] == list(range(limit))


def test_a_schemas_topic_that_is_elsewhere_or_has_another_name(cordwood, write_log):
    write_log("data/orders-0", ORDERS)
    write_log("other/registry-0", SCHEMAS)
    search = ["find", "data", "--field", "customer.id=17", "--count"]
    missing = cordwood(*search)
    assert missing.stdout == "0\n" and "_schemas-0 is not in data" in missing.stderr
    assert "--schemas-from" in missing.stderr
    assert cordwood(*search, "--schemas-from", "other/registry-0").stdout == "1\n"
    assert cordwood(*search, "--schemas-from", "other", "--schemas-topic", "registry").stdout == "1\n"
    wrong = cordwood(*search, "--schemas-from", "other", check=False)
    assert (wrong.returncode, wrong.stdout) == (1, "") and "_schemas-0 is not in other" in wrong.stderr


def test_a_corrupt_schemas_topic_is_named_and_still_used(cordwood, write_log):
    segment = write_log("data/_schemas-0", SCHEMAS[::-1])
    segment.write_bytes(segment.read_bytes().replace(b"string", b"strong", 1))
    write_log("data/orders-0", ORDERS)
    done = cordwood("find", "data", "orders", "--decode", "--json")
    first = json_lines(done)[0]
    assert first["value"] == json.loads(ZURICH) and "key_error" in first
    assert f"_schemas-0/{segment.name} is corrupt at position 0" in done.stderr


def test_schema_files(cordwood, write_log, tmp_path):
    write_log("avro-0", [(None, order(17, "Zürich"))])
    (tmp_path / "order.avsc").write_bytes(ORDER.encode("utf-16"))
    assert cordwood("find", "avro-0", "--value-schema", "order.avsc", "-f", "raw").stdout == ZURICH + "\n"

    write_log("proto-0", [(None, b"\x08\x11")])
    (tmp_path / "m.proto").write_text('syntax = "proto3"; message A { string s = 1; } message B { int32 id = 1; }')
    done = cordwood("find", "proto-0", "--value-schema", "m.proto", "--value-message", "B", "-f", "raw")
    assert done.stdout == '{"id":17}\n'

    write_log("orders-0", ORDERS)
    (tmp_path / "ids").mkdir()
    (tmp_path / "ids/1.avsc").write_text(ORDER)
    assert cordwood("find", "orders-0", "--schema-files", "ids", "-f", "raw").stdout == f"{ZURICH}\n{OSLO}\n"


@pytest.mark.parametrize(
    ("options", "named"),
    [
        (["--value-schema", "absent.avsc"], "absent.avsc"),
        (["--decode-config", "absent.properties"], "absent.properties"),
        (["--schema-registry", "ftp://127.0.0.1"], "--schema-registry"),
        (["--field", "=17"], "=17"),
        (["--key", "seventeen", "--key-form", "long"], "seventeen"),
    ],
)
def test_bad_options_are_rejected_before_the_search(find, options, named):
    done = find(*options, check=False)
    assert (done.returncode, done.stdout) == (1, "") and named in done.stderr


@pytest.mark.parametrize(
    ("form", "stored", "text"),
    [
        ("long", struct.pack(">q", -(2**63) + 1), "-9223372036854775807"),
        ("int", struct.pack(">i", 17), "17"),
        ("double", struct.pack(">d", 2.5), "2.5"),
        ("uuid", str(AN_ID).encode(), str(AN_ID)),
    ],
)
def test_keys_and_values_of_kafkas_serializers(cordwood, write_log, form, stored, text):
    write_log("t-0", [(b"other", None), (stored, stored)])
    done = cordwood("find", "t-0", f"--key={text}", "--key-form", form, "--values", form)
    assert done.stdout.split(" ", 2)[2] == f"key={text} value={text}\n"
    assert cordwood("find", "t-0", f"--key={text}", "--keys", form, "--count").stdout == "1\n"


def test_a_registry_with_tls_and_a_password(cordwood, write_log, tmp_path):
    authority, password = security_keys.authority(tmp_path), security_keys.password()
    write_log("orders-0", ORDERS[1:])
    with MockRegistry(certificate=authority.server(), user_info=f"ada:{password}") as registry:
        registry.register("orders-value", ORDER)
        search = ["find", "orders-0", "-f", "raw", "--schema-registry", registry.url]
        trust = ["--ca-file", authority.certificate]

        def with_variable(user_info, *options):
            variables = {**os.environ, "CORDWOOD_REGISTRY_USER_INFO": user_info}
            return cordwood(*search, *options, env=variables, errors="replace")

        assert with_variable(f"ada:{password}", *trust).stdout == OSLO + "\n"
        for failed in (with_variable(f"bob:{password}", *trust), with_variable(f"ada:{password}")):
            assert "1 record that could not be decoded" in failed.stderr and password not in failed.stderr

        (tmp_path / "decode.properties").write_text(f"basic.auth.user.info=ada:{password}\n{password}\n")
        done = with_variable("bob:wrong", *trust, "--decode-config", "decode.properties")
        assert done.stdout == OSLO + "\n"
        assert "ignoring decode.properties line 2" in done.stderr and password not in done.stderr


def test_a_running_broker_a_stopped_one_and_its_backup(broker, cordwood):
    produce(broker, "_schemas", SCHEMAS)
    produce(broker, "orders", ORDERS)
    search = ["orders", "--decode", "--field", "customer.id=17", "-f", "raw"]
    assert cordwood("find", "data", *search).stdout == ZURICH + "\n"
    broker.stop()
    cordwood("backup", "data", "saved")
    for directory in ("data", "data/orders-0", "saved", "saved/0"):
        assert cordwood("find", directory, *search).stdout == ZURICH + "\n"


def test_find_and_stat_name_the_partitions_on_other_brokers(tmp_path, cordwood):
    arguments = ["--brokers", "3", "--port", "0", "--log-format", "json", "--override", "cordwood.inspector.listener="]
    with BrokerProcess(tmp_path, *arguments) as cluster:
        for topic, brokers in (("_schemas", "3"), ("t", "1,2,3")):
            cluster.tool("topics", "--create", "--topic", topic, "--replica-assignment", brokers)
        cluster.tool("console-producer", "--topic", "t", stdin="v\n")
        cluster.tool("get-offsets", "--topic", "t")  # waits until every leader knows the topic
        cluster.stop()
    first = "cordwood-cluster/broker-1"
    for command, *options in (["find"], ["find", "--count"], ["find", "--json"], ["stat"], ["stat", "--json"]):
        done = cordwood(command, first, "t", *options)
        assert "2 partitions of topic t are not in the directory: t-1 (broker 2), t-2 (broker 3)" in done.stderr
        assert "broker 2" not in done.stdout
    elsewhere = cordwood("find", first, "_schemas", "--count", check=False)
    assert (elsewhere.returncode, elsewhere.stdout) == (1, "") and "_schemas-0 (broker 3)" in elsewhere.stderr
    assert "it is on broker 3" in cordwood("find", first, "t", "--schemas-from", first, check=False).stderr
    together = cordwood("find", ",".join(f"cordwood-cluster/broker-{n}" for n in (1, 2, 3)), "t", "--count")
    assert together.stdout == "1\n" and "not in the directory" not in together.stderr


def test_the_formatter_reads_schemas_from_the_cluster_and_goes_on_after_a_bad_record(broker, cordwood):
    produce(broker, "_schemas", SCHEMAS)
    produce(broker, "orders", [ORDERS[0], UNKNOWN, (None, None), ORDERS[1]])
    properties = ["print.key=true", "print.offset=true", "key.separator=|", "null.literal=-"]
    done = consume(cordwood, broker, 4, properties=properties, text=False)
    assert done.stdout.splitlines() == [
        f'Offset:0|"ada"|{ZURICH}'.encode(),
        b"Offset:1|eve|" + UNKNOWN[1],
        b"Offset:2|-|-",
        f"Offset:3|bob|{OSLO}".encode(),
    ]
    assert b"Could not decode the value of orders-0@1: schema 9" in done.stderr

    good, bad = json_lines(consume(cordwood, broker, 2, "--json"))
    assert (good["key"], good["value"], good["value_schema_id"]) == ("ada", json.loads(ZURICH), 1)
    assert bad["value_base64"] == "AAAAAAn//g==" and "schema 9" in bad["value_error"]

    server = ["--bootstrap-server", broker.address()]
    cordwood("configs", *server, "--alter", "--group", "g", "--add-config", "share.auto.offset.reset=earliest")
    options = ["--topic", "orders", "--group", "g", "--max-messages", 1, "--formatter", "decode"]
    assert cordwood("console-share-consumer", *server, *options).stdout == ZURICH + "\n"


def test_the_formatter_takes_confluents_names_and_creates_no_topic(broker, cordwood):
    produce(broker, "orders", [(str(AN_ID).upper().encode(), ORDERS[1][1]), (None, ORDERS[1][1])])
    assert "_schemas" in consume(cordwood, broker, 1).stderr
    assert cordwood("topics", "--bootstrap-server", broker.address(), "--list").stdout.split() == ["orders"]
    with MockRegistry() as registry:
        registry.register("orders-value", ORDER)
        properties = [f"schema.registry.url={registry.url}", "print.key=true", "print.schema.ids=true"]
        keys = ["--key-deserializer", f"{SERIALIZATION}.UUIDDeserializer"]
        name = "io.confluent.kafka.formatter.AvroMessageFormatter"
        done = consume(cordwood, broker, 2, *keys, formatter=name, properties=properties)
    assert done.stdout == f"{AN_ID}\t{OSLO}\t1\nnull\t{OSLO}\t1\n"
    missing = consume(cordwood, broker, 1, properties=["value.schema.file=absent.avsc"], check=False)
    assert missing.returncode == 1 and "absent.avsc" in missing.stderr
