// Which brokers recognize the retry of a batch that the producer state has forgotten.
// replication/leader/forgotten_batches.h explains the search.
#pragma once

#include <string_view>

#include "base/types.h"
#include "broker/metadata/image.h"

namespace cordwood::broker {

// A member registers this feature with the levels 0 to 1. It is never finalized. Kafka's controller stores features
// that it does not know, and replaces them when another process registers with the same node id.
inline constexpr std::string_view kBatchSearchFeature = "cordwood.batch.search.version";

// Whether every replica of the partition has registered kBatchSearchFeature, including those that are out of sync or
// being added. False if the partition or a registration is unknown.
bool all_replicas_find_forgotten_batches(const metadata::Image& image, const TopicPartition& partition);

}  // namespace cordwood::broker
