// The hash by which a consumer group notices that a subscribed topic was created, deleted, grown or moved (KIP-1101).
//
// It is stored with the group epoch. It equals Kafka's bit for bit, so a data directory can change hands without a
// rebalance. Thread safety: pure function.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "broker/groups/consumer/group.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::groups::consumer {

// Covers the id, name, partition count and racks of each subscribed topic that exists. It is 0 if none does.
std::int64_t compute_metadata_hash(const Group& group, const metadata::Image& image);

// The same for any type of group. `topics` must be sorted and unique.
std::int64_t compute_metadata_hash(const std::vector<std::string_view>& topics, const metadata::Image& image);

}  // namespace cordwood::broker::groups::consumer
