// The part of log_loader.h that checks one segment.

#include <fmt/format.h>

#include "record/walk.h"
#include "storage/directory_files.h"
#include "storage/health/load_guard.h"
#include "storage/recovery/log_loader.h"
#include "storage/recovery/segment_split.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/forward_reader.h"
#include "storage/segment/segment_file_name.h"

namespace cordwood::storage {
namespace {

// Reads a file from front to back and hands out one whole entry after the other.
class EntryReader {
 public:
  EntryReader(const io::File& file, FilePosition end) : reader_(file, end) {}

  FilePosition position() const { return position_; }

  // The bytes of the next entry, valid until the next call. Nothing at the end and before an incomplete entry.
  // Errors: io; corrupt when the length field is impossible, or a large entry does not match its checksum.
  Result<std::optional<BytesView>> next() {
    const std::optional<BytesView> prefix_bytes = TRY(reader_.bytes_at(position_, record::kMagicPrefix));
    if (!prefix_bytes) return prefix_bytes;
    const record::EntryPrefix prefix = TRY(record::read_prefix(*prefix_bytes));
    const auto size = static_cast<std::size_t>(prefix.total_size().value);
    if (const auto fault = TRY(find_fault_in_large_entry(reader_, position_, size))) return Error{Errc::corrupt, *fault};
    return reader_.bytes_at(position_, size);
  }
  void step_over(BytesView entry) { position_ += ByteCount{static_cast<std::int64_t>(entry.size())}; }

 private:
  ForwardReader reader_;
  FilePosition position_{0};
};

BatchInfo to_batch_info(const record::EntryInfo& entry, FilePosition position) {
  BatchInfo info;
  info.position = position;
  info.size = entry.size;
  info.magic = entry.magic;
  info.base_offset = entry.base_offset;
  info.last_offset = entry.last_offset;
  info.max_timestamp = entry.max_timestamp;
  if (entry.header) info.leader_epoch = entry.header->partition_leader_epoch;
  return info;
}

class SegmentRecovery {
 public:
  SegmentRecovery(RecoveryContext& context, Segment& segment)
      : context_(context), segment_(segment), state_(context.options.producer.expiration_ms) {}

  Result<ByteCount> run(const SegmentList& segments) {
    if (const LoadGuard* guard = context_.options.guard) {
      verifier_.emplace(guard->rules(), segment_.base_offset(), Offset{INT64_MAX});
    }
    context_.snapshots.start_over();
    spare_newest_snapshot();
    TRY(resume_unsaved_producers(segments));
    TRY(load_producers_at_base(segments));
    TRY(segment_.begin_rebuild());
    const ByteCount old_size = segment_.size();
    const std::shared_ptr<io::File> log = TRY(segment_.file());
    EntryReader reader(*log, FilePosition{old_size.value});
    std::string reason;
    while (true) {
      Result<std::optional<BytesView>> entry = reader.next();
      if (!entry && entry.error().code != Errc::corrupt) return entry.error();
      if (!entry) {
        reason = entry.error().what;
        break;
      }
      if (!*entry) break;
      Result<void> taken = take(**entry, reader.position());
      if (context_.overflowed) return taken.error();
      if (!taken) {
        if (taken.error().code != Errc::corrupt && taken.error().code != Errc::unsupported) return taken.error();
        reason = taken.error().what;
        break;
      }
      reader.step_over(**entry);
    }
    const ByteCount cut = FilePosition{old_size.value} - reader.position();
    if (cut > ByteCount{0}) {
      if (reason.empty()) reason = "incomplete batch at the end";
      TRY(context_.before_cut({segment_, reader.position(), FilePosition{old_size.value}, next_offset_, reason}));
      context_.report.bytes_cut += cut;
      context_.report.cut_at = next_offset_;
      context_.report.cut_reason = reason;
    }
    TRY(segment_.end_rebuild(reader.position()));
    TRY(take_snapshot(cut));
    keep_unsaved_producers();
    ++context_.report.segments_recovered;
    context_.report.bytes_checked += old_size;
    context_.report.rebuilt_files.push_back(segment_file_name(segment_.base_offset(), kOffsetIndexSuffix));
    context_.report.rebuilt_files.push_back(segment_file_name(segment_.base_offset(), kTimeIndexSuffix));
    return cut;
  }

 private:
  // Snapshots above the base are not trusted, and load_producers_at_base() deletes them. But the newest one often
  // turns out to be right, and deleting and creating a file costs more than the rest of a small recovery.
  void spare_newest_snapshot() {
    const std::optional<Offset> newest = context_.snapshots.latest();
    if (context_.unsynced_snapshot == nullptr || !newest || *newest <= segment_.base_offset()) return;
    context_.snapshots.forget({*newest});
    spared_snapshot_ = newest;
  }

  Result<void> load_producers_at_base(const SegmentList& segments) {
    const Offset log_start = context_.options.log_start_checkpoint;
    const Offset base = segment_.base_offset();
    const TimestampMs now = context_.environment.clock->now();
    if (segments.empty() || segments.front().get() != &segment_) {
      return rebuild_producer_state(state_, context_.snapshots, segments, log_start, base, now, Reload::replay,
                                    replay_check(context_.options.guard));
    }
    // Nothing precedes the first segment, and the load would delete a new snapshot at its base again.
    TRY(context_.snapshots.truncate_and_reload(state_, log_start, base, now));
    state_.set_map_end_offset(base);
    return {};
  }

