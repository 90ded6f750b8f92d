#include "datadir/date_time.h"

#include "base/text/iso_time.h"

namespace cordwood::offline {

std::optional<TimestampMs> parse_date_time(std::string_view text) {
  const std::optional<ParsedTime> parsed = parse_iso_time(text);
  if (!parsed) return std::nullopt;
  return TimestampMs{(parsed->time.seconds * 1000) + (parsed->time.nanos / 1'000'000)};
}

}  // namespace cordwood::offline
