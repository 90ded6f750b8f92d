#include "storage/check/lone_recovery.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <vector>

#include "storage/check/partition_repair.h"
#include "storage/directory_files.h"
#include "storage/health/torn_write.h"
#include "storage/plan/plan.h"
#include "storage/recovery/damaged_files.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// Each of their records changes the state that the earlier ones have built.
constexpr std::array<std::string_view, 4> kStateTopics = {"__consumer_offsets", "__transaction_state",
                                                          "__share_group_state", "__remote_log_metadata"};

class LoneRecovery {
 public:
  LoneRecovery(const LogEnvironment& environment, const PartitionRepair& repair, const OpenOptions& options,
               LoadSuspicion& suspicion)
      : environment_(environment), fs_(*environment.fs), repair_(repair), options_(options), suspicion_(suspicion) {
    for (const SalvagedSegment& segment : repair.salvage.segments) {
      for (const SalvagedRun& run : segment.runs) {
        if (!run.added) kept_.push_back(run);
        if (!run.added && (run.is_corrected || run.file != segment.base))
          saved_.push_back({run.file, run.start, run.end});
        if (run.added && run.added->kind != AddedBatch::Kind::empty_batch) markers_.push_back(run);
      }
    }
  }

  Result<void> run(RecoveryReport& report) {
    if (kept_.empty()) return {};
    if (may_have_remote_copy()) return cut();
    for (const LostOffsets& lost : repair_.salvage.lost) {
      if (!lost.end) continue;
      const recovery::Action action = recovery::plan(TRY(facts_of(lost))).action;
      if (action == recovery::Action::cut) return cut();
      if (action != recovery::Action::accept_gap) return wait_for(lost);
    }
    // A missing segment may yet be put back, so its gap is left as it is unless a transaction needs a marker there.
    if (markers_.empty() && std::ranges::all_of(repair_.check.checked, &CheckedSegment::is_whole)) return {};
    TRY(save_corrupt_bytes(report));
    return apply(report);
  }

 private:
  // The load's cut would leave an earlier gap without its marker.
  Result<void> cut() {
    suspicion_.must_cut = true;
    if (markers_.empty() || markers_.front().first_offset >= suspicion_.cuts_from) return {};
    const Offset marker = markers_.front().first_offset;
    for (const LostOffsets& lost : repair_.salvage.lost) {
      if (lost.first <= marker && marker < lost.end) return wait_for(lost);
    }
    return wait_for({marker, next(marker)});
  }

  // A gap in a closed segment would hide the records that remote storage has.
  bool may_have_remote_copy() const {
    const std::vector<SalvagedSegment>& segments = repair_.salvage.segments;
    return repair_.check.is_tiered &&
           (!repair_.salvage.gone.empty() ||
            !std::ranges::all_of(segments.begin(), segments.end() - 1, &SalvagedSegment::is_as_it_was));
  }

  Result<recovery::Facts> facts_of(const LostOffsets& lost) const {
    const auto is_guess = [&](const SalvagedRun& run) {
      return run.added->kind == AddedBatch::Kind::assumed_abort_marker && run.first_offset >= lost.first &&
             run.first_offset < lost.end;
    };
    // The repair ends a lost tail with an empty batch, so the log goes on after every gap.
    recovery::Copy ours{.tip = {0, next(repair_.salvage.log_end)}};
    ours.samples[*lost.end] = {recovery::Sample::Kind::corrupt, lost.first, lost.first, *lost.end};
    recovery::Facts facts{.copies = {ours},
                          .missing = recovery::MissingRange{lost.first, *lost.end},
                          .progress = {.cursor = lost.first, .hides_outcome = std::ranges::any_of(markers_, is_guess)},
                          .committed_end = options_.high_watermark_checkpoint,
                          .flushed_end = suspicion_.cuts_from,
                          .is_alone = true,
                          .needs_unbroken_history = std::ranges::count(kStateTopics, repair_.partition.topic) > 0};
    const bool is_unflushed = lost.first >= std::max(options_.recovery_point_checkpoint, suspicion_.cuts_from);
    if (is_unflushed && lost.first < kept_.back().last_offset) {
      TRY(examine_torn_write(fs_, repair_.directory, bytes_of(lost), *facts.missing));
    }
    return facts;
  }

