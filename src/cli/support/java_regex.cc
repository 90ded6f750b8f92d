#include "cli/support/java_regex.h"

#include <fmt/format.h>

#include <boost/regex.hpp>

namespace cordwood::cli {

struct JavaRegex::Compiled {
  boost::regex regex;
};

Result<JavaRegex> JavaRegex::compile(std::string_view pattern) {
  // Boost's errors are exceptions and end here.
  try {
    auto compiled = std::make_shared<Compiled>();
    compiled->regex.assign(pattern.begin(), pattern.end(), boost::regex::perl | boost::regex::no_mod_s);
    return JavaRegex(std::move(compiled));
  } catch (const std::exception& error) {
    return Error{Errc::invalid, error.what()};
  }
}

bool JavaRegex::matches(std::string_view text) const {
  try {
    return boost::regex_match(text.begin(), text.end(), compiled_->regex);
  } catch (const std::exception&) {
    return false;
  }
}

std::vector<std::string_view> JavaRegex::split(std::string_view text) const {
  std::vector<std::string_view> pieces;
  std::size_t from = 0;
  try {
    for (boost::cregex_iterator found(text.data(), text.data() + text.size(), compiled_->regex), end; found != end; ++found) {
      const auto at = static_cast<std::size_t>((*found)[0].first - text.data());
      const auto size = static_cast<std::size_t>((*found)[0].length());
      if (at + size == 0) continue;  // nothing lies before an empty place at the start
      pieces.push_back(text.substr(from, at - from));
      from = at + size;
    }
  } catch (const std::exception&) {
    // Too many steps: the rest stays whole.
  }
  if (from == 0) return {text};
  pieces.push_back(text.substr(from));
  while (!pieces.empty() && pieces.back().empty()) pieces.pop_back();
  return pieces;
}

Result<JavaRegex> compile_topic_filter(std::string_view text) {
  constexpr std::string_view kQuotes = "\"'";
  std::string pattern;
  for (char c : text) {
    if (c == ',') pattern += '|';
    else if (c != ' ') pattern += c;
  }
  pattern.erase(0, std::min(pattern.find_first_not_of(kQuotes), pattern.size()));
  pattern.erase(pattern.find_last_not_of(kQuotes) + 1);
  auto regex = JavaRegex::compile(pattern);
  if (!regex) return Error{Errc::invalid, fmt::format("{} is an invalid regex.", pattern)};
  return regex;
}

}  // namespace cordwood::cli
