// server/server_commands.h — the commands that start, check and stop a broker.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "command/command.h"

namespace cordwood::server {

std::span<const cli::Command* const> server_commands();

// Whether a process with this command line (its words, the program first) is a broker of Cordwood.
bool is_broker_command_line(const std::vector<std::string>& words);

}  // namespace cordwood::server
