// The `from` and `limit` parameters of the endpoints that return a list one page at a time.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/result.h"

namespace cordwood::inspector {

struct Page {
  std::size_t from = 0;
  std::size_t limit = 100;

  // The index after the page's last row, in a list of `total` rows.
  std::size_t end(std::size_t total) const { return std::min(total, from + limit); }
  // The `from` of the following page. Absent on the last page.
  std::optional<std::int64_t> next(std::size_t total) const {
    return end(total) < total ? std::optional(static_cast<std::int64_t>(end(total))) : std::nullopt;
  }
};

// Fails with Errc::invalid, naming the parameter.
inline Result<Page> page_of(const std::optional<std::int64_t>& from, const std::optional<std::int64_t>& limit) {
  if (from && *from < 0) return Error{Errc::invalid, "from: must be 0 or more"};
  if (limit && (*limit < 1 || *limit > 500)) return Error{Errc::invalid, "limit: must be 1 to 500"};
  return Page{static_cast<std::size_t>(from.value_or(0)), static_cast<std::size_t>(limit.value_or(100))};
}

}  // namespace cordwood::inspector
