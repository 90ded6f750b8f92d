// The timestamps with which a ListOffsets request asks for a position in the log instead of a time.
#pragma once

#include <cstdint>

namespace cordwood::broker::special_offsets {

inline constexpr std::int64_t kLatest = -1;  // the log end, for a replica
inline constexpr std::int64_t kEarliest = -2;
inline constexpr std::int64_t kMaxTimestamp = -3;
inline constexpr std::int64_t kEarliestLocal = -4;
inline constexpr std::int64_t kLatestTiered = -5;
inline constexpr std::int64_t kEarliestPendingUpload = -6;

// The first versions of the request that have them.
inline constexpr std::int16_t kMaxTimestampVersion = 7;
inline constexpr std::int16_t kEarliestLocalVersion = 8;
inline constexpr std::int16_t kLatestTieredVersion = 9;
inline constexpr std::int16_t kEarliestPendingUploadVersion = 11;

}  // namespace cordwood::broker::special_offsets
