// The memory of a broker process, divided into fixed shares. docs/guide/operations.md, "Memory", has the table.
//
// Each kind of use has its own share, so that none can starve another: a flood of requests cannot take the memory that
// their responses need. The rest is for the program, its threads, and the state of partitions, groups and producers.
//
// Thread safety: immutable; the pools are safe for all threads.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "base/resources/memory_pool.h"
#include "base/types.h"

namespace cordwood {

class MemoryBudget {
 public:
  static constexpr ByteCount kMinTotal{32 * MiB};

  // `source` tells users where `total` comes from, such as "75% of the cgroup's limit". The process has `brokers`
  // brokers, which use the pools together and get equal parts of the other shares.
  MemoryBudget(ByteCount total, std::string source, int brokers = 1);
  // Uses `setting` if it is positive, and otherwise the limits of this process. It then reads a few small files.
  static std::shared_ptr<MemoryBudget> for_process(ByteCount setting, int brokers = 1);

  ByteCount total() const { return total_; }
  const std::string& source() const { return source_; }

  // For anything that needs more than a few MiB for a short time: a large request or response, a compression window, a
  // large record or a batch that is recompressed. Nothing may hold a reservation while it waits for another one.
  const std::shared_ptr<MemoryPool>& large_work() const { return large_work_; }
  // Only tiered storage uses these two. The first is for cached blocks and indexes, and for responses that hold them.
  const std::shared_ptr<MemoryPool>& remote_reads() const { return remote_reads_; }
  const std::shared_ptr<MemoryPool>& remote_uploads() const { return remote_uploads_; }

  // The following limits are for one broker.
  ByteCount requests() const;     // ordinary requests, while they arrive and until they have their responses
  ByteCount responses() const;    // responses that their clients have not read
  ByteCount sessions() const;     // fetch and share sessions, and fetches that wait
  ByteCount connections() const;  // the fixed cost of connections
  ByteCount compaction() const;   // the offset maps of all cleaner threads

 private:
  ByteCount share(int thirty_seconds) const { return {total_.value / 32 * thirty_seconds / brokers_}; }

  ByteCount total_;
  std::string source_;
  int brokers_;
  std::shared_ptr<MemoryPool> large_work_;
  std::shared_ptr<MemoryPool> remote_reads_;
  std::shared_ptr<MemoryPool> remote_uploads_;
};

// Returns the lowest memory limit of the process's cgroup and its ancestors. Understands cgroup v1 and v2. `root` is
// prepended to /proc and /sys; it is empty except in tests.
std::optional<ByteCount> cgroup_memory_limit(const std::string& root);

}  // namespace cordwood
