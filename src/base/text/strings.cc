#include "base/text/strings.h"

#include <algorithm>
#include <boost/algorithm/string/split.hpp>
#include <boost/algorithm/string/trim.hpp>

namespace cordwood {

// Boost's case functions are not used, because they look up a locale facet for every character.
std::string to_ascii_lower(std::string_view text) {
  std::string lower(text);
  std::ranges::transform(lower, lower.begin(), ascii_lower);
  return lower;
}

std::string to_ascii_upper(std::string_view text) {
  std::string upper(text);
  std::ranges::transform(upper, upper.begin(), ascii_upper);
  return upper;
}

bool equals_ignoring_case(std::string_view a, std::string_view b) {
  return std::ranges::equal(a, b, {}, ascii_lower, ascii_lower);
}

std::string_view trim_characters(std::string_view text, std::string_view characters) {
  return boost::algorithm::trim_copy_if(text, [characters](char c) { return characters.contains(c); });
}

std::string_view java_trimmed(std::string_view text) {
  return boost::algorithm::trim_copy_if(text, [](char c) { return static_cast<unsigned char>(c) <= ' '; });
}

std::vector<std::string_view> split_at(std::string_view text, char separator) {
  std::vector<std::string_view> pieces;
  boost::algorithm::split(pieces, text, [separator](char c) { return c == separator; });
  return pieces;
}

std::vector<std::string> split_as_java(std::string_view text, char separator) {
  std::vector<std::string_view> pieces = split_at(text, separator);
  while (!text.empty() && !pieces.empty() && pieces.back().empty()) pieces.pop_back();
  return {pieces.begin(), pieces.end()};
}

}  // namespace cordwood
