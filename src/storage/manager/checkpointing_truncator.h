// Truncates a log while keeping the cleaner and the checkpoint files consistent with it.
//
// Thread safety: safe for all threads; it has no state of its own. Both methods wait for the disk.
#pragma once

#include <functional>

#include "base/result.h"
#include "storage/cleaner/log_cleaner.h"
#include "storage/manager/checkpoint_writer.h"
#include "storage/manager/log_registry.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {

struct RemotePrefix;

class CheckpointingTruncator {
 public:
  // The arguments must outlive the truncator. It closes some of `open_files` if a follower runs out of descriptors.
  CheckpointingTruncator(const LogRegistry& registry, LogCleaner& cleaner, CheckpointWriter& checkpoints)
      : CheckpointingTruncator(registry, cleaner, checkpoints, nullptr) {}
  CheckpointingTruncator(const LogRegistry& registry, LogCleaner& cleaner, CheckpointWriter& checkpoints,
                         OpenFiles* open_files)
      : registry_(registry), cleaner_(cleaner), checkpoints_(checkpoints), open_files_(open_files) {}

  // Both call the PartitionLog method with the same name, lower the cleaner's checkpoint and save the recovery point.
  // Errors: not_found if the partition has no open log; those of PartitionLog and of writing the checkpoints.
  Result<void> truncate_to(const TopicPartition& partition, Offset offset);
  Result<void> truncate_fully_and_start_at(const TopicPartition& partition, Offset offset);

  // The same for a follower; see LogManager.
  Result<void> truncate_as_follower(const TopicPartition& partition, Offset offset);
  Result<void> restart_as_follower(const TopicPartition& partition, Offset offset);
  Result<void> restart_after_remote(const TopicPartition& partition, const RemotePrefix& prefix);

 private:
  Result<void> restart_and_flush(const TopicPartition& partition,
                                 const std::function<Result<void>(PartitionLog&)>& empty_log);
  Result<void> run_as_follower(const TopicPartition& partition,
                               const std::function<Result<void>(PartitionLog&)>& truncate);
  Result<RegisteredLog> find(const TopicPartition& partition) const;
  Result<void> with_cleaner_paused(const RegisteredLog& entry, const std::function<Result<void>()>& truncate);

  const LogRegistry& registry_;
  LogCleaner& cleaner_;
  CheckpointWriter& checkpoints_;
  OpenFiles* open_files_;
};

}  // namespace cordwood::storage
