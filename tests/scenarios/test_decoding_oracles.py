"""The decoders agree with Apache Avro's and Google's Protobuf libraries on generated schemas and values."""

import base64
import json
import random
import re
import struct
from decimal import Decimal

import generated_avro
import generated_protobuf
import proto_text
import pytest
import record_batch
import seeds
from confluent_kafka.schema_registry.serde import SchemaId
from google.protobuf import json_format
from google.protobuf.message import DecodeError
from mock_registry import MockRegistry, framed

SIZES = pytest.mark.parametrize("schema_count", [60, pytest.param(250, marks=pytest.mark.long)])
VALUES_PER_SCHEMA = 12


@pytest.fixture
def decode(cordwood, tmp_path):
    """decode(registry, values): the line of JSON that `find --decode` prints for each."""

    def run(registry, values):
        for topic, records in (("t", [(None, value) for value in values]), ("_schemas", registry.topic_records())):
            (tmp_path / f"data/{topic}-0").mkdir(parents=True, exist_ok=True)
            (tmp_path / f"data/{topic}-0/{0:020}.log").write_bytes(record_batch.batch(records))
        lines = cordwood("find", "data", "t", "--decode", "--json").stdout.split("\n")[:-1]
        assert len(lines) == len(values)
        return lines

    return run


class Number(str):
    """The text of a JSON number."""


def assert_same_avro(ours, kind, theirs):
    match kind:
        case "object":
            assert list(ours) == list(theirs)
            for name, member in theirs.items():
                assert_same_avro(ours[name], *member)
        case "array":
            assert isinstance(ours, list)
            for own, item in zip(ours, theirs, strict=True):
                assert_same_avro(own, *item)
        case "float" | "double" if theirs in ("NaN", "Infinity", "-Infinity"):
            assert ours == theirs and not isinstance(ours, Number)
        case "float" | "double":
            assert isinstance(ours, Number)
            assert struct.pack(kind[0], float(ours)) == struct.pack(kind[0], float(theirs))
        case "decimal":
            assert isinstance(ours, Number) and Decimal(ours) == Decimal(theirs)
            assert "." not in theirs or Decimal(ours).as_tuple() == Decimal(theirs).as_tuple()
        case "bytes":
            assert ours == base64.b64encode(bytes.fromhex(theirs)).decode()
        case "time":  # Java's formatters drop the zeros at the end of a fraction.
            assert re.sub(r"(\.\d*?)0+(Z?)$", r"\1\2", ours) == re.sub(r"(\.\d*?)0+(Z?)$", r"\1\2", theirs)
        case "duration":
            months, days, seconds = re.fullmatch(r"P(\d+)M(\d+)DT([\d.]+)S", ours).groups()
            assert [int(months), int(days), Decimal(seconds) * 1000] == theirs
        case "exact":
            own = int(ours) if isinstance(ours, Number) else ours
            assert (type(own), own) == (type(theirs), theirs)
        case _:
            pytest.fail(f"the oracle printed the unknown kind {kind}")


def compare_avro(rng, registry, decode, schema_count):
    schemas, cases = generated_avro.cases(rng, schema_count, VALUES_PER_SCHEMA)
    ids = [registry.register(f"s{index}", schema) for index, schema in enumerate(schemas)]
    lines = decode(registry, [framed(ids[case["schema"]], bytes.fromhex(case["hex"])) for case in cases])
    for case, line in zip(cases, lines, strict=True):
        record = json.loads(line, parse_int=Number, parse_float=Number)
        try:
            assert is_rejected(record) == ("error" in case)
            if "value" in case:
                assert_same_avro(record["value"], *case["value"])
        except (AssertionError, TypeError, ValueError) as difference:
            difference.add_note(f"schema: {schemas[case['schema']]}\nJava: {case}\nCordwood: {line}")
            raise
    assert sum("error" in case for case in cases) > schema_count


def is_rejected(record):
    return "value_error" in record


def canonical(message, pool):
    """Google's JSON mapping, as text so that NaN equals itself and -0.0 differs from 0.0."""
    return json_format.MessageToJson(message, descriptor_pool=pool, sort_keys=True, indent=None)


def protobuf_cases(rng, schema):
    """Yields a message's index path, a payload, and what Google's library reads from it, or None for a rejection."""
    for _ in range(VALUES_PER_SCHEMA):
        path, name = rng.choice(schema.messages)
        message = schema.random_message(name)
        payload = message.SerializeToString(deterministic=True)
        yield path, payload, message
        # Two encodings in a row are one message, into which the second is merged.
        doubled = payload + schema.random_message(name).SerializeToString(deterministic=True)
        for changed in [doubled, generated_protobuf.corrupt(rng, payload)] if payload else []:
            try:
                read = message.FromString(changed)
            except DecodeError:
                yield path, changed, None
            else:
                if has_json_form(read, schema.pool):
                    yield path, changed, read


def has_json_form(message, pool):
    """False if JSON cannot hold the message, as with an unknown field or a time beyond the year 9999."""
    try:
        copy = json_format.Parse(canonical(message, pool), type(message)(), descriptor_pool=pool)
    except (json_format.Error, DecodeError, TypeError, ValueError):
        return False
    return copy.SerializeToString(deterministic=True) == message.SerializeToString(deterministic=True)


def compare_protobuf(rng, registry, decode, schema_count):
    cases, values = [], []
    for index in range(schema_count):
        schema = generated_protobuf.Schema(rng, f"s{index}")
        common, main = schema.files
        registry.register(common.name, proto_text.text_of(common), "PROTOBUF")
        references = [{"name": common.name, "subject": common.name, "version": 1}]
        schema_id = registry.register(main.name, proto_text.text_of(main), "PROTOBUF", references)
        for path, payload, message in protobuf_cases(rng, schema):
            cases.append((schema, payload, message))
            values.append(SchemaId("PROTOBUF", schema_id, None, path).id_to_bytes() + payload)
    for (schema, payload, message), line in zip(cases, decode(registry, values), strict=True):
        # Python would read the number -0 as the integer 0.
        record = json.loads(line, parse_int=lambda text: -0.0 if text == "-0" else int(text))
        try:
            assert is_rejected(record) == (message is None)
            if message is not None:
                ours = json_format.ParseDict(record["value"], type(message)(), descriptor_pool=schema.pool)
                assert canonical(ours, schema.pool) == canonical(message, schema.pool)
        except (AssertionError, json_format.Error) as difference:
            files = "".join(map(proto_text.text_of, schema.files))
            difference.add_note(f"{files}payload: {payload.hex()}\nGoogle: {message}\nCordwood: {line}")
            raise
    assert sum(message is None for *_, message in cases) > schema_count


@SIZES
def test_avro_agrees_with_java(decode, schema_count):
    for seed in seeds.for_scenario("decoding.avro", [1]):
        with MockRegistry() as registry:
            compare_avro(random.Random(seed), registry, decode, schema_count)


@SIZES
def test_protobuf_agrees_with_google(decode, schema_count):
    for seed in seeds.for_scenario("decoding.protobuf", [1]):
        with MockRegistry() as registry:
            compare_protobuf(random.Random(seed), registry, decode, schema_count)
