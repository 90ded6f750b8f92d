#include "client/share/acknowledgements.h"

#include <algorithm>

namespace cordwood::client {

void Acknowledgements::add(Range range) {
  if (!ranges_.empty() && ranges_.back().type == range.type && ranges_.back().last.value == range.first.value - 1) {
    ranges_.back().last = range.last;
  } else {
    ranges_.push_back(range);
  }
}

std::vector<Acknowledgements::Range> Acknowledgements::sorted() const {
  std::vector<Range> ascending = ranges_;
  std::ranges::sort(ascending, {}, &Range::first);
  Acknowledgements merged;
  for (const Range& range : ascending) merged.add(range);
  return merged.ranges_;
}

std::int64_t Acknowledgements::record_count() const {
  std::int64_t count = 0;
  for (const Range& range : ranges_) {
    if (range.type != AcknowledgeType::gap) count += range.last.value - range.first.value + 1;
  }
  return count;
}

}  // namespace cordwood::client
