#include "broker/security/quotas/sensors.h"

#include <functional>
#include <iterator>

namespace cordwood::broker {

QuotaSensors::QuotaSensors(DurationMs max_idle, const Clock& clock, metrics::Registry& registry)
    : max_idle_(to_ns(max_idle)),
      clock_(clock),
      count_(registry.add_gauge({"cordwood_quota_sensors", "Clients whose usage is recorded, once per quota.", {}})),
      evictions_(registry.add_counter({"cordwood_quota_sensors_evicted_total",
                                       "Clients whose usage was forgotten because too many clients were active.",
                                       {}})) {}

QuotaSensors::Shard& QuotaSensors::shard_of(const AppliedQuota& quota) {
  constexpr std::size_t kHalf = kShardCount / 2;
  const std::hash<std::string_view> hash;
  if (quota.client_id.empty()) return shards_.at(hash(quota.user) % kHalf);
  return shards_.at(kHalf + ((hash(quota.user) + hash(quota.client_id) / kHalf) % kHalf));
}

QuotaSensor& QuotaSensors::touch(Shard& shard, const AppliedQuota& quota, MonotonicNs now) {
  if (const auto known = shard.index.find({quota.type, quota.user, quota.client_id}); known != shard.index.end()) {
    shard.by_use.splice(shard.by_use.end(), shard.by_use, known->second);
    known->second->last_used = now;
    return known->second->sensor;
  }
  shard.by_use.push_back({quota.type, std::string(quota.user), std::string(quota.client_id), now, {}});
  Entry& entry = shard.by_use.back();
  shard.index.emplace(Key{entry.type, entry.user, entry.client_id}, std::prev(shard.by_use.end()));
  shard.bytes += entry.bytes();
  count_.add(0, 1);
  while (shard.bytes > kMaxShardBytes && shard.by_use.size() > 1) {
    remove_oldest(shard);
    evictions_.add(0);
  }
  return entry.sensor;
}

void QuotaSensors::remove_oldest(Shard& shard) {
  const Entry& entry = shard.by_use.front();
  shard.index.erase({entry.type, entry.user, entry.client_id});
  shard.bytes -= entry.bytes();
  shard.by_use.pop_front();
  count_.add(0, -1);
}

void QuotaSensors::expire_some() {
  constexpr DurationNs kSweepInterval = to_ns(DurationMs{1000});
  const MonotonicNs now = clock_.monotonic();
  std::int64_t due = next_sweep_ns_.load(std::memory_order_relaxed);
  if (now.value < due || !next_sweep_ns_.compare_exchange_strong(due, (now + kSweepInterval).value)) return;
  Shard& shard = shards_.at(sweeps_++ % kShardCount);
  const MutexLock lock(shard.mu);
  while (!shard.by_use.empty() && now - shard.by_use.front().last_used >= max_idle_) remove_oldest(shard);
}

void QuotaSensors::clear() {
  for (Shard& shard : shards_) {
    const MutexLock lock(shard.mu);
    while (!shard.by_use.empty()) remove_oldest(shard);
  }
}

}  // namespace cordwood::broker
