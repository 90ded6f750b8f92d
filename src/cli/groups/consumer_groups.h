// cli/groups/consumer_groups.h — the parts of kafka-consumer-groups: what they share.
//
// A part returns nothing when it came to its end, and else why it stopped: a mistake in the words, or an exception of
// Kafka's tool on its way to the user.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "cli/groups/group_tool.h"
#include "cli/groups/offset_reset.h"
#include "cli/support/java_error.h"
#include "command/options.h"
#include "command/session.h"
#include "client/admin/groups.h"

namespace cordwood::cli {

using Stop = JavaError;
using MaybeStop = std::optional<Stop>;

// --group, or all consumer groups with --all-groups.
MaybeStop chosen_groups(GroupsCommand& command, std::vector<std::string>& groups);

MaybeStop describe_groups(GroupsCommand& command);
MaybeStop reset_offsets(GroupsCommand& command);

}  // namespace cordwood::cli
