// The shards of the __consumer_offsets partitions on this broker. It routes a group to its shard.
//
// Thread safety: safe for all threads, but only one thread at a time may call follow().
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <shared_mutex>
#include <string_view>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/types.h"
#include "broker/groups/shard/shard.h"
#include "broker/metadata/image.h"
#include "protocol/error_code.h"

namespace cordwood::broker {
class Partition;
class PartitionTable;
}  // namespace cordwood::broker

namespace cordwood::broker::groups {

class ShardTable {
 public:
  using MakeShard = std::function<std::shared_ptr<Shard>(std::shared_ptr<Partition>)>;
  ShardTable(const PartitionTable& partitions, MakeShard make_shard, Logger& logger)
      : partitions_(partitions), make_shard_(std::move(make_shard)), logger_(logger) {}

  // Loads a shard for each partition that has arrived, retries those that failed to load, and unloads those whose
  // partition is gone. This waits for the disk; meanwhile the other shards serve requests.
  void follow(const metadata::Image& image);
  // Stops all shards, including any that are loaded later.
  void stop();
  bool is_stopped() const;

  // Either an active shard, or COORDINATOR_LOAD_IN_PROGRESS or NOT_COORDINATOR.
  struct Route {
    std::shared_ptr<Shard> shard;
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
  };
  Route find(std::string_view group) const;
  std::vector<std::shared_ptr<Shard>> active_shards() const;
  // Returns whether the log of any partition is still being recovered or replayed.
  bool is_loading(const metadata::Image& image) const;

 private:
  struct Entry {
    std::shared_ptr<Partition> partition;
    std::shared_ptr<Shard> shard;
  };
  using Entries = std::map<PartitionId, Entry>;

  bool is_up_to_date(const metadata::TopicState* topic) const;
  Shard::Status status_of(PartitionId partition) const;
  void load_inactive(const Entries& entries);

  const PartitionTable& partitions_;
  const MakeShard make_shard_;
  Logger& logger_;

  mutable std::shared_mutex mu_;  // guards the fields below
  Entries entries_;
  // The size of the topic when it was first seen, or 0 if it does not exist. As in Kafka, partitions that are added
  // later count only after a restart, so that running groups do not move.
  std::int32_t partition_count_ = 0;
  bool is_stopped_ = false;
};

}  // namespace cordwood::broker::groups
