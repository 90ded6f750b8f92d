// The body of a control request: a flat JSON object with known fields.
//
// Every error is Errc::invalid, and starts with the name of the field.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"

namespace cordwood::server {

class JsonBody {
 public:
  // Fails if `text` is not a JSON object, or has a field that is not in `fields`. An empty text counts as {}.
  static Result<JsonBody> parse(std::string_view text, std::initializer_list<std::string_view> fields);

  // These return nullopt if the field is missing or null. `min` and `max` are inclusive.
  Result<std::optional<std::string>> text(std::string_view field) const;
  Result<std::optional<std::int64_t>> integer(std::string_view field, std::int64_t min, std::int64_t max) const;

  // Whether the field is present with the value null.
  bool is_null(std::string_view field) const;

 private:
  struct Object;  // keeps Boost.JSON out of this header

  std::shared_ptr<const Object> object_;
};

}  // namespace cordwood::server
