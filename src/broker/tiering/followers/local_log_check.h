// Compares the local part of each tiered log with the catalog. Design: docs/contributing/internals/repair.md.
//
//   - A log cannot tell a lost first segment from local retention. If no remote segment holds an offset before the
//     local start, a replica is closed and repaired from the others.
//   - A log without other replicas cannot be repaired. If a corrupt or missing segment has an intact remote copy, the
//     local segments up to it are deleted, so that its records are read from the store.
//   - A log that has lost the producer snapshot at its local start gets it from the store.
//
// Thread safety: one thread at a time, which may wait for the disk and the store.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>

#include "base/log.h"
#include "broker/replication/remote_tier.h"
#include "storage/manager/log_manager.h"

namespace cordwood::broker::tiering {

class LocalLogCheck {
 public:
  using OpenRemote = std::function<std::unique_ptr<RemotePartition>(const remote_log::TopicIdPartition&)>;

  // The references must outlive this object.
  LocalLogCheck(storage::LogManager& logs, const RemoteTier& tier, OpenRemote open_remote, Logger& logger);

  void run();

 private:
  struct Gap {
    Offset offset;
    bool is_reported = false;
  };

  void check_head(storage::PartitionLog& log, const remote_log::TopicIdPartition& partition);
  void restore_producers(storage::PartitionLog& log, const remote_log::TopicIdPartition& partition);
  void drop_corrupt_segment(storage::PartitionLog& log, const remote_log::TopicIdPartition& partition, Offset corrupt);
  Result<void> read_remote_copy(const remote_log::TopicIdPartition& partition, const remote_log::LogHistory& history,
                                Offset from) const;

  storage::LogManager& logs_;
  const RemoteTier& tier_;
  const OpenRemote open_remote_;
  Logger& logger_;
  // An entry outlasts the repair, which may leave the gap as it is.
  std::map<remote_log::TopicIdPartition, Gap> gaps_;
  std::set<remote_log::TopicIdPartition> failed_drops_;     // those that were logged
  std::set<remote_log::TopicIdPartition> failed_restores_;  // likewise
};

}  // namespace cordwood::broker::tiering
