#include "broker/groups/shard/shard_table.h"

#include <algorithm>
#include <mutex>
#include <string>

#include "broker/groups/offsets_topic.h"
#include "broker/replication/partition_table.h"

namespace cordwood::broker::groups {

using protocol::ErrorCode;

void ShardTable::follow(const metadata::Image& image) {
  const auto topic = image.topic(kOffsetsTopic);
  if (is_up_to_date(topic.get())) return;
  Entries removed;
  {
    std::shared_lock lock(mu_);
    removed = entries_;
  }
  Entries current;
  if (topic) {
    for (const auto& [id, state] : topic->partitions) {
      const std::shared_ptr<Partition> partition = partitions_.find(kOffsetsTopic, id);
      if (!partition) continue;
      if (const auto old = removed.find(id); old != removed.end() && old->second.partition == partition) {
        current.insert(removed.extract(old));
      } else {
        current[id] = {partition, make_shard_(partition)};
      }
    }
  }
  {
    std::unique_lock lock(mu_);
    entries_ = current;
    if (!topic) {
      partition_count_ = 0;
    } else if (partition_count_ == 0) {
      partition_count_ = static_cast<std::int32_t>(topic->partitions.size());
    }
  }
  if (is_stopped()) stop();
  for (const auto& [id, entry] : removed) entry.shard->unload();
  load_inactive(current);
}

bool ShardTable::is_up_to_date(const metadata::TopicState* topic) const {
  const std::size_t wanted = topic != nullptr ? topic->partitions.size() : 0;
  const auto is_active = [](const auto& entry) { return entry.second.shard->status() == Shard::Status::active; };
  std::shared_lock lock(mu_);
  return wanted == entries_.size() && (wanted > 0) == (partition_count_ > 0) &&
         std::ranges::all_of(entries_, is_active);
}

void ShardTable::load_inactive(const Entries& entries) {
  PreservedGroups to_report;
  for (const auto& [id, entry] : entries) {
    if (entry.shard->status() == Shard::Status::active) continue;
    if (const Result<void> loaded = entry.shard->load(to_report); !loaded) {
      logger_.error("groups of {} cannot be loaded and are not served: {}; see cordwood verify {}", entry.shard->name(),
                    loaded.error().message(), entry.partition->log()->directory());
    }
  }
  for (const std::string& warning : to_report.warnings()) logger_.warn("{}", warning);
}

void ShardTable::stop() {
  Entries entries;
  {
    std::unique_lock lock(mu_);
    is_stopped_ = true;
    entries = entries_;
  }
  for (const auto& [id, entry] : entries) entry.shard->stop();
}

bool ShardTable::is_stopped() const {
  std::shared_lock lock(mu_);
  return is_stopped_;
}

ShardTable::Route ShardTable::find(std::string_view group) const {
  PartitionId partition;
  {
    std::shared_lock lock(mu_);
    if (partition_count_ == 0) return {nullptr, ErrorCode::NOT_COORDINATOR};
    partition = partition_of(group, partition_count_);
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
  if (partitions_.is_loading(kOffsetsTopic, partition)) return Shard::Status::loading;
  if (!partitions_.find(kOffsetsTopic, partition)) return Shard::Status::unloaded;
  std::shared_lock lock(mu_);
  const auto found = entries_.find(partition);
  return found == entries_.end() ? Shard::Status::loading : found->second.shard->status();
}

std::vector<std::shared_ptr<Shard>> ShardTable::active_shards() const {
  std::vector<std::shared_ptr<Shard>> shards;
  std::shared_lock lock(mu_);
  for (const auto& [id, entry] : entries_) {
    if (entry.shard->status() == Shard::Status::active) shards.push_back(entry.shard);
  }
  return shards;
}

bool ShardTable::is_loading(const metadata::Image& image) const {
  const auto topic = image.topic(kOffsetsTopic);
  const auto loads = [this](const auto& entry) { return status_of(entry.first) == Shard::Status::loading; };
  return topic && std::ranges::any_of(topic->partitions, loads);
}

}  // namespace cordwood::broker::groups
