#include "base/cpus.h"

#include <sched.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <thread>

#include "base/resources/cgroups.h"

namespace cordwood {
namespace {

int cpus_in_affinity_mask() {
  cpu_set_t mask;
  if (::sched_getaffinity(0, sizeof(mask), &mask) == 0) return CPU_COUNT(&mask);
  return static_cast<int>(std::thread::hardware_concurrency());
}

// cgroup v2 keeps "QUOTA PERIOD" in cpu.max, with "max" for no quota. cgroup v1 has a file for each, and -1.
int apply_cgroup_quota(const std::string& cgroup, int limit) {
  std::int64_t quota = 0;
  std::int64_t period = 0;
  if (std::ifstream v2(cgroup + "/cpu.max"); v2) {
    v2 >> quota >> period;
  } else {
    std::ifstream(cgroup + "/cpu.cfs_quota_us") >> quota;
    std::ifstream(cgroup + "/cpu.cfs_period_us") >> period;
  }
  if (quota <= 0 || period <= 0) return limit;
  return static_cast<int>(std::min<std::int64_t>(limit, (quota - 1) / period + 1));
}

}  // namespace

int cgroup_cpu_limit(const std::string& root, int unlimited) {
  int limit = unlimited;
  for (const std::string& cgroup : cgroup_directories(root, "cpu")) limit = apply_cgroup_quota(cgroup, limit);
  return limit;
}

int available_cpus() {
  return std::max(1, cgroup_cpu_limit("", cpus_in_affinity_mask()));
}

}  // namespace cordwood
