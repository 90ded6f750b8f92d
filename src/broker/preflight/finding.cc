#include "broker/preflight/finding.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <optional>

namespace cordwood::broker::preflight {

std::string Finding::text() const {
  return way_out.empty() ? cause : fmt::format("{}. {}", cause, way_out);
}

Result<void> reject_at(Impact threshold, std::span<const Finding> findings) {
  std::optional<Error> error;
  for (const Finding& finding : findings) {
    if (finding.impact < threshold) continue;
    if (error) {
      error->what += "\n" + finding.text();
    } else {
      error = Error{finding.code, finding.text()};
    }
  }
  if (error) return *error;
  return {};
}

std::string count_of(std::size_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string list_of(std::span<const std::string> names) {
  constexpr std::size_t kMaxListed = 20;
  std::string text = fmt::format("{}", fmt::join(names.first(std::min(names.size(), kMaxListed)), ", "));
  if (names.size() > kMaxListed) text += fmt::format(" and {} more", names.size() - kMaxListed);
  return text;
}

}  // namespace cordwood::broker::preflight
