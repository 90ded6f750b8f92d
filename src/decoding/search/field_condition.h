// One condition of a field filter, such as `items[0].price>=9.90`, and its syntax.
//
//   condition = ["key:" | "value:"] ["$"] path operator operand
//   path      = {"." name | "[" [index | "*" | quoted] "]"}    the first dot may be left out
//   name      = quoted | any characters but . [ ] " = ! < >
//   operator  = "=" | "==" | "!=" | "<" | "<=" | ">" | ">="
//   operand   = quoted | the rest of the text
//   quoted    = a JSON string | any text between apostrophes
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/text/iso_time.h"
#include "decoding/settings.h"

namespace cordwood::decoding {

inline constexpr std::size_t kMaxPathSteps = 63;

// A name of digits has an index too, so that `items.0` means `items[0]`. A step with neither selects every element.
struct PathStep {
  std::optional<std::string> name;
  std::optional<std::size_t> index;
};

enum class Comparison : std::uint8_t { equal, not_equal, less, less_or_equal, greater, greater_or_equal };

struct FieldCondition {
  Part part = Part::value;
  std::vector<PathStep> path;  // empty for the whole key or value
  Comparison comparison = Comparison::equal;
  std::string operand;
  bool is_quoted = false;          // a quoted operand is only a string
  std::optional<ParsedTime> time;  // the operand, if it is an unquoted date or time

  // Errors: invalid, with a message that quotes `text`.
  static Result<FieldCondition> parse(std::string_view text);
};

}  // namespace cordwood::decoding
