// inspector/commands.h — the command that shows a data directory as a page.
#pragma once

#include <span>

#include "command/command.h"

namespace cordwood::inspector {

std::span<const cli::Command* const> commands();

}  // namespace cordwood::inspector
