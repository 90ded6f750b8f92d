// Finds the cgroups whose limits apply to this process.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace cordwood {

// Returns the directories of the process's cgroup and its ancestors, in cgroup v2 and in the v1 hierarchy of
// `controller`, such as "cpu". Some may not exist. `root` is prepended to /proc and /sys; it is empty except in tests.
std::vector<std::string> cgroup_directories(const std::string& root, std::string_view controller);

}  // namespace cordwood
