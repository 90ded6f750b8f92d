// A JSON value, on top of Jansson. cjose uses the same parser, so both read a token's header alike.
//
// A copy refers to the same value. Thread safety: safe for all threads as long as nobody changes the value.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

struct json_t;

namespace cordwood::security::oauth {

class Json {
 public:
  Json() = default;  // absent

  // Rejects duplicate keys and U+0000. Errors have Errc::invalid, name the line and quote nothing.
  static Result<Json> parse_object(std::string_view text);
  static Json object();
  static Json array();
  static Json string(std::string_view text);  // absent if `text` is not UTF-8
  static Json integer(std::int64_t value);
  static Json real(double value);  // absent if `value` is not finite

  // False for an absent value and for null.
  explicit operator bool() const;
  bool is_object() const;
  bool is_array() const;

  // These four return an absent or empty result for a value of another type. A view lives as long as the value.
  Json operator[](std::string_view key) const;
  std::vector<Json> items() const;
  std::optional<std::string_view> text() const;
  std::optional<double> number() const;

  // These return false if this value has another type or the argument is absent.
  bool set(std::string_view key, const Json& value);
  bool append(const Json& value);
  bool set_all(const Json& members);

  std::string to_string() const;
  json_t* get() const { return value_.get(); }

 private:
  explicit Json(json_t* owned);

  std::shared_ptr<json_t> value_;
};

}  // namespace cordwood::security::oauth
