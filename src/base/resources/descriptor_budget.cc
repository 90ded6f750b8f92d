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

// A file that OpenFiles has given up stays open until its thread has finished reading or syncing it.
std::int64_t DescriptorBudget::files_in_use() const {
  return std::min(limits_.descriptors / 16, 64 * brokers_);
}

std::size_t DescriptorBudget::segment_files() const {
  constexpr std::int64_t kMappingsPerSegment = 2;
  const std::int64_t by_mappings = limits_.mappings / 4 * 3 / kMappingsPerSegment;
  const std::int64_t by_descriptors = limits_.descriptors / 2 - files_in_use();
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

std::int64_t DescriptorBudget::connections(std::int64_t fixed) const {
  constexpr std::int64_t kMinConnections = 8;
  const std::int64_t segments = static_cast<std::int64_t>(segment_files()) + files_in_use();
  const std::int64_t http = static_cast<std::int64_t>(http_connections() + http_probes()) * http_ports();
  const std::int64_t reserve = std::clamp<std::int64_t>(limits_.descriptors / 8, 24, 4096);
  // A broker of a cluster connects to the other brokers and to the controller, whose ends are in this process too.
  const std::int64_t to_other_nodes = brokers_ == 1 ? 0 : 2 * brokers_ + 6;
  const std::int64_t each = (limits_.descriptors - segments - http - reserve) / brokers_;
  return std::max(each - fixed - to_other_nodes, kMinConnections);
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
