#include "broker/share_fetch/group_partitions.h"

#include <optional>
#include <utility>

#include "base/log.h"
#include "broker/common/service_environment.h"
#include "broker/replication/partition.h"

namespace cordwood::broker::share_fetch {
namespace {

PartitionKey partition_key_of(const Partition& partition) {
  return {partition.topic_id(), partition.name().partition};
}

// After a power cut or an unclean election, the log can end before offsets that the group has already finished. Kafka
// skips the records that take those offsets too, and they cannot be told from the lost ones.
void warn_if_past_log_end(Logger& logger, const OpenPartition& open) {
  const std::optional<WindowSnapshot> window = open.state->snapshot();
  const Offset log_end = open.partition->log()->log_end_offset();
  if (!window || window->end_offset <= log_end) return;
  logger.warn(
      "Share group {:?} has reached offset {} of {}, but the log ends at offset {}. New records between these offsets "
      "may not be delivered. To deliver them, stop the group and run kafka-share-groups --reset-offsets --to-offset {}",
      open.state->identity().key.group, window->end_offset, open.partition->name().to_string(), log_end, log_end);
}

}  // namespace

// In a later epoch the state must be loaded again, because another broker may have led in between.
bool OpenPartition::is_current() const {
  return state->phase() != SharePartition::Phase::fenced &&
         partition->check_leader(state->identity().leader_epoch) == protocol::ErrorCode::NONE;
}

std::shared_ptr<OpenPartition> GroupPartitions::find(const PartitionKey& key) {
  std::shared_ptr<OpenPartition> open;
  {
    MutexLock lock(mu_);
    const auto at = partitions_.find(key);
    if (at == partitions_.end()) return nullptr;
    open = at->second;
  }
  if (open->is_current()) return open;
  drop(open);
  return nullptr;
}

std::shared_ptr<OpenPartition> GroupPartitions::find_or_open(const std::shared_ptr<Partition>& partition) {
  const PartitionKey key = partition_key_of(*partition);
  if (auto found = find(key)) return found;
  {
    MutexLock lock(mu_);
    if (is_closed_) return nullptr;
    if (const auto at = partitions_.find(key); at != partitions_.end()) return at->second;
    if (!opening_.insert(key).second) return nullptr;
  }
  const auto image = env_.image();
  auto open = std::make_shared<OpenPartition>();
  open->partition = partition;
  open->state = factory_.open(group_id_, partition, [&counter = metrics_.lock_timeouts](std::int64_t records) {
    counter.add(0, static_cast<std::uint64_t>(records));
  });
  bool is_added = false;
  {
    MutexLock lock(mu_);
    opening_.erase(key);
    is_added = !is_closed_ && partitions_.emplace(key, open).second;
  }
  if (!is_added) open->state->fence();
  // An image that arrived meanwhile did not find the share partition in the table.
  if (env_.image() != image) load_settings();
  check_load(open);
  return open;
}

// Requests that name unknown groups must leave nothing behind.
void GroupPartitions::check_load(const std::shared_ptr<OpenPartition>& open) {
  const auto check = [this, weak = std::weak_ptr(open)] {
    const std::shared_ptr<OpenPartition> loaded = weak.lock();
    if (!loaded) return;
    const SharePartition::Phase phase = loaded->state->phase();
    if (phase == SharePartition::Phase::fenced) drop(loaded);
    if (phase == SharePartition::Phase::active && !loaded->is_load_checked.exchange(true)) {
      warn_if_past_log_end(env_.logger, *loaded);
    }
  };
  open->state->add_waiter(BoundFunction::weak(weak_from_this(), check));
  check();
}

std::vector<std::shared_ptr<OpenPartition>> GroupPartitions::all() const {
  std::vector<std::shared_ptr<OpenPartition>> all;
  MutexLock lock(mu_);
  all.reserve(partitions_.size());
  for (const auto& [key, open] : partitions_) all.push_back(open);
  return all;
}

// It repeats until the image is stable, because it may have overwritten what another thread took from a newer one.
void GroupPartitions::load_settings() {
  std::shared_ptr<const metadata::Image> image;
  do {
    image = env_.image();
    const SharePartition::Settings settings = factory_.settings(*image, group_id_);
    record_lock_duration_ms_.store(settings.limits.record_lock_duration_ms.value);
    for (const auto& open : all()) open->state->set_settings(settings);
  } while (env_.image() != image);
}

void GroupPartitions::drop_outdated() {
  for (const auto& open : all()) {
    if (!open->is_current()) drop(open);
  }
}

void GroupPartitions::close() {
  {
    MutexLock lock(mu_);
    is_closed_ = true;
  }
  for (const auto& open : all()) drop(open);
}

// The fence comes first, so that two share partitions with one key never deliver at the same time.
void GroupPartitions::drop(const std::shared_ptr<OpenPartition>& open) {
  open->state->fence();
  MutexLock lock(mu_);
  const auto at = partitions_.find(partition_key_of(*open->partition));
  if (at != partitions_.end() && at->second == open) partitions_.erase(at);
}

}  // namespace cordwood::broker::share_fetch
