"""Generates Protobuf schemas and messages with Google's Python library."""

import itertools
import math
import struct

from google.protobuf import (
    any_pb2,
    duration_pb2,
    empty_pb2,
    field_mask_pb2,
    message_factory,
    struct_pb2,
    timestamp_pb2,
    wrappers_pb2,
)
from proto_text import Field, FileDescriptorProto, add_field, add_map, pool_of

WELL_KNOWN = [any_pb2, duration_pb2, empty_pb2, field_mask_pb2, struct_pb2, timestamp_pb2, wrappers_pb2]
WELL_KNOWN_TYPES = [
    f"message .{each.full_name}" for module in WELL_KNOWN for each in module.DESCRIPTOR.message_types_by_name.values()
]
INTEGERS = [f"{kind}{bits}" for kind in ("int", "uint", "sint", "fixed", "sfixed") for bits in (32, 64)]
PACKABLE = [*INTEGERS, "bool", "float", "double"]
FIELD_NUMBERS = [*range(1, 18), 2047, 2048, 18_999, 20_000, 2**29 - 1]
CHARACTERS = 'aZ0 "\\/\n\t\0\x1b\x7f\x85ü\u2028\u202e中\ufeff😀\U0010ffff'
REALS = [0.0, -0.0, 0.1, 17.0, 1e21, 1e-7, 1e-45, 3.4e38, math.inf, -math.inf, math.nan]


