// The callbacks that wait for a partition to change. Each runs once at most, and only for a change that it asked for.
//
// Thread safety: safe for all threads. Callbacks run, and are destroyed, without a lock.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/mutex.h"
#include "base/threads/bound_function.h"
#include "base/types.h"

namespace cordwood::broker {

// A set of changes. A change of role, and the end of the partition, count as all of them.
struct PartitionChanges {
  bool log_end = false;
  bool high_watermark = false;  // and with it the last stable offset
  bool low_watermark = false;   // the log start offset of a follower, or the set of live followers

  static constexpr PartitionChanges all() { return {true, true, true}; }
};

class PartitionWaiters {
 public:
  using Id = std::uint64_t;

  // A change of the high watermark counts only if it reaches `min_high_watermark`.
  Id add(PartitionChanges interest, Offset min_high_watermark, BoundFunction wake);
  // An unknown id is ignored. A callback that is about to run still runs.
  void remove(Id id);

  void wake(PartitionChanges changes, Offset high_watermark);
  void wake_all() { wake(PartitionChanges::all(), Offset{INT64_MAX}); }

 private:
  struct Waiter {
    Id id = 0;
    PartitionChanges interest;
    Offset min_high_watermark;
    BoundFunction wake;  // empty once the waiter is removed
  };

  void erase_removed() REQUIRES(mu_);

  Mutex mu_;
  Id last_id_ GUARDED_BY(mu_) = 0;
  std::vector<Waiter> waiters_ GUARDED_BY(mu_);  // in the order of their ids
  std::size_t removed_ GUARDED_BY(mu_) = 0;      // of those; they are erased together
};

}  // namespace cordwood::broker
