// Describes a consumer group for ConsumerGroupDescribe. Thread safety: pure function.
#pragma once

#include <string>
#include <string_view>

#include "broker/groups/consumer/group.h"
#include "broker/metadata/image.h"
#include "protocol/messages/consumer_group_describe.h"

namespace cordwood::broker::groups::consumer {

using DescribedGroup = protocol::ConsumerGroupDescribeResponse::Group;

// A member's assignment includes the partitions that it is still revoking. Topics that `image` lacks are left out.
DescribedGroup describe(const std::string& group_id, const Group& group, const metadata::Image& image,
                        std::string_view default_assignor);

}  // namespace cordwood::broker::groups::consumer
