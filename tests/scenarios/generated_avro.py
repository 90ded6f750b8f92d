"""Generates Avro schemas, and gets payloads for them with their meaning from Apache Avro's Java library."""

import itertools
import json
import math
import subprocess
from pathlib import Path

import harness

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
UNITS = ["millis", "micros", "nanos"]
LOGICAL = [
    *[("int", "date"), ("int", "time-millis"), ("long", "time-micros"), ("string", "uuid"), ("bytes", "big-decimal")],
    *[("long", f"{kind}-{unit}") for kind in ("timestamp", "local-timestamp") for unit in UNITS],
    # A reader must ignore a logical type that is unknown, or that does not fit its underlying type.
    *[("long", "unheard-of"), ("string", "date"), ("int", "timestamp-millis"), ("bytes", "decimal")],
]


class SchemaGenerator:
    """Makes one schema. Named types are used again by their short or full names, also recursively."""

    def __init__(self, rng):
        self.rng = rng
        self.numbers = itertools.count()
        self.finished = []  # the namespace and name of each type that is completely defined
        self.open_records = []

    def schema(self, namespace="", depth=0):
        makers = [self.primitive, self.primitive, self.logical, self.logical, self.decimal, self.fixed, self.enum]
        makers += [self.reference] * bool(self.finished) + [self.recursion] * bool(self.open_records)
        makers += [self.record, self.array, self.map, self.union, self.union] * (depth < 4)
        return (self.record if depth == 0 and self.rng.random() < 0.8 else self.rng.choice(makers))(namespace, depth)

    def root(self):
        """Confluent's serializers write a schema of plain bytes without a length, so any payload matches that."""
        schema = self.schema()
        return [schema] if "bytes" in (schema, isinstance(schema, dict) and schema["type"]) else schema

    def primitive(self, *_):
        name = self.rng.choice(PRIMITIVES)
        return self.rng.choice([name, name, {"type": name, "connect.version": 1}])

    def logical(self, *_):
        return dict(zip(("type", "logicalType"), self.rng.choice(LOGICAL), strict=True))

    def decimal(self, namespace, _):
        size = self.rng.choice([1, 4, 8, 9, 16, 17, 32])
        precision = math.floor(math.log10(2 ** (8 * size - 1) - 1))
        scale = self.rng.choice([{}, {"scale": 2}, {"scale": precision}, {"scale": precision + 1}])
        members = {"logicalType": "decimal", "precision": precision, **scale}
        if self.rng.random() < 0.5:
            return {"type": "bytes", **members}
        return self.named("fixed", namespace, size=size, **members)

    def fixed(self, namespace, _):
        choices = [
            {"size": 0},
            {"size": 5},
            {"size": 16, "logicalType": "uuid"},
            {"size": 12, "logicalType": "duration"},
        ]
        return self.named("fixed", namespace, **self.rng.choice(choices))

    def enum(self, namespace, _):
        return self.named("enum", namespace, symbols=[f"S{i}" for i in range(self.rng.choice([1, 3, 70]))])

    def array(self, namespace, depth):
        return {"type": "array", "items": self.schema(namespace, depth + 1)}

    def map(self, namespace, depth):
        return {"type": "map", "values": self.schema(namespace, depth + 1)}

    def union(self, namespace, depth):
        """No two branches may have the same type, so each comes from another maker."""
        annotated = self.logical()
        makers = [self.record, self.array, self.map, self.enum, self.fixed, lambda *_: annotated]
        makers += [lambda *_, name=name: name for name in PRIMITIVES if name != annotated["type"]]
        return [make(namespace, depth + 1) for make in self.rng.sample(makers, self.rng.randint(1, 4))]

    def record(self, namespace, depth):
        schema = self.named("record", namespace, doc="ü")
        name = self.finished.pop()
        self.open_records.append(name)
        count = self.rng.randint(4, 9) if depth == 0 else self.rng.randint(0, 3)
        schema["fields"] = [{"name": f"f{i}", "type": self.schema(name[0], depth + 1)} for i in range(count)]
        self.finished.append(self.open_records.pop())
        return schema

    def named(self, kind, enclosing, **members):
        name = f"T{next(self.numbers)}"
        namespace = self.rng.choice([enclosing, "shop", "com.example.v1"])
        self.finished.append((namespace, name))
        if namespace == enclosing:
            return {"type": kind, "name": name, **members}
        spelling = self.rng.choice([{"name": name, "namespace": namespace}, {"name": f"{namespace}.{name}"}])
        return {"type": kind, **spelling, **members}

    def reference(self, namespace, _):
        return self.name_of_any(self.finished, namespace)

    def recursion(self, namespace, _):
        return ["null", self.name_of_any(self.open_records, namespace)]

    def name_of_any(self, named_types, enclosing):
        """A type without a namespace cannot be named from inside a namespace, so "long" takes its place there."""
        namespace, name = self.rng.choice(named_types)
        if namespace == enclosing:
            return name
        return f"{namespace}.{name}" if namespace else "long"


def cases(rng, schema_count, values_per_schema):
    """Returns the texts of the schemas, and the lines that AvroOracle.java prints for them."""
    schemas = [json.dumps(SchemaGenerator(rng).root()) for _ in range(schema_count)]
    source = Path(__file__).parent / "java/AvroOracle.java"
    arguments = [str(rng.getrandbits(48)), str(values_per_schema)]
    command = harness.java_command(str(source), *arguments, libs=harness.avro_libs())
    done = subprocess.run(command, input="\n".join(schemas), capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return schemas, [json.loads(line) for line in done.stdout.splitlines()]
