// The authorized_operations fields for topics and for the cluster. Bit N stands for Operation N.
#pragma once

#include <cstdint>
#include <string_view>

#include "broker/authorizer.h"

namespace cordwood::broker {

// The operations that Kafka supports on these resources.
inline constexpr std::int32_t kAllTopicOperations = 0xdf8;
inline constexpr std::int32_t kAllClusterOperations = 0x1fa0;

inline std::int32_t topic_operations(const Exchange& exchange, std::string_view topic) {
  return authorized_operations(exchange, Resource::topic, topic, kAllTopicOperations);
}

// Without DESCRIBE on the cluster, the result has no operations.
inline std::int32_t cluster_operations(const Exchange& exchange) {
  if (authorize_quietly(exchange, Operation::describe, Resource::cluster, kClusterResource) == Verdict::denied)
    return 0;
  return authorized_operations(exchange, Resource::cluster, kClusterResource, kAllClusterOperations);
}

}  // namespace cordwood::broker
