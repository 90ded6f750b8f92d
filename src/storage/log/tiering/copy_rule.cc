#include "storage/log/tiering/copy_rule.h"

namespace cordwood::storage {
namespace {

bool has_waited_long_enough(const LogConfig& config, const CopyCandidate& segment, TimestampMs now) {
  constexpr std::int64_t kLocalLimit = -1;
  const DurationMs lag_ms =
      config.remote_copy_lag_ms.value == kLocalLimit ? config.local_time_limit() : config.remote_copy_lag_ms;
  const ByteCount lag_bytes =
      config.remote_copy_lag_bytes.value == kLocalLimit ? config.local_size_limit() : config.remote_copy_lag_bytes;
  if (lag_ms == DurationMs{0} || lag_bytes == ByteCount{0}) return true;
  // A timestamp in the future passes, because it could hold up the segment for ever.
  const bool is_old = lag_ms > DurationMs{0} && (segment.max_timestamp > now || segment.max_timestamp <= now - lag_ms);
  return is_old || (lag_bytes > ByteCount{0} && segment.size_after >= lag_bytes);
}

}  // namespace

CopyHold copy_hold(const LogConfig& config, const CopyCandidate& segment, Offset last_stable_offset, TimestampMs now) {
  if (!config.uploads_segments()) return CopyHold::disabled;
  if (segment.is_active) return CopyHold::active;
  if (segment.next_offset > last_stable_offset) return CopyHold::not_stable;
  return has_waited_long_enough(config, segment, now) ? CopyHold::none : CopyHold::lag_setting;
}

const char* to_string(CopyHold hold) {
  switch (hold) {
    case CopyHold::none:
      return "none";
    case CopyHold::disabled:
      return "disabled";
    case CopyHold::active:
      return "active";
    case CopyHold::not_stable:
      return "not_stable";
    case CopyHold::lag_setting:
      return "lag_setting";
  }
  return "";
}

}  // namespace cordwood::storage
