"""Records that confluent-kafka-python's three serializers wrote decode to the values that went in, in every tool."""

import json
import os
import uuid
from datetime import UTC, date, datetime, time, timedelta
from decimal import Decimal
from types import SimpleNamespace

import harness
import pytest
import security_keys
from confluent_kafka import Producer
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import duration_pb2, message_factory, struct_pb2, timestamp_pb2, wrappers_pb2
from google.type import money_pb2
from inspector_http import Inspector
from mock_registry import MockRegistry
from proto_text import Field, FileDescriptorProto, add_field, add_map, pool_of

TOPIC = "orders"
PLACED_AT = datetime(2026, 1, 31, 23, 59, 58, 123456, UTC)
ORDER_ID = uuid.UUID("123e4567-e89b-12d3-a456-426614174000")
CUSTOMER = {"id": 2**63 - 1, "city": "Zürich"}
TOTAL = Decimal("-12345678901234567890123456.780")


def avro_record(name, **fields):
    members = [{"name": field, "type": kind} for field, kind in fields.items()]
    return json.dumps({"type": "record", "name": name, "namespace": "shop", "fields": members})


def logical(kind, name, **more):
    return {"type": kind, "logicalType": name, **more}


def avro_samples(client):
    """Like the next two, yields a serializer, the value that goes in, and the JSON that must come out."""
    client.register_schema("customer", Schema(avro_record("Customer", id="long", city="string"), "AVRO"))
    fields = {
        "id": (logical("string", "uuid"), ORDER_ID, str(ORDER_ID)),
        "customer": ("shop.Customer", CUSTOMER, CUSTOMER),
        "placed_at": (logical("long", "timestamp-micros"), PLACED_AT, "2026-01-31T23:59:58.123456Z"),
        "founded": (logical("long", "timestamp-millis"), datetime(1969, 7, 20, tzinfo=UTC), "1969-07-20T00:00:00Z"),
        "due": (logical("int", "date"), date(2024, 2, 29), "2024-02-29"),
        "opens": (logical("int", "time-millis"), time(8, 30, 0, 250000), "08:30:00.250"),
        "total": (logical("bytes", "decimal", precision=38, scale=3), TOTAL, TOTAL),
        "status": ({"type": "enum", "name": "Status", "symbols": ["NEW", "PAID"]}, "PAID", "PAID"),
        "notes": ({"type": "array", "items": ["null", "string"]}, [None, "😀\n"], [None, "😀\n"]),
        "weights": ({"type": "map", "values": "float"}, {"axe": 0.1}, {"axe": Decimal("0.1")}),
        "signature": ("bytes", b"\xff\x00", "/wA="),
    }
    types, value, expected = ({name: row[column] for name, row in fields.items()} for column in range(3))
    order = Schema(avro_record("Order", **types), "AVRO", [SchemaReference("shop.Customer", "customer", 1)])
    yield AvroSerializer(client, '"long"'), -17, -17
    yield AvroSerializer(client, order), value, expected
    yield AvroSerializer(client, '"string"'), "ada", "ada"
    yield AvroSerializer(client, '"bytes"'), b"\xff\x00", "/wA="  # written without a length


