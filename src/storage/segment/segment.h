// One segment of a log: the batches from a base offset on in one .log file, and the indexes beside it.
//
// This class is a facade. SegmentFiles owns the names and handles, SegmentIndexes the offset and time indexes, and
// SegmentWriter the state of appends. SegmentSearch finds batches. Files are opened on first use and closed when idle
// (open_files.h), so only the segments in use cost descriptors and mappings. No const method creates or changes a file.
//
// Thread safety: one writer, which holds the log's lock. The const methods and sync() may run concurrently with it.
// File formats and rules: docs/contributing/formats/partition_log.md.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "base/random.h"
#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/index/index_builder.h"
#include "storage/index/index_check.h"
#include "storage/index/offset_index.h"
#include "storage/index/time_index.h"
#include "storage/index/txn_index.h"
#include "storage/log_config.h"
#include "storage/published.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/open_files.h"
#include "storage/segment/roll_rules.h"
#include "storage/segment/segment_files.h"
#include "storage/segment/segment_indexes.h"
#include "storage/segment/segment_search.h"
#include "storage/segment/segment_writer.h"

namespace cordwood::storage {

// The largest timestamp of a segment and the last offset of the first batch that reached it; {-1, base} for none.
using MaxTimestamp = TimeEntry;

class Segment final : public OpenFiles::Holder, public std::enable_shared_from_this<Segment> {
  // Lets std::make_shared call the constructor, and nobody else.
  struct Private {
    explicit Private() = default;
  };

 public:
  // Fixed when the object is created. A change of the log's configuration applies to the next segment.
  struct Settings {
    ByteCount segment_bytes;
    ByteCount index_bytes;
    ByteCount index_interval_bytes;
    DurationMs jitter;
    bool preallocate = false;
    std::shared_ptr<OpenFiles> open_files;  // if null, idle files stay open
    static Settings from(const LogConfig& config, Random& random, std::shared_ptr<OpenFiles> open_files);
  };
  // When the index files are created. As in Kafka, a segment made by a roll gets them with its first append.
  enum class IndexFiles { at_once, with_first_append };
  // Which index files exist beside a .log.
  struct Companions {
    bool offset_index = false;
    bool time_index = false;
    bool txn_index = false;
  };

  // Creates an empty segment, after deleting any files with the same names. All names end in `name_suffix` (such as
  // ".cleaned") until change_suffix().
  static Result<std::shared_ptr<Segment>> create(io::FileSystem& fs, const io::Path& directory, Offset base_offset,
                                                 const Settings& settings, TimestampMs now, IndexFiles index_files,
                                                 std::string_view name_suffix = {});
  // Opens an existing segment, and creates its .log if that is missing.
  // Errors: io; corrupt if the .log is longer than 2^31-1 bytes.
  static Result<std::shared_ptr<Segment>> open(io::FileSystem& fs, const io::Path& directory, Offset base_offset,
                                               const Settings& settings, TimestampMs now, Companions companions);
  Segment(Private, io::FileSystem& fs, io::Path directory, Offset base_offset, const Settings& settings,
          TimestampMs created);

  // --- Size and names ---

  Offset base_offset() const { return files_.base_offset(); }
  // The size of the .log.
  ByteCount size() const { return files_.size(); }
  bool empty() const { return size() == ByteCount{0}; }
  // The end of the last whole batch. It is less than the size if loading found a torn tail after a clean shutdown.
  FilePosition valid_end() const { return files_.valid_end(); }
  void mark_torn(FilePosition valid_end) { files_.mark_torn(valid_end); }
  bool has_txn_index() const { return files_.has_txn_index(); }
  // The current path of the file with this suffix, such as ".log".
  io::Path path_of(std::string_view suffix) const { return files_.path_of(suffix); }
  // Records that the directory was renamed.
  void set_directory(const io::Path& directory);
  // Renames all existing files to end in `suffix` (such as ".deleted") instead of their previous suffix. Open files
  // stay open, and the others are found under their new names. Errors: io.
  Result<void> change_suffix(std::string_view suffix);
  // Removes ".swap" as the last step of a swap. The .log's new name is durable before the other names change, because a
  // load that finds a .log.swap takes the other files of this base offset for those of the replaced segment.
  Result<void> drop_swap_suffix();

