// Keeps a typing mistake in a directory's name from starting a new, empty cluster beside the real data.
//
// A properties file has neither quotes nor comments after a value, so both become part of the name.
#pragma once

#include <string_view>

#include "base/result.h"
#include "broker/config.h"
#include "io/file_system.h"

namespace cordwood::broker::preflight {

// Fails with Errc::invalid if the part of `directory` that does not exist yet has a comment, or starts or ends with a
// quote. `key` and `origin`, which may be empty, are for the message. Writes nothing.
Result<void> check_new_directory_name(io::FileSystem& fs, const io::Path& directory, std::string_view key,
                                      std::string_view origin);

// The same for the log directories and the metadata directory of `config`.
Result<void> check_new_directory_names(io::FileSystem& fs, const Config& config);

}  // namespace cordwood::broker::preflight
