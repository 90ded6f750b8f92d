#include "storage/manager/loading/pending_logs.h"

#include <algorithm>

#include "storage/repair/held_log.h"

namespace cordwood::storage {

void PendingLogs::assign(const std::vector<PendingLogPtr>& logs) {
  const MutexLock lock(mu_);
  for (const PendingLogPtr& log : logs) {
    if (logs_.emplace(log->partition, State{log}).second) ++counts_[log->directory];
  }
  is_assigned_ = true;
  size_.store(logs_.size(), std::memory_order_release);
}

void PendingLogs::put(const PendingLogPtr& log) {
  const MutexLock lock(mu_);
  const auto [entry, is_new] = logs_.try_emplace(log->partition, State{log});
  if (is_new) {
    ++counts_[log->directory];
  } else {
    log->is_removed = entry->second.log->is_removed.load();
    entry->second.log = log;
  }
  size_.store(logs_.size(), std::memory_order_release);
}

PendingLogPtr PendingLogs::find(const TopicPartition& partition) const {
  if (size() == 0) return nullptr;
  const MutexLock lock(mu_);
  const auto it = logs_.find(partition);
  return it == logs_.end() ? nullptr : it->second.log;
}

std::vector<PendingLogPtr> PendingLogs::all() const {
  std::vector<PendingLogPtr> logs;
  const MutexLock lock(mu_);
  for (const auto& [partition, state] : logs_) logs.push_back(state.log);
  return logs;
}

std::size_t PendingLogs::count_in(std::size_t directory) const {
  const MutexLock lock(mu_);
  return counts_[directory];
}

bool PendingLogs::is_fully_loaded(std::size_t directory) const {
  const MutexLock lock(mu_);
  if (!is_assigned_ || counts_[directory] == 0) return is_assigned_;
  return std::ranges::all_of(logs_, [directory](const auto& entry) {
    const PendingLog& log = *entry.second.log;
    return log.directory != directory || (log.held && log.held->is_health_saved() && !log.held->health().is_intact());
  });
}

PendingLogs::State* PendingLogs::state_of(const PendingLogPtr& log) {
  const auto it = logs_.find(log->partition);
  return it == logs_.end() ? nullptr : &it->second;
}

void PendingLogs::erase_locked(const PendingLog& log) {
  if (logs_.erase(log.partition) == 0) return;
  --counts_[log.directory];
  size_.store(logs_.size(), std::memory_order_release);
}

bool PendingLogs::begin_attempt(const PendingLogPtr& log) {
  const MutexLock lock(mu_);
  State* const state = state_of(log);
  if (state != nullptr) state->is_being_loaded = true;
  return state != nullptr;
}

bool PendingLogs::end_attempt(const PendingLogPtr& log, const std::function<void()>& commit) {
  const MutexLock lock(mu_);
  if (State* const state = state_of(log)) state->is_being_loaded = false;
  if (log->is_removed.load()) return true;
  if (commit) {
    commit();
    erase_locked(*log);
  }
  return false;
}

void PendingLogs::postpone(const PendingLogPtr& log, MonotonicNs retry_at, Shortage shortage) {
  const MutexLock lock(mu_);
  if (State* const state = state_of(log)) {
    state->retry_at = retry_at;
    state->shortage = shortage;
  }
}

std::vector<PendingLogPtr> PendingLogs::take_due(MonotonicNs now,
                                                 const std::function<bool(std::size_t)>& is_short_of_space) {
  std::vector<PendingLogPtr> due;
  const MutexLock lock(mu_);
  for (auto& [partition, state] : logs_) {
    if (!state.retry_at || *state.retry_at > now || state.is_being_loaded) continue;
    if (state.shortage == Shortage::disk_space && is_short_of_space(state.log->directory)) continue;
    state.retry_at.reset();
    due.push_back(state.log);
  }
  return due;
}

PendingLogs::Removal PendingLogs::mark_removed(const TopicPartition& partition) {
  const MutexLock lock(mu_);
  const auto it = logs_.find(partition);
  if (it == logs_.end()) return {};
  it->second.log->is_removed.store(true);
  return {it->second.log, it->second.is_being_loaded};
}

void PendingLogs::erase(const PendingLogPtr& log) {
  const MutexLock lock(mu_);
  erase_locked(*log);
}

}  // namespace cordwood::storage
