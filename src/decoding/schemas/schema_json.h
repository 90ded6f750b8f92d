// Reads the JSON of schemas, of a registry's responses and of the records in its topic.
//
// This header includes Boost.JSON, so only .cc files of this library include it.
#pragma once

#include <boost/json/value.hpp>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "base/result.h"
#include "decoding/schemas/schema_store.h"

namespace cordwood::decoding {

using JsonValue = boost::json::value;

// Allows comments, as Avro's Java library does. Errors: invalid with the line; limit beyond the schema limits.
Result<JsonValue> parse_schema_json(std::string_view text);

// `json` must be a string.
std::string_view text_of(const JsonValue& json);

// These return null, nothing or no elements if `json` is not an object, or has no such member of that type.
const JsonValue* find_member(const JsonValue& json, std::string_view name);
std::optional<std::string_view> text_member(const JsonValue& json, std::string_view name);
std::optional<std::int32_t> int_member(const JsonValue& json, std::string_view name);
std::span<const JsonValue> array_member(const JsonValue& json, std::string_view name);

// Reads the members "schema", "schemaType" and "references", which are the same in a response and in the topic.
// Errors: corrupt; unsupported for another type of schema.
Result<SchemaDocument> read_schema_document(const JsonValue& json);

}  // namespace cordwood::decoding
