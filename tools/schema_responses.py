"""Generates the functions of src/protocol/response_summary.h from parsed schemas."""

from typing import Any

from schema_cpp import FIXED_SIZE, Writer, version_test
from schema_language import SchemaError

THROTTLE = "throttle_time_ms"
VERSION = "[[maybe_unused]] std::int16_t version"


def holds(field: Any, base: str) -> bool:
    """Whether the field, or a field inside it, is of the type `base`."""
    return field.base == base or (field.struct is not None and any(holds(f, base) for f in field.struct.fields))


def count_fields(out: Any, struct: Any, owner: str, low: int, high: int) -> None:
    for field in struct.fields:
        if not holds(field, "error"):
            continue
        value = f"{owner}.{field.name}"
        tests = [version_test(field.first, field.last, low, high), value if field.nullable else ""]
        depth = out.depth
        if any(tests):
            out.open(f"if ({' && '.join(filter(None, tests))})")
        if field.nullable:
            value = f"(*{value})"
        if field.array:
            element = f"element{out.depth}"
            out.open(f"for (const auto& {element} : {value})")
            value = element
        if field.struct:
            count_fields(out, field.struct, value, field.first, field.last)
        else:
            out.line(f"counts.add({value});")
        while out.depth > depth:
            out.close()


def has_fixed_size(field: Any, throttle: Any) -> bool:
    """Whether the field takes the same number of bytes in every version that has the throttle time."""
    in_all_versions = field.first <= throttle.first and field.last >= throttle.last
    return bool(field.base in FIXED_SIZE and not field.array and in_all_versions)


def find_throttle_time(out: Any, message: Any) -> None:
    fields = [field for field in message.body.fields if field.tag is None]
    throttle = next((field for field in fields if field.name == THROTTLE), None)
    if throttle is None:
        out.line("return std::nullopt;")
        return
    if test := version_test(throttle.first, throttle.last, message.first, message.last):
        out.line(f"if (!({test})) return std::nullopt;")
    before = fields[: fields.index(throttle)]
    if all(has_fixed_size(field, throttle) for field in before):
        out.line(f"return {sum(FIXED_SIZE[field.base] for field in before)};")
        return
    if throttle is not fields[-1] or any(holds(field, "records") for field in before):
        raise SchemaError(
            f"{message.struct_name}: {THROTTLE} must follow fixed-size fields, or be last without records"
        )
    # Without its tagged fields, the response ends with the throttle time and, if it is flexible, one zero byte.
    out.line(f"{message.struct_name} untagged;")
    for field in before:
        out.line(f"untagged.{field.name} = response.{field.name};")
    out.line("Encoder encoder(untagged.form(version));")
    out.line("encode(untagged, encoder, version);")
    out.line("return encoder.bytes_so_far() - (encoder.form() == Form::flexible ? 5 : 4);")


def response_summaries(messages: list[Any], namespace: str) -> str:
    """Returns the definitions for the responses among `messages`, or an empty string if there are none."""
    responses = [message for message in messages if message.kind == "response"]
    if not responses:
        return ""
    out = Writer()
    out.line()
    out.line('#include "protocol/response_summary.h"')
    out.line()
    out.line(f"namespace {namespace} {{")
    for message in responses:
        parameters = f"[[maybe_unused]] const {message.struct_name}& response, {VERSION}"
        out.open(f"static void count_errors_in({parameters}, [[maybe_unused]] ErrorCounts& counts)")
        count_fields(out, message.body, "response", message.first, message.last)
        out.close()
        out.open(f"static std::optional<std::size_t> find_throttle_time({parameters})")
        find_throttle_time(out, message)
        out.close()
    out.line("template <class Response>")
    out.open("void count_errors(const Response& response, std::int16_t version, ErrorCounts& counts)")
    out.line("count_errors_in(response, version, counts);")
    out.close()
    out.line("template <class Response>")
    out.open("std::optional<std::size_t> throttle_time_position(const Response& response, std::int16_t version)")
    out.line("return find_throttle_time(response, version);")
    out.close()
    for message in responses:
        name = message.struct_name
        out.line(f"template void count_errors(const {name}&, std::int16_t, ErrorCounts&);")
        out.line(f"template std::optional<std::size_t> throttle_time_position(const {name}&, std::int16_t);")
    out.line(f"}}  // namespace {namespace}")
    return str(out.text())
