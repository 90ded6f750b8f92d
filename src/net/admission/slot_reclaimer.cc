#include "net/admission/slot_reclaimer.h"

#include <algorithm>

#include "net/connection_set.h"

namespace cordwood::net {

void SlotReclaimer::reclaim(std::size_t wanted) {
  // A round looks at every connection, and a listener asks again whenever one leaves.
  constexpr DurationMs kMinPause{100};
  if (is_running_ || (last_round_ && sets_.front()->clock().monotonic() - *last_round_ < to_ns(kMinPause))) return;
  is_running_ = true;
  idle_.clear();
  list_idle(0, wanted);
}

void SlotReclaimer::list_idle(std::size_t set, std::size_t wanted) {
  sets_[set]->loop().post([this, set, wanted] {
    sets_[set]->list_reclaimable(idle_);
    if (set + 1 < sets_.size()) return list_idle(set + 1, wanted);
    std::ranges::sort(idle_);
    idle_.resize(std::min(idle_.size(), wanted));
    close_idle(idle_.empty() ? 0 : set);
  });
}

// Counts down, so that the round ends on the first loop.
void SlotReclaimer::close_idle(std::size_t set) {
  sets_[set]->loop().post([this, set] {
    for (const auto& [last_activity, id] : idle_) sets_[set]->reclaim(id);
    if (set > 0) return close_idle(set - 1);
    is_running_ = false;
    last_round_ = sets_.front()->clock().monotonic();
  });
}

}  // namespace cordwood::net
