#include "decoding/schemas/schema_json.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parser.hpp>
#include <string>
#include <utility>

#include "base/text/text_encoding.h"
#include "decoding/limits.h"

namespace cordwood::decoding {

Result<JsonValue> parse_schema_json(std::string_view text) {
  if (text.size() > kMaxSchemaBytes) {
    return Error{Errc::limit, fmt::format("it is larger than the limit of {} MiB", kMaxSchemaBytes >> 20)};
  }
  boost::json::parse_options options;
  options.max_depth = kMaxSchemaDepth;
  options.allow_comments = true;
  boost::json::parser parser({}, options);
  boost::json::error_code error;
  const std::size_t used = parser.write(text.data(), text.size(), error);
  if (!error) return parser.release();
  const auto line = 1 + std::ranges::count(text.substr(0, used), '\n');
  if (error == boost::json::error::too_deep) {
    return Error{Errc::limit,
                 fmt::format("line {}: the JSON is nested deeper than the limit of {} levels", line, kMaxSchemaDepth)};
  }
  return Error{Errc::invalid, fmt::format("line {}: it is not valid JSON ({})", line, error.message())};
}

std::string_view text_of(const JsonValue& json) {
  return {json.get_string().data(), json.get_string().size()};
}

const JsonValue* find_member(const JsonValue& json, std::string_view name) {
  return json.is_object() ? json.get_object().if_contains({name.data(), name.size()}) : nullptr;
}

std::optional<std::string_view> text_member(const JsonValue& json, std::string_view name) {
  const JsonValue* const member = find_member(json, name);
  if (member == nullptr || !member->is_string()) return std::nullopt;
  return text_of(*member);
}

std::optional<std::int32_t> int_member(const JsonValue& json, std::string_view name) {
  const JsonValue* const member = find_member(json, name);
  if (member == nullptr || !member->is_int64() || !std::in_range<std::int32_t>(member->get_int64())) {
    return std::nullopt;
  }
  return static_cast<std::int32_t>(member->get_int64());
}

std::span<const JsonValue> array_member(const JsonValue& json, std::string_view name) {
  const JsonValue* const member = find_member(json, name);
  if (member == nullptr || !member->is_array()) return {};
  return {member->get_array().data(), member->get_array().size()};
}

Result<SchemaDocument> read_schema_document(const JsonValue& json) {
  const std::optional<std::string_view> text = text_member(json, "schema");
  if (!text) return Error{Errc::corrupt, "it has no member \"schema\""};
  const std::string_view type = text_member(json, "schemaType").value_or("AVRO");
  const Result<Format> format = parse_format(type);
  if (!format || *format == Format::automatic || is_primitive(*format)) {
    return Error{Errc::unsupported, fmt::format("its type {} is not AVRO, PROTOBUF or JSON", quote_for_message(type))};
  }
  SchemaDocument document{.format = *format, .text = std::string(*text)};
  for (const JsonValue& reference : array_member(json, "references")) {
    const std::optional<std::string_view> subject = text_member(reference, "subject");
    if (!subject) return Error{Errc::corrupt, "one of its references has no subject"};
    document.references.push_back({std::string(text_member(reference, "name").value_or(*subject)),
                                   std::string(*subject),
                                   int_member(reference, "version").value_or(kLatestSchemaVersion)});
  }
  return document;
}

}  // namespace cordwood::decoding
