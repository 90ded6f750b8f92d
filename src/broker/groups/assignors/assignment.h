// The partitions that are assigned to one member of a consumer group (KIP-848).
#pragma once

#include <cstdint>
#include <vector>

#include "base/uuid.h"

namespace cordwood::broker::groups::assignors {

struct TopicPartitions {
  Uuid topic_id;
  std::vector<std::int32_t> partitions;  // ascending, without duplicates, never empty
  friend bool operator==(const TopicPartitions&, const TopicPartitions&) = default;
};

// Sorted by topic id, with one entry per topic. Equal assignments therefore compare equal.
using Assignment = std::vector<TopicPartitions>;

}  // namespace cordwood::broker::groups::assignors
