// Follows every shard of __remote_log_metadata into the ReplayedCatalog, and writes to them.
//
// Only a record that has been read back changes the catalog, so the catalog holds only what is committed. If the topic
// loses records while the broker runs, because it is deleted or truncated, the catalog keeps them. The leaders of the
// affected partitions then write them again.
// Thread safety: use it on the control thread. A callback runs there, and never before the call returns.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

#include "base/io_pool.h"
#include "broker/common/service_environment.h"
#include "broker/tiering/control_thread.h"
#include "broker/tiering/failure_log.h"
#include "broker/tiering/metadata/replayed_catalog.h"
#include "broker/tiering/metadata/shard_access.h"

namespace cordwood::broker::tiering {

class CatalogLog {
 public:
  using Done = std::function<void(Result<void>)>;

  struct Dependencies {
    const ServiceEnvironment& env;
    const ControlThread& control;
    IoPool& disk;  // also decodes and applies the records
    ReplayedCatalog& catalog;
    ShardAccess& local;
    ShardAccess* remote = nullptr;  // null without other brokers
    std::function<void()> on_shard_loaded;
    std::function<void()> on_rewrite_possible;  // a shard that lost records can be written again
  };

  explicit CatalogLog(Dependencies deps);

  // Call it for the first image, and after each change of the metadata.
  void on_image(const metadata::Image& image);

  // Succeeds once the catalog has applied the records, or has skipped them as Kafka would. After a failure, they may
  // still be written.
  void write(const remote_log::TopicIdPartition& partition, std::span<const remote_log::MetadataRecord> records,
             Done done);
  // Calls `done` once the catalog has all records of `partition` that were committed before this call. It never gives
  // up.
  void catch_up(const remote_log::TopicIdPartition& partition, std::function<void()> done);

  // Whether the topic has lost records of `partition` that the catalog still has.
  bool needs_rewrite(const remote_log::TopicIdPartition& partition) const { return lost_.contains(partition); }
  void set_rewritten(const remote_log::TopicIdPartition& partition) { lost_.erase(partition); }

 private:
  struct Wait {
    Done done;
    bool is_write = false;  // only a write can fail
  };
  struct Shard {
    std::optional<ShardAddress> address;  // absent while it has no leader
    Offset position;                      // of the next record to apply
    std::uint64_t replay = 0;             // counts the returns to offset 0, which outdate all requests
    bool is_fetching = false;
    bool is_finding_end = false;
    std::vector<Done> waiting_for_end;  // the calls of catch_up() for which no request has been sent
    std::multimap<Offset, Wait> waits;  // by the position that ends them
    MonotonicNs paused_until;
    std::optional<MonotonicNs> failing_since;
    bool has_logged_skip = false;
  };
  struct Replayed {
    Offset position;
    std::optional<Error> first_skipped;
  };

  Shard& shard_at(PartitionId id) { return shards_.at(static_cast<std::size_t>(id.value)); }
  ShardAccess& access_to(const ShardAddress& address) const;
  void follow_leader(PartitionId id, const metadata::TopicState* topic);
  void replay_from_start(PartitionId id);

  void poll_soon();
  // Sends every request that is due.
  void poll();
  void find_end(PartitionId id);
  void fetch(std::vector<ShardRead> reads);
  void on_fetched(const ShardRead& read, std::uint64_t replay, Result<ByteVector> batches);
  void on_out_of_range(const ShardRead& read, std::uint64_t replay);
  void on_replayed(const ShardRead& read, const Replayed& replayed);
  Replayed replay_batches(BytesView batches, Offset from) const;
  // Returns false if the fetch is outdated.
  bool end_fetch(PartitionId id, std::uint64_t replay);
  void wake_waits(PartitionId id);
  void fail_writes(PartitionId id, const Error& error);
  void fail(PartitionId id, const Error& error);
  void recover(PartitionId id);

  const Dependencies deps_;
  FailureLog failures_;
  std::optional<Uuid> topic_id_;
  bool has_wrong_count_ = false;
  std::vector<Shard> shards_;
  std::set<NodeId> fetching_from_;  // other brokers; each gets one fetch at a time
  bool is_poll_posted_ = false;
  std::set<remote_log::TopicIdPartition> lost_;
};

}  // namespace cordwood::broker::tiering
