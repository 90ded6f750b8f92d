// Reduces any number of remote segments to the few spans that a drawing has space for. It is pure.
#pragma once

#include <cstddef>
#include <span>
#include <vector>

#include "base/types.h"
#include "base/uuid.h"
#include "inspector/api.h"

namespace cordwood::inspector {

inline constexpr std::size_t kMaxTierSpans = 100;

struct SegmentOutline {
  Uuid id;
  Offset base;
  Offset next;
  ByteCount size;
  api::RemoteTierState state = api::RemoteTierState::copied;
};

// `segments` must be ordered by base offset. Up to kMaxTierSpans of them get a span each. Of more, those that start in
// the same hundredth of all offsets share a span, unless they differ in their state or in whether they overlap.
std::vector<api::RemoteSpan> remote_spans_of(std::span<const SegmentOutline> segments);

}  // namespace cordwood::inspector
