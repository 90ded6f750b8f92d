#include "broker/share_fetch/session.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "broker/metadata/image.h"

namespace cordwood::broker::share_fetch {
namespace {

using protocol::ErrorCode;

std::int32_t share_epoch_after(std::int32_t epoch) {
  return epoch == INT32_MAX ? 1 : epoch + 1;
}

// Sets is_unknown in `entries`, which are ascending by key. Returns the number of unknown partitions.
std::size_t mark_unknown_partitions(std::span<SessionPartition> entries, const metadata::Image& image) {
  std::size_t unknown = 0;
  const PartitionKey* previous = nullptr;
  std::shared_ptr<const metadata::TopicState> topic;
  for (SessionPartition& entry : entries) {
    if (previous == nullptr || previous->topic_id != entry.key.topic_id) topic = image.topic(entry.key.topic_id);
    previous = &entry.key;
    entry.is_unknown = !topic || !topic->partitions.contains(entry.key.partition);
    if (entry.is_unknown) ++unknown;
  }
  return unknown;
}

std::size_t excess_over_allowance(std::size_t unknown) {
  return unknown - std::min(unknown, UnknownPartitions::kAllowance);
}

}  // namespace

bool SessionPartitionBudget::take(std::size_t count) {
  std::size_t used = used_.load();
  do {
    if (count > limit_ - std::min(used, limit_)) return false;
  } while (!used_.compare_exchange_weak(used, used + count));
  return true;
}

ErrorCode Session::advance(std::int32_t epoch, std::span<const PartitionKey> added,
                           std::span<const PartitionKey> forgotten, std::vector<SessionPartition>* into) {
  MutexLock lock(mu_);
  if (has_ended_) return ErrorCode::SHARE_SESSION_NOT_FOUND;
  if (epoch != next_epoch_) return ErrorCode::INVALID_SHARE_SESSION_EPOCH;
  if (const ErrorCode error = add(epoch, added); error != ErrorCode::NONE) return error;
  if (epoch != kInitialShareEpoch && !forgotten.empty()) forget(forgotten);
  next_epoch_ = share_epoch_after(epoch);
  if (into != nullptr) into->assign(partitions_.begin(), partitions_.end());
  return ErrorCode::NONE;
}

ErrorCode Session::add(std::int32_t epoch, std::span<const PartitionKey> keys) {
  const bool is_first = epoch == kInitialShareEpoch;
  std::vector<SessionPartition> fresh;
  for (const PartitionKey& key : keys) {
    if (find(key) == nullptr) fresh.push_back({.key = key, .rank = ++last_rank_, .must_report = !is_first});
  }
  if (fresh.empty()) return ErrorCode::NONE;
  std::ranges::sort(fresh, {}, [](const SessionPartition& entry) { return std::tie(entry.key, entry.rank); });
  const auto repeated = std::ranges::unique(fresh, {}, &SessionPartition::key);
  if (is_first && !repeated.empty()) return ErrorCode::UNKNOWN_SERVER_ERROR;
  fresh.erase(repeated.begin(), repeated.end());
  const std::size_t unknown = unknown_ == nullptr ? 0 : mark_unknown_partitions(fresh, *unknown_->current_image());
  if (!take_from_budgets(fresh.size(), unknown)) return ErrorCode::SHARE_SESSION_LIMIT_REACHED;
  const auto middle = partitions_.insert(partitions_.end(), fresh.begin(), fresh.end());
  std::ranges::inplace_merge(partitions_, middle, {}, &SessionPartition::key);
  return ErrorCode::NONE;
}

void Session::forget(std::span<const PartitionKey> keys) {
  std::vector<PartitionKey> sorted(keys.begin(), keys.end());
  std::ranges::sort(sorted);
  std::size_t unknown = 0;
  const std::size_t count = std::erase_if(partitions_, [&](const SessionPartition& entry) {
    const bool is_forgotten = std::ranges::binary_search(sorted, entry.key);
    if (is_forgotten && entry.is_unknown) ++unknown;
    return is_forgotten;
  });
  give_back_to_budgets(count, unknown);
  // The budget counts entries, so unused capacity must not pile up.
  if (partitions_.size() < partitions_.capacity() / 2) partitions_.shrink_to_fit();
}

SessionPartition* Session::find(const PartitionKey& key) {
  const auto at = std::ranges::lower_bound(partitions_, key, {}, &SessionPartition::key);
  return at != partitions_.end() && at->key == key ? &*at : nullptr;
}

bool Session::take_from_budgets(std::size_t count, std::size_t unknown) {
  if (connection_budget_ && !connection_budget_->take(count)) return false;
  const std::size_t excess = excess_over_allowance(unknown_count_ + unknown) - excess_over_allowance(unknown_count_);
  if (budget_.take(count - unknown)) {
    if (unknown == 0) return true;
    if (unknown_->beyond_allowance.take(excess)) {
      unknown_->count += unknown;
      unknown_count_ += unknown;
      return true;
    }
    budget_.give_back(count - unknown);
  }
  if (connection_budget_) connection_budget_->give_back(count);
  return false;
}

void Session::give_back_to_budgets(std::size_t count, std::size_t unknown) {
  budget_.give_back(count - unknown);
  if (connection_budget_) connection_budget_->give_back(count);
  if (unknown == 0) return;
  unknown_->beyond_allowance.give_back(excess_over_allowance(unknown_count_) -
                                       excess_over_allowance(unknown_count_ - unknown));
  unknown_->count -= unknown;
  unknown_count_ -= unknown;
}

void Session::recount(const metadata::Image& image) {
  MutexLock lock(mu_);
  if (unknown_ == nullptr || has_ended_) return;
  const std::size_t before = std::exchange(unknown_count_, mark_unknown_partitions(partitions_, image));
  if (unknown_count_ > before) {
    unknown_->count += unknown_count_ - before;
    unknown_->beyond_allowance.overdraw(excess_over_allowance(unknown_count_) - excess_over_allowance(before));
    budget_.give_back(unknown_count_ - before);
  } else {
    budget_.overdraw(before - unknown_count_);
    unknown_->beyond_allowance.give_back(excess_over_allowance(before) - excess_over_allowance(unknown_count_));
    unknown_->count -= before - unknown_count_;
  }
}

std::size_t Session::partition_count() const {
  MutexLock lock(mu_);
  return partitions_.size();
}

std::vector<PartitionKey> Session::keys() const {
  MutexLock lock(mu_);
  std::vector<PartitionKey> keys;
  for (const SessionPartition& entry : partitions_) keys.push_back(entry.key);
  return keys;
}

Session::Standing Session::standing(std::int32_t epoch) const {
  MutexLock lock(mu_);
  if (epoch > kInitialShareEpoch && next_epoch_ != share_epoch_after(epoch)) return Standing::overtaken;
  return has_ended_ ? Standing::ended : Standing::current;
}

void Session::conclude(std::int32_t epoch, std::span<PartitionVerdict> verdicts) {
  const bool is_first = epoch == kInitialShareEpoch;
  MutexLock lock(mu_);
  for (PartitionVerdict& verdict : verdicts) {
    verdict.is_reported = (is_first && verdict.has_outcome) || verdict.has_error || verdict.has_records;
    SessionPartition* const entry = find(verdict.key);
    if (entry == nullptr) continue;
    entry->has_existed |= verdict.has_existed;
    if (!verdict.has_outcome) continue;
    entry->times_skipped = verdict.was_skipped ? entry->times_skipped + 1 : 0;
    // As in Kafka, the first response has no effect on later ones.
    if (is_first) continue;
    verdict.is_reported |= entry->must_report;
    entry->must_report = verdict.has_error;
    if (verdict.has_records) entry->rank = ++last_rank_;
  }
}

std::vector<SessionPartition> Session::end() {
  MutexLock lock(mu_);
  if (!std::exchange(has_ended_, true)) give_back_to_budgets(partitions_.size(), unknown_count_);
  return std::exchange(partitions_, {});
}

}  // namespace cordwood::broker::share_fetch
