// Copies of groups for ListGroups, DescribeGroups and the inspector.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "broker/groups/group_store.h"
#include "broker/view.h"
#include "protocol/messages/describe_groups.h"
#include "protocol/messages/list_groups.h"

namespace cordwood::broker::groups {

// Applies a filter of ListGroups. An empty filter matches everything, and case is ignored.
bool matches_list_filter(const std::vector<std::string>& filter, std::string_view value);

// Appends the groups that match `states_filter` to `response`.
void list_groups(const GroupStore& store, const std::vector<std::string>& states_filter,
                 protocol::ListGroupsResponse& response);

// Fills in the description of the group that `entry.group_id` names.
void describe_group(const GroupStore& store, std::int16_t version, protocol::DescribeGroupsResponse::Group& entry);

enum class WithMembers { no, yes };
GroupView view_group(const GroupStore& store, const Group& group, WithMembers with_members);

}  // namespace cordwood::broker::groups
