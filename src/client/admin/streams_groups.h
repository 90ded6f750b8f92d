// Describes a streams group (KIP-1071). Its offsets are those of a consumer group, so Groups has the other calls.
#pragma once

#include <cstdint>
#include <string>

#include "client/admin/groups.h"
#include "protocol/messages/streams_group_describe.h"

namespace cordwood::client {

struct StreamsGroupDescription {
  protocol::StreamsGroupDescribeResponse::DescribedGroup group;
  Node coordinator;
};

// The graph of processors, which only brokers with a topology description plugin store.
enum class TopologyGraph : std::uint8_t { omit, include };

// Blocks for at most the cluster's API timeout. Fails with GROUP_ID_NOT_FOUND also for a group of another type.
Outcome<StreamsGroupDescription> describe_streams_group(Groups& groups, const std::string& group, TopologyGraph graph);

}  // namespace cordwood::client
