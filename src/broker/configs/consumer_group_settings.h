// The settings in force for one consumer group (KIP-848).
//
// Thread safety: pure functions.
#pragma once

#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "broker/config.h"
#include "broker/metadata/image.h"

namespace cordwood::broker::configs {

struct ConsumerGroupSettings {
  DurationMs session_timeout_ms{45'000};
  DurationMs heartbeat_interval_ms{5'000};
  DurationMs assignment_interval_ms{1'000};  // the shortest time between two target assignments
  bool assignor_offload_enable = true;
  bool operator==(const ConsumerGroupSettings&) const = default;
};

// A group config takes precedence over a dynamic broker config, and that over server.properties. As in Kafka, a group
// config is clamped to the broker's minimum and maximum, which may have changed since it was stored.
// Allocates nothing unless some group has a config, so it may be called for every heartbeat.
ConsumerGroupSettings consumer_group_settings(const Config& config, const metadata::Image& image,
                                              std::string_view group_id);

// Whether ConsumerGroupHeartbeat and ConsumerGroupDescribe are served: group.coordinator.rebalance.protocols contains
// "consumer" and group.version is at least 1. Otherwise both respond with UNSUPPORTED_VERSION.
bool is_consumer_protocol_enabled(const Config& config, const metadata::Image& image);

// Replaces the class names of Kafka's built-in assignors in group.consumer.assignors with their short names, and checks
// the group.consumer.* settings against each other. Fails with Errc::invalid.
Result<void> finish_consumer_group_config(Config& config);

}  // namespace cordwood::broker::configs
