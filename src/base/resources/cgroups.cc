#include "base/resources/cgroups.h"

#include <fmt/format.h>

#include <fstream>

namespace cordwood {

std::vector<std::string> cgroup_directories(const std::string& root, std::string_view controller) {
  std::vector<std::string> directories;
  std::ifstream memberships(root + "/proc/self/cgroup");
  // Each line is "ID:CONTROLLERS:PATH". The list of controllers is empty in cgroup v2.
  for (std::string line; std::getline(memberships, line);) {
    const std::size_t first = line.find(':');
    const std::size_t second = line.find(':', first + 1);
    if (second == std::string::npos) continue;
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    const bool is_v2 = controllers == ",,";
    if (!is_v2 && !controllers.contains(fmt::format(",{},", controller))) continue;
    const std::string mount = is_v2 ? root + "/sys/fs/cgroup" : fmt::format("{}/sys/fs/cgroup/{}", root, controller);
    for (std::string path = line.substr(second + 1); path.contains('/'); path.erase(path.rfind('/'))) {
      directories.push_back(mount + path);
    }
    // A container often sees its own cgroup at the top of the mount.
    directories.push_back(mount);
  }
  return directories;
}

}  // namespace cordwood
