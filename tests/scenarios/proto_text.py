"""Prints a FileDescriptorProto as a .proto file, and builds the descriptors that the Protobuf tests need.

Python's serializer registers descriptors, but a registry stores and returns text. The tests need no protoc.
"""

from google.protobuf import descriptor_pool
from google.protobuf.descriptor_pb2 import FieldDescriptorProto as Field
from google.protobuf.descriptor_pb2 import FileDescriptorProto


def add_field(message, name, number, kind, label=Field.LABEL_OPTIONAL, **more):
    """`kind` is a scalar type such as "sint64", or a full name with its sort, as in "message .shop.Order"."""
    sort, _, type_name = kind.partition(" ")
    kind = Field.Type.Value(f"TYPE_{sort.upper()}")
    return message.field.add(name=name, number=number, type=kind, label=label, type_name=type_name or None, **more)


def add_map(message, full_name, name, number, key, value):
    """Adds a map field to the message that is called `full_name`."""
    entry = message.nested_type.add(name=name.title().replace("_", "") + "Entry", options={"map_entry": True})
    add_field(entry, "key", 1, key)
    add_field(entry, "value", 2, value)
    add_field(message, name, number, f"message {full_name}.{entry.name}", Field.LABEL_REPEATED)


def pool_of(modules, files):
    """Returns a pool with the files of generated modules, such as timestamp_pb2, and then the given descriptors."""
    pool = descriptor_pool.DescriptorPool()
    for file in [*(FileDescriptorProto.FromString(module.DESCRIPTOR.serialized_pb) for module in modules), *files]:
        pool.Add(file)
    return pool


def text_of(file):
    syntax = file.syntax or "proto2"
    lines = [f'syntax = "{syntax}";', *([f"package {file.package};"] if file.package else [])]
    lines += [f'import "{name}";' for name in file.dependency]
    return "\n".join([*lines, *_declarations(file.message_type, file.enum_type, syntax), ""])


def _block(head, lines):
    return [head + " {", *(f"  {line}" for line in lines), "}"]


def _declarations(messages, enums, syntax):
    for message in messages:
        if not message.options.map_entry:
            yield from _block(f"message {message.name}", _members(message, syntax))
    for enum in enums:
        yield from _block(f"enum {enum.name}", (f"{value.name} = {value.number};" for value in enum.value))


def _members(message, syntax):
    entries = {nested.name: nested.field for nested in message.nested_type if nested.options.map_entry}
    oneofs = {}
    for field in message.field:
        if field.HasField("oneof_index") and not field.proto3_optional:
            oneofs.setdefault(field.oneof_index, []).append(_field(field, _type(field)))
        elif entry := entries.get(field.type_name.rpartition(".")[2]):
            yield _field(field, f"map<{_type(entry[0])}, {_type(entry[1])}>")
        elif syntax == "proto3" and field.label == Field.LABEL_OPTIONAL and not field.proto3_optional:
            yield _field(field, _type(field))
        else:
            yield _field(field, f"{Field.Label.Name(field.label).removeprefix('LABEL_').lower()} {_type(field)}")
    for index, fields in oneofs.items():
        yield from _block(f"oneof {message.oneof_decl[index].name}", fields)
    yield from _declarations(message.nested_type, message.enum_type, syntax)


def _type(field):
    return field.type_name or Field.Type.Name(field.type).removeprefix("TYPE_").lower()


def _field(field, declared_type):
    options = f" [packed = {str(field.options.packed).lower()}]" if field.options.HasField("packed") else ""
    return f"{declared_type} {field.name} = {field.number}{options};"
