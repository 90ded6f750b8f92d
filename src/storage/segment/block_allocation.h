// Decides when a .log file allocates disk blocks ahead of its writes. See
// docs/contributing/decisions/0014-write-hints.md.
//
// Unused blocks are released when the segment rolls, at a clean shutdown, or during the recovery of a file of 2 MiB or
// more. A small surplus, 8 to 64 KiB, is left alone, and so is a file that has a second hard link at that moment.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <optional>

#include "base/types.h"

namespace cordwood::storage::segment_parts {

// A smaller file has no blocks beyond its end.
inline constexpr ByteCount kMinSizeToAllocateAhead{64 * KiB};

// The position up to which to allocate before `added` bytes are appended to a file of `size` bytes, if a step is due.
constexpr std::optional<FilePosition> next_allocation_end(ByteCount size, ByteCount added) {
  // A step costs about what it saves on 100 KiB of writes.
  constexpr std::uint64_t kMinStep = 512 * KiB;
  constexpr std::uint64_t kMaxStep = 8 * MiB;
  // Small appends gain little, and a file that gets them may take long to fill a step.
  constexpr ByteCount kLargeAppend{8 * KiB};
  constexpr ByteCount kMinSizeWithSmallAppends{2 * MiB};
  if (size + added < (added < kLargeAppend ? kMinSizeWithSmallAppends : kMinSizeToAllocateAhead)) return std::nullopt;

  const auto end = static_cast<std::uint64_t>((size + added).value);
  const std::uint64_t step = std::clamp(std::bit_floor(end / 8), kMinStep, kMaxStep);
  const ByteCount step_start{static_cast<std::int64_t>(end & ~(step - 1))};
  if (size >= std::max(step_start, kMinSizeToAllocateAhead)) return std::nullopt;
  return FilePosition{step_start.value + static_cast<std::int64_t>(step)};
}

}  // namespace cordwood::storage::segment_parts
