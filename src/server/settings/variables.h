// The environment variables of a process, as a value that can be passed down and built in tests.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "io/file_system.h"

namespace cordwood::server {

using Variables = std::map<std::string, std::string, std::less<>>;

Variables own_variables();

// The variables with which a process started. `process` is its directory in /proc. Returns nullopt if they cannot be
// read.
std::optional<Variables> variables_of_process(const io::Path& process);

std::optional<std::string> find_variable(const Variables& variables, std::string_view name);

}  // namespace cordwood::server
