#include "storage/health/log_integrity.h"

#include <algorithm>
#include <utility>

namespace cordwood::storage {

void LogIntegrity::watch(Watcher watcher) {
  const MutexLock lock(mu_);
  is_watched_ = static_cast<bool>(watcher);
  watcher_ = std::move(watcher);
}

void LogIntegrity::mute() {
  const MutexLock lock(mu_);
  watcher_ = nullptr;
}

void LogIntegrity::notify(Event event) const {
  // The lock keeps the watcher from running after watch() has replaced it.
  const MutexLock lock(mu_);
  if (watcher_) watcher_(event);
}

ReplicaHealth LogIntegrity::health() const {
  const MutexLock lock(mu_);
  return health_ ? *health_ : ReplicaHealth();
}

void LogIntegrity::update(const Change& change) {
  const MutexLock lock(mu_);
  ReplicaHealth health = health_ ? *health_ : ReplicaHealth();
  change(health);
  needs_repair_ = health.needs_repair();
  is_short_ = health.is_short;
  health_ = health == ReplicaHealth() ? nullptr : std::make_unique<ReplicaHealth>(std::move(health));
}

void LogIntegrity::set_health(const ReplicaHealth& health) {
  update([&](ReplicaHealth& current) { current = health; });
}

void LogIntegrity::report(const ReplicaHealth& faults) {
  if (!is_watched()) return;
  update([&](ReplicaHealth& health) { health.add(faults); });
  notify(Event::fault);
}

void LogIntegrity::report_corruption(Offset suspect, std::string cause) {
  report({.suspect_offsets = {suspect}, .cause = std::move(cause)});
}

Result<void> LogIntegrity::save(io::FileSystem& fs, const io::Path& directory, const Change& change) {
  const MutexLock lock(file_mu_);
  const ReplicaHealth before = health();
  ReplicaHealth after = before;
  change(after);
  if (after == before) return {};
  TRY(write_replica_health(fs, directory, after));
  update(change);
  return {};
}

SequenceRules LogIntegrity::rules(std::optional<LeaderEpoch> latest_epoch) const {
  const std::int32_t max_epoch = latest_epoch ? latest_epoch->value : INT32_MAX;
  const MutexLock lock(mu_);
  return health_ ? SequenceRules::of(*health_, max_epoch) : SequenceRules{.max_epoch = max_epoch};
}

}  // namespace cordwood::storage
