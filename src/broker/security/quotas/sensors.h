// The recorded usage of the clients that have a quota, in bounded memory.
//
// Sensors are spread over shards by their names, so two clients rarely share a lock. A sensor expires when it has been
// idle for a long time, and a full shard evicts its least recently used one. Sensors of a whole user have shards of
// their own: clients can invent client ids, but they cannot push out a user's sensor that way.
//
// Thread safety: safe for all threads.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <tuple>

#include "base/clock.h"
#include "base/metrics/registry.h"
#include "base/mutex.h"
#include "broker/security/quotas/quota_table.h"
#include "broker/security/quotas/rates.h"

namespace cordwood::broker {

// Controller mutations use the bucket, and all other quotas the rate.
struct QuotaSensor {
  SampledRate rate;
  TokenBucket bucket;
};

class QuotaSensors {
 public:
  static constexpr std::size_t kShardCount = 64;
  static constexpr std::size_t kMaxShardBytes = std::size_t{1} << 20;
  // The estimated size of a sensor without its names.
  static constexpr std::size_t kSensorBytes = 768;

  // `clock` and `registry` must outlive the sensors.
  QuotaSensors(DurationMs max_idle, const Clock& clock, metrics::Registry& registry);

  // Returns `function(sensor, now)`, which runs under the lock of the sensor. A sensor never sees time go backwards.
  template <class Function>
  auto update(const AppliedQuota& quota, Function function) {
    expire_some();
    Shard& shard = shard_of(quota);
    const MutexLock lock(shard.mu);
    const MonotonicNs now = clock_.monotonic();
    return function(touch(shard, quota, now), now);
  }

  void clear();

 private:
  struct Entry {
    QuotaType type = QuotaType::produce;
    std::string user;
    std::string client_id;
    MonotonicNs last_used;
    QuotaSensor sensor;

    std::size_t bytes() const { return kSensorBytes + user.size() + client_id.size(); }
  };
  using Key = std::tuple<QuotaType, std::string_view, std::string_view>;

  static constexpr std::size_t kCacheLineBytes = 64;
  struct alignas(kCacheLineBytes) Shard {
    Mutex mu;
    std::list<Entry> by_use GUARDED_BY(mu);  // least recently used first
    // The keys point into the entries. It is a tree because clients choose the names, and could make hashes collide.
    std::map<Key, std::list<Entry>::iterator> index GUARDED_BY(mu);
    std::size_t bytes GUARDED_BY(mu) = 0;
  };

  Shard& shard_of(const AppliedQuota& quota);
  QuotaSensor& touch(Shard& shard, const AppliedQuota& quota, MonotonicNs now) REQUIRES(shard.mu);
  void remove_oldest(Shard& shard) REQUIRES(shard.mu);
  // Sweeps the next shard, at most once a second. This spares the broker a timer.
  void expire_some();

  const DurationNs max_idle_;
  const Clock& clock_;
  metrics::Gauge& count_;
  metrics::Counter& evictions_;
  std::atomic<std::int64_t> next_sweep_ns_ = INT64_MIN;
  std::atomic<std::size_t> sweeps_ = 0;
  std::array<Shard, kShardCount> shards_;
};

}  // namespace cordwood::broker
