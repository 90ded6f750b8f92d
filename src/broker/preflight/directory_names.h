// Keeps a typing mistake in a directory's name from starting a new, empty cluster beside the real data.
//
// A properties file has neither quotes nor comments after a value, so both become part of the name.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/result.h"
#include "broker/config.h"
#include "io/file_system.h"

namespace cordwood::broker::preflight {

// Fails with Errc::invalid if the part of `directory` that does not exist yet has a comment, or starts or ends with a
// quote. `key` and `origin`, which may be empty, are for the message. Writes nothing.
Result<void> check_new_directory_name(io::FileSystem& fs, const io::Path& directory, std::string_view key,
                                      std::string_view origin);

// Returns a warning if that part has a # that may or may not start a comment, as in disk#1.
std::optional<std::string> describe_possible_comment(io::FileSystem& fs, const io::Path& directory,
                                                     std::string_view key);

// Applies both to the log directories and the metadata directory of `config`.
Result<void> check_new_directory_names(io::FileSystem& fs, const Config& config, Logger& logger);

}  // namespace cordwood::broker::preflight
