// Translates the check of a replica's files into the faults that its broker repairs from the other replicas.
//
// Thread safety: these functions only read.
#pragma once

#include <optional>
#include <string>

#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "offline/check/missing_records.h"
#include "storage/check/partition_check.h"
#include "storage/check/salvage.h"
#include "storage/health/replica_health.h"

namespace cordwood::offline {

// Returns whether `finding` is about batches that are corrupt or gone, and not about a file that can be rebuilt.
bool concerns_records(const storage::CheckFinding& finding);

// Returns one suspect offset for each corrupt segment and each gap, and whether the log is short. The result is intact
// for a torn tail that a crash has left beyond every checkpoint. `known` is the content of the health file,
// and `leader_epoch` is from the broker's copy of the metadata.
storage::ReplicaHealth find_replica_faults(io::FileSystem& fs, const io::Path& directory,
                                           const TopicPartition& partition, const storage::PartitionCheck& check,
                                           const Checkpoints& checkpoints, const storage::ReplicaHealth& known,
                                           std::optional<LeaderEpoch> leader_epoch);

// The part of those faults that concerns leader epochs. No checksum covers them, so the batch may be wrong and the
// epoch file right. Only the other replicas can tell.
storage::ReplicaHealth find_doubtful_epochs(io::FileSystem& fs, const io::Path& directory,
                                            const storage::PartitionCheck& check, const storage::ReplicaHealth& known,
                                            std::optional<LeaderEpoch> leader_epoch);

// Returns whether `salvage` keeps a batch whose leader epoch is too high. A check ends at a segment's first corruption,
// so find_doubtful_epochs() misses the batches after it. Errors: those of reading the segments.
Result<bool> keeps_doubtful_epoch(io::FileSystem& fs, const io::Path& directory, const storage::Salvage& salvage,
                                  const Checkpoints& checkpoints, const storage::ReplicaHealth& known,
                                  std::optional<LeaderEpoch> leader_epoch);

// Returns the health of a replica whose log `repair --accept-loss` has changed according to `salvage`.
storage::ReplicaHealth with_accepted_loss(storage::ReplicaHealth health, const storage::Salvage& salvage);

// Returns what is wrong with a replica that is not intact, such as "the segment with offset 7 may be corrupt or
// missing".
std::string describe_health(const storage::ReplicaHealth& health);

// Returns a warning for a reader of the partition in `directory`, if its replica is marked as incomplete.
std::optional<std::string> describe_marked_replica(io::FileSystem& fs, const io::Path& directory);

}  // namespace cordwood::offline
