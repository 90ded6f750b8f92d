// The state machine of one partition of __share_group_state. It carries out the decisions of rules.h, and keeps the log
// short. A shard whose log has never had a record has no timers.
//
// Thread safety: none; the runtime calls it under the shard's lock.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/metrics/registry.h"
#include "broker/coordinator/operation.h"
#include "broker/coordinator/state_machine.h"
#include "broker/share_state/command.h"
#include "broker/share_state/pruning.h"
#include "broker/share_state/store.h"

namespace cordwood::broker::share_state {

// For released programs (compat/). It stands in for StateShard::Dependencies.
struct ShardContext {
  Broker& broker;
  metrics::Counter& writes;
  std::int32_t updates_per_snapshot = 0;
  DurationMs prune_interval;
  DurationMs cold_snapshot_interval;
};

class StateShard final : public coordinator::StateMachine {
 public:
  struct Dependencies {
    const ServiceEnvironment& env;
    metrics::Counter& writes;
    std::function<void(PartitionId, LeaderEpoch, Offset)> prune;  // see prune_state_log()
    std::int32_t updates_per_snapshot = 0;
    DurationMs prune_interval;
    DurationMs cold_snapshot_interval;
  };

  StateShard(const Dependencies& context, PartitionId partition, LeaderEpoch epoch)
      : context_(context), partition_(partition), epoch_(epoch), store_(context.updates_per_snapshot) {}
  // For released programs (compat/).
  StateShard(const ShardContext& context, PartitionId partition, LeaderEpoch epoch);

  // `name` is `command.key.to_string()`.
  Reply execute(const std::string& name, const Command& command, coordinator::Operation& operation);
  // Writes a tombstone for each share partition whose topic `is_deleted`.
  void remove_topics(const std::function<bool(Uuid)>& is_deleted, coordinator::Operation& operation);

  const StateStore& store() const { return store_; }

  Result<void> replay(BytesView key, std::optional<BytesView> value, coordinator::Journal& journal) override;
  void on_loaded(coordinator::Operation& operation) override;

 private:
  void write(const Record& record, coordinator::Operation& operation);
  void start_upkeep(coordinator::Operation& operation);
  void schedule_pruning(coordinator::Operation& operation);
  void schedule_cold_snapshots(coordinator::Operation& operation);
  void write_cold_snapshots(coordinator::Operation& operation);

  const Dependencies context_;
  const PartitionId partition_;
  const LeaderEpoch epoch_;
  StateStore store_;
  ReplayStart replay_start_;
  bool has_records_ = false;
};

}  // namespace cordwood::broker::share_state
