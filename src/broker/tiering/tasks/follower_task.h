// The task of a replica that does not lead: it keeps the log's highest remote offset current, for local retention.
#pragma once

#include <memory>
#include <utility>

#include "broker/tiering/tasks/periodic_task.h"
#include "broker/tiering/tasks/tiered_replica.h"

namespace cordwood::broker::tiering {

class FollowerTask final : public PeriodicTask {
 public:
  FollowerTask(const TaskContext& context, std::shared_ptr<TieredReplica> replica)
      : PeriodicTask(context, "follow the remote segments of " + replica->id().name.to_string()),
        replica_(std::move(replica)) {}

 private:
  void run() override {
    context().control.offload(context().disk, replica_->lane(),
                              keep_alive([this] { return replica_->update_log(context().catalog); }),
                              keep_alive([this](const Result<void>& updated) { finish(updated); }));
  }

  const std::shared_ptr<TieredReplica> replica_;
};

}  // namespace cordwood::broker::tiering