def protobuf_classes():
    common = FileDescriptorProto(name="shop/customer.proto", package="shop", syntax="proto3")
    customer = common.message_type.add(name="Customer")
    add_field(customer, "id", 1, "int64")
    add_field(customer, "city", 2, "string")

    modules = [duration_pb2, struct_pb2, timestamp_pb2, wrappers_pb2, money_pb2]
    imports = [common.name, *(module.DESCRIPTOR.name for module in modules)]
    main = FileDescriptorProto(name="shop/order.proto", package="shop", syntax="proto3", dependency=imports)
    add_field(main.message_type.add(name="Key"), "number", 1, "uint64")
    order = main.message_type.add(name="Order")
    line = order.nested_type.add(name="Line")
    add_field(line, "sku", 1, "string")
    add_field(line, "quantity", 2, "sint32")
    order.enum_type.add(name="Status", value=[{"name": "NEW", "number": 0}, {"name": "PAID", "number": 1}])
    add_field(order, "customer", 1, "message .shop.Customer")
    add_field(order, "placed_at", 2, "message .google.protobuf.Timestamp")
    add_field(order, "valid_for", 3, "message .google.protobuf.Duration")
    add_field(order, "coupon", 4, "message .google.protobuf.StringValue")
    add_field(order, "extra", 5, "message .google.protobuf.Struct")
    add_field(order, "total", 6, "message .google.type.Money")
    add_field(order, "status", 7, "enum .shop.Order.Status")
    add_field(order, "lines", 8, "message .shop.Order.Line", Field.LABEL_REPEATED)
    add_map(order, ".shop.Order", "weights", 9, "int32", "double")
    pool = pool_of(modules, [common, main])
    names = ("shop.Key", "shop.Order", "shop.Order.Line")
    return [message_factory.GetMessageClass(pool.FindMessageTypeByName(name)) for name in names]


def protobuf_samples(client):
    key, order, line = protobuf_classes()
    unchanged = {
        "customer": CUSTOMER,
        "extra": {"gift": True, "tags": ["a", None]},
        "total": {"currency_code": "CHF", "units": 12, "nanos": 500_000_000},
        "status": "PAID",
        "lines": [{"sku": "A-1", "quantity": -2}, {"sku": "", "quantity": 0}],
    }
    times = {"placed_at": PLACED_AT, "valid_for": timedelta(seconds=90.5)}
    value = order(**unchanged, **times, coupon={"value": "WINTER"}, weights={7: 0.1})
    texts = {"placed_at": "2026-01-31T23:59:58.123456Z", "valid_for": "90.500s", "coupon": "WINTER"}
    yield ProtobufSerializer(key, client), key(number=2**64 - 1), {"number": 2**64 - 1}
    yield ProtobufSerializer(order, client), value, {**unchanged, **texts, "weights": {"7": Decimal("0.1")}}
    yield ProtobufSerializer(key, client), key(), {"number": 0}  # an empty payload
    yield ProtobufSerializer(line, client), line(sku="B-2", quantity=1), {"sku": "B-2", "quantity": 1}


def json_samples(client):
    customer = {"title": "Customer", "type": "object", "properties": {"id": {"type": "integer"}}}
    client.register_schema("customer.json", Schema(json.dumps(customer), "JSON"))
    order = {"title": "Order", "type": "object", "properties": {"customer": {"$ref": "customer.json"}}}
    schema = Schema(json.dumps(order), "JSON", [SchemaReference("customer.json", "customer.json", 1)])
    value = {"customer": CUSTOMER, "lines": [{"sku": "A-1", "gift": None}], "serial": 10**18 + 1}
    yield JSONSerializer('{"title": "Key", "type": "string"}', client), "o-1", "o-1"
    yield JSONSerializer(schema, client), value, value


def produce_samples(broker, registry):
    """Writes the samples alternately as keys and values. Returns the expected key and value of each record."""
    client = SchemaRegistryClient(registry.client_settings())
    samples = [*avro_samples(client), *protobuf_samples(client), *json_samples(client)]
    producer, expected = Producer({"bootstrap.servers": broker.address()}), []
    for (to_key, key, key_json), (to_value, value, value_json) in zip(samples[::2], samples[1::2], strict=True):
        stored_key = to_key(key, SerializationContext(TOPIC, MessageField.KEY))
        producer.produce(TOPIC, to_value(value, SerializationContext(TOPIC, MessageField.VALUE)), stored_key)
        expected.append((key_json, value_json))
    assert producer.flush(harness.TIMEOUT_SECONDS) == 0
    return expected


def exact(text):
    return json.loads(text, parse_float=Decimal)


