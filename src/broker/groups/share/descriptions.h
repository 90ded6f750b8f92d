// A share group as ShareGroupDescribe shows it. Thread safety: pure function.
#pragma once

#include <string>

#include "broker/groups/share/group.h"
#include "broker/metadata/image.h"
#include "protocol/messages/share_group_describe.h"

namespace cordwood::broker::groups::share {

using DescribedGroup = protocol::ShareGroupDescribeResponse::DescribedGroup;

// Assigned topics that the image does not have are left out.
DescribedGroup describe(const std::string& group_id, const Group& group, const metadata::Image& image);

}  // namespace cordwood::broker::groups::share
