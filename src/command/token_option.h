// The options --token and --token-file, which give a command the token of an inspector.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "command/options.h"
#include "io/file_system.h"

namespace cordwood::cli {

// Returns the value of --token, or the content of --token-file without a byte order mark and surrounding white space.
// Errors name the option and the file, and never show the content.
Result<std::optional<std::string>> read_token_option(const Options& options, io::FileSystem& files);

}  // namespace cordwood::cli
