// Reads the time options of the tools for data directories.
#pragma once

#include <optional>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "command/options.h"
#include "command/session.h"

namespace cordwood::offline {

// Returns the value of `--option` as parse_time() reads it, or nothing if it is absent. Warns on stderr about a number
// that does not look like milliseconds. Errors: invalid.
Result<std::optional<TimestampMs>> read_time_option(const cli::Options& options, std::string_view option,
                                                    std::string_view command, cli::Session& session);

}  // namespace cordwood::offline
