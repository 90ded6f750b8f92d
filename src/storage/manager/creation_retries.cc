#include "storage/manager/creation_retries.h"

#include <utility>

namespace cordwood::storage {

void CreationRetries::failed(const TopicPartition& partition) {
  MutexLock lock(mu_);
  waiting_.insert(partition);
}

void CreationRetries::succeeded() {
  MutexLock lock(mu_);
  shortage_is_over_ = !waiting_.empty();
}

std::vector<TopicPartition> CreationRetries::take_round() {
  MutexLock lock(mu_);
  const std::size_t limit = std::exchange(shortage_is_over_, false) ? waiting_.size() : kMaxProbesPerRound;
  std::vector<TopicPartition> round;
  while (!waiting_.empty() && round.size() < limit) {
    auto next = waiting_.upper_bound(last_taken_);
    if (next == waiting_.end()) next = waiting_.begin();
    last_taken_ = *next;
    round.push_back(*next);
    waiting_.erase(next);
  }
  return round;
}

}  // namespace cordwood::storage
