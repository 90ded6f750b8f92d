// The hash by which a consumer group notices that a subscribed topic was created, deleted, grown or moved (KIP-1101).
//
// It is stored with the group epoch. It equals Kafka's bit for bit, so a data directory can change hands without a
// rebalance. Thread safety: pure function.
#pragma once

#include <cstdint>

#include "broker/groups/consumer/group.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::groups::consumer {

// Covers the id, name, partition count and racks of each subscribed topic that exists. It is 0 if none does.
std::int64_t compute_metadata_hash(const Group& group, const metadata::Image& image);

}  // namespace cordwood::broker::groups::consumer