class Schema:
    """Two files, of which `files[1]` imports `files[0]`. `messages` has the index path and name of its messages."""

    def __init__(self, rng, name):
        self.rng = rng
        self.numbers = itertools.count()
        self.message_kinds = []
        self.files = []
        for part in ("common", "main"):
            self.add_file(f"{name}/{part}.proto", rng.choice(["", name, f"{name}.{part}.v1"]))
        self.pool = pool_of(WELL_KNOWN, self.files)

    def add_file(self, name, package):
        imports = [*(module.DESCRIPTOR.name for module in WELL_KNOWN), *(file.name for file in self.files)]
        syntax = self.rng.choice(["proto2", "proto3", "proto3"])
        file = FileDescriptorProto(name=name, package=package or None, syntax=syntax, dependency=imports)
        self.files.append(file)
        self.messages, self.enum_kinds = [], []
        scope = f".{package}" if package else ""
        self.add_enum(file, scope)
        for index in range(self.rng.randint(1, 3)):
            self.add_message(file.message_type, scope, [index])

    def add_enum(self, parent, scope):
        enum = parent.enum_type.add(name=f"E{next(self.numbers)}")
        for position, number in enumerate([0, 1, 300, -1, 2**31 - 1]):
            enum.value.add(name=f"{enum.name}_V{position}", number=number)
        self.enum_kinds.append(f"enum {scope}.{enum.name}")

    def add_message(self, siblings, scope, path):
        """Nested messages precede the map entries, so that a path is the same in a descriptor and in its text."""
        message = siblings.add(name=f"M{next(self.numbers)}")
        name = f"{scope}.{message.name}"
        self.message_kinds.append(f"message {name}")
        self.messages.append((path, name[1:]))
        for index in range(self.rng.randint(0, 3 - len(path))):
            self.add_message(message.nested_type, name, [*path, index])
        if self.rng.random() < 0.3:
            self.add_enum(message, name)
        numbers = self.rng.sample(FIELD_NUMBERS, self.rng.randint(0, 10))
        if len(numbers) > 5:
            message.oneof_decl.add(name="choice")
            for number in (numbers.pop(), numbers.pop()):
                add_field(message, f"branch_{number}", number, self.kind(), oneof_index=0)
        for number in numbers:
            self.add_any_field(message, name, f"field_{number}", number)

    def add_any_field(self, message, message_name, name, number):
        kind, shape = self.kind(), self.rng.choice(["plain", "plain", "optional", "repeated", "map"])
        if shape == "map":
            add_map(message, message_name, name, number, self.rng.choice([*INTEGERS, "bool", "string"]), kind)
        elif shape == "repeated":
            options = self.rng.choice([None, {"packed": True}, {"packed": False}]) if kind in PACKABLE else None
            add_field(message, name, number, kind, Field.LABEL_REPEATED, options=options)
        elif shape == "optional" and self.files[-1].syntax == "proto3":
            add_field(message, name, number, kind, proto3_optional=True, oneof_index=len(message.oneof_decl))
            message.oneof_decl.add(name=f"_{name}")
        else:
            add_field(message, name, number, kind)

    def kind(self):
        groups = [PACKABLE, PACKABLE, ["string", "bytes"], self.enum_kinds, self.message_kinds, WELL_KNOWN_TYPES]
        return self.rng.choice(self.rng.choice(groups))

    def random_message(self, name):
        message = message_factory.GetMessageClass(self.pool.FindMessageTypeByName(name))()
        self.fill(message, 0)
        return message

    def fill(self, message, depth):
        rng = self.rng
        message.SetInParent()
        match message.DESCRIPTOR.full_name.removeprefix("google.protobuf."):
            case "Timestamp":
                first, last = -62_135_596_800, 253_402_300_799
                message.seconds, message.nanos = rng.choice([first, last, 0, rng.randint(first, last)]), self.nanos()
            case "Duration":
                sign = rng.choice([1, -1])
                message.seconds, message.nanos = sign * rng.choice([0, 90, 315_576_000_000]), sign * self.nanos()
            case "FieldMask":
                message.paths.extend(rng.sample(["id", "customer.first_name", "a.b.c"], rng.randint(0, 3)))
            case "Any":
                packed = self.random_message("google.protobuf.Timestamp")
                if depth < 2:
                    name = rng.choice(self.messages)[1]
                    packed = message_factory.GetMessageClass(self.pool.FindMessageTypeByName(name))()
                    self.fill(packed, depth + 2)
                message.Pack(packed, deterministic=True)
            case "Struct":
                message.update({self.text(): rng.choice([None, 1.5, True, "ü", [1, {"a": []}]]) for _ in range(2)})
            case "ListValue":
                message.extend(rng.sample([None, -2.5, False, self.text(), {"k": [None]}], 3))
            case "Value":
                setattr(message, *rng.choice([("null_value", 0), ("number_value", 0.1), ("string_value", self.text())]))
            case _:
                for field in message.DESCRIPTOR.fields:
                    if depth < 3 and rng.random() < 0.8:
                        self.fill_field(message, field, depth + 1)

    def fill_field(self, message, field, depth):
        target, count = getattr(message, field.name), self.rng.randint(0, 3)
        if field.message_type and field.message_type.GetOptions().map_entry:
            key, value = field.message_type.fields
            for _ in range(count):
                if value.message_type:
                    entry = target[self.scalar(key)]
                    entry.Clear()
                    self.fill(entry, depth)
                else:
                    target[self.scalar(key)] = self.scalar(value)
        elif field.message_type:
            for each in [target.add() for _ in range(count)] if field.is_repeated else [target]:
                self.fill(each, depth)
        elif field.is_repeated:
            target.extend(self.scalar(field) for _ in range(count))
        else:
            setattr(message, field.name, self.scalar(field))

    def scalar(self, field):
        rng, kind = self.rng, Field.Type.Name(field.type).removeprefix("TYPE_").lower()
        if kind in INTEGERS:
            bits = int(kind[-2:])
            low, high = (0, 2**bits - 1) if kind[0] in "uf" else (-(2 ** (bits - 1)), 2 ** (bits - 1) - 1)
            return rng.choice([low, high, 0, rng.randint(low, high) >> rng.randrange(bits)])
        if kind in ("float", "double"):
            [number] = struct.unpack("f", rng.randbytes(4)) if kind == "float" else struct.unpack("d", rng.randbytes(8))
            return number if math.isfinite(number) and rng.random() < 0.5 else rng.choice(REALS)
        if kind == "enum":
            return rng.choice([*field.enum_type.values_by_number, *([] if field.enum_type.is_closed else [77])])
        return {"bool": rng.random() < 0.5, "string": self.text(), "bytes": rng.randbytes(rng.randrange(9))}[kind]

    def text(self):
        return "".join(self.rng.choices(CHARACTERS, k=self.rng.randrange(7)))

    def nanos(self):
        return self.rng.choice([0, 1, 120_000_000, 123_456_000, 999_999_999])


def corrupt(rng, payload):
    """Cuts the payload short, or flips one of its bits."""
    at = rng.randrange(len(payload))
    rest = b"" if rng.random() < 0.5 else bytes([payload[at] ^ 1 << rng.randrange(8)]) + payload[at + 1 :]
    return payload[:at] + rest
