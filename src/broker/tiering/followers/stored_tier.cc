#include "broker/tiering/followers/stored_tier.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <stop_token>
#include <utility>

#include "base/io_pool.h"
#include "base/mutex.h"
#include "broker/tiering/followers/local_log_check.h"
#include "broker/tiering/followers/stored_partition.h"
#include "broker/tiering/on_demand_pool.h"

namespace cordwood::broker::tiering {

namespace {

// The IoPool starts a thread only for a task that needs one, so this merely caps the setting.
constexpr std::size_t kMaxFollowerStoreThreads = 256;

}  // namespace

struct StoredTier::Parts {
  Parts(const Dependencies& dependencies, const RemoteTier& tier)
      : deps(dependencies),
        check(
            deps.logs, tier, [this](const remote_log::TopicIdPartition& partition) { return open(partition); },
            deps.env.logger),
        pool(make_on_demand_pool(deps.env.timers, deps.runner, kMaxFollowerStoreThreads)) {}

  // Each task has a lane of its own, so a slow object delays no other task while a thread is free.
  void start_waiting() REQUIRES(mu) {
    for (; running < max_running && !waiting.empty(); waiting.pop_front()) {
      ++running;
      const auto task = std::make_shared<std::function<void()>>(std::move(waiting.front()));
      pool->post(task.get(), [this, task] {
        if (!stop.stop_requested()) std::exchange(*task, nullptr)();
        const MutexLock lock(mu);
        --running;
        start_waiting();
      });
    }
  }

  std::unique_ptr<RemotePartition> open(const remote_log::TopicIdPartition& partition) const {
    return std::make_unique<StoredPartition>(deps.catalogs.access_to(partition), deps.store, deps.reader,
                                             stop.get_token());
  }

  Result<void> query(const remote_log::TopicIdPartition& partition, const remote_log::CatalogQuery& lookup) const {
    if (!stop.stop_requested() && deps.catalogs.query(partition, lookup) == CatalogState::ready) return {};
    return catalog_not_ready();
  }

  // A pool that has stopped drops the function, so it may refer to this object.
  void check_later() {
    const DurationMs interval = std::max(deps.env.config.remote_log.manager_task_interval_ms, DurationMs{1});
    pool->schedule(deps.env.clock.monotonic() + to_ns(interval), [this] {
      if (stop.stop_requested()) return;
      check.run();
      check_later();
    });
  }

  const Dependencies deps;
  std::stop_source stop;
  std::atomic<bool> starts_at_last_tiered_offset = false;
  LocalLogCheck check;
  Mutex mu;
  std::deque<std::function<void()>> waiting GUARDED_BY(mu);
  std::int32_t running GUARDED_BY(mu) = 0;
  std::int32_t max_running GUARDED_BY(mu) = 0;
  const std::unique_ptr<IoPool> pool;
};

StoredTier::StoredTier(const Dependencies& dependencies) : parts_(std::make_unique<Parts>(dependencies, *this)) {
  configure(dependencies.env.config.remote_log);
  parts_->check_later();
}

StoredTier::~StoredTier() {
  stop();
}

void StoredTier::configure(const RemoteLogConfig& settings) {
  parts_->starts_at_last_tiered_offset = settings.follower_fetch_last_tiered_offset_enable;
  const MutexLock lock(parts_->mu);
  parts_->max_running = settings.manager_follower_thread_pool_size;
  parts_->start_waiting();
}

void StoredTier::stop() {
  parts_->stop.request_stop();
  parts_->pool->stop();
}

void StoredTier::post(const remote_log::TopicIdPartition& partition, std::function<void(RemotePartition&)> task) {
  if (parts_->stop.stop_requested()) return;
  const MutexLock lock(parts_->mu);
  parts_->waiting.emplace_back([&parts = *parts_, partition, task = std::move(task)] { task(*parts.open(partition)); });
  parts_->start_waiting();
}

Result<Offset> StoredTier::copied_end(const remote_log::TopicIdPartition& partition,
                                      const remote_log::LogHistory& history, Offset from) const {
  if (from >= history.log_end()) return history.log_end();
  std::optional<Offset> missing;
  TRY(parts_->query(partition, [&](const remote_log::PartitionCatalog& catalog) {
    missing = catalog.first_missing(history, from, history.log_end());
  }));
  return missing.value_or(history.log_end());
}

Result<LeaderEpoch> StoredTier::epoch_at(const remote_log::TopicIdPartition& partition, Offset offset,
                                         LeaderEpoch limit) const {
  std::optional<storage::EpochEntry> entry;
  TRY(parts_->query(
      partition, [&](const remote_log::PartitionCatalog& catalog) { entry = catalog.newest_entry_at(offset, limit); }));
  if (entry) return entry->epoch;
  return Error{Errc::out_of_range, fmt::format("no remote segment holds offset {}", offset)};
}

bool StoredTier::starts_at_last_tiered_offset() const {
  return parts_->starts_at_last_tiered_offset;
}

}  // namespace cordwood::broker::tiering
