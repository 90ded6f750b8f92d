// Deletes the start of a partition of __share_group_state. The topic is not compacted, because an update needs the
// records before it.
//
// Only committed snapshots and tombstones count, so no election can remove a record that a deletion relies on. An idle
// share partition would hold the log start offset back, so every share.coordinator.cold.partition.snapshot.interval.ms
// a shard copies its older snapshots to the end of the log. It stops doing so while all its snapshots are such copies.
// A pruned log may begin with updates whose snapshot is gone. A snapshot or tombstone of the same share partition
// always follows them.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/types.h"
#include "broker/share_state/records.h"

namespace cordwood::broker {
class Broker;
class LogFailures;
class PartitionTable;
struct ServiceEnvironment;
}  // namespace cordwood::broker

namespace cordwood::broker::share_state {

// Tracks where a replay has to start: at the oldest of the share partitions' last snapshots.
// Thread safety: none; the shard's lock guards it.
class ReplayStart {
 public:
  // Call these for committed records, in log order. `offset` may be lower than the record's true offset.
  void note_snapshot(const std::string& name, Offset offset) { first_needed_[name] = offset; }
  void note_tombstone(const std::string& name, Offset offset);
  // An update matters only if its snapshot is missing, which can happen in a replay.
  void note_update(const std::string& name, Offset offset) { first_needed_.try_emplace(name, offset); }

  // No committed state depends on a record below this offset. It takes linear time.
  Offset offset() const;

 private:
  std::map<std::string, Offset, std::less<>> first_needed_;
  Offset last_tombstone_{0};
};

// Moves the log start offset of `partition` to `offset` on the I/O pool, if this broker still leads it in `epoch`. The
// log is flushed first, so that no power cut keeps the deletion and loses the records that replace the deleted ones.
// Retention then deletes the segments below the log start offset.
void prune_state_log(const ServiceEnvironment& env, const PartitionTable& partitions, LogFailures& failures,
                     PartitionId partition, LeaderEpoch epoch, Offset offset);

// For released programs (compat/).
void prune_log(Broker& broker, PartitionId partition, LeaderEpoch epoch, Offset offset);

}  // namespace cordwood::broker::share_state
