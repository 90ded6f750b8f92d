#include "server/control/json_body.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/text/log_escape.h"
#include "inspector/json_text.h"

namespace cordwood::server {

struct JsonBody::Object {
  // Returns null if the field is missing or null.
  const boost::json::value* find(std::string_view field) const {
    const boost::json::value* value = fields.if_contains(field);
    return value == nullptr || value->is_null() ? nullptr : value;
  }

  boost::json::object fields;
};

Result<JsonBody> JsonBody::parse(std::string_view text, std::initializer_list<std::string_view> fields) {
  boost::json::value value = TRY(inspector::parse_body(text.empty() ? "{}" : text));
  if (!value.is_object()) return Error{Errc::invalid, "body: must be a JSON object"};
  for (const auto& member : value.get_object()) {
    const std::string_view name = member.key();
    if (std::ranges::count(fields, name) > 0) continue;
    return Error{Errc::invalid,
                 fmt::format("{}: unknown field; this request takes {}", escape_for_log(name),
                             fields.size() == 0 ? "no fields" : fmt::format("{}", fmt::join(fields, ", ")))};
  }
  JsonBody body;
  body.object_ = std::make_shared<const Object>(Object{std::move(value.get_object())});
  return body;
}

Result<std::optional<std::string>> JsonBody::text(std::string_view field) const {
  const boost::json::value* value = object_->find(field);
  if (value == nullptr) return std::optional<std::string>();
  std::string text;
  TRY(inspector::read_member(field, *value, text));
  return std::optional(std::move(text));
}

Result<std::optional<std::int64_t>> JsonBody::integer(std::string_view field, std::int64_t min,
                                                      std::int64_t max) const {
  const boost::json::value* value = object_->find(field);
  if (value == nullptr) return std::optional<std::int64_t>();
  if (value->is_int64() && value->get_int64() >= min && value->get_int64() <= max) {
    return std::optional(value->get_int64());
  }
  return Error{Errc::invalid, fmt::format("{}: must be a whole number from {} to {}", field, min, max)};
}

bool JsonBody::is_null(std::string_view field) const {
  return object_->fields.contains(field) && object_->find(field) == nullptr;
}

}  // namespace cordwood::server
