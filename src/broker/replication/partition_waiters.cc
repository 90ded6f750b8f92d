#include "broker/replication/partition_waiters.h"

#include <algorithm>
#include <utility>

namespace cordwood::broker {

PartitionWaiters::Id PartitionWaiters::add(PartitionChanges interest, Offset min_high_watermark,
                                           std::function<void()> wake) {
  MutexLock lock(mu_);
  waiters_.push_back({++last_id_, interest, min_high_watermark, std::move(wake)});
  return last_id_;
}

void PartitionWaiters::remove(Id id) {
  // Destroyed after the lock is released, because it may own an object whose destructor removes a waiter.
  std::function<void()> dropped;
  MutexLock lock(mu_);
  const auto found = std::ranges::find(waiters_, id, &Waiter::id);
  if (found == waiters_.end()) return;
  dropped = std::move(found->wake);
  waiters_.erase(found);
}

void PartitionWaiters::wake(PartitionChanges changes, Offset high_watermark) {
  const auto is_due = [&](const Waiter& waiter) {
    return (changes.log_end && waiter.interest.log_end) || (changes.low_watermark && waiter.interest.low_watermark) ||
           (changes.high_watermark && waiter.interest.high_watermark && high_watermark >= waiter.min_high_watermark);
  };
  std::vector<Waiter> woken;
  {
    MutexLock lock(mu_);
    const auto count = static_cast<std::size_t>(std::ranges::count_if(waiters_, is_due));
    if (count == 0) return;
    if (count == waiters_.size()) {
      woken.swap(waiters_);
    } else {
      woken.reserve(count);
      for (Waiter& waiter : waiters_) {
        if (is_due(waiter)) woken.push_back({.wake = std::exchange(waiter.wake, {})});
      }
      std::erase_if(waiters_, is_due);
    }
  }
  for (const Waiter& waiter : woken) waiter.wake();
}

}  // namespace cordwood::broker
