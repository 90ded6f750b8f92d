// Deletes the remote segments of one partition of a deleted topic.
//
// It first writes DELETE_SEGMENT_STARTED for all of them, so that any broker can finish the deletion later.
// Thread safety: as PeriodicTask.
#pragma once

#include <cstdint>

#include "broker/tiering/tasks/periodic_task.h"

namespace cordwood::broker::tiering {

class PartitionDeleter final : public PeriodicTask {
 public:
  // Without proof that the topic was deleted, only the deletions that have begun are finished.
  enum class Scope : std::uint8_t { begun_deletions, all_segments };

  PartitionDeleter(const TaskContext& context, remote_log::TopicIdPartition partition, Scope scope);

  Scope scope() const { return scope_; }

 private:
  void run() override;

  const remote_log::TopicIdPartition partition_;
  const Scope scope_;
  std::int64_t deleted_ = 0;  // since the last log line
};

}  // namespace cordwood::broker::tiering
