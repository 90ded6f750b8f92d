#include "base/resources/memory_budget.h"

#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <fstream>
#include <utility>

#include "base/resources/cgroups.h"

namespace cordwood {
namespace {

struct DerivedBudget {
  ByteCount total;
  const char* source;
};

std::optional<ByteCount> resource_limit(int resource) {
  rlimit limit{};
  if (::getrlimit(resource, &limit) != 0 || limit.rlim_cur > INT64_MAX) return std::nullopt;
  return ByteCount{static_cast<std::int64_t>(limit.rlim_cur)};
}

DerivedBudget derive_budget() {
  DerivedBudget budget{{::sysconf(_SC_PHYS_PAGES) / 2 * ::sysconf(_SC_PAGESIZE)}, "half of the machine's memory"};
  const auto lower_to = [&](std::optional<ByteCount> limit, int quarters, const char* source) {
    if (limit && limit->value / 4 * quarters < budget.total.value) budget = {{limit->value / 4 * quarters}, source};
  };
  // A cgroup also pays for socket buffers and dirty pages.
  lower_to(cgroup_memory_limit(""), 3, "75% of the cgroup's memory limit");
  // These two limits also count thread stacks and memory that the allocator has mapped but does not use.
  lower_to(resource_limit(RLIMIT_AS), 2, "half of the address space limit");
  lower_to(resource_limit(RLIMIT_DATA), 2, "half of the data segment limit");
  return budget;
}

}  // namespace

MemoryBudget::MemoryBudget(ByteCount total, std::string source, int brokers)
    : total_(std::max(total, kMinTotal)),
      source_(std::move(source)),
      brokers_(std::max(brokers, 1)),
      large_work_(std::make_shared<MemoryPool>(ByteCount{total_.value / 32 * 11})),
      remote_reads_(std::make_shared<MemoryPool>(ByteCount{total_.value / 32 * 2})),
      remote_uploads_(std::make_shared<MemoryPool>(ByteCount{total_.value / 32})) {}

std::shared_ptr<MemoryBudget> MemoryBudget::for_process(ByteCount setting, int brokers) {
  if (setting.value > 0) return std::make_shared<MemoryBudget>(setting, "cordwood.max.memory.bytes", brokers);
  const DerivedBudget derived = derive_budget();
  return std::make_shared<MemoryBudget>(derived.total, derived.source, brokers);
}

ByteCount MemoryBudget::requests() const {
  return share(3);
}

ByteCount MemoryBudget::responses() const {
  return share(2);
}

ByteCount MemoryBudget::sessions() const {
  return share(2);
}

ByteCount MemoryBudget::connections() const {
  return share(2);
}

ByteCount MemoryBudget::compaction() const {
  return share(2);
}

std::optional<ByteCount> cgroup_memory_limit(const std::string& root) {
  // cgroup v2 writes "max" for no limit, and v1 a number near 2^63.
  constexpr std::int64_t kNoLimit = std::int64_t{1} << 62;
  std::int64_t lowest = kNoLimit;
  for (const std::string& cgroup : cgroup_directories(root, "memory")) {
    // Above memory.high the kernel stalls the process, which is as bad for a broker as being killed.
    for (const char* file : {"/memory.max", "/memory.high", "/memory.limit_in_bytes"}) {
      std::int64_t limit = 0;
      if (std::ifstream(cgroup + file) >> limit && limit > 0) lowest = std::min(lowest, limit);
    }
  }
  return lowest < kNoLimit ? std::optional(ByteCount{lowest}) : std::nullopt;
}

}  // namespace cordwood