  // --- Reading ---
  //
  // With ReadMode::cached_only, a method fails with would_wait() instead of opening a file, reading from the disk or
  // waiting for a lock that is held across I/O. Overloads without a mode may wait.

  // The .log. It stays open while the pointer is held, so do not keep the pointer longer than needed.
  Result<std::shared_ptr<io::File>> file() const { return files_.log_file(); }
  // The first batch in [0, end) whose last offset is at or above `target`, if any. Errors: io, corrupt.
  Result<std::optional<BatchInfo>> find_batch(Offset target, FilePosition end, ReadMode mode,
                                              LookupTrace* trace = nullptr) const {
    return search(mode, trace).find_batch(target, end);
  }
  Result<std::optional<BatchInfo>> find_batch(Offset target, FilePosition end, LookupTrace* trace = nullptr) const {
    return find_batch(target, end, ReadMode::may_wait, trace);
  }
  // The same, but skips corrupt ranges (resuming_scan.h). Errors: io.
  Result<std::optional<BatchInfo>> find_readable_batch(Offset target, FilePosition end, ReadMode mode) const {
    return search(mode).find_readable_batch(target, end);
  }
  Result<std::optional<BatchInfo>> find_readable_batch(Offset target, FilePosition end) const {
    return find_readable_batch(target, end, ReadMode::may_wait);
  }
  // The position of the batch with exactly this base offset, if one of the latest appends began with it. It reads no
  // file. The position may lie beyond an end that the caller loaded earlier.
  std::optional<FilePosition> find_recent_append(Offset offset) const {
    return writer_.recent_appends().find(offset - base_offset());
  }
  // The last batch boundary in [from, limit]. `from` must be a boundary.
  Result<FilePosition> last_boundary(FilePosition from, FilePosition limit, ReadMode mode) const {
    return search(mode).last_boundary(from, limit);
  }
  Result<FilePosition> last_boundary(FilePosition from, FilePosition limit) const {
    return last_boundary(from, limit, ReadMode::may_wait);
  }
  // The smallest indexed offset whose position is at or above `position`, if any. Errors: only would_wait().
  Result<std::optional<Offset>> indexed_offset_at_or_after(FilePosition position, ReadMode mode) const {
    return search(mode).indexed_offset_at_or_after(position);
  }
  std::optional<Offset> indexed_offset_at_or_after(FilePosition position) const {
    return indexed_offset_at_or_after(position, ReadMode::may_wait).value();
  }
  // The bytes from `first`, which find_batch() has just returned, up to `end` (exclusive). With ReadMode::cached_only
  // they are all in the page cache.
  Result<FileRange> range_from(const BatchInfo& first, FilePosition end, ReadMode mode) const {
    return search(mode).range_from(first, end);
  }
  // The bytes in [from, end), which are all in the page cache. Errors: only would_wait().
  Result<FileRange> cached_range(FilePosition from, FilePosition end) const {
    return search(ReadMode::cached_only).cached_range(from, end);
  }
  // Makes a range of this segment give up its descriptor. It then opens the file whenever it is read.
  void release_descriptor(FileRange& range) const {
    if (std::shared_ptr<const ByteSource> source = files_.range_source()) range.source = std::move(source);
  }
  // Makes such ranges keep the file instead. Call it when the segment leaves its log, before the name of the .log can
  // pass to another file. With ReadMode::cached_only it opens nothing, and the ranges of a closed file become
  // unreadable.
  void detach_ranges(ReadMode mode) { files_.detach_ranges(mode); }
  // See TxnIndex::visit_from().
  Result<void> visit_aborted_from(Offset from, ReadMode mode, const TxnIndex::Visitor& visit) const;
  // The entries of the transaction index.
  Result<std::vector<AbortedEntry>> aborted_entries(ReadMode mode) const;
  Result<std::vector<AbortedEntry>> aborted_entries() const { return aborted_entries(ReadMode::may_wait); }
  // A position before which no record has both a timestamp at or after `target` and an offset at or after `from`.
  Result<FilePosition> search_start(TimestampMs target, Offset from, LookupTrace* trace = nullptr) const {
    return search(ReadMode::may_wait, trace).search_start(target, from);
  }
  // Scans from the last indexed batch to the end of the file. Loading uses it.
  using End = segment_parts::SegmentSearch::End;
  Result<End> find_end() const { return search(ReadMode::may_wait).find_end(); }

