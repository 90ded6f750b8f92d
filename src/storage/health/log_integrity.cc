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

void LogIntegrity::update(const std::function<void(ReplicaHealth&)>& change) {
  const MutexLock lock(mu_);
  ReplicaHealth health = health_ ? *health_ : ReplicaHealth();
  change(health);
  needs_repair_ = health.needs_repair();
  sparse_below_ = health.sparse_below;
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

Result<void> LogIntegrity::allow_gaps_below(io::FileSystem& fs, const io::Path& directory, Offset offset) {
  if (offset <= sparse_below()) return {};
  const MutexLock lock(file_mu_);
  TRY(add_replica_faults(fs, directory, {.sparse_below = offset}));
  update([&](ReplicaHealth& health) { health.sparse_below = std::max(health.sparse_below, offset); });
  return {};
}

Result<void> LogIntegrity::clear_short(io::FileSystem& fs, const io::Path& directory) {
  const MutexLock lock(file_mu_);
  update([](ReplicaHealth& health) { health.clear_short(); });
  return write_replica_health(fs, directory, health());
}

}  // namespace cordwood::storage
