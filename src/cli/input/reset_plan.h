// Decides which offsets `kafka-consumer-groups --reset-offsets --from-file` commits.
//
// The whole file is checked first, so an error in any row leaves the offsets of every group unchanged.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/input/text_file.h"
#include "cli/input/topic_catalog.h"
#include "cli/support/java_error.h"
#include "client/admin/groups.h"

namespace cordwood::cli {

struct ResetPlan {
  // By group, in file order. Each partition exists and appears once per group.
  std::map<std::string, std::vector<std::pair<client::GroupPartition, std::int64_t>>> offsets;
  // A sentence for the user if the file has rows for groups that were not selected, or empty.
  std::string warning;
};

enum class GroupSelection {
  named,  // --group: each group must have a row
  all,    // --all-groups: at least one group must have a row
};

// Fails with an input error that names the line. offset_table.h describes the file.
Tried<ResetPlan> make_reset_plan(const TextFile& file, const TopicCatalog& topics, const std::set<std::string>& groups,
                                 GroupSelection selection);

}  // namespace cordwood::cli
