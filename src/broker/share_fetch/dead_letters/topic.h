// Finds the partition that receives a share partition's dead letters, and creates its topic (KIP-1191).
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "broker/config.h"
#include "broker/metadata/image.h"
#include "broker/share_fetch/partition/types.h"

namespace cordwood::broker {
class Broker;
class ClusterRole;
}  // namespace cordwood::broker

namespace cordwood::broker::share_fetch {

struct DeadLetterTarget {
  TopicPartition name;
  std::optional<Uuid> topic_id;  // absent if the topic has yet to be created
  std::optional<NodeId> leader;
  bool copies_records = false;
};

// Fails with Errc::invalid, and names the setting to change, if the group may not write to its dead-letter topic.
// The broker writes under its own principal, so these checks keep a group config from reaching arbitrary topics.
Result<DeadLetterTarget> find_dead_letter_target(const Config& config, const metadata::Image& image,
                                                 std::string_view group_id, PartitionId source);

// Creates the topic with default partitions and replicas. `done` runs on any thread, or never if the broker stops
// first. On a cluster member, the topic may reach the image later than that.
void request_dead_letter_topic(ClusterRole& role, const std::string& name, std::function<void(const Status&)> done);

// For released programs (compat/).
void create_dead_letter_topic(Broker& broker, const std::string& name, std::function<void(const Status&)> done);

}  // namespace cordwood::broker::share_fetch