def pairs(output):
    records = [exact(line) for line in output.splitlines()]
    assert not any(name.endswith("_error") for record in records for name in record), output
    return [(record["key"], record["value"]) for record in records]


def found(directory, *options, **run):
    return pairs(harness.cordwood("find", directory, TOPIC, "--decode", "--json", *options, **run).stdout)


def consumed(broker, count, properties=None):
    start = ["--topic", TOPIC, "--partition", 0, "--offset", "earliest", "--max-messages", count]
    options = [word for item in (properties or {}).items() for word in ("--formatter-property", "=".join(item))]
    options += ["--formatter", "decode", "--json"]
    return pairs(harness.tool("console-consumer", "--bootstrap-server", broker.address(), *start, *options))


def inspected(port):
    page = Inspector(f"http://127.0.0.1:{port}").api(f"topics/{TOPIC}/partitions/0/records?offset=0")
    return [(exact(record["key"]["decoded"]), exact(record["value"]["decoded"])) for record in page["rows"]]


@pytest.fixture(scope="module")
def stopped(tmp_path_factory):
    """A data directory with the samples and _schemas. Its broker and its registry are gone."""
    broker = harness.Cordwood(str(tmp_path_factory.mktemp("stopped")), overrides={"cordwood.inspector.listener": ""})
    with broker.start(), MockRegistry(broker.address()) as registry:
        return SimpleNamespace(expected=produce_samples(broker, registry), directory=broker.dirs[0])


def test_find_needs_only_the_directory(stopped):
    assert found(stopped.directory) == stopped.expected


def test_one_filter_finds_the_same_field_in_all_three_formats(stopped):
    orders = [stopped.expected[index] for index in (0, 2, 4)]
    assert found(stopped.directory, "--field", f"customer.id={2**63 - 1}") == orders
    assert found(stopped.directory, "--field", f"customer.id={2**63 - 2}") == []
    assert found(stopped.directory, "--field", "placed_at>2026-01-31T23:59:58Z") == orders[:2]


def test_find_needs_only_a_backup(stopped, cordwood, tmp_path):
    cordwood("backup", stopped.directory, "backup")
    assert found(tmp_path / "backup") == stopped.expected


def test_a_broker_needs_only_its_topic(stopped, start_broker):
    broker = start_broker(stopped.directory, settings={"cordwood.inspector.listener": "127.0.0.1:0"})
    assert consumed(broker, len(stopped.expected)) == stopped.expected
    assert inspected(broker.inspector_port()) == stopped.expected


def test_inspect_needs_only_the_directory(stopped, tmp_path):
    with harness.Inspect(str(tmp_path), stopped.directory).start() as inspect:
        assert inspected(inspect.port) == stopped.expected


@pytest.mark.parametrize("secured", [False, True], ids=["http", "https with a password"])
def test_schemas_come_from_a_registry(start_broker, tmp_path, secured):
    authority = secured and security_keys.authority(tmp_path)
    user_info = f"reader:{security_keys.password()}" if secured else None
    with MockRegistry(certificate=secured and authority.server(), user_info=user_info) as registry:
        properties, options, environment = {"schema.registry.url": registry.url}, [], dict(os.environ)
        if secured:
            properties["schema.registry.basic.auth.user.info"] = environment["CORDWOOD_REGISTRY_USER_INFO"] = user_info
            properties["schema.registry.ssl.truststore.type"] = "PEM"
            properties["schema.registry.ssl.truststore.location"] = str(authority.certificate)
            options = ["--ca-file", authority.certificate]
        settings = {f"cordwood.inspector.{name}": value for name, value in properties.items()}
        broker = start_broker(settings={**settings, "cordwood.inspector.listener": "127.0.0.1:0"})
        expected = produce_samples(broker, registry)

        assert found(broker.dirs[0], "--schema-registry", registry.url, *options, env=environment) == expected
        assert consumed(broker, len(expected), properties) == expected
        assert inspected(broker.inspector_port()) == expected
        assert not secured or user_info.partition(":")[2] not in broker.output()
