// Watches the log directories of a running broker. It keeps the history behind their growth rates, and logs a warning
// when a file system becomes more than 80% full.
//
// The monitor has no thread; Node calls sample() every kSampleInterval.
// Thread safety: safe for all threads. Every method may wait for a disk, so none may run on an event loop.
#pragma once

#include <cstddef>
#include <map>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/mutex.h"
#include "broker/view.h"
#include "node/growth_history.h"
#include "node/storage_usage.h"

namespace cordwood::node {

class StorageMonitor {
 public:
  static constexpr DurationMs kSampleInterval{10'000};

  // The broker behind `view`, `clock` and `logger` must outlive the monitor.
  StorageMonitor(broker::View view, const Clock& clock, Logger& logger) : view_(view), clock_(clock), logger_(logger) {}

  // Measures every directory. The history restarts when `loading_partitions` changes, because a log that has just been
  // recovered adds to the size of its directory without using more of the disk.
  void sample(std::size_t loading_partitions = 0);

  // Both measure the sizes and the free space afresh. The growth rates are those of the last sample().
  std::vector<DirectoryUsage> directories() const;
  StorageUsage usage() const;

 private:
  struct Watched {
    GrowthHistory history;
    bool has_warned_of_bytes = false;
    bool has_warned_of_inodes = false;
  };

  const broker::View view_;
  const Clock& clock_;
  Logger& logger_;
  mutable Mutex mu_;
  std::map<io::Path, Watched> watched_ GUARDED_BY(mu_);
  std::size_t loading_partitions_ GUARDED_BY(mu_) = 0;
};

}  // namespace cordwood::node
