// The part of PartitionLog that deals with indexes which do not fit the batches.
//
// An offset or time index is a hint: look-ups find out by themselves and go on without it, and it is made anew in the
// background. A transaction index is none: what it lacks is served as committed. So before a reader of committed records
// is answered from one that was found on the disk, it is compared with the markers in its segment, once. That reads the
// headers of the segment's batches; not where the producer snapshot at the segment's end knows of no marker and
// was taken before any producer of the segment can have expired.

#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "record/control_record.h"
#include "storage/directory_files.h"
#include "storage/partition_log_impl.h"
#include "storage/resuming_scan.h"
#include "storage/segment_file_name.h"
#include "storage/txn_index_check.h"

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

// A snapshot that is missing or does not parse says nothing.
Result<std::optional<std::vector<ProducerEntry>>> snapshot_at(io::FileSystem& fs, const io::Path& directory, Offset offset) {
  Result<std::vector<ProducerEntry>> entries =
      read_producer_snapshot(fs, io::join(directory, segment_file_name(offset, kSnapshotSuffix)));
  if (entries) return std::optional(std::move(*entries));
  if (entries.error().code == Errc::io) return entries.error();
  return std::optional<std::vector<ProducerEntry>>();
}

// Where each producer's first batch is that a replay meets.
using FirstBatches = std::map<std::int64_t, Offset>;

// Feeds the batches of a segment to `state`, and hands out the transactions that end in it.
template <class Completed>
Result<void> replay(ProducerState& state, FirstBatches& firsts, const Segment& segment, FilePosition end, Completed completed_one) {
  const std::shared_ptr<io::File> log = TRY(segment.file());
  ResumingScan scan(*log, FilePosition{0}, end, segment.base_offset());
  ByteVector bytes;
  while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
    if (batch->magic < 2) continue;
    const record::BatchHeader header = scan.header();
    if (!header.has_producer_id()) continue;
    firsts.try_emplace(header.producer_id, header.base_offset);
    if (header.is_control()) {
      bytes.resize(static_cast<std::size_t>(batch->size.value));
      bytes.resize(TRY(log->read_at(batch->position, bytes)));
    }
    const Result<std::optional<CompletedTransaction>> completed = note_batch(state, header, bytes);
    if (completed && *completed) completed_one(**completed);
  }
  return {};
}

Result<bool> has_hole(const Segment& segment) {
  const std::shared_ptr<io::File> log = TRY(segment.file());
  ResumingScan scan(*log, FilePosition{0}, segment.valid_end(), segment.base_offset());
  while (TRY(scan.next())) {
    if (scan.has_resumed()) return true;
  }
  return false;
}

Result<bool> has_control_batch(const Segment& segment) {
  const std::shared_ptr<io::File> log = TRY(segment.file());
  ResumingScan scan(*log, FilePosition{0}, segment.valid_end(), segment.base_offset());
  while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
    if (batch->magic >= 2 && scan.header().is_control()) return true;
  }
  return false;
}

struct ReplayedAbort {
  AbortedEntry entry;
  bool may_begin_below = false;  // the log begins inside the transaction, for all that is known
};

// What the segment's transaction index must hold, by the batches and the newest producer snapshot up to the one at the base of
// the segment `newest`.
Result<std::vector<ReplayedAbort>> aborted_by_batches(io::FileSystem& fs, const io::Path& directory, const SegmentList& list,
                                                         std::size_t index, std::size_t newest, FilePosition end, ProducerState& state) {
  std::size_t from = newest + 1;
  bool has_snapshot = false;
  while (from > 0 && !has_snapshot) {
    --from;
    const auto entries = TRY(snapshot_at(fs, directory, list[from]->base_offset()));
    if (!entries) continue;
    // As of the beginning of time: nobody has expired.
    for (const ProducerEntry& entry : *entries) state.restore(entry, TimestampMs{0});
    has_snapshot = true;
  }
  FirstBatches firsts;
  for (std::size_t i = from; i < index; ++i) TRY(replay(state, firsts, *list[i], list[i]->valid_end(), [](const auto&) {}));
  std::vector<ReplayedAbort> aborted;
  TRY(replay(state, firsts, *list[index], end, [&](const CompletedTransaction& completed) {
    if (!completed.aborted) return;
    aborted.push_back({{completed.producer_id, completed.first_offset, completed.last_offset, state.last_stable_offset_after(completed)},
                       !has_snapshot && firsts.at(completed.producer_id) == completed.first_offset});
  }));
  return aborted;
}

