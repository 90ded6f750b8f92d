// Keeps the load of a replica's log from hiding a fault that other replicas can repair.
//
// A single node's recovery keeps what it can and goes on. With a guard, the loader stops before it removes a readable
// batch or passes a gap, and it notes a lost tail before the evidence is gone. Either is saved in the health file.
// Thread safety: one thread.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/health/batch_verifier.h"
#include "storage/health/replica_health.h"
#include "storage/producer/producer_snapshots.h"

namespace cordwood::storage {

// What the load needs to know about a partition that has other replicas.
struct ReplicaFacts {
  LeaderEpoch leader_epoch;  // in the metadata
  Offset cleaned_below{0};   // the cleaner's checkpoint
  bool follows_repair = false;
  Offset flushed_end{0};  // the recovery point
};

// Every method that returns a Result fails with Errc::corrupt if the load must stop, and with io.
class LoadGuard {
 public:
  LoadGuard(io::FileSystem& fs, io::Path directory, ReplicaFacts facts, bool is_compacted, ReplicaHealth health)
      : fs_(fs),
        directory_(std::move(directory)),
        facts_(facts),
        is_compacted_(is_compacted),
        was_cleaned_by_kafka_(facts.cleaned_below > health.compacted_below),
        health_(std::move(health)) {
    health_.compacted_below = std::max(health_.compacted_below, facts.cleaned_below);
  }

  const ReplicaHealth& health() const { return health_; }
  bool follows_repair() const { return facts_.follows_repair; }
  // False if the disk was too full for the health file.
  bool is_saved() const { return is_saved_; }

  // No batch should have a higher epoch. The epoch file counts too, because a controller may come from a backup.
  std::int32_t max_epoch() const { return complete_epoch_.value_or(facts_.leader_epoch).value; }
  // The last entry of the epoch file. After a clean shutdown that file is complete.
  void note_latest_epoch(LeaderEpoch epoch, bool is_complete) {
    facts_.leader_epoch = std::max(facts_.leader_epoch, epoch);
    if (is_complete) complete_epoch_ = epoch;
  }
  std::optional<LeaderEpoch> complete_epoch() const { return complete_epoch_; }

  // Call it before the next two. The first segments of a tiered log are no loss. Once tiering has ended, that holds
  // only as long as the directory has remote-epoch-checkpoint.
  void note_config(const LogConfig& config) { may_lack_head_ = config.remote_storage_enable; }

  // For a log that needs a repair and is not loaded. Other replicas will ask where it starts. It always fails.
  Result<void> check_unopened(Offset log_start_checkpoint);
  // Looks for lost segments. `entries` is the listing from before any clean-up.
  // `first_epoch_start` is from the leader epoch file.
  Result<void> check_files(const std::vector<io::DirectoryEntry>& entries, Offset log_start_checkpoint,
                           std::optional<Offset> first_epoch_start);
  // For the batches of a segment that is being recovered.
  SequenceRules rules() const { return SequenceRules::of(health_, facts_.leader_epoch.value); }
  // For a segment from which the producer state or the epochs are rebuilt. They would stay wrong after a repair.
  Result<void> check_replayed(const Segment& segment, Offset end_offset);
  // Between a recovered segment and the next one.
  Result<void> check_gap(Offset from, Offset to);

  // Always stops the load.
  Result<void> suspect(Offset offset, std::string cause);
  // The same for a fault that only a copy of the whole log repairs.
  Result<void> stale(std::string cause);
  // Adds a segment to check, and lets the load go on until the caller stops it.
  Result<void> note_suspect(Offset offset) { return save({.suspect_offsets = {offset}}); }
  // The log may have lost records at its end.
  Result<void> note_short(Offset committed_end, std::string cause);
  // The log must be compared with the others before it leads, although it may well be intact.
  Result<void> note_unproven(std::string cause) {
    return save({.is_short = true, .cause = std::move(cause), .is_unproven = true});
  }

 private:
  Result<void> save(const ReplicaHealth& faults);

  io::FileSystem& fs_;
  const io::Path directory_;
  ReplicaFacts facts_;
  const bool is_compacted_;
  const bool was_cleaned_by_kafka_;
  ReplicaHealth health_;
  std::optional<LeaderEpoch> complete_epoch_;
  bool is_saved_ = true;
  bool may_lack_head_ = false;
};

// Empty without a guard.
ReplayCheck replay_check(LoadGuard* guard);

}  // namespace cordwood::storage
