#include "storage/log/maintenance/retention_enforcer.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include "storage/log/state/manifest_keeper.h"
#include "storage/log/tiering/boundary_snapshot.h"
#include "storage/log/tiering/remote_epochs.h"
#include "storage/segment/open_files.h"

namespace cordwood::storage {
namespace {

RetentionSegment facts_of(const SegmentList& list, std::size_t index, Offset log_end) {
  RetentionSegment facts;
  facts.base_offset = list[index]->base_offset();
  facts.active = index + 1 == list.size();
  facts.next_offset = facts.active ? std::max(log_end, facts.base_offset) : list[index + 1]->base_offset();
  facts.size = list[index]->size();
  return facts;
}

Result<void> fill_largest_timestamp(RetentionSegment& facts, const Segment& segment) {
  facts.largest_timestamp = TRY(segment.max_timestamp()).timestamp;
  if (facts.largest_timestamp >= TimestampMs{0}) return {};
  facts.timestamp_source = TimestampSource::file;
  // A missing segment has no records to keep, and must not hold up the segments after it.
  facts.largest_timestamp = segment.is_missing() ? TimestampMs{0} : TRY(segment.file_time());
  return {};
}

// Returns whether the file was written.
Result<bool> written_unless_short(const Result<void>& written) {
  if (!written && !is_shortage(written.error())) return written.error();
  return written.has_value();
}

// Whether the entries of a file have the epochs of all offsets below `end`.
bool has_epochs_below(const std::vector<EpochEntry>& in_file, const LogEpochs& epochs, Offset end) {
  const std::vector<EpochEntry> saved = epochs_before(in_file, end);
  return !saved.empty() && saved.back().epoch == epochs.epoch_of(end - OffsetDelta{1});
}

// A load would give the last epoch of an outdated copy to all later remote records, and no remote segment would count
// as theirs. A file of no bytes needs no space, and counts as corrupt.
Result<void> invalidate_outdated_remote_epochs(const LogContext& context, const LogEpochs& epochs, Offset end) {
  const io::Path path = io::join(context.directory(), kRemoteEpochCheckpoint);
  const Result<std::vector<EpochEntry>> copy = read_epoch_checkpoint(context.fs(), path);
  if (!copy && copy.error().code == Errc::io) return copy.error();
  // A copy without entries must go on saying that the epochs are lost.
  if (!copy || copy->empty() || has_epochs_below(*copy, epochs, end)) return {};
  const std::shared_ptr<io::File> file = TRY(context.fs().open(path, io::OpenMode::read_write));
  TRY(file->truncate(ByteCount{0}));
  return file->sync();
}

}  // namespace

RetentionLimits RetentionEnforcer::limits() const {
  const LogConfig config = context_.config();
  RetentionLimits limits = RetentionLimits::of(config);
  // The total limits would move the log start past remote records that nobody has given up.
  if (segments_.is_tiered() && !config.remote_storage_enable) limits.is_local = true;
  return limits;
}

Result<RetentionEnforcer::Finding> RetentionEnforcer::judge(const SegmentList& list, Offset log_end,
                                                            Offset uploaded_end, TimestampMs now,
                                                            std::vector<RetentionVerdict>* deletable) const {
  const RetentionLimits limits = this->limits();
  const bool has_size_limit = limits.deletes && limits.retention_bytes >= ByteCount{0};
  RetentionWalk walk(limits, segments_.log_start(), segments_.high_watermark(),
                     has_size_limit ? total_log_size(list) : ByteCount{0}, now);
  walk.set_uploaded_end(uploaded_end);
  Finding finding;
  for (; finding.deletable < list.size(); ++finding.deletable) {
    RetentionSegment facts = facts_of(list, finding.deletable, log_end);
    if (walk.needs_timestamp(facts)) TRY(fill_largest_timestamp(facts, *list[finding.deletable]));
    const RetentionVerdict verdict = walk.judge(facts);
    if (!verdict.goes) {
      finding.first_kept = verdict;
      break;
    }
    if (deletable != nullptr) deletable->push_back(verdict);
  }
  return finding;
}

Result<bool> RetentionEnforcer::retention_due(TimestampMs now) {
  TRY(context_.lifecycle().check_not_failed());
  const Finding finding = TRY(steps_.missing_files.retry([&] {
    const Offset log_end = segments_.end().offset;
    const auto list = segments_.published();
    return judge(*list, log_end, segments_.uploaded_end(), now, nullptr);
  }));
  if (needs_roll(finding)) return true;
  if (finding.deletable == 0 && finding.first_kept) warn_if_held_up(*finding.first_kept);
  return finding.deletable > 0;
}

// The oldest segment holds up all later ones if a future timestamp, the high watermark or a missing roll keeps it.
void RetentionEnforcer::warn_if_held_up(const RetentionVerdict& oldest) {
  const bool awaits_upload_in_vain =
      oldest.hold == RetentionHold::not_uploaded && !context_.config().remote_storage_enable;
  const bool is_held_up = oldest.hold == RetentionHold::future_timestamp ||
                          oldest.hold == RetentionHold::above_high_watermark || awaits_upload_in_vain ||
                          (oldest.awaits_roll() && !oldest.limits.is_local);
  if (!is_held_up) return;
  const MonotonicNs now = context_.clock().monotonic();
  {
    MutexLock lock(mu_);
    const bool is_repeat = last_warning_.hold == oldest.hold && last_warning_.segment == oldest.segment.base_offset;
    if (is_repeat && now - last_warning_.at < to_ns(PartitionLog::kComplaintInterval)) return;
    last_warning_ = {now, oldest.segment.base_offset, oldest.hold};
  }
  context_.logger().warn("retention: {}: {}", context_.partition().to_string(), describe(oldest));
}

bool RetentionEnforcer::needs_roll(const Finding& finding) const {
  const std::optional<RetentionVerdict>& kept = finding.first_kept;
  return kept && kept->segment.active && kept->hold == RetentionHold::not_uploaded &&
         context_.config().remote_storage_enable;
}

Result<std::optional<Offset>> RetentionEnforcer::roll_for_upload(TimestampMs now) {
  AppendLock lock(segments_.locks(), LockHold::across_io);
  TRY(context_.lifecycle().check_open());
  const Offset log_end = segments_.end().offset;
  // The active segment of a follower may be in remote storage already. It is rolled like any other, and then deleted.
  const Offset uploaded_end = std::min(segments_.uploaded_end(), segments_.active().base_offset());
  const Finding finding = TRY(judge(segments_.list(), log_end, uploaded_end, now, nullptr));
  if (!needs_roll(finding) || log_end == segments_.active().base_offset()) return std::optional<Offset>();
  return TRY(written_unless_short(steps_.roller.roll(log_end))) ? std::optional(log_end) : std::nullopt;
}

// A full disk must not keep retention from freeing space, unless the file lacks an epoch of the deleted batches.
Result<bool> RetentionEnforcer::save_epochs_below(Offset end) {
  LogEpochs& epochs = ledger_.epochs();
  if (TRY(written_unless_short(epochs.save(context_.fs(), context_.directory())))) return true;
  const auto in_file = read_epoch_checkpoint(context_.fs(), io::join(context_.directory(), kLeaderEpochCheckpoint));
  return in_file && has_epochs_below(*in_file, epochs, end);
}

Result<Offset> RetentionEnforcer::prepare_local_deletion(TimestampMs now) {
  const Offset log_end = segments_.end().offset;
  const auto list = segments_.published();
  if (list->empty()) return context_.lifecycle().rejection();
  const Offset uploaded_end = std::min(segments_.uploaded_end(), list->back()->base_offset());
  const std::size_t count =
      std::min(TRY(judge(*list, log_end, uploaded_end, now, nullptr)).deletable, list->size() - 1);
  const Offset new_base = (*list)[count]->base_offset();
  if (count == 0 || new_base <= segments_.log_start()) return Offset{0};
  return TRY(secure_local_start(*list, count)) ? new_base : Offset{0};
}

Result<bool> RetentionEnforcer::secure_local_start(const SegmentList& list, std::size_t count) {
  const Offset new_base = list[count]->base_offset();
  if (!TRY(save_epochs_below(new_base))) return false;
  TRY(secure_boundary_snapshot(context_, segments_, ledger_, list, count));
  const LogEpochs& epochs = ledger_.epochs();
  const bool has_copy = TRY(
      written_unless_short(update_remote_epoch_file(context_.fs(), context_.directory(), segments_, epochs, new_base)));
  if (!has_copy && !TRY(written_unless_short(invalidate_outdated_remote_epochs(context_, epochs, new_base)))) {
    return false;
  }
  // A load takes the first segment that it finds for the local start, so no later one may lack its name.
  TRY(context_.fs().sync_directory(context_.directory()));
  return true;
}

Result<void> RetentionEnforcer::delete_uploaded_before(Offset base_offset) {
  Result<void> deleted = delete_uploaded(base_offset);
  if (deleted || deleted.error().code != Errc::io || is_shortage(deleted.error())) return deleted;
  context_.lifecycle().fail(deleted.error());
  context_.listeners().notify_failure(deleted.error());
  return deleted;
}

Result<void> RetentionEnforcer::delete_uploaded(Offset base_offset) {
  FilesLock files_lock(segments_.locks());
  TRY(context_.lifecycle().check_open());
  const auto list = segments_.published();
  const std::size_t count = floor_segment(*list, base_offset);
  if (count == list->size() || (*list)[count]->base_offset() != base_offset || base_offset > segments_.uploaded_end()) {
    return Error{Errc::invalid, fmt::format("no uploaded segment ends before offset {}", base_offset)};
  }
  if (count == 0) return {};
  if (!TRY(secure_local_start(*list, count))) return Error{Errc::no_space, "cannot save the leader epochs"};
  Deletion deletion;
  {
    // The files lock has kept truncations and other deletions away.
    AppendLock lock(segments_.locks(), LockHold::across_io);
    TRY(context_.lifecycle().check_open());
    steps_.truncator.move_local_start(base_offset);
    unlist_first(count, deletion);
  }
  return retire(deletion);
}

void RetentionEnforcer::unlist_first(std::size_t count, Deletion& into) {
  const SegmentList& list = segments_.list();
  const auto first_kept = list.begin() + static_cast<std::ptrdiff_t>(count);
  into.segments.assign(list.begin(), first_kept);
  segments_.publish(SegmentList(first_kept, list.end()));
  into.snapshots = ledger_.forget_snapshots(into.segments);
}

// Decides again under the lock, where the list, the end and the configuration cannot change.
Result<RetentionEnforcer::Deletion> RetentionEnforcer::remove_from_list(TimestampMs now, Offset prepared_end) {
  AppendLock lock(segments_.locks(), LockHold::across_io);
  TRY(context_.lifecycle().check_open());
  Deletion deletion;
  const Offset log_end = segments_.end().offset;
  const Offset uploaded_end = std::min(segments_.uploaded_end(), prepared_end);
  std::size_t count = TRY(judge(segments_.list(), log_end, uploaded_end, now, &deletion.verdicts)).deletable;
  if (count == 0) return deletion;
  const bool is_local = deletion.verdicts.front().limits.is_local;
  if (count == segments_.list().size()) {
    const Result<void> rolled = steps_.roller.roll(log_end);
    if (rolled) {
      deletion.rolled_to = log_end;
    } else if (is_shortage(rolled.error())) {
      // Deleting the other segments frees space. The next check deletes the active one.
      --count;
      deletion.verdicts.pop_back();
    } else {
      return rolled.error();
    }
  }
  const SegmentList& list = segments_.list();
  const auto first_kept = list.begin() + static_cast<std::ptrdiff_t>(count);
  if (count > 0) deleting_from_.store(list.front()->base_offset());
  // Readers see the new start before the segments leave the list, so none of them looks for a deleted offset.
  if (is_local) {
    steps_.truncator.move_local_start((*first_kept)->base_offset());
  } else {
    TRY(steps_.truncator.move_log_start((*first_kept)->base_offset()));
  }
  unlist_first(count, deletion);
  return deletion;
}

Result<RetentionEnforcer::Deletion> RetentionEnforcer::delete_segments(TimestampMs now) {
  FilesLock files_lock(segments_.locks());
  std::optional<Offset> rolled_for_upload;
  Offset prepared_end{0};
  if (limits().is_local) {
    rolled_for_upload = TRY(roll_for_upload(now));
    prepared_end = TRY(prepare_local_deletion(now));
  }
  Deletion deletion = TRY(remove_from_list(now, prepared_end));
  if (!deletion.rolled_to) deletion.rolled_to = rolled_for_upload;
  if (!deletion.segments.empty()) TRY(retire(deletion));
  return deletion;
}

Result<void> RetentionEnforcer::retire(const Deletion& deletion) {
  // With this file, a crash in the next steps would leave a log that seems to start in remote storage.
  if (segments_.was_tiered() && segments_.local_start() == segments_.log_start()) {
    TRY(remove_remote_epoch_file(context_.fs(), context_.directory()));
  }
  // Only the name of the first segment tells where the log starts, and that of an empty one where it ends.
  if (deletion.rolled_to) TRY(context_.fs().sync_directory(context_.directory()));
  TRY(context_.manifest().unlist(Offset{0}, next(deletion.segments.back()->base_offset())));
  TRY(steps_.deleter.retire(deletion.segments, deletion.snapshots));
  TRY(context_.fs().sync_directory(context_.directory()));
  // Recovery trims the epochs only to the checkpointed start, which may be older. After a shortage the next flush
  // saves them.
  const Result<void> saved = ledger_.epochs().save(context_.fs(), context_.directory());
  if (!saved && !is_shortage(saved.error())) return saved.error();
  deleting_from_.store(kNotDeleting);
  return {};
}

Result<std::vector<RetentionVerdict>> RetentionEnforcer::apply_retention(TimestampMs now) {
  TRY(context_.lifecycle().check_not_failed());
  const auto tried_on = segments_.published();
  Result<Deletion> deletion = delete_segments(now);
  if (!deletion) {
    const Error& why = deletion.error();
    {
      AppendLock lock(segments_.locks());
      if (steps_.missing_files.survives(why, tried_on) || why.code == Errc::closed || is_out_of_descriptors(why)) {
        return why;
      }
      context_.lifecycle().fail(why);
    }
    context_.listeners().notify_failure(why);
    return why;
  }
  if (deletion->rolled_to) context_.listeners().notify_roll(*deletion->rolled_to);
  for (const RetentionVerdict& verdict : deletion->verdicts) {
    context_.logger().info("retention: {}: {}", context_.partition().to_string(), describe(verdict));
  }
  if (!deletion->segments.empty()) {
    const Offset local_start = segments_.local_start();
    context_.logger().info("retention: {} now starts at offset {}{}", context_.partition().to_string(), local_start,
                           segments_.log_start() < local_start ? " on the disk" : "");
  }
  return std::move(deletion->verdicts);
}

Result<std::vector<RetentionVerdict>> RetentionEnforcer::explain_retention(TimestampMs now) const {
  return steps_.missing_files.retry([&]() -> Result<std::vector<RetentionVerdict>> {
    const Offset log_end = segments_.end().offset;
    const auto list = segments_.published();
    RetentionWalk walk(limits(), segments_.log_start(), segments_.high_watermark(), total_log_size(*list), now);
    walk.set_uploaded_end(segments_.uploaded_end());
    std::vector<RetentionVerdict> verdicts;
    for (std::size_t i = 0; i < list->size(); ++i) {
      const Segment& segment = *(*list)[i];
      RetentionSegment facts = facts_of(*list, i, log_end);
      if (facts.size > ByteCount{0} || segment.is_missing()) TRY(fill_largest_timestamp(facts, segment));
      verdicts.push_back(walk.judge(facts));
    }
    return verdicts;
  });
}

std::optional<Offset> RetentionEnforcer::first_segment_base() const {
  const auto list = segments_.published();
  if (list->empty()) return std::nullopt;
  // This is the base that a restart would find. Checkpoints leave out a log start that is not above it.
  return std::min(list->front()->base_offset(), deleting_from_.load());
}

}  // namespace cordwood::storage
