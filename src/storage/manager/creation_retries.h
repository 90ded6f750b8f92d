// storage/manager/creation_retries.h — the partitions whose log could not be created for lack of descriptors or disk
// space.
//
// While a shortage lasts, each round hands out only a few partitions, so that thousands of them cost little. Once any
// creation has succeeded, the next round hands out all of them. Thread safety: safe for all threads.
#pragma once

#include <set>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"

namespace cordwood::storage {

class CreationRetries {
 public:
  static constexpr std::size_t kMaxProbesPerRound = 16;

  void failed(const TopicPartition& partition);
  void succeeded();
  // Returns the partitions to try in this round and forgets them. One that fails again is reported through failed().
  std::vector<TopicPartition> take_round();

 private:
  Mutex mu_;
  std::set<TopicPartition> waiting_ GUARDED_BY(mu_);
  TopicPartition last_taken_ GUARDED_BY(mu_);  // rounds take turns, so that no partition blocks the others
  bool shortage_is_over_ GUARDED_BY(mu_) = false;
};

}  // namespace cordwood::storage
