// DescribeShareGroupOffsets for one group: the start offsets from the share coordinator, and the lag (KIP-1226).
//
// Thread safety: safe for all threads. The caller must not be inside a coordinator's operation.
#pragma once

#include <functional>
#include <string>

#include "protocol/messages/describe_share_group_offsets.h"

namespace cordwood::broker {
class Broker;
}

namespace cordwood::broker::groups::share {

struct AdminDependencies;

using OffsetsQuery = protocol::DescribeShareGroupOffsetsRequest::DescribeShareGroupOffsetsRequestGroup;
using DescribedOffsets = protocol::DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseGroup;
using DescribedTopicOffsets = protocol::DescribeShareGroupOffsetsResponse::DescribeShareGroupOffsetsResponseTopic;

// Without a list of topics, this describes the group's initialized partitions, and only the group's coordinator can do
// it. As in Kafka, an unknown group, topic or partition is no error: its start offset is -1. `done` runs once, before
// this returns or later on any thread.
void describe_start_offsets(const AdminDependencies& deps, const OffsetsQuery& query,
                            std::function<void(DescribedOffsets)> done);

// For released programs (compat/).
void describe_offsets(Broker& broker, const OffsetsQuery& query, std::function<void(DescribedOffsets)> done);

}  // namespace cordwood::broker::groups::share
