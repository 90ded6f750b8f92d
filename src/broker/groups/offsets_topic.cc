#include "broker/groups/offsets_topic.h"

#include <cstdlib>

#include "base/text/java_order.h"

namespace cordwood::broker::groups {

PartitionId partition_of(std::string_view group, std::int32_t partitions) {
  const std::int32_t hash = java_hash_code(group);
  return {hash == INT32_MIN ? 0 : std::abs(hash) % partitions};
}

}  // namespace cordwood::broker::groups
