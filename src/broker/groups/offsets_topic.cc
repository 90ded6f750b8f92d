#include "broker/groups/offsets_topic.h"

#include "broker/coordinator/shard_table.h"

namespace cordwood::broker::groups {

PartitionId partition_of(std::string_view group, std::int32_t partitions) {
  return coordinator::partition_of_key(group, partitions);
}

}  // namespace cordwood::broker::groups
