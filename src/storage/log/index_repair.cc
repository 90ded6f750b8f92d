// The part of PartitionLog that deals with indexes which do not fit the batches.
//
// An offset or time index is a hint: look-ups find out by themselves and go on without it, and it is made anew in the
// background. A transaction index is none: what it lacks is served as committed. So before a reader of committed records
// is answered from one that was found on the disk, it is compared with the markers in its segment, once. That reads the
// headers of the segment's batches; not where the producer snapshot at the segment's end knows of no marker and
// was taken before any producer of the segment can have expired.

#include <fmt/format.h>

#include <algorithm>

#include "storage/directory_files.h"
#include "storage/log/partition_log_impl.h"
#include "storage/segment/resuming_scan.h"
#include "storage/segment/segment_audit.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

constexpr Offset kNothingOpen{INT64_MAX};

Offset first_open(const std::vector<ProducerEntry>& producers) {
  Offset first = kNothingOpen;
  for (const ProducerEntry& entry : producers) {
    if (entry.current_txn_first_offset) first = std::min(first, *entry.current_txn_first_offset);
  }
  return first;
}

bool any_marker(const std::vector<ProducerEntry>& producers) {
  return std::ranges::any_of(producers, [](const ProducerEntry& entry) {
    return entry.coordinator_epoch >= 0 || entry.current_txn_first_offset.has_value();
  });
}

// Whether a producer that wrote into the segment may have expired by `moment`: a state of then would not know its markers.
Result<bool> may_have_expired(const Segment& segment, TimestampMs moment, DurationMs expiration) {
  if (segment.empty()) return false;
  const TimestampMs last = std::max(TRY(segment.max_timestamp()).timestamp, moment);
  const Result<TimestampMs> first = segment.first_batch_timestamp();
  if (!first && first.error().code != Errc::corrupt) return first.error();
  // Timestamps are the clients': any number is possible.
  return !first || static_cast<std::uint64_t>(last.value) - static_cast<std::uint64_t>(first->value) >=
                       static_cast<std::uint64_t>(expiration.value);
}

Result<bool> has_control_batch(const Segment& segment) {
  const std::shared_ptr<io::File> log = TRY(segment.file());
  ResumingScan scan(*log, FilePosition{0}, segment.valid_end(), segment.base_offset());
  while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
    if (batch->magic >= 2 && scan.header().is_control()) return true;
  }
  return false;
}

}  // namespace

Result<void> PartitionLog::Impl::compare_txn_index(const SegmentList& list, std::size_t index, bool has_markers,
                                                   Offset open_at_end) const {
  Segment& segment = *list[index];
  if (!segment.has_txn_index() && !has_markers) {
    segment.trust_txn_index(open_at_end);
    return {};
  }
  const AuditedTxnIndex audited =
      TRY(audit_txn_index(*env.fs, *directory.load(), list, index, log_start.load(), end.load().offset));
  if (audited.verdict.fault) {
    env.logger->warn("{}: {}", *directory.load(),
                     describe({.file = segment_file_name(segment.base_offset(), kTxnIndexSuffix),
                               .finding = segment.has_txn_index() ? RecoveryFinding::wrong_entries : RecoveryFinding::missing,
                               .action = RecoveryAction::rebuilt,
                               .why = audited.verdict.fault->why}));
    TRY(segment.replace_aborted(audited.verdict.entries));
  }
  const Offset open_by_batches = audited.first_open_at_end.value_or(kNothingOpen);
  // Of a transaction that the cleaner has emptied, or that lost its first records, the batches do not tell that it was open here.
  const bool batches_alone = open_at_end == Offset{INT64_MIN} && !was_compacted;
  segment.trust_txn_index(batches_alone ? open_by_batches : std::min(open_by_batches, open_at_end));
  return {};
}

Result<void> PartitionLog::Impl::trust_txn_index(const SegmentList& list, std::size_t index) const {
  Segment& segment = *list[index];
  // Most logs have no transactions, and their appends shall not wait while that is found out. A marker that comes
  // meanwhile has the index compared by itself.
  const bool is_old_and_active =
      index + 1 == list.size() && TRY(may_have_expired(segment, env.clock->now(), producer_expiration));
  if (is_old_and_active && !segment.has_txn_index() && !TRY(has_control_batch(segment))) {
    segment.trust_txn_index(Offset{INT64_MIN});
    return {};
  }
  {
    MutexLock lock(mu);
    if (segments.back().get() == &segment) return trust_active_txn_index();
  }
  // Nothing removes or renames the segment's files meanwhile. Closed ones stay closed but for a truncation, which waits.
  MutexLock flush_lock(flush_mu);
  if (segment.txn_index_is_trusted()) return {};
  Offset next_base{0};
  {
    MutexLock lock(mu);
    const auto at = std::ranges::find(segments, list[index]);
    if (at == segments.end() || renamed) {
      segment.trust_txn_index(Offset{INT64_MIN});  // on its way out, and not ours to change
      return {};
    }
    if (at + 1 == segments.end()) return trust_active_txn_index();
    next_base = (*(at + 1))->base_offset();
  }
  bool has_markers = true;
  Offset open_at_end = Offset{INT64_MIN};
  if (const auto entries = TRY(read_sound_snapshot(*env.fs, *directory.load(), next_base))) {
    const io::Path snapshot = io::join(*directory.load(), segment_file_name(next_base, kSnapshotSuffix));
    const TimestampMs taken = TRY(env.fs->status(snapshot)).modified;
    has_markers = any_marker(*entries) || TRY(may_have_expired(segment, taken, producer_expiration));
    open_at_end = first_open(*entries);
  }
  return compare_txn_index(list, index, has_markers, open_at_end);
}

