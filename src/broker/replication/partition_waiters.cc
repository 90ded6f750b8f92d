#include "broker/replication/partition_waiters.h"

#include <algorithm>
#include <utility>

#include "base/threads/spares.h"

namespace cordwood::broker {

PartitionWaiters::Id PartitionWaiters::add(PartitionChanges interest, Offset min_high_watermark, BoundFunction wake) {
  MutexLock lock(mu_);
  waiters_.push_back({++last_id_, interest, min_high_watermark, std::move(wake)});
  return last_id_;
}

void PartitionWaiters::remove(Id id) {
  // Destroyed after the lock is released, because it may own an object whose destructor removes a waiter.
  BoundFunction dropped;
  MutexLock lock(mu_);
  const auto found = std::ranges::lower_bound(waiters_, id, {}, &Waiter::id);
  if (found == waiters_.end() || found->id != id || !found->wake) return;
  dropped = std::exchange(found->wake, {});
  if (++removed_ > waiters_.size() / 2) erase_removed();
}

void PartitionWaiters::erase_removed() {
  std::erase_if(waiters_, [](const Waiter& waiter) { return !waiter.wake; });
  removed_ = 0;
}

void PartitionWaiters::wake(PartitionChanges changes, Offset high_watermark) {
  // A waiter without any interest waits for a change of role.
  const bool is_all = changes.log_end && changes.high_watermark && changes.low_watermark;
  const auto is_due = [&](const Waiter& waiter) {
    return waiter.wake &&
           (is_all || (changes.log_end && waiter.interest.log_end) ||
            (changes.low_watermark && waiter.interest.low_watermark) ||
            (changes.high_watermark && waiter.interest.high_watermark && high_watermark >= waiter.min_high_watermark));
  };
  std::vector<BoundFunction> woken;
  {
    MutexLock lock(mu_);
    if (std::ranges::none_of(waiters_, is_due)) return;
    woken = take_spare<std::vector<BoundFunction>, PartitionWaiters>();
    for (Waiter& waiter : waiters_) {
      if (is_due(waiter)) woken.push_back(std::exchange(waiter.wake, {}));
    }
    erase_removed();
  }
  for (const BoundFunction& function : woken) function();
  keep_spare<PartitionWaiters>(woken);
}

}  // namespace cordwood::broker
