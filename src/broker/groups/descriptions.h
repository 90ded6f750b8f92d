// Copies of groups for ListGroups, DescribeGroups and the inspector.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/groups/group_store.h"
#include "broker/groups/group_view.h"
#include "protocol/messages/describe_groups.h"
#include "protocol/messages/list_groups.h"

namespace cordwood::broker::groups {

// This function and the next one show committed state (committed_group.h).
// Appends the groups that match the filters of `request` to `response`.
void list_groups(const GroupStore& store, const protocol::ListGroupsRequest& request,
                 protocol::ListGroupsResponse& response);

// Fills in the description of the group that `entry.group_id` names.
void describe_group(const GroupStore& store, std::int16_t version, protocol::DescribeGroupsResponse::Group& entry);

enum class WithMembers { no, yes };
// Returns nothing for an unknown id. Except for a classic group, the generation is the group epoch, and the assignments
// are in the copy of the group that the view holds.
std::optional<GroupView> view_group(const GroupStore& store, const std::string& id, WithMembers with_members);

}  // namespace cordwood::broker::groups
