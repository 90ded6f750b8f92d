#include "inspector/actions/reset_target.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

#include "datadir/date_time.h"

namespace cordwood::inspector {

Result<ResetTarget> parse_reset_target(std::string_view text) {
  if (text == "earliest") return ResetTarget(Offset{0});
  if (text == "latest") return ResetTarget(Offset{INT64_MAX});
  std::int64_t number = 0;
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error == std::errc() && stop == text.data() + text.size() && number >= 0) return ResetTarget(Offset{number});
  if (const std::optional<TimestampMs> time = offline::parse_date_time(text)) {
    return ResetTarget(std::max(*time, TimestampMs{0}));
  }
  return Error{Errc::invalid, "to: must be 'earliest', 'latest', an offset, or a time such as 2026-01-31T14:00:00Z"};
}

Offset choose_reset_offset(const ResetTarget& target, const LeaderOffsets& offsets) {
  const Offset* given = std::get_if<Offset>(&target);
  const Offset wanted = given != nullptr ? *given : offsets.at_time.value_or(offsets.high_watermark);
  return std::max(offsets.log_start, std::min(wanted, offsets.high_watermark));
}

}  // namespace cordwood::inspector
