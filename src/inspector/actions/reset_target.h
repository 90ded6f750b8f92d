// Where an offset reset moves a group to. The rules are those of `kafka-consumer-groups --reset-offsets`.
//
// Thread safety: pure functions.
#pragma once

#include <optional>
#include <string_view>
#include <variant>

#include "base/result.h"
#include "base/types.h"

namespace cordwood::inspector {

// "earliest" and "latest" are the smallest and the largest offset, which choose_reset_offset() limits to the log.
using ResetTarget = std::variant<Offset, TimestampMs>;

// Accepts "earliest", "latest", an offset, or a time as offline::parse_date_time() reads it. A time before 1970 becomes
// 0, because ListOffsets gives negative times other meanings. Fails with Errc::invalid.
Result<ResetTarget> parse_reset_target(std::string_view text);

// What a partition's leader has reported.
struct LeaderOffsets {
  Offset log_start;
  Offset high_watermark;
  std::optional<Offset> at_time;  // for a time, the first record at or after it, if there is one
};

// The result is between the log start and the high watermark, both inclusive.
Offset choose_reset_offset(const ResetTarget& target, const LeaderOffsets& offsets);

}  // namespace cordwood::inspector
