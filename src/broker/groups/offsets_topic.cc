#include "broker/groups/offsets_topic.h"

#include "broker/common/key_partition.h"

namespace cordwood::broker::groups {

PartitionId partition_of(std::string_view group, std::int32_t partitions) {
  return coordinator::partition_of_key(group, partitions);
}

}  // namespace cordwood::broker::groups
