// The actions of kafka-share-groups that have files of their own.
#pragma once

#include <string>
#include <vector>

#include "cli/groups/group_tool.h"
#include "client/admin/share_groups.h"

namespace cordwood::cli {

Tried<void> describe_share_groups(GroupsCommand& command, std::vector<std::string> groups);
Tried<void> reset_share_group_offsets(GroupsCommand& command, const std::string& group);
void delete_share_group_offsets(GroupsCommand& command, const std::string& group);

// Returns the start offsets, and logs a warning for each partition that the broker could not describe.
Tried<std::map<client::GroupPartition, client::SharePartitionOffset>> fetch_share_group_offsets(
    GroupsCommand& command, const std::string& group);

// An error that is printed as its message alone, with exit code 1.
JavaError share_reset_error(std::string message);

}  // namespace cordwood::cli
