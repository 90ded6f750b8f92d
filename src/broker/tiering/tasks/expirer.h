// The leader's task that applies remote retention (remote_log/catalog/remote_retention.h).
//
// A segment is deleted only when the log start has passed it on this broker's disk and on every in-sync replica. The
// next leader therefore needs none that is deleted, and a deposed leader, which no follower fetches from, deletes none.
// Thread safety: as PeriodicTask.
#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "broker/tiering/tasks/periodic_task.h"
#include "broker/tiering/tasks/tiered_replica.h"
#include "remote_log/catalog/remote_retention.h"

namespace cordwood::broker::tiering {

class Expirer final : public PeriodicTask {
 public:
  Expirer(const TaskContext& context, std::shared_ptr<TieredReplica> replica);

 private:
  // Whether a round applies retention.ms and retention.bytes.
  enum class Limits : std::uint8_t { apply, ignore };
  struct Selection {
    std::vector<remote_log::RemoteSegment> segments;
    bool is_incomplete = false;  // more can be selected soon
    bool is_discarding = false;  // it has set TieredReplica::is_discarding_copies()
  };

  void run() override;
  void on_selected(Result<Selection> selection);
  void begin_discarding(const std::vector<remote_log::RemoteSegment>& segments);
  // These run on the replica's lane.
  Result<Selection> select(Limits limits);
  void report_lost_records(const remote_log::RetainedLog& log);
  Result<void> restore_log_start();
  Result<void> advance_log_start(Offset to) const;
  Selection take_allowed(const remote_log::RetentionPlan& plan, const remote_log::RetainedLog& log) const;

  const std::shared_ptr<TieredReplica> replica_;
  bool has_warned_of_gap_ = false;
  bool has_sought_lost_records_ = false;
};

}  // namespace cordwood::broker::tiering
