#include "storage/segment/segment_writer.h"

#include <optional>
#include <utility>

#include "storage/full_disk.h"
#include "storage/recovery/damaged_files.h"
#include "storage/segment/block_allocation.h"
#include "storage/segment/segment_file_name.h"
#include "storage/segment/segment_search.h"

namespace cordwood::storage::segment_parts {
namespace {

// Releases the disk space that was reserved beyond the last batch.
Result<void> release_reserved_space(SegmentFiles& files, bool is_preallocated) {
  if (is_preallocated) {
    const std::shared_ptr<io::File> log = TRY(files.log_file());
    TRY(log->truncate(files.size()));
  } else if (files.size() >= kMinSizeToAllocateAhead) {
    if (const Result<std::shared_ptr<io::File>> log = files.log_file()) (*log)->expect_no_writes();
  }
  return {};
}

}  // namespace

// --- Appending ---

Result<void> SegmentWriter::prepare_for_append() {
  if (is_prepared()) return {};
  TRY(indexes_.open_for_append());
  prepared_.store(true, std::memory_order_release);
  return {};
}

bool SegmentWriter::append_may_wait() const {
  if (!is_prepared() || !files_.is_log_open()) return true;
  if (!has_rolling_timestamp_.load(std::memory_order_relaxed) && files_.size() != ByteCount{0}) return true;
  return unindexed_bytes() > indexes_.index_interval_bytes() && indexes_.add_entries_may_wait();
}

void SegmentWriter::set_rolling_timestamp(TimestampMs timestamp) {
  rolling_timestamp_ = timestamp;
  has_rolling_timestamp_.store(true, std::memory_order_relaxed);
}

void SegmentWriter::forget_first_batch() {
  indexes_.forget_first_batch_timestamp();
  has_rolling_timestamp_.store(false, std::memory_order_relaxed);
}

// The writer keeps its own copy, because a reader that races with a truncation can leave a stale first batch timestamp
// in SegmentIndexes.
Result<TimestampMs> SegmentWriter::rolling_timestamp() {
  if (has_rolling_timestamp_.load(std::memory_order_relaxed)) return rolling_timestamp_;
  if (files_.size() == ByteCount{0}) return kNoTimestamp;
  const std::shared_ptr<io::File> log = TRY(files_.log_file());
  BatchScan scan(*log, FilePosition{0}, files_.end());
  const Result<std::optional<BatchInfo>> first = scan.next();
  // A corrupt batch must not fail the append, which would take the whole directory offline. A read reports it.
  if (!first && first.error().code != Errc::corrupt && first.error().code != Errc::unsupported) return first.error();
  set_rolling_timestamp(first && *first ? (*first)->max_timestamp : kNoTimestamp);
  return rolling_timestamp_;
}

Result<RollCandidate> SegmentWriter::roll_candidate() {
  RollCandidate candidate;
  candidate.base_offset = files_.base_offset();
  candidate.size = files_.size();
  indexes_.count_entries(candidate);
  candidate.rolling_timestamp = TRY(rolling_timestamp());
  candidate.created = created_;
  candidate.jitter = jitter_;
  return candidate;
}

Result<void> SegmentWriter::write_to_log(std::span<const BytesView> pieces, ByteCount added) {
  const std::shared_ptr<io::File> log = TRY(files_.log_file());
  if (const auto ahead = next_allocation_end(files_.size(), added)) log->expect_writes(files_.end(), *ahead);
  files_.mark_log_unsynced();
  const FilePosition end = files_.end();
  Result<void> written = pieces.size() == 1 ? log->write_at(end, pieces[0]) : log->write_at(end, pieces);
  if (written) {
    files_.mark_log_unsynced();
  } else if (written.error().code == Errc::no_space) {
    // A full disk may have taken part of the bytes. Removing them needs no space, so a failure here is an I/O error.
    const Result<void> cut = log->truncate(files_.size());
    if (!cut) return Error{Errc::io, cut.error().what, cut.error().sys_errno};
  }
  return written;
}

Result<void> SegmentWriter::index_if_due(const BatchInfo& batch) {
  if (unindexed_bytes() > indexes_.index_interval_bytes()) {
    Result<void> indexed = indexes_.add_entries(batch);
    // After a shortage the next batch tries again. A missing entry only costs a longer scan.
    if (!indexed && !is_shortage(indexed.error()) && indexed.error().code != Errc::not_found) return indexed;
    if (indexed) set_unindexed_bytes({0});
  }
  set_unindexed_bytes(unindexed_bytes() + batch.size);
  return {};
}

Result<void> SegmentWriter::append(std::span<const BytesView> pieces, std::span<const BatchInfo> batches) {
  ByteCount added;
  for (const BytesView piece : pieces) added += ByteCount{std::ssize(piece)};
  TRY(write_to_log(pieces, added));
  for (const BatchInfo& batch : batches) {
    if (batch.position == FilePosition{0} && !has_rolling_timestamp_.load(std::memory_order_relaxed)) {
      set_rolling_timestamp(batch.max_timestamp);
    }
    indexes_.note_batch(batch);
    TRY(index_if_due(batch));
  }
  if (!batches.empty())
    recent_appends_.add(batches.front().base_offset - files_.base_offset(), batches.front().position);
  files_.set_size(files_.size() + added);
  return {};
}

Result<void> SegmentWriter::become_inactive() {
  if (files_.is_missing()) return {};
  TRY(indexes_.seal());
  if (is_prepared()) indexes_.mark_unsynced();
  prepared_.store(false, std::memory_order_release);
  return release_reserved_space(files_, preallocate_);
}

// --- Truncation ---

Result<void> SegmentWriter::truncate_log(ByteCount size) {
  const std::shared_ptr<io::File> log = TRY(files_.log_file());
  files_.mark_log_unsynced();
  return log->truncate(size);
}

Result<TimeEntry> SegmentWriter::recompute_max_timestamp() const {
  TimeEntry max = indexes_.last_time_entry();
  const std::shared_ptr<io::File> log = TRY(files_.log_file());
  const IndexEntry start = TRY(indexes_.floor(max.offset, ReadMode::may_wait));
  BatchScan scan(*log, start.position, files_.end());
  while (const std::optional<BatchInfo> batch = TRY(scan.next())) {
    if (batch->max_timestamp > max.timestamp) max = {batch->max_timestamp, batch->last_offset};
  }
  return max;
}

Result<ByteCount> SegmentWriter::truncate_to(Offset target, TimestampMs now) {
  TRY(prepare_for_append());
  const std::optional<BatchInfo> first_removed =
      TRY(SegmentSearch(files_, indexes_).find_readable_batch(target, files_.end()));
  const ByteCount old_size = files_.size();
  const ByteCount new_size = first_removed ? ByteCount{first_removed->position.value} : old_size;
  recent_appends_.clear();
  // The size shrinks first, so that new readers stay out of the bytes that are being removed.
  files_.set_size(new_size);
  TRY(indexes_.truncate_to(target));
  if (files_.has_txn_index()) {
    const std::shared_ptr<TxnIndex> aborted = TRY(files_.writable_txn_index());
    const Result<void> truncated = aborted->truncate_to(target);
    if (!truncated && truncated.error().code != Errc::corrupt) return truncated.error();
    // The index has changed on the disk, so it is rebuilt before its next use.
    if (!truncated) indexes_.set_txn_index_trusted(false);
    files_.mark_txn_index_unsynced();
  }
  if (new_size < old_size) TRY(truncate_log(new_size));
  if (new_size == ByteCount{0}) {
    forget_first_batch();
    created_ = now;
  }
  set_unindexed_bytes({0});
  if (TRY(indexes_.max_timestamp()).timestamp >= TimestampMs{0}) {
    indexes_.set_max_timestamp(TRY(recompute_max_timestamp()));
  }
  return old_size - new_size;
}

// --- The transaction index ---

Result<std::shared_ptr<TxnIndex>> SegmentWriter::reserve_aborted(std::int64_t entries) {
  std::shared_ptr<TxnIndex> index = TRY(files_.writable_txn_index());
  TRY(index->reserve(entries));
  return index;
}

Result<void> SegmentWriter::append_aborted(const AbortedEntry& entry) {
  const std::shared_ptr<TxnIndex> index = TRY(files_.writable_txn_index());
  files_.mark_txn_index_unsynced();
  TRY(index->append(entry));
  files_.mark_txn_index_unsynced();
  files_.set_has_txn_index(true);
  return {};
}

Result<void> SegmentWriter::replace_aborted(std::span<const AbortedEntry> entries) {
  const io::Path path = files_.path_of(kTxnIndexSuffix);
  TRY(keep_copy(files_.file_system(), io::Path(io::parent_of(path)), io::file_name(path)));
  const ByteVector content = encode_txn_index(entries);
  TRY(io::write_file_atomically(files_.file_system(), path, content));
  files_.expect_txn_index(content);
  files_.note_txn_index_replaced();
  return {};
}

// --- Recovery and repair ---

Result<void> SegmentWriter::begin_rebuild() {
  indexes_.clear_max_timestamp();  // first, so that it is not read from the indexes that are about to be discarded
  // After a kill, the batches that recovery checks may exist only in the page cache.
  files_.mark_log_unsynced();
  if (files_.has_txn_index()) {
    files_.expect_txn_index(BytesView());
    const std::shared_ptr<TxnIndex> aborted = TRY(files_.writable_txn_index());
    TRY(aborted->reset());
    files_.mark_txn_index_unsynced();
  }
  indexes_.set_txn_index_trusted(true);
  recent_appends_.clear();
  forget_first_batch();
  rebuilding_ =
      std::make_unique<IndexBuilder>(files_.base_offset(), indexes_.index_interval_bytes(), indexes_.index_bytes());
  files_.clear_torn();
  return {};
}

Result<void> SegmentWriter::end_rebuild(FilePosition valid_end) {
  const std::unique_ptr<const IndexBuilder> builder = std::move(rebuilding_);
  prepared_.store(false, std::memory_order_release);
  TRY(indexes_.rewrite(*builder));
  if (valid_end < files_.end()) {
    TRY(truncate_log({valid_end.value}));
    files_.set_size({valid_end.value});
  }
  set_unindexed_bytes({0});
  // A small file keeps its blocks until become_inactive(), because releasing them takes longer than recovering it.
  constexpr ByteCount kSmallFile{2 * MiB};
  if (!preallocate_ && files_.size() < kSmallFile) return {};
  return release_reserved_space(files_, preallocate_);
}

Result<void> SegmentWriter::rebuild_indexes(SegmentIndexes::State state) {
  const std::shared_ptr<io::File> log = TRY(files_.log_file());
  const IndexBuilder builder = TRY(build_indexes(*log, files_.valid_end(), files_.base_offset(),
                                                 indexes_.index_interval_bytes(), indexes_.index_bytes()));
  TRY(indexes_.replace(builder, state));
  if (state == SegmentIndexes::State::active) set_unindexed_bytes(files_.valid_end() - builder.last_indexed());
  return {};
}

}  // namespace cordwood::storage::segment_parts
