// The highest epoch of each producer in the partitions, as it was when their logs were loaded.
//
// A partition is normally never ahead of the coordinator. It can be after a power cut, after a restore, or if it was
// imported from a cluster that gave the same producer id to somebody else. A transactional id keeps its producer id, so
// the partition would reject its batches for good, or acknowledge them as duplicates. InitProducerId looks here, and
// assigns a new producer id in that case.
// Thread safety: safe for all threads. Its lock is the last in every lock order.
#pragma once

#include <algorithm>
#include <optional>
#include <unordered_map>

#include "base/mutex.h"
#include "base/types.h"

namespace cordwood::broker::transactions {

class LoadedEpochs {
 public:
  void add(ProducerId id, ProducerEpoch epoch) {
    // Most idempotent producers stay at epoch 0, which is never ahead.
    if (epoch.value <= 0) return;
    const MutexLock lock(mu_);
    ProducerEpoch& highest = epochs_[id];
    highest = std::max(highest, epoch);
  }

  std::optional<ProducerEpoch> find(ProducerId id) const {
    const MutexLock lock(mu_);
    const auto found = epochs_.find(id);
    return found == epochs_.end() ? std::nullopt : std::optional(found->second);
  }

 private:
  mutable Mutex mu_;
  std::unordered_map<ProducerId, ProducerEpoch> epochs_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::transactions
