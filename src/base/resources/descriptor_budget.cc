#include "base/resources/descriptor_budget.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <vector>

namespace cordwood {

DescriptorBudget::DescriptorBudget(Limits limits, int brokers) : limits_(limits), brokers_(std::max(brokers, 1)) {}

DescriptorBudget DescriptorBudget::for_process(int brokers) {
  Limits limits;
  if (rlimit files{}; ::getrlimit(RLIMIT_NOFILE, &files) == 0) {
    limits.descriptors = static_cast<std::int64_t>(std::min<rlim_t>(files.rlim_cur, INT32_MAX));
  }
  if (std::int64_t mappings = 0; std::ifstream("/proc/sys/vm/max_map_count") >> mappings) limits.mappings = mappings;
  return DescriptorBudget(limits, brokers);
}

DescriptorBudget DescriptorBudget::with_cluster_needs(ClusterNeeds needs) const {
  DescriptorBudget budget = *this;
  budget.needs_ = needs;
  return budget;
}

// A file that OpenFiles has given up stays open until its thread has finished reading or syncing it.
std::int64_t DescriptorBudget::files_in_use() const {
  return std::min(limits_.descriptors / 16, 64 * brokers_);
}

std::size_t DescriptorBudget::segment_files() const {
  constexpr std::int64_t kMappingsPerSegment = 2;
  const std::int64_t by_mappings = limits_.mappings / 4 * 3 / kMappingsPerSegment;
  const std::int64_t by_descriptors = (limits_.descriptors - needs_.descriptors) / 2 - files_in_use();
  return static_cast<std::size_t>(std::max(std::min(by_mappings, by_descriptors), 4 * brokers_));
}

// A cluster has a port for each broker, and one for the commands that control it.
std::int64_t DescriptorBudget::http_ports() const {
  return brokers_ == 1 ? 1 : brokers_ + 1;
}

std::size_t DescriptorBudget::http_connections() const {
  return static_cast<std::size_t>(std::clamp<std::int64_t>(limits_.descriptors / 16 / http_ports(), 8, 256));
}

std::size_t DescriptorBudget::http_probes() const {
  return static_cast<std::size_t>(std::clamp<std::int64_t>(limits_.descriptors / 64 / http_ports(), 4, 32));
}

std::int64_t DescriptorBudget::connection_share() const {
  const std::int64_t segments = static_cast<std::int64_t>(segment_files()) + files_in_use();
  const std::int64_t http = static_cast<std::int64_t>(http_connections() + http_probes()) * http_ports();
  // The needs of a cluster include most of what the reserve is otherwise for.
  const std::int64_t reserve = std::clamp<std::int64_t>(limits_.descriptors / (has_cluster_needs() ? 16 : 8), 24, 4096);
  return (limits_.descriptors - needs_.descriptors - segments - http - reserve) / brokers_;
}

std::int64_t DescriptorBudget::min_connections() const {
  constexpr std::int64_t kMinClients = 8;
  return kMinClients + needs_.peer_connections;
}

std::int64_t DescriptorBudget::connections(std::int64_t fixed) const {
  return std::max(connection_share() - fixed, min_connections());
}

std::int64_t DescriptorBudget::limit_for_connections(std::int64_t connections) const {
  DescriptorBudget trial = *this;
  trial.limits_.descriptors = 64;
  while (trial.connection_share() < connections) trial.limits_.descriptors *= 2;
  return trial.limit();
}

std::size_t DescriptorBudget::delayed_closes() const {
  return static_cast<std::size_t>(std::clamp<std::int64_t>(limits_.descriptors / 64 / brokers_, 1, 64));
}

Result<void> check_free_descriptors(std::size_t count) {
  std::vector<int> opened;
  int failure = 0;
  while (opened.size() < count && failure == 0) {
    if (const int fd = ::open("/", O_PATH | O_CLOEXEC); fd >= 0) {
      opened.push_back(fd);
    } else {
      failure = errno;
    }
  }
  for (const int fd : opened) ::close(fd);
  if (failure != EMFILE && failure != ENFILE) return {};
  return system_error("cannot open another file", failure);
}

}  // namespace cordwood