  Result<MaxTimestamp> max_timestamp() const { return indexes_.max_timestamp(); }
  // The same without I/O: nullopt until it has been read, unless this process wrote the segment.
  std::optional<MaxTimestamp> known_max_timestamp() const { return indexes_.known_max_timestamp(); }
  // The maximum timestamp, or file_time() if no record has a timestamp.
  Result<TimestampMs> largest_timestamp() const;
  // The modification time of the .log.
  Result<TimestampMs> file_time() const;
  // The largest timestamp of the first batch, or -1 if there is none. It is read once.
  Result<TimestampMs> first_batch_timestamp() const { return indexes_.first_batch_timestamp(); }
  // The bytes that the index entries take. In a closed segment these are the lengths of the files.
  using IndexSizes = segment_parts::SegmentIndexes::Sizes;
  Result<IndexSizes> index_sizes() const { return indexes_.sizes(); }

  // --- Checking and repairing the indexes ---

  // Whether a search met an index entry that does not match the batches, or far too few entries. The search still
  // returned the correct result; rebuild_indexes() makes later searches fast again.
  bool index_is_suspect() const { return indexes_.is_suspect(); }
  void suspect_indexes() const { indexes_.suspect(); }
  // Records that the indexes were compared with all batches and are correct. Long scans then raise no suspicion.
  void clear_index_suspicion() { indexes_.mark_verified(); }
  // Whether an index file was truncated or deleted while in use (index_file.h). Only rebuild_indexes() clears this.
  bool has_lost_index() const { return indexes_.has_lost_entries(); }
  // Rebuilds the offset and time indexes from the batch headers, while readers go on. The first bad files are kept in
  // damaged/. If `is_active`, the files get capacity for appends. Errors: io, no_space; the old files then stay.
  Result<void> rebuild_indexes(bool is_active) {
    using State = segment_parts::SegmentIndexes::State;
    return writer_.rebuild_indexes(is_active ? State::active : State::sealed);
  }
  // Whether the transaction index is known to be complete: this process wrote it, or compared it with the batches.
  bool txn_index_is_trusted() const { return indexes_.txn_index_is_trusted(); }
  // The first offset of the earliest transaction that is open at the end of the segment. It is the largest possible
  // offset if none is open, and the smallest if that is unknown.
  Offset first_open_at_end() const { return indexes_.first_open_at_end(); }
  void trust_txn_index(Offset first_open_at_end) { indexes_.trust_txn_index(first_open_at_end); }
  // Has it compared with the batches again before its next use.
  void distrust_txn_index() { indexes_.set_txn_index_trusted(false); }
  // The CRC-32C that a correct transaction index has, if that is known. It is 0 for one without entries.
  std::optional<std::uint32_t> txn_checksum() const;
  // Takes that value from an earlier process or object. A file that matches it is trusted without a scan of the
  // batches.
  void inherit_txn_checksum(std::uint32_t checksum);
  // See SegmentFiles::expect_txn_index().
  void expect_txn_index(BytesView content) { files_.expect_txn_index(content); }
  // Durably replaces the transaction index with `entries`. Errors: io, no_space; the old file then stays.
  Result<void> replace_aborted(std::span<const AbortedEntry> entries) { return writer_.replace_aborted(entries); }

  // --- Writing ---

  // Opens or creates both index files at full length. Call it before append() and roll_candidate().
  Result<void> prepare_for_append() { return writer_.prepare_for_append(); }
  bool is_prepared_for_append() const { return writer_.is_prepared(); }
  // Whether preparing, roll_candidate() or appending the next batch has to open, map or read a file. It does not cover
  // the transaction index. Safe for all threads, and does not wait.
  bool append_may_wait() const { return writer_.append_may_wait(); }
  Result<RollCandidate> roll_candidate() { return writer_.roll_candidate(); }
  // Writes `pieces` at the end in one call and indexes `batches`, whose positions refer to the file. Lack of space for
  // an index entry is not an error. Errors: no_space, which leaves none of the bytes in the file; io, after which the
  // end of the file is undefined.
  Result<void> append(std::span<const BytesView> pieces, std::span<const BatchInfo> batches) {
    return writer_.append(pieces, batches);
  }
  Result<void> append(BytesView bytes, std::span<const BatchInfo> batches) {
    return append(std::span(&bytes, 1), batches);
  }
  // Reserves disk space for `entries` aborted transactions before their markers are written. The file stays open while
  // the result is held, so append_aborted() needs neither space nor a descriptor. Errors: io, no_space.
  Result<std::shared_ptr<TxnIndex>> reserve_aborted(std::int64_t entries) { return writer_.reserve_aborted(entries); }
  Result<void> append_aborted(const AbortedEntry& entry) { return writer_.append_aborted(entry); }
  // Adds the closing time entry, and trims the index files to their entries and the .log to its batches.
  Result<void> become_inactive() { return writer_.become_inactive(); }
  // Removes the first batch that reaches `target` and all later ones. Returns the number of bytes removed.
  Result<ByteCount> truncate_to(Offset target, TimestampMs now) { return writer_.truncate_to(target, now); }

