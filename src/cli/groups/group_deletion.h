// --delete for share and streams groups, and --delete-offsets for consumer and streams groups.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cli/groups/group_tool.h"

namespace cordwood::cli {

// Both lists are in the order of Java's map.
struct GroupDeletions {
  std::vector<std::string> deleted;
  std::vector<std::pair<std::string, JavaError>> failed;
};

struct DeletionRules {
  std::string_view type;  // "Share" or "Streams"
  JavaError (*unlisted_error)(const std::string& group);
};

// Returns those of `groups` that `listed` shows to be empty. Adds the others to `deletions.failed`.
std::vector<std::string> select_empty_groups(const std::vector<std::string>& groups,
                                             const std::vector<client::GroupListing>& listed,
                                             const DeletionRules& rules, GroupDeletions& deletions);
void remove_groups(GroupsCommand& command, const std::vector<std::string>& groups, GroupDeletions& deletions);
void print_group_deletions(GroupsCommand& command, const DeletionRules& rules, const GroupDeletions& deletions);

// Deletes committed offsets and prints the result of each partition. `topics` are such as "orders" or "orders:0,1".
Tried<void> delete_committed_offsets(GroupsCommand& command, const std::string& group,
                                     const std::vector<std::string>& topics);

}  // namespace cordwood::cli
