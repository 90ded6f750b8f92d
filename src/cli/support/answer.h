// Reads the user's answer to a question from standard input.
#pragma once

#include <optional>
#include <string>

#include "command/session.h"

namespace cordwood::cli {

// Returns the next line without its line end, and reads no further. Returns nothing at the end of the input, for a line
// of 1 KiB or more, and as soon as the session is interrupted.
std::optional<std::string> read_answer(Session& session);

}  // namespace cordwood::cli