  // Recovery. begin_rebuild() discards all index entries, rebuild_with() adds a valid batch, and end_rebuild() cuts the
  // .log at `valid_end` and makes the segment inactive. The .log is not written if all of it is valid.
  Result<void> begin_rebuild() { return writer_.begin_rebuild(); }
  void rebuild_with(const BatchInfo& batch) { writer_.rebuild_with(batch); }
  Result<void> end_rebuild(FilePosition valid_end) { return writer_.end_rebuild(valid_end); }

  // --- Durability ---

  // Waits until the batches and index entries written since the last call are on the disk.
  Result<void> sync();
  // The same for batches and aborted transactions only.
  Result<void> sync_records() { return files_.sync(); }
  // Makes the next sync cover the .log, which another process may have left unsynced.
  void mark_unsynced() { files_.mark_log_unsynced(); }
  // Whether sync() has work to do or is in progress.
  bool needs_sync() const { return indexes_.has_unsynced() || files_.has_unsynced(); }
  Result<void> remove_files() { return files_.remove_all(); }

  // --- Files that another process has deleted. All but the first two methods need the log's lock. ---

  // Whether the segment's records are lost. That is true of a stand-in, and of the segment that it replaces.
  bool is_missing() const { return files_.is_missing(); }
  // Whether the .log has lost its name, or an empty file has taken it. Errors: io.
  Result<bool> is_log_file_gone() const { return files_.is_log_file_gone(); }
  // Which file the segment needs and cannot get. A file that is still open does not count. Errors: io.
  using Loss = segment_parts::SegmentFiles::Loss;
  Result<Loss> find_loss() const { return files_.find_loss(); }
  // Writes a .log that is gone back to the disk from its open descriptor. Returns false if the file is not gone, is not
  // open, or cannot be read in full. Errors: io, no_space, not_found if the directory is gone.
  Result<bool> restore_log_file() { return files_.restore_log_file(); }
  // Gives up the records: the segment is empty from here on, and file() fails with not_found.
  void mark_missing();
  // A closed segment to take the place of this missing one. Its .log exists only in memory and holds `batches`. It
  // keeps the transaction index, which may hide aborted records of earlier segments. Errors: io.
  Result<std::shared_ptr<Segment>> make_stand_in(BytesView batches, TimestampMs now) const;
  // A closed segment on the same .log whose transaction index is rebuilt before it is used.
  std::shared_ptr<Segment> without_txn_index() const;

  // --- OpenFiles::Holder ---

  bool take_used() override;
  bool has_unsynced() const override { return files_.has_unsynced(); }
  bool close_files() override;

 private:
  static std::shared_ptr<Segment> make(io::FileSystem& fs, io::Path directory, Offset base_offset,
                                       const Settings& settings, TimestampMs created);
  // A new object with the same directory, base offset and settings, which knows nothing about the files yet.
  std::shared_ptr<Segment> make_sibling(TimestampMs created) const;
  segment_parts::SegmentSearch search(ReadMode mode, LookupTrace* trace = nullptr) const {
    return {files_, indexes_, mode, trace};
  }

  segment_parts::SegmentFiles files_;
  segment_parts::SegmentIndexes indexes_;
  segment_parts::SegmentWriter writer_;
};

// The segments of a log in ascending order of base offset. It is never empty in an open log, and is immutable once
// published.
using SegmentList = std::vector<std::shared_ptr<Segment>>;

// The index of the last segment whose base offset is at or below `offset`, or segments.size() if there is none.
std::size_t floor_segment(const SegmentList& segments, Offset offset);

}  // namespace cordwood::storage