  Result<void> take_snapshot(ByteCount cut) {
    // If the log has lost flushed records, the next start may not recover this segment.
    const bool is_intact = cut == ByteCount{0} && next_offset_ >= context_.options.recovery_point_checkpoint;
    const bool defers_sync = is_intact && context_.unsynced_snapshot != nullptr;
    ProducerSnapshots& snapshots = context_.snapshots;
    bool is_taken = false;
    if (spared_snapshot_ && defers_sync) {
      is_taken = TRY(snapshots.take_by_renaming(state_, *spared_snapshot_, context_.environment.clock->now()));
    }
    if (!is_taken) {
      if (spared_snapshot_) TRY(discard_snapshot(*spared_snapshot_));
      is_taken = TRY(snapshots.take_if_there_is_room(state_, defers_sync ? io::Fsync::no : io::Fsync::yes));
    }
    if (is_taken && defers_sync) *context_.unsynced_snapshot = state_.map_end_offset();
    return {};
  }

  Result<void> discard_snapshot(Offset offset) {
    if (context_.options.delete_later == nullptr) return context_.snapshots.remove(offset);
    const io::Path path = context_.snapshots.path_of(offset);
    const io::Path new_path = path + std::string(kDeletedSuffix);
    if (Result<void> renamed = context_.environment.fs->rename(path, new_path); !renamed) {
      // A full disk may have no space for the longer name.
      if (renamed.error().code != Errc::no_space && renamed.error().code != Errc::not_found) return renamed;
      return context_.snapshots.remove(offset);
    }
    (*context_.options.delete_later)(new_path);
    return {};
  }

  Result<void> resume_unsaved_producers(const SegmentList& segments) {
    if (context_.unsaved_producers == nullptr) return {};
    std::optional<ProducerState> unsaved = std::exchange(*context_.unsaved_producers, std::nullopt);
    if (!unsaved || unsaved->map_end_offset() > segment_.base_offset()) return {};
    state_ = std::move(*unsaved);
    return advance_producer_state(state_, segments, segment_.base_offset());
  }

  void keep_unsaved_producers() {
    const Offset end = state_.map_end_offset();
    // Producers below the log start are forgotten, and so are their snapshots.
    const bool is_needed = end > context_.options.log_start_checkpoint && context_.snapshots.latest() != end;
    if (context_.unsaved_producers == nullptr || !is_needed) return;
    // A snapshot would have dropped the completed transactions and the expired producers.
    state_.on_high_watermark(end);
    state_.expire(context_.environment.clock->now());
    *context_.unsaved_producers = std::move(state_);
  }

  // Checks one entry and takes it into indexes, epochs and producer state. Nothing is noted of an entry that is
  // refused.
  Result<void> take(BytesView bytes, FilePosition position) {
    const record::EntryInfo entry = TRY(record::check_entry(bytes));
    if (verifier_) {
      if (const auto fault = verifier_->check_header(to_batch_info(entry, position)))
        return Error{Errc::corrupt, fault->cause};
    }
    // The offset lies outside of the checksum.
    const std::int64_t relative = (entry.last_offset - segment_.base_offset()).value;
    if (relative > INT32_MAX && TRY(overflows(entry, position))) {
      context_.overflowed = true;
      return Error{Errc::out_of_range,
                   fmt::format("offset {} is out of range for {}", entry.last_offset, segment_.path_of(kLogSuffix))};
    }
    if (relative < 0 || relative > INT32_MAX || entry.last_offset < next_offset_) {
      return Error{Errc::corrupt,
                   fmt::format("offset {} at position {} is out of order: the next offset should be at least {}",
                               entry.last_offset, position, next_offset_)};
    }
    const BatchInfo info = to_batch_info(entry, position);
    segment_.rebuild_with(info);
    next_offset_ = next(entry.last_offset);
    if (!entry.header) return {};
    if (info.leader_epoch >= 0) {
      const std::optional<EpochEntry> latest = context_.epochs.latest();
      if (!latest || info.leader_epoch > latest->epoch.value) {
        TRY(context_.epochs.assign(LeaderEpoch{info.leader_epoch}, entry.base_offset));
      }
    }
    const std::optional<CompletedTransaction> completed = TRY(note_batch(state_, *entry.header, bytes));
    if (completed && completed->aborted) {
      TRY(segment_.append_aborted({completed->producer_id, completed->first_offset, completed->last_offset,
                                   state_.last_stable_offset_after(*completed)}));
    }
    state_.set_map_end_offset(next_offset_);
    return {};
  }

  Result<bool> overflows(const record::EntryInfo& entry, FilePosition position) {
    const std::shared_ptr<io::File> log = TRY(segment_.file());
    return needs_split(*log, FilePosition{segment_.size().value}, segment_.base_offset(), next_offset_, position,
                       entry);
  }

  RecoveryContext& context_;
  Segment& segment_;
  ProducerState state_;
  Offset next_offset_ = segment_.base_offset();
  std::optional<Offset> spared_snapshot_;
  std::optional<BatchVerifier> verifier_;  // only with a guard
};

}  // namespace

Result<ByteCount> recover_segment(RecoveryContext& context, Segment& segment, const SegmentList& segments) {
  return SegmentRecovery(context, segment).run(segments);
}

}  // namespace cordwood::storage
