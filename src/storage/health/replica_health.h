// What a replica knows about the records that it may lack, and the files that keep this knowledge over a restart.
//
// The broker and the offline tools write these files. Apache Kafka ignores them.
// File formats: docs/contributing/formats/damage.md. Design: docs/contributing/internals/repair.md.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"

namespace cordwood::storage {

// In a partition directory. An intact replica usually has none.
inline constexpr const char* kReplicaHealthFile = "replica-health";
// In a log directory that came from a backup. A cluster member marks each replica as short, and then deletes the file.
inline constexpr const char* kRestoredFile = ".cordwood_restored";
// In each log directory of a cluster member. The tools need it when they are not given the metadata log.
inline constexpr const char* kMemberFile = ".cordwood_member";

// Maps the first offset of each range to its end, which is exclusive.
using GivenUpRanges = std::map<Offset, Offset>;

struct ReplicaHealth {
  // The segments that hold these offsets may be corrupt, short or missing. The log stays closed until they are checked.
  std::set<Offset> suspect_offsets;
  // The log may have missed tombstones or markers that compaction has removed since. All of it must be copied again.
  bool is_stale = false;
  // The log may end before the last committed record, although the controller counts the replica as complete.
  bool is_short = false;
  // The records below this offset are known to have been committed.
  Offset committed_end{0};
  // Gaps below this offset are no fault: no replica has those records.
  Offset sparse_below{0};
  // The first fault that was found, for messages.
  std::string cause;
  // It counts as short only because its broker crashed. Nothing shows that it has lost a record.
  bool is_unproven = false;
  // A short log may also end with records that were never committed, because it comes from a backup or another replica.
  bool may_diverge = false;
  // The cleaner may have left gaps below this offset.
  Offset compacted_below{0};
  // Leader epochs below this offset need not ascend. A controller from a backup leaves such a log.
  Offset unordered_below{0};
  // The offsets that `repair --accept-loss` has given up. The other replicas are asked for them first. The markers and
  // empty batches that the tool has put there are neither served nor used unless no replica has those offsets.
  GivenUpRanges given_up;
  // The records below this offset are known to have been on this disk, so a power cut does not explain their loss.
  Offset flushed_end{0};

  bool has_holes() const { return !suspect_offsets.empty() || !given_up.empty(); }
  bool needs_repair() const { return has_holes() || is_stale; }
  bool is_intact() const { return !needs_repair() && !is_short; }
  bool has_evidence() const { return needs_repair() || (is_short && !is_unproven); }
  void add(const ReplicaHealth& other);
  void clear_short();
  void clear_faults();
  bool operator==(const ReplicaHealth&) const = default;
};

// Whether any of `ranges` has an offset from `from` to `to`, exclusive.
bool overlaps(const GivenUpRanges& ranges, Offset from, Offset to);

// A missing file stands for an intact replica, and a malformed one for a short replica. Errors: io.
Result<ReplicaHealth> read_replica_health(io::FileSystem& fs, const io::Path& partition_directory);
// Durably replaces the file, or deletes it if there is nothing to remember. Errors: io, no_space.
Result<void> write_replica_health(io::FileSystem& fs, const io::Path& partition_directory, const ReplicaHealth& health);
// Adds faults to those in the file. Errors: io, no_space.
Result<void> add_replica_faults(io::FileSystem& fs, const io::Path& partition_directory, const ReplicaHealth& faults);

// Durably creates kRestoredFile. Errors: io, no_space.
Result<void> mark_as_restored(io::FileSystem& fs, const io::Path& log_directory);

}  // namespace cordwood::storage
