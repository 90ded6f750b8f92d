// The name of the topic that stores groups, and the partition in which a group is stored.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/types.h"
#include "broker/metadata/topic_name.h"

namespace cordwood::broker::groups {

inline constexpr const char* kOffsetsTopic = metadata::kConsumerOffsets.data();

// Returns abs(Java's String.hashCode) mod `partitions`. The smallest int counts as 0. `partitions` must be positive.
PartitionId partition_of(std::string_view group, std::int32_t partitions);

}  // namespace cordwood::broker::groups
