// The special timestamps of ListOffsets with which one replica asks another for the bounds of its log.
#pragma once

#include <cstdint>

namespace cordwood::broker::special_offsets {

inline constexpr std::int64_t kLatest = -1;  // the log end, for a replica
inline constexpr std::int64_t kEarliest = -2;
inline constexpr std::int64_t kEarliestLocal = -4;
inline constexpr std::int64_t kLatestTiered = -5;

// The first versions of the request that have them.
inline constexpr std::int16_t kEarliestLocalVersion = 8;
inline constexpr std::int16_t kLatestTieredVersion = 9;

}  // namespace cordwood::broker::special_offsets
