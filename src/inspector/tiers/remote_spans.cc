#include "inspector/tiers/remote_spans.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <utility>

namespace cordwood::inspector {
namespace {

// The copied segments that are drawn side by side. Every other segment that shares offsets with them overlaps.
std::vector<const SegmentOutline*> disjoint_copies(std::span<const SegmentOutline> segments) {
  std::vector<const SegmentOutline*> copies;
  for (const SegmentOutline& segment : segments) {
    const bool is_free = copies.empty() || copies.back()->next <= segment.base;
    if (is_free && segment.state == api::RemoteTierState::copied) copies.push_back(&segment);
  }
  return copies;
}

}  // namespace

std::vector<api::RemoteSpan> remote_spans_of(std::span<const SegmentOutline> segments) {
  std::vector<api::RemoteSpan> spans;
  if (segments.empty()) return spans;
  const std::int64_t range = (segments.back().base - segments.front().base).value;
  const std::int64_t width = segments.size() <= kMaxTierSpans ? 0 : range / std::int64_t{kMaxTierSpans} + 1;
  const std::vector<const SegmentOutline*> copies = disjoint_copies(segments);
  auto copy = copies.begin();
  std::map<std::pair<api::RemoteTierState, bool>, std::size_t> latest;  // the last span of each kind
  for (const SegmentOutline& segment : segments) {
    while (copy != copies.end() && (*copy)->next <= segment.base) ++copy;
    const bool overlaps = copy != copies.end() && *copy != &segment && (*copy)->base < segment.next;
    const auto [known, is_first] = latest.try_emplace({segment.state, overlaps});
    if (is_first || segment.base.value - spans[known->second].base >= width) {
      known->second = spans.size();
      spans.push_back({.base = segment.base.value, .state = segment.state, .overlaps = overlaps});
    }
    api::RemoteSpan& span = spans[known->second];
    span.next = std::max(span.next, segment.next.value);
    span.size_bytes += segment.size.value;
    ++span.segments;
  }
  return spans;
}

}  // namespace cordwood::inspector