// The header of the batch that holds `offset`, when there is one.
Result<std::optional<record::BatchHeader>> header_at(const SegmentList& list, Offset offset) {
  const std::size_t index = floor_segment(list, offset);
  if (index == list.size()) return std::optional<record::BatchHeader>();
  const Result<std::optional<BatchInfo>> batch = list[index]->find_batch(offset, list[index]->valid_end());
  if (!batch && batch.error().code != Errc::corrupt) return batch.error();
  if (!batch || !*batch || (*batch)->magic < 2 || (*batch)->base_offset > offset) return std::optional<record::BatchHeader>();
  const std::shared_ptr<io::File> log = TRY(list[index]->file());
  std::array<std::byte, record::kHeaderSize> raw;
  TRY(log->read_at((*batch)->position, raw));
  return std::optional(record::BatchView(raw).header());
}

enum class BatchKind { data, marker };

// Base offset of the transaction's first batch that reaches the log start. None where all its data lies below that, or went
// with compaction: then there is nothing to hide.
Result<std::optional<Offset>> first_readable(const SegmentList& list, const AbortedEntry& entry, Offset log_start,
                                             BatchKind kind = BatchKind::data) {
  const Offset from = std::max(entry.first_offset, log_start);
  for (std::size_t i = floor_segment(list, from); i < list.size() && from < entry.last_offset; ++i) {
    const Segment& segment = *list[i];
    const std::optional<BatchInfo> start = TRY(segment.find_readable_batch(from, segment.valid_end()));
    if (!start) continue;
    const std::shared_ptr<io::File> log = TRY(segment.file());
    ResumingScan scan(*log, start->position, segment.valid_end(), segment.base_offset());
    while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
      if (batch->last_offset >= entry.last_offset) return std::nullopt;
      if (batch->magic < 2) continue;
      const record::BatchHeader header = scan.header();
      if (header.producer_id != entry.producer_id || !header.is_transactional()) continue;
      if (header.is_control() == (kind == BatchKind::marker)) return batch->base_offset;
    }
  }
  return std::nullopt;
}

// Whether the entry begins in an earlier transaction of its producer.
Result<bool> reaches_over_a_marker(const SegmentList& list, const AbortedEntry& entry, Offset log_start) {
  return TRY(first_readable(list, entry, log_start, BatchKind::marker)).has_value();
}

// Whether the cleaner may have taken the first batches of `found`: there is a gap where it begins, and from there up to
// `readable` nothing of its producer.
Result<bool> begins_in_a_gap(const SegmentList& list, const AbortedEntry& found, Offset readable, Offset log_start) {
  if (TRY(header_at(list, found.first_offset)) || TRY(reaches_over_a_marker(list, found, log_start))) return false;
  return TRY(first_readable(list, found, log_start)) == readable;
}

Result<bool> has_marker(const SegmentList& list, const AbortedEntry& entry) {
  const std::optional<record::BatchHeader> header = TRY(header_at(list, entry.last_offset));
  return header && header->is_control() && header->producer_id == entry.producer_id &&
         entry.first_offset <= entry.last_offset && entry.last_stable_offset <= next(entry.last_offset);
}

void take_lower_stable_offsets(std::vector<AbortedEntry>& entries, const std::vector<AbortedEntry>& others) {
  for (AbortedEntry& entry : entries) {
    const auto same = std::ranges::find(others, entry.last_offset, &AbortedEntry::last_offset);
    if (same != others.end()) entry.last_stable_offset = std::min(entry.last_stable_offset, same->last_stable_offset);
  }
}

}  // namespace

