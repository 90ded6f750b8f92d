// A streams group as StreamsGroupDescribe shows it. Thread safety: pure functions.
#pragma once

#include <string>

#include "broker/groups/streams/group.h"
#include "broker/groups/streams/status.h"
#include "protocol/messages/streams_group_describe.h"

namespace cordwood::broker::groups::streams {

using DescribedGroup = protocol::StreamsGroupDescribeResponse::DescribedGroup;

// The internal topics have their real partition counts once a heartbeat has found the topology ready. Until then they
// have those that the application sent.
DescribedGroup describe(const std::string& group_id, const Group& group);

// GROUP_ID_NOT_FOUND for an id that belongs to another type of group.
Rejection not_a_streams_group(const std::string& group_id);

}  // namespace cordwood::broker::groups::streams
