#include "broker/coordinator/shard_table.h"

#include <algorithm>
#include <mutex>
#include <utility>

#include "broker/common/service_environment.h"
#include "broker/coordinator/local_shard_log.h"
#include "broker/replication/partition_table.h"

namespace cordwood::broker::coordinator {

using protocol::ErrorCode;

ShardTable::ShardTable(const ServiceEnvironment& env, const PartitionTable& partitions, PartitionFlusher& flusher,
                       RuntimeOptions options, MakeMachine make_machine)
    : env_(env),
      partitions_(partitions),
      flusher_(flusher),
      options_(std::move(options)),
      make_machine_(std::move(make_machine)) {}

ShardTable::~ShardTable() {
  stop();
}

void ShardTable::follow(const metadata::Image& image) {
  for (const std::shared_ptr<Shard>& shard : update(image)) shard->start_loading();
}

void ShardTable::start(const metadata::Image& image) {
  for (const std::shared_ptr<Shard>& shard : update(image)) shard->load_now();
}

std::vector<std::shared_ptr<Shard>> ShardTable::update(const metadata::Image& image) {
  MutexLock following(follow_mu_);
  const auto topic = image.topic(options_.topic);
  Entries resigned;
  {
    std::shared_lock lock(mu_);
    if (is_stopped_) return {};
    resigned = entries_;
  }
  Entries led;
  if (topic) {
    for (const auto& [id, state] : topic->partitions) {
      std::shared_ptr<Partition> partition = partitions_.find(options_.topic, id);
      if (!partition) continue;
      const Partition::Leadership leadership = partition->leadership();
      if (!leadership.is_leader) continue;
      const LeaderEpoch epoch{leadership.leader_epoch};
      const auto old = resigned.find(id);
      if (old != resigned.end() && old->second.partition == partition && old->second.epoch == epoch) {
        led.insert(resigned.extract(old));
      } else {
        led.emplace(id, make_entry(std::move(partition), epoch));
      }
    }
  }
  {
    std::unique_lock lock(mu_);
    if (is_stopped_) return {};
    entries_ = led;
    if (!topic) {
      partition_count_ = 0;
    } else if (partition_count_ == 0 || topic_id_ != topic->id) {
      topic_id_ = topic->id;
      partition_count_ = static_cast<std::int32_t>(topic->partitions.size());
    }
  }
  for (const auto& [id, entry] : resigned) entry.shard->unload();
  std::vector<std::shared_ptr<Shard>> inactive;
  for (const auto& [id, entry] : led) {
    if (entry.shard->status() != Shard::Status::active) inactive.push_back(entry.shard);
  }
  return inactive;
}

ShardTable::Entry ShardTable::make_entry(std::shared_ptr<Partition> partition, LeaderEpoch epoch) const {
  const std::size_t lane = static_cast<std::size_t>(partition->name().partition.value) % load_lanes_.size();
  const ShardEnvironment environment{env_.clock, env_.logger, env_.timers, env_.io_pool, &load_lanes_[lane]};
  auto shard = std::make_shared<Shard>(
      std::make_unique<LocalShardLog>(env_.logger, flusher_, partition, epoch, options_.contents), environment,
      options_.shard, [make = make_machine_, id = partition->name().partition, epoch] { return make(id, epoch); });
  return {std::move(partition), epoch, std::move(shard)};
}

void ShardTable::finish_loading() {
  for (const std::shared_ptr<Shard>& shard : all_shards()) shard->finish_loading();
}

void ShardTable::stop() {
  {
    std::unique_lock lock(mu_);
    is_stopped_ = true;
  }
  for (const std::shared_ptr<Shard>& shard : all_shards()) shard->stop();
}

bool ShardTable::is_stopped() const {
  std::shared_lock lock(mu_);
  return is_stopped_;
}

std::int32_t ShardTable::partition_count() const {
  std::shared_lock lock(mu_);
  return partition_count_;
}

std::optional<NodeId> ShardTable::leader_of(std::string_view key, const metadata::Image& image) const {
  const auto topic = image.topic(options_.topic);
  if (!topic || topic->partitions.empty()) return std::nullopt;
  // The count is 0 while the image is ahead of this table.
  const std::int32_t known = partition_count();
  const std::int32_t partitions = known > 0 ? known : static_cast<std::int32_t>(topic->partitions.size());
  const auto found = topic->partitions.find(partition_of_key(key, partitions));
  return found == topic->partitions.end() ? std::nullopt : found->second.leader;
}

ShardTable::Route ShardTable::find(std::string_view key) const {
  const std::int32_t partitions = partition_count();
  if (partitions == 0) return {nullptr, ErrorCode::NOT_COORDINATOR};
  return find(partition_of_key(key, partitions));
}

ShardTable::Route ShardTable::find(PartitionId partition) const {
  {
    std::shared_lock lock(mu_);
    const auto found = entries_.find(partition);
    if (found != entries_.end() && found->second.shard->status() == Shard::Status::active) return {found->second.shard};
  }
  // If the shard has become active in the meantime, the client finds it with its next attempt.
  const Shard::Status status = status_of(partition);
  const bool is_coming = status == Shard::Status::loading || status == Shard::Status::active;
  return {nullptr, is_coming ? ErrorCode::COORDINATOR_LOAD_IN_PROGRESS : ErrorCode::NOT_COORDINATOR};
}

// A partition recovers its log, enters the partition table, and then gets a shard. The checks run in the same order,
// so that a partition that moves on between two of them is not missed.
Shard::Status ShardTable::status_of(PartitionId partition) const {
  if (partitions_.is_loading(options_.topic, partition)) return Shard::Status::loading;
  const std::shared_ptr<Partition> local = partitions_.find(options_.topic, partition);
  if (!local || !local->leadership().is_leader) return Shard::Status::unloaded;
  std::shared_lock lock(mu_);
  const auto found = entries_.find(partition);
  return found == entries_.end() ? Shard::Status::loading : found->second.shard->status();
}

std::vector<std::shared_ptr<Shard>> ShardTable::all_shards() const {
  std::vector<std::shared_ptr<Shard>> shards;
  std::shared_lock lock(mu_);
  for (const auto& [id, entry] : entries_) shards.push_back(entry.shard);
  return shards;
}

std::vector<std::shared_ptr<Shard>> ShardTable::active_shards() const {
  std::vector<std::shared_ptr<Shard>> shards = all_shards();
  std::erase_if(shards, [](const auto& shard) { return shard->status() != Shard::Status::active; });
  return shards;
}

bool ShardTable::is_loading(const metadata::Image& image) const {
  const auto topic = image.topic(options_.topic);
  const auto loads = [this](const auto& entry) { return status_of(entry.first) == Shard::Status::loading; };
  return topic && std::ranges::any_of(topic->partitions, loads);
}

}  // namespace cordwood::broker::coordinator
