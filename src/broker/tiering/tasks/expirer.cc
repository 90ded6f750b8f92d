#include "broker/tiering/tasks/expirer.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>

#include "broker/tiering/log_views.h"
#include "broker/tiering/tasks/segment_removal.h"

namespace cordwood::broker::tiering {
namespace {

using remote_log::RemoteRule;

// Usually the wait is for a follower, which learns the log start from one fetch and reports it in the next.
constexpr DurationMs kIncompleteSelectionPause{500};

// Whether the rule relies on the log start, which only followers can confirm.
bool relies_on_log_start(RemoteRule rule) {
  return rule != RemoteRule::unfinished_deletion && rule != RemoteRule::abandoned_copy;
}

// A write that failed may still happen, so it is repeated until it is read back, also after the task has ended.
void repeat_discarding(const TaskContext& context, const std::shared_ptr<TieredReplica>& replica,
                       const std::vector<remote_log::RemoteSegment>& segments) {
  context.control.after(kIncompleteSelectionPause, [&context, replica, segments] {
    begin_removal(context, segments, [&context, replica, segments](const Result<void>& begun) {
      if (!begun) return repeat_discarding(context, replica, segments);
      replica->set_discarding_copies(false);
    });
  });
}

}  // namespace

Expirer::Expirer(const TaskContext& context, std::shared_ptr<TieredReplica> replica)
    : PeriodicTask(context, fmt::format("delete remote segments of {} from {}", replica->id().name.to_string(),
                                        context.store.location())),
      replica_(std::move(replica)) {}

void Expirer::run() {
  if (is_cancelled() || context().catalog_log.needs_rewrite(replica_->id())) return finish();
  const bool is_requested = !round_tickets().empty();
  const Limits limits = context().env.config.retention_on_demand && !is_requested ? Limits::ignore : Limits::apply;
  context().control.offload(context().disk, replica_->lane(), keep_alive([this, limits] { return select(limits); }),
                            keep_alive([this](Result<Selection> selection) { on_selected(std::move(selection)); }));
}

void Expirer::on_selected(Result<Selection> selection) {
  if (selection && selection->is_discarding) return begin_discarding(selection->segments);
  if (!selection || selection->segments.empty() || is_cancelled()) {
    if (!selection) return finish(selection.error());
    return selection->is_incomplete ? finish_and_resume_after(kIncompleteSelectionPause) : finish();
  }
  remove_segments(context(), std::move(selection->segments), stop_token(),
                  keep_alive([this](const Result<void>& removed) {
                    if (!removed) return finish(removed);
                    clear_failure();
                    run();
                  }));
}

// The next selection finds the segments as unfinished deletions.
void Expirer::begin_discarding(const std::vector<remote_log::RemoteSegment>& segments) {
  if (is_cancelled() || !replica_->log().config().is_tiering_switched_off()) {
    replica_->set_discarding_copies(false);
    return finish();
  }
  begin_removal(context(), segments, keep_alive([this, segments](const Result<void>& begun) {
                  if (!begun) {
                    repeat_discarding(context(), replica_, segments);
                    return finish(begun);
                  }
                  replica_->set_discarding_copies(false);
                  run();
                }));
}

Result<Expirer::Selection> Expirer::select(Limits limits) {
  if (replica_->is_discarding_copies()) return Selection{.is_incomplete = true};
  storage::PartitionLog& log = replica_->log();
  // The size of the log depends on the highest remote offset. Without it, copied segments would count twice.
  TRY(replica_->update_log(context().catalog));
  const storage::LogConfig config = log.config();
  const bool may_delete = config.remote_storage_enable || config.is_tiering_switched_off();
  if (!may_delete || !replica_->leads() || log.tiering().lacks_remote_epochs()) return Selection{};
  TRY(restore_log_start());

  remote_log::RetainedLog retained = retained_log_of(log, context().env.clock.now());
  if (limits == Limits::ignore) retained.limits.deletes = false;
  report_lost_records(retained);
  // The log moves its start by itself when tiering is switched off.
  if (retained.is_switched_off && retained.log_start < log.tiering().local_start_offset()) return Selection{};
  const std::optional<Offset> highest = log.tiering().highest_remote_offset();
  const Offset local_start = log.tiering().local_start_offset();
  const TieredReplica::Trust trust = replica_->trust();
  remote_log::RetentionPlan plan;
  bool has_new_copy = false;
  context().catalog.query(replica_->id(), [&](const remote_log::PartitionCatalog& segments) {
    has_new_copy = !retained.is_switched_off &&
                   replica_->highest_offset(segments, retained.history, local_start, highest, trust) > highest;
    if (!has_new_copy) plan = plan_retention(segments, retained, kMaxSegmentsPerWrite);
    // An upload that replaces inherited copies is not redundant because of them: they are dropped when it finishes.
    std::erase_if(plan.deletions, [&](const remote_log::RemoteVerdict& verdict) {
      const remote_log::SharedStoreMark& mark = context().shared_store;
      const remote_log::RemoteSegment& segment = verdict.segment;
      if (verdict.rule != RemoteRule::abandoned_copy || !mark.is_set() || mark.is_inherited(segment)) return false;
      const Offset from = std::max(segment.base_offset, retained.log_start);
      return mark.own_end(segments, retained.history, from) <= segment.last_offset;
    });
  });
  // A copy that has finished since update_log() would count both as remote and as only local.
  if (has_new_copy) return Selection{.is_incomplete = true};
  if (plan.deletions.empty()) return Selection{};
  // A new leader's high watermark may not have reached the segments yet.
  if (plan.log_start > log.high_watermark()) return Selection{.is_incomplete = true};
  TRY(advance_log_start(plan.log_start));
  for (const remote_log::RemoteVerdict& verdict : plan.deletions) {
    if (verdict.rule != RemoteRule::time && verdict.rule != RemoteRule::size) continue;
    context().env.logger.info("Retention expired {}: {}", describe(verdict.segment),
                              describe_reason(verdict, retained));
  }
  Selection selection = take_allowed(plan, retained);
  const auto is_unfinished = [](const remote_log::RemoteSegment& segment) {
    return segment.state == remote_log::SegmentState::delete_started;
  };
  if (!std::ranges::all_of(selection.segments, is_unfinished)) {
    TRY(context().logs.save_log_start(log));
    selection.is_discarding = retained.is_switched_off;
    replica_->set_discarding_copies(selection.is_discarding);
  }
  return selection;
}

Expirer::Selection Expirer::take_allowed(const remote_log::RetentionPlan& plan,
                                         const remote_log::RetainedLog& log) const {
  const std::optional<Offset> replicated = replica_->replicated_log_start();
  Selection selection;
  for (const remote_log::RemoteVerdict& verdict : plan.deletions) {
    const Offset needed = std::min(plan.log_start, next(verdict.segment.last_offset));
    if (relies_on_log_start(verdict.rule) && (!replicated || *replicated < needed)) {
      selection.is_incomplete = true;
      continue;
    }
    if (verdict.rule != RemoteRule::time && verdict.rule != RemoteRule::size &&
        verdict.rule != RemoteRule::unfinished_deletion) {
      context().env.logger.info("Deleting {}: {}", describe(verdict.segment), describe_reason(verdict, log));
    }
    selection.segments.push_back(verdict.segment);
  }
  return selection;
}

// A log loses records only while it is closed, so once for each leader epoch is enough.
void Expirer::report_lost_records(const remote_log::RetainedLog& log) {
  if (!log.is_only_replica || log.is_switched_off || std::exchange(has_sought_lost_records_, true)) return;
  Offset from{INT64_MAX};
  Offset last{-1};
  LeaderEpoch epoch{-1};
  context().catalog.query(replica_->id(), [&](const remote_log::PartitionCatalog& segments) {
    segments.visit_invalid(log.history, [&](const remote_log::RemoteSegment& segment) {
      from = std::min(from, log.history.shared_end(segment.epochs, segment.base_offset, segment.last_offset));
      last = std::max(last, segment.last_offset);
      if (!segment.epochs.empty()) epoch = std::max(epoch, segment.epochs.back().epoch);
      return true;
    });
  });
  if (from > last) return;
  context().env.logger.error(
      "{} has lost offsets {} to {} from its disk, and gives them to new records. Remote storage keeps the lost "
      "records "
      "until retention.ms expires them. To recover them into another data directory, run `cordwood import DIR {} "
      "--max-leader-epoch {}` with this store",
      replica_->id().name.to_string(), from, last, replica_->id().name.topic, epoch);
}

// An earlier leader may have deleted segments without this replica learning the log start.
Result<void> Expirer::restore_log_start() {
  const storage::PartitionLog& log = replica_->log();
  const Offset log_start = log.log_start_offset();
  const Offset local_start = log.tiering().local_start_offset();
  if (log_start >= local_start) return {};
  const remote_log::LogHistory history = history_of(log);
  Offset start = log_start;
  Offset first_copied = log_start;
  context().catalog.query(replica_->id(), [&](const remote_log::PartitionCatalog& segments) {
    start = segments.retained_start(history, log_start, local_start);
    const std::optional<remote_log::FoundSegment> first = segments.find_next(history, start);
    first_copied = std::min(local_start, first ? first->segment.base_offset : local_start);
  });
  if (start < first_copied && !std::exchange(has_warned_of_gap_, true)) {
    context().env.logger.error(
        "{} lists no remote segment for offsets {} to {} of {}, so fetching them fails. Restore that topic, recover "
        "the records with `cordwood import`, or give them up with kafka-delete-records",
        remote_log::kMetadataTopic, start, first_copied - OffsetDelta{1}, replica_->id().name.to_string());
  }
  return advance_log_start(std::min(start, log.high_watermark()));
}

Result<void> Expirer::advance_log_start(Offset to) const {
  storage::PartitionLog& log = replica_->log();
  if (to <= log.log_start_offset()) return {};
  Result<void> advanced = log.advance_log_start(to);
  if (!advanced) context().log_failures.report(log, advanced.error());
  replica_->partition().wake_all();
  return advanced;
}

}  // namespace cordwood::broker::tiering
