// Flushes partitions for the acknowledgements that wait for the disk (flush.messages), through the group commit.
//
// Thread safety: safe for all threads. No method waits.
#pragma once

#include <functional>
#include <memory>

#include "base/executor.h"
#include "base/result.h"
#include "broker/replication/log_failures.h"
#include "broker/replication/partition.h"
#include "storage/manager/group_commit.h"

namespace cordwood::broker {

class PartitionFlusher {
 public:
  using Done = std::function<void(const Result<void>&)>;

  PartitionFlusher(storage::GroupCommit& group_commit, LogFailures& failures)
      : group_commit_(group_commit), failures_(failures) {}

  // Calls `done` once all that the log holds now is on the disk and its high watermark has followed, or with the error
  // of the flush. It runs on a flush thread, or before this returns once the group commit has stopped.
  void when_flushed(std::shared_ptr<Partition> partition, Done done);
  // The same, but `done` runs on `loop`.
  void when_flushed(std::shared_ptr<Partition> partition, Executor& loop, Done done);

 private:
  storage::GroupCommit& group_commit_;
  LogFailures& failures_;
};

}  // namespace cordwood::broker
