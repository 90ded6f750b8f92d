// Reads the text files of /proc, whose size is reported as 0.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "io/file_system.h"

namespace cordwood::node {

// Returns nullopt if the file cannot be read, as on a kernel without it or in a sandbox that hides it.
std::optional<std::string> read_proc_file(io::FileSystem& files, const io::Path& path);

// Splits a line at spaces, and drops the empty pieces.
std::vector<std::string_view> proc_fields(std::string_view line);

}  // namespace cordwood::node
