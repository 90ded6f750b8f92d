#include "security/oauth/json.h"

#include <fmt/format.h>
#include <jansson.h>

#include <algorithm>

namespace cordwood::security::oauth {

Json::Json(json_t* owned) : value_(owned, &json_decref) {}

Result<Json> Json::parse_object(std::string_view text) {
  json_error_t error{};
  const auto parse = [&](std::size_t flags) {
    return Json(json_loadb(text.empty() ? "" : text.data(), text.size(), JSON_REJECT_DUPLICATES | flags, &error));
  };
  Json value = parse(0);
  if (!value && json_error_code(&error) == json_error_numeric_overflow) value = parse(JSON_DECODE_INT_AS_REAL);
  if (value.is_object()) return value;
  const bool has_duplicate = !value && json_error_code(&error) == json_error_duplicate_key;
  return Error{Errc::invalid, fmt::format("line {}: {}", std::max(error.line, 1),
                                          has_duplicate ? "a JSON key occurs twice" : "not a valid JSON object")};
}

Json Json::object() {
  return Json(json_object());
}

Json Json::array() {
  return Json(json_array());
}

Json Json::string(std::string_view text) {
  return Json(json_stringn(text.empty() ? "" : text.data(), text.size()));
}

Json Json::integer(std::int64_t value) {
  return Json(json_integer(value));
}

Json Json::real(double value) {
  return Json(json_real(value));
}

Json::operator bool() const {
  return value_ && !json_is_null(get());
}

bool Json::is_object() const {
  return json_is_object(get());
}

bool Json::is_array() const {
  return json_is_array(get());
}

Json Json::operator[](std::string_view key) const {
  return Json(json_incref(json_object_getn(get(), key.data(), key.size())));
}

std::vector<Json> Json::items() const {
  std::vector<Json> items;
  items.reserve(json_array_size(get()));
  for (std::size_t index = 0; index < json_array_size(get()); ++index) {
    items.push_back(Json(json_incref(json_array_get(get(), index))));
  }
  return items;
}

std::optional<std::string_view> Json::text() const {
  if (!json_is_string(get())) return std::nullopt;
  return std::string_view(json_string_value(get()), json_string_length(get()));
}

std::optional<double> Json::number() const {
  if (!json_is_number(get())) return std::nullopt;
  return json_number_value(get());
}

bool Json::set(std::string_view key, const Json& value) {
  return json_object_setn(value_.get(), key.data(), key.size(), value.get()) == 0;
}

bool Json::append(const Json& value) {
  return json_array_append(value_.get(), value.get()) == 0;
}

bool Json::set_all(const Json& members) {
  return json_object_update(value_.get(), members.get()) == 0;
}

std::string Json::to_string() const {
  constexpr std::size_t kFlags = JSON_COMPACT | JSON_ENCODE_ANY;
  std::string text(json_dumpb(get(), nullptr, 0, kFlags), '\0');
  json_dumpb(get(), text.data(), text.size(), kFlags);
  return text;
}

}  // namespace cordwood::security::oauth
