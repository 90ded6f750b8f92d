"""Generates the tables behind src/protocol/request_layout.h from parsed schemas."""

from typing import Any

from schema_cpp import FIXED_SIZE, Writer

KINDS = {"uuid": "uuid", "string": "string", "bytes": "bytes", "records": "records", "struct": "structure"}
MAX_VERSION = (1 << 15) - 1


def table_name(message: Any, struct: Any) -> str:
    return f"k{message.name}{'' if struct is message.body else struct.name}Layout"


def row(message: Any, field: Any) -> str:
    members = f"{table_name(message, field.struct)}, {len(field.struct.fields)}" if field.struct else "nullptr, 0"
    tag = "FieldLayout::kNotTagged" if field.tag is None else field.tag
    return (
        f"{{FieldKind::{KINDS.get(field.base, 'fixed')}, {FIXED_SIZE.get(field.base, 0)}, {str(field.array).lower()}, "
        f"{field.first}, {field.last}, {min(field.null_from, MAX_VERSION)}, {tag}, {members}}},  // {field.name}"
    )


def request_layouts(messages: list[Any], namespace: str) -> str:
    """Returns the definition of request_layout(), or an empty string if there are no requests."""
    requests = [message for message in messages if message.kind == "request"]
    if not requests:
        return ""
    out = Writer()
    out.line()
    out.line('#include "protocol/request_layout.h"')
    out.line()
    out.line(f"namespace {namespace} {{")
    for message in requests:
        for struct in [*message.structs, message.body]:
            out.open(f"constexpr FieldLayout {table_name(message, struct)}[] =")
            for field in struct.fields:
                out.line(row(message, field))
            out.close(";")
    out.open("std::span<const FieldLayout> request_layout(std::int16_t api_key)")
    out.open("switch (api_key)")
    for message in requests:
        out.line(f"case {message.number}: return {table_name(message, message.body)};")
    out.line("default: return {};")
    out.close()
    out.close()
    out.line(f"}}  // namespace {namespace}")
    return str(out.text())
