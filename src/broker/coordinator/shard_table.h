// The shards of the partitions of one internal topic that this broker leads. It routes a key to its shard.
//
// Thread safety: safe for all threads.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <shared_mutex>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "base/types.h"
#include "broker/common/key_partition.h"
#include "broker/coordinator/shard.h"
#include "broker/metadata/image.h"
#include "protocol/error_code.h"

namespace cordwood::broker {
class Broker;
class PartitionFlusher;
class PartitionTable;
struct ServiceEnvironment;
class Partition;
}  // namespace cordwood::broker

namespace cordwood::broker::coordinator {

struct RuntimeOptions {
  std::string topic;
  std::string contents;  // for log messages: "groups", "transactions"
  ShardOptions shard;
};

class ShardTable {
 public:
  using MakeMachine = std::function<std::unique_ptr<StateMachine>(PartitionId, LeaderEpoch)>;
  ShardTable(const ServiceEnvironment& env, const PartitionTable& partitions, PartitionFlusher& flusher,
             RuntimeOptions options, MakeMachine make_machine);
  // For released programs (compat/).
  ShardTable(Broker& broker, RuntimeOptions options, MakeMachine make_machine);
  ~ShardTable();  // calls stop()
  ShardTable(const ShardTable&) = delete;
  ShardTable& operator=(const ShardTable&) = delete;

  // Starts to load a shard for each partition that this broker has come to lead, retries those that failed to load, and
  // unloads those that it does not lead in the same epoch any more. Call it after the partition table has followed
  // `image`, and when a log of the topic has finished recovering. It waits for the disk only if a shard that it unloads
  // is in the middle of an append.
  void follow(const metadata::Image& image);
  // Like follow(), but replays the logs in this thread, so a start needs no threads of the pool. It waits for the disk.
  void start(const metadata::Image& image);
  // Finishes the replays that follow() has started, and helps with them. It waits for the disk.
  void finish_loading();
  // Stops all shards (Shard::stop) and loads no further ones. It waits for the disk.
  void stop();
  bool is_stopped() const;

  // Either an active shard, or COORDINATOR_LOAD_IN_PROGRESS or NOT_COORDINATOR.
  struct Route {
    std::shared_ptr<Shard> shard;
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
  };
  Route find(std::string_view key) const;
  Route find(PartitionId partition) const;
  std::vector<std::shared_ptr<Shard>> active_shards() const;
  std::vector<std::shared_ptr<Shard>> all_shards() const;  // including those that are loading
  // Returns whether the log of any partition is still being recovered or replayed.
  bool is_loading(const metadata::Image& image) const;
  // The number of partitions that keys are spread over, or 0 if the topic does not exist.
  std::int32_t partition_count() const;
  // The broker that coordinates `key`. Absent if the topic does not exist or the key's partition has no leader.
  std::optional<NodeId> leader_of(std::string_view key, const metadata::Image& image) const;

 private:
  struct Entry {
    std::shared_ptr<Partition> partition;
    LeaderEpoch epoch;
    std::shared_ptr<Shard> shard;
  };
  using Entries = std::map<PartitionId, Entry>;

  // Replaces the shards whose leadership has changed, and returns those that have yet to load.
  std::vector<std::shared_ptr<Shard>> update(const metadata::Image& image);
  Entry make_entry(std::shared_ptr<Partition> partition, LeaderEpoch epoch) const;
  Shard::Status status_of(PartitionId partition) const;

  const ServiceEnvironment& env_;
  const PartitionTable& partitions_;
  PartitionFlusher& flusher_;
  const RuntimeOptions options_;
  const MakeMachine make_machine_;
  const std::array<char, 2> load_lanes_{};  // only their addresses are used

  Mutex follow_mu_;               // held by update(); taken before mu_ and the shards' locks
  mutable std::shared_mutex mu_;  // guards the fields below
  Entries entries_;
  // The size of the topic when it was first seen, or 0 if it does not exist. As in Kafka, partitions that are added
  // later count only after a restart, so that keys do not move.
  std::int32_t partition_count_ = 0;
  Uuid topic_id_;  // of the topic that partition_count_ belongs to
  bool is_stopped_ = false;
};

}  // namespace cordwood::broker::coordinator
