// Checks whether Kafka's brokers would accept a regular expression for topic names. They use RE2/J.
//
// The check runs on RE2, whose syntax is nearly the same. If an expression has several errors, the two libraries may
// report different ones.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace cordwood::cli {

// Returns the syntax error in the words of RE2/J 1.8, such as "missing closing )", or nothing if `regex` is valid.
std::optional<std::string> regex_mistake(std::string_view regex);

}  // namespace cordwood::cli
