// A set of offsets, stored as disjoint ranges. Ranges are [first, end). Thread safety: none.
#pragma once

#include <iterator>
#include <map>
#include <optional>

#include "base/types.h"

namespace cordwood::storage {

class OffsetRanges {
 public:
  // The range must not overlap the set. Ranges that touch are joined.
  void add(Offset first, Offset end) {
    auto after = ends_.upper_bound(first);
    if (after != ends_.end() && after->first == end) {
      end = after->second;
      after = ends_.erase(after);
    }
    if (after != ends_.begin() && std::prev(after)->second == first) {
      std::prev(after)->second = end;
    } else {
      ends_.emplace(first, end);
    }
  }

  bool overlaps(Offset first, Offset end) const {
    const auto after = ends_.lower_bound(end);
    return after != ends_.begin() && std::prev(after)->second > first;
  }
  bool contains(Offset offset) const { return first_from(offset) == offset; }

  // The lowest offset of the set that is at or above `offset`.
  std::optional<Offset> first_from(Offset offset) const {
    const auto after = ends_.upper_bound(offset);
    if (after != ends_.begin() && std::prev(after)->second > offset) return offset;
    return after == ends_.end() ? std::nullopt : std::optional(after->first);
  }

  // From the first offset of each range to its end.
  const std::map<Offset, Offset>& ranges() const { return ends_; }

 private:
  std::map<Offset, Offset> ends_;
};

}  // namespace cordwood::storage
