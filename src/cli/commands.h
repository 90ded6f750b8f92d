// The commands that talk to brokers.
#pragma once

#include <span>

#include "command/command.h"

namespace cordwood::cli {

// Each command is defined in a file of its own, as `const Command <name>_command`.
std::span<const Command* const> commands();

}  // namespace cordwood::cli
