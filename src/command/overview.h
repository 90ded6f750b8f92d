// The list of commands, grouped by purpose, for `cordwood --help` and the cordwood(1) man page.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "command/command.h"

namespace cordwood::cli {

struct CommandGroup {
  std::string_view title;
  std::vector<const Command*> commands;
};

// Returns every available command once. A command that the table in overview.cc lacks is listed under "Other".
std::vector<CommandGroup> command_groups(const CommandList& commands);

// The text of `cordwood --help`.
std::string overview_text(const CommandList& commands, std::string_view version, std::size_t columns);

}  // namespace cordwood::cli
