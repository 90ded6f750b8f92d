#include "storage/repair/held_log_facts.h"

#include <algorithm>

#include "storage/health/torn_write.h"

namespace cordwood::storage {
namespace {

Result<void> add_hole(const HeldLog& log, const Hole& hole, recovery::Facts& facts) {
  const ReplicaHealth health = log.health();
  const Offset to = hole.to.value_or(recovery::kNoEnd);
  facts.missing = {.from = hole.from,
                   .to = to,
                   .bytes = hole.size(),
                   .epoch_after = hole.epoch_after,
                   .precedes_segments = hole.precedes_segments,
                   .is_in_compacted_part = to <= health.compacted_below,
                   .was_cleaned = to <= log.checkpoints().cleaned_below,
                   .is_unordered = hole.from < health.unordered_below};
  if (hole.to && hole.from >= facts.flushed_end) {
    TRY(examine_torn_write(log.fs(), log.directory(), {hole.segment, hole.start, hole.end}, *facts.missing));
  }
  for (const BatchInfo& batch : hole.first_doubtful) {
    if (hole.whole_until) facts.missing->doubted.push_back({.base = batch.last_offset, .epoch = batch.leader_epoch});
  }
  // `repair --accept-loss` may have rebuilt the epoch file without the lost batches.
  if (overlaps(health.given_up, hole.from, to)) facts.epochs.clear();
  const Offset cursor = std::clamp(log.checkpoints().log_start, hole.from, to);
  // The first batch of a log may begin before the log start.
  const bool begins_file = hole.segment == cursor && hole.end == FilePosition{0};
  facts.progress = {cursor, begins_file ? Offset{0} : hole.from, hole.epoch_before};
  return {};
}

}  // namespace

Result<void> add_facts_of(HeldLog& log, const std::optional<Hole>& hole, recovery::Facts& facts) {
  recovery::Copy& ours = facts.copies.emplace_back();
  ours.tip = TRY(log.tip());
  ours.log_start = TRY(log.log_start());
  ours.local_start = TRY(log.local_start());
  ours.high_watermark = log.checkpoints().high_watermark;
  const ReplicaHealth health = log.health();
  facts.epochs = log.epochs();
  facts.given_up = health.given_up;
  facts.committed_end = std::max(health.committed_end, ours.high_watermark);
  facts.flushed_end = std::max(health.flushed_end, log.checkpoints().recovery_point);
  facts.compacted_below = std::max(health.compacted_below, health.sparse_below);
  facts.has_evidence = health.has_evidence();
  facts.is_complete = facts.must_lead && !health.may_diverge;
  if (hole) return add_hole(log, *hole, facts);
  if (!health.is_stale) facts.missing = {.from = ours.tip.end};
  facts.progress = {ours.tip.end, ours.tip.end, ours.tip.epoch};
  return {};
}

}  // namespace cordwood::storage