  BadBytes bytes_of(const LostOffsets& lost) const {
    const auto after = std::ranges::lower_bound(kept_, lost.first, {}, &SalvagedRun::last_offset);
    for (const LeftOut& out : repair_.salvage.left_out) {
      const bool follows =
          after != kept_.begin() && out.file == std::prev(after)->file && out.start == std::prev(after)->end;
      if (follows || (out.file == lost.first && out.start == FilePosition{0})) return {out.file, out.start, out.end};
    }
    return {after->file, after->start, after->start};
  }

  Error wait_for(const LostOffsets& lost) const {
    return {Errc::locked,
            fmt::format("offsets {} to {} are lost, and a transaction may have been aborted there. Stop the broker, "
                        "and restore the segment from a backup or run `cordwood repair {}`",
                        lost.first, lost.end->value - 1, repair_.directory)};
  }

  Result<void> save_corrupt_bytes(RecoveryReport& report) {
    for (const LeftOut& out : saved_) {
      RecoveryVerdict verdict{.file = segment_file_name(out.file, kLogSuffix),
                              .position = out.start,
                              .finding = RecoveryFinding::hole,
                              .action = RecoveryAction::kept,
                              .bytes = out.end - out.start,
                              .why = "every intact batch stays in the log"};
      for (const CheckFinding& finding : repair_.check.findings) {
        if (finding.file == verdict.file && finding.position == out.start) verdict.offset = finding.first_offset;
      }
      KeptCut cut = TRY(KeptCut::begin(fs_, repair_.directory));
      verdict.kept_as = TRY(cut.keep_tail(verdict.file, out.start, out.end));
      TRY(cut.finish(
          fmt::format("Recovery removed a corrupt range from {}, and kept the batches after it.", verdict.file)));
      note(environment_, repair_.directory, report, std::move(verdict));
    }
    return {};
  }

  Result<void> apply(RecoveryReport& report) {
    RepairSettings settings{environment_, options_.config, options_.log_start_checkpoint};
    if (const auto epochs = read_epoch_checkpoint(fs_, io::join(repair_.directory, kLeaderEpochCheckpoint)))
      settings.earlier_epochs = *epochs;
    TRY(carry_out(repair_, settings));
    for (const SalvagedRun& marker : markers_) {
      environment_.logger->warn(
          "{}: wrote the lost {} marker of producer {} at offset {}, as the transaction index shows it",
          repair_.partition.to_string(), marker.added->kind == AddedBatch::Kind::commit_marker ? "COMMIT" : "ABORT",
          marker.added->producer_id, marker.first_offset);
    }
    for (const LostOffsets& lost : repair_.salvage.lost) {
      if (!lost.end) continue;
      if (!report.unflushed_gap && lost.first >= options_.recovery_point_checkpoint) report.unflushed_gap = lost.first;
      environment_.logger->error(
          "{}: offsets {} to {} are lost, so consumers will skip them. The later records are kept",
          repair_.partition.to_string(), lost.first, lost.end->value - 1);
    }
    return {};
  }

  const LogEnvironment& environment_;
  io::FileSystem& fs_;
  const PartitionRepair& repair_;
  const OpenOptions& options_;
  LoadSuspicion& suspicion_;
  std::vector<SalvagedRun> kept_;                          // by offset
  std::vector<SalvagedRun> markers_;                       // that the repair adds, by offset
  std::vector<LeftOut> saved_ = repair_.salvage.left_out;  // and the batches that get another offset or file
};

}  // namespace

Result<void> recover_alone(const LogEnvironment& environment, const io::Path& directory, const OpenOptions& options,
                           LoadSuspicion& suspicion, RecoveryReport& report) {
  const auto name = parse_partition_directory(io::file_name(directory));
  if (!name) return {};
  CheckContext context{.recovery_point = std::max(options.recovery_point_checkpoint, options.high_watermark_checkpoint),
                       .log_start = options.log_start_checkpoint,
                       .last_stop_is_known = options.last_stop == StopKind::clean,
                       .is_tiered = options.config.remote_storage_enable};
  if (!options.config.cleanup_compact) context.gapless_from = options.recovery_point_checkpoint;
  if (!context.last_stop_is_known) context.unflushed_from = options.recovery_point_checkpoint;
  const PartitionRepair repair = TRY(plan_repair(*environment.fs, directory, name->partition, context));
  return LoneRecovery(environment, repair, options, suspicion).run(report);
}

}  // namespace cordwood::storage
