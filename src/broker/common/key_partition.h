// Maps a group id, a transactional id or the key of a share partition to a partition of its coordinator's topic.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "base/text/java_order.h"
#include "base/types.h"

namespace cordwood::broker::coordinator {

// Returns abs(Java's String.hashCode) mod `partitions`. The smallest int counts as 0. `partitions` must be positive.
inline PartitionId partition_of_key(std::string_view key, std::int32_t partitions) {
  const std::int32_t hash = java_hash_code(key);
  return {hash == INT32_MIN ? 0 : std::abs(hash) % partitions};
}

}  // namespace cordwood::broker::coordinator