Result<void> PartitionLog::Impl::trust_active_txn_index() const {
  if (segments.back()->txn_index_is_trusted()) return {};
  std::vector<ProducerEntry> entries;
  for (const auto& [id, entry] : producers.producers()) entries.push_back(entry);
  const bool has_markers =
      any_marker(entries) || TRY(may_have_expired(*segments.back(), env.clock->now(), producer_expiration));
  return compare_txn_index(segments, segments.size() - 1, has_markers, Offset{INT64_MIN});
}

Result<void> PartitionLog::trust_txn_indexes(const CleaningView& view, Offset end) const {
  const SegmentList& list = *view.segments;
  for (std::size_t i = 0; i < list.size(); ++i) {
    // The marker of a transaction that began below `end` may lie anywhere behind it.
    if (i > 0 && list[i]->base_offset() >= end && list[i - 1]->first_open_at_end() >= end) break;
    if (!list[i]->txn_index_is_trusted()) TRY(impl_->trust_txn_index(list, i));
  }
  return {};
}

// --- hints ---

void PartitionLog::Impl::ask_for_repair() const {
  if (repair_asked.exchange(true, std::memory_order_relaxed)) return;
  std::function<void()> callback;
  {
    MutexLock lock(mu);
    callback = repair_callback;
  }
  if (callback) callback();
}

void PartitionLog::on_index_damage(std::function<void()> callback) {
  MutexLock lock(impl_->mu);
  impl_->repair_callback = std::move(callback);
}

Result<std::size_t> PartitionLog::Impl::rebuild_indexes(RebuildWhich which) {
  if (std::optional<Error> refused = refusal()) return *refused;
  MutexLock flush_lock(flush_mu);
  SegmentList list;
  LogConfig settings;
  {
    MutexLock lock(mu);
    if (closed) return Error{Errc::closed, fmt::format("{} is closed", partition.to_string())};
    list = segments;
    settings = config;
  }
  std::size_t rebuilt = 0;
  const auto rebuild = [&](Segment& segment, SegmentRole role) -> Result<void> {
    if (segment.index_is_suspect()) {
      AuditedIndexes audited{AuditedIndexes::State::wrong, segment_file_name(segment.base_offset(), kOffsetIndexSuffix),
                             "it or the time index was truncated or removed while in use"};
      if (!segment.has_lost_index()) audited = TRY(audit_indexes(*env.fs, segment, role, settings));
      if (audited.state == AuditedIndexes::State::wrong) {
        env.logger->warn("{}: {}", *directory.load(),
                         describe({.file = audited.file, .finding = RecoveryFinding::wrong_entries,
                                   .action = RecoveryAction::rebuilt, .why = audited.why}));
      } else if (audited.state == AuditedIndexes::State::improvable) {
        env.logger->info("{}: adding entries to {} because {}", *directory.load(), audited.file, audited.why);
      } else if (which == RebuildWhich::suspect) {
        segment.clear_index_suspicion();
        return {};
      }
    }
    if (role == SegmentRole::active) TRY(segment.prepare_for_append());
    TRY(segment.rebuild_indexes(role == SegmentRole::active));
    ++rebuilt;
    return {};
  };
  for (const auto& segment : list) {
    if (segment->is_missing() || (which == RebuildWhich::suspect && !segment->index_is_suspect())) continue;
    bool is_active = false;
    {
      // An active one takes appends; a closed one stays closed while flush_mu is held.
      MutexLock lock(mu);
      is_active = segment == segments.back();
      if (is_active) TRY(rebuild(*segment, SegmentRole::active));
    }
    if (!is_active) TRY(rebuild(*segment, SegmentRole::closed));
  }
  // Only now: of what cannot be made anew nobody is asked again.
  repair_asked.store(false, std::memory_order_relaxed);
  return rebuilt;
}

Result<void> PartitionLog::repair_indexes() {
  TRY(impl_->rebuild_indexes(Impl::RebuildWhich::suspect));
  return {};
}

Result<std::size_t> PartitionLog::rebuild_indexes() { return impl_->rebuild_indexes(Impl::RebuildWhich::all); }

}  // namespace cordwood::storage