Result<void> PartitionLog::Impl::compare_txn_index(const SegmentList& list, std::size_t index, bool has_markers,
                                                   Offset open_at_end) const {
  Segment& segment = *list[index];
  std::vector<AbortedEntry> found;
  bool wrong = false;
  if (segment.has_txn_index()) {
    Result<std::vector<AbortedEntry>> entries = segment.aborted_entries();
    if (!entries && entries.error().code != Errc::unsupported) return entries.error();
    wrong = !entries;
    if (entries) found = std::move(*entries);
    const ByteCount size = TRY(env.fs->status(segment.path_of(kTxnIndexSuffix))).size;
    wrong = wrong || size.value % TxnIndex::kEntrySize != 0;
  } else if (!has_markers) {
    segment.trust_txn_index(open_at_end);
    return {};
  }

  const Offset readable_from = std::max(log_start.load(), list.front()->base_offset());
  const auto told_with_snapshots_to = [&](std::size_t newest, ProducerState& state) -> Result<std::vector<AbortedEntry>> {
    std::vector<AbortedEntry> right;
    for (const auto& [entry, may_begin_below] :
         TRY(aborted_by_batches(*env.fs, *directory.load(), list, index, newest, segment.valid_end(), state))) {
      const auto same = std::ranges::find(found, entry.last_offset, &AbortedEntry::last_offset);
      if (same != found.end() && *same == entry) {
        right.push_back(entry);
      } else if (const std::optional<Offset> readable = TRY(first_readable(list, entry, readable_from))) {
        bool stays = false;
        if (same != found.end()) {
          const bool may_be_gone = same->first_offset >= list.front()->base_offset() || may_begin_below || was_compacted;
          const bool began_earlier = may_be_gone && TRY(begins_in_a_gap(list, *same, *readable, readable_from));
          stays = fits(*same, {entry, *readable, began_earlier}, readable_from);
        }
        right.push_back(stays ? *same : entry);
      }
    }
    // Those whose data is gone, or whose marker does not parse, stay as long as their markers do.
    for (const AbortedEntry& entry : found) {
      if (std::ranges::find(right, entry.last_offset, &AbortedEntry::last_offset) != right.end()) continue;
      if (TRY(has_marker(list, entry)) && !TRY(reaches_over_a_marker(list, entry, readable_from))) right.push_back(entry);
    }
    std::ranges::sort(right, {}, &AbortedEntry::last_offset);
    return right;
  };
  ProducerState state(producer_expiration);
  std::vector<AbortedEntry> right = TRY(told_with_snapshots_to(index, state));
  if (right != found && !wrong && !found.empty() && TRY(has_hole(segment))) {
    // Markers may have lain in the hole: of those that it names the index knows more than the batches.
    std::erase_if(right, [&](const AbortedEntry& entry) {
      return std::ranges::find(found, entry.last_offset, &AbortedEntry::last_offset) != found.end();
    });
    right.insert(right.end(), found.begin(), found.end());
    std::ranges::sort(right, {}, &AbortedEntry::last_offset);
  } else if (right != found && index > 0) {
    // It may be the snapshot that is wrong, and would spoil what is right: an older one is asked, too.
    state = ProducerState(producer_expiration);
    const std::vector<AbortedEntry> first_told = std::exchange(right, TRY(told_with_snapshots_to(index - 1, state)));
    // Where neither agrees with the file, the lower stable offset counts: it only has a reader look further.
    if (right != found) take_lower_stable_offsets(right, first_told);
  }
  if (wrong || right != found) {
    env.logger->warn("{}: {}", *directory.load(),
                     describe({.file = segment_file_name(segment.base_offset(), kTxnIndexSuffix),
                               .finding = segment.has_txn_index() ? RecoveryFinding::wrong_entries : RecoveryFinding::missing,
                               .action = RecoveryAction::rebuilt,
                               .why = fmt::format("{} entries, {} by the batches", found.size(), right.size())}));
    TRY(segment.replace_aborted(right));
  }
  std::vector<ProducerEntry> at_end;
  for (const auto& [id, entry] : state.producers()) at_end.push_back(entry);
  // Of a transaction that the cleaner has emptied, or that lost its first records, the batches do not tell that it was open here.
  const bool batches_alone = open_at_end == Offset{INT64_MIN} && !was_compacted;
  segment.trust_txn_index(batches_alone ? first_open(at_end) : std::min(first_open(at_end), open_at_end));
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
  if (const auto entries = TRY(snapshot_at(*env.fs, *directory.load(), next_base))) {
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
  {
    MutexLock lock(mu);
    if (closed) return Error{Errc::closed, fmt::format("{} is closed", partition.to_string())};
    list = segments;
  }
  std::size_t rebuilt = 0;
  for (const auto& segment : list) {
    const bool is_suspect = segment->index_is_suspect();
    if (which == RebuildWhich::suspect && !is_suspect) continue;
    if (is_suspect) {
      env.logger->warn("{}: {}", *directory.load(),
                       describe({.file = segment_file_name(segment->base_offset(), kOffsetIndexSuffix),
                                 .finding = RecoveryFinding::wrong_entries, .action = RecoveryAction::rebuilt,
                                 .why = "it or the time index beside it does not fit the batches"}));
    }
    bool is_active = false;
    {
      // An active one takes appends; a closed one stays closed while flush_mu is held.
      MutexLock lock(mu);
      is_active = segment == segments.back();
      if (is_active) {
        TRY(segment->prepare_for_append());
        TRY(segment->rebuild_indexes(true));
      }
    }
    if (!is_active) TRY(segment->rebuild_indexes(false));
    ++rebuilt;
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
