// The offset and time indexes of one segment, the timestamps derived from its batches, and how far each index can be
// trusted.
//
// Both indexes are only hints. They are opened on first use. A lookup never creates or changes a file: a reader that
// finds a wrong entry calls suspect(), and the log calls replace() later.
//
// Thread safety: one writer, and readers and sync() concurrently with it. mu_ is held while an index is opened or
// renamed, and is taken before the locks of SegmentFiles. Lookups in an open index do not take it.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <optional>
#include <string_view>

#include "base/file_range.h"
#include "base/mutex.h"
#include "base/result.h"
#include "base/types.h"
#include "io/file_system.h"
#include "storage/index/index_builder.h"
#include "storage/index/offset_index.h"
#include "storage/index/time_index.h"
#include "storage/published.h"
#include "storage/segment/batch_scan.h"
#include "storage/segment/roll_rules.h"
#include "storage/segment/segment_files.h"

namespace cordwood::storage {
class LookupTrace;
}  // namespace cordwood::storage

namespace cordwood::storage::segment_parts {

class SegmentIndexes {
 public:
  // Touches no file. `files` must outlive the object. `index_bytes` is the capacity of each index file.
  SegmentIndexes(const SegmentFiles& files, ByteCount index_bytes, ByteCount index_interval_bytes)
      : files_(files), index_bytes_(index_bytes), index_interval_bytes_(index_interval_bytes) {}
  ~SegmentIndexes();
  SegmentIndexes(const SegmentIndexes&) = delete;
  SegmentIndexes& operator=(const SegmentIndexes&) = delete;

  ByteCount index_bytes() const { return index_bytes_; }
  ByteCount index_interval_bytes() const { return index_interval_bytes_; }
  bool has_offset_index() const { return has_offset_index_.load(std::memory_order_acquire); }
  void set_has_offset_index(bool exists) { has_offset_index_.store(exists, std::memory_order_release); }

  // --- Lookups. The caller must check every entry against the .log. ---

  // The last entry at or below `target`. Returns {base offset, 0} if there is none or the index cannot be opened.
  // Errors: only would_wait().
  Result<IndexEntry> floor(Offset target, ReadMode mode, LookupTrace* trace = nullptr) const;
  // The entries on both sides of `position`; none if the index cannot be opened. Errors: only would_wait().
  Result<OffsetIndex::Neighbors> neighbors_of(FilePosition position, ReadMode mode) const;
  // The last time entry at or below `target`, or {-1, base offset}. Errors: io.
  Result<TimeEntry> time_floor(TimestampMs target, LookupTrace* trace = nullptr) const;
  // Whether `entry` belongs to an append that has not yet published the new size of the .log.
  bool is_unpublished(const IndexEntry& entry) const;

  // The bytes that the entries take. In a closed segment these are the lengths of the files.
  struct Sizes {
    ByteCount offset_index;
    ByteCount time_index;
  };
  Result<Sizes> sizes() const;

  // --- Timestamps ---

  // The largest timestamp and the last offset of the first batch that reached it, or {-1, base offset}. The first call
  // on a loaded segment reads it from the files. Errors: io.
  Result<TimeEntry> max_timestamp() const;
  std::optional<TimeEntry> known_max_timestamp() const {
    if (!max_timestamp_known_.load(std::memory_order_acquire)) return std::nullopt;
    return max_timestamp_.load();
  }
  // Writer only.
  void set_max_timestamp(const TimeEntry& max);
  void clear_max_timestamp() { set_max_timestamp({kNoTimestamp, files_.base_offset()}); }
  // The largest timestamp of the first batch, or -1. It is read once. Errors: io, corrupt.
  Result<TimestampMs> first_batch_timestamp() const;
  void forget_first_batch_timestamp() { first_batch_timestamp_.store(kNotRead, std::memory_order_relaxed); }

  // --- Trust. Segment documents these methods. ---

  void suspect() const { suspect_.store(true, std::memory_order_relaxed); }
  // Suspects the index if a search had to scan much farther than the index interval. An index that lacks entries has no
  // wrong entry that would give it away.
  void note_scan(ByteCount scanned) const;
  bool is_suspect() const { return suspect_.load(std::memory_order_relaxed) || has_lost_entries(); }
  bool has_lost_entries() const;
  void mark_verified();

  bool txn_index_is_trusted() const { return txn_trusted_.load(std::memory_order_acquire); }
  void set_txn_index_trusted(bool trusted) {
    txn_trusted_.store(trusted, std::memory_order_release);
    inherited_txn_checksum_.store(-1);
  }
  // See Segment::inherit_txn_checksum(). Any change of the trust forgets it.
  void inherit_txn_checksum(std::uint32_t checksum) { inherited_txn_checksum_.store(checksum); }
  std::optional<std::uint32_t> inherited_txn_checksum() const {
    const std::int64_t checksum = inherited_txn_checksum_.load();
    return checksum < 0 ? std::nullopt : std::optional(static_cast<std::uint32_t>(checksum));
  }
  Offset first_open_at_end() const { return {first_open_at_end_.load(std::memory_order_relaxed)}; }
  void trust_txn_index(Offset first_open_at_end) {
    first_open_at_end_.store(first_open_at_end.value, std::memory_order_relaxed);
    set_txn_index_trusted(true);
  }

  // --- Writer only. Errors: io, no_space. ---

  // Opens or creates both files at full length. The methods down to truncate_to() need this first.
  // Fails with Errc::invalid if the capacity is less than one entry.
  Result<void> open_for_append();
  // Raises the maximum timestamp if `batch` exceeds it.
  void note_batch(const BatchInfo& batch) {
    if (batch.max_timestamp > max_timestamp_.load().timestamp) {
      max_timestamp_.store({batch.max_timestamp, batch.last_offset});
    }
  }
  // Adds an offset entry for `batch` and a time entry for the maximum timestamp. An entry is skipped if its index is
  // full or the entry would be out of order.
  Result<void> add_entries(const BatchInfo& batch);
  // Whether add_entries() may have to open, map or extend a file. Safe for all threads.
  bool add_entries_may_wait() const;
  // Sets the four entry counts of `candidate`.
  void count_entries(RollCandidate& candidate) const;
  TimeEntry last_time_entry() const { return times().last_or_none(); }
  // Removes the entries at or above `target`.
  Result<void> truncate_to(Offset target);

  // Adds the closing time entry and trims both files to their entries. Missing files are created.
  Result<void> seal();
  // Overwrites both files with what `builder` holds, and leaves them as seal() does. For recovery: a crash may leave a
  // mix of old and new entries. On a full disk an index stays empty and becomes suspect.
  Result<void> rewrite(const IndexBuilder& builder);
  // Replaces each file that differs from what `builder` holds, while readers go on. The old file is kept in damaged/.
  enum class State { active, sealed };
  Result<void> replace(const IndexBuilder& builder, State state);
  // Records that the segment's records are lost: there is no timestamp and nothing to sync.
  void mark_missing();

  // --- Files ---

  void mark_unsynced() { dirty_.store(true, std::memory_order_release); }
  bool has_unsynced() const { return dirty_.load(std::memory_order_acquire); }
  // Waits until the entries are on the disk. After a failure the next call tries again.
  Result<void> sync();
  // Unmaps both files until their next use.
  void unmap();
  // Makes lookups with ReadMode::cached_only check again which pages are in memory. Does not wait.
  void recheck_cache() const;
  // Runs `rename`, which changes the names in SegmentFiles, and then gives the new names to the open indexes. No index
  // is opened in between.
  void follow_rename(const std::function<void()>& rename);
  // A SegmentFiles::Renamer, for use inside follow_rename(). An open index must rename its own file, or a concurrent
  // lookup would take the file for lost.
  std::optional<Result<void>> rename_if_open(std::string_view extension, const io::Path& to);

 private:
  static constexpr std::int64_t kNotRead = INT64_MIN;

  template <class Index>
  Result<Index*> open_index(std::atomic<Index*>& slot, std::string_view extension, IndexGrowth growth) const;
  Result<OffsetIndex*> offset_index(IndexGrowth growth) const;
  Result<TimeIndex*> time_index(IndexGrowth growth) const;
  // Returns null if there is no usable offset index. Errors: only would_wait().
  Result<const OffsetIndex*> offset_index_for_lookup(ReadMode mode) const;
  // These two need the index to be open.
  OffsetIndex& offsets() const { return *offset_index_.load(std::memory_order_acquire); }
  TimeIndex& times() const { return *time_index_.load(std::memory_order_acquire); }
  Result<void> offer_time_entry(TimeIndex::Slot slot);

  // First, next to the base offset and size in SegmentFiles. While the value is unknown, readers store it under mu_.
  mutable PublishedValue<TimeEntry> max_timestamp_;
  mutable std::atomic<bool> max_timestamp_known_{false};

  std::atomic<bool> has_offset_index_{false};
  std::atomic<bool> dirty_{false};  // set after a change, so a sync that clears it covers the change
  mutable std::atomic<bool> suspect_{false};
  std::atomic<bool> verified_{false};  // in this process, so sparse entries are due to the settings
  std::atomic<bool> txn_trusted_{true};

  const SegmentFiles& files_;
  const ByteCount index_bytes_;
  const ByteCount index_interval_bytes_;

  mutable Mutex mu_;
  // Owned. Each is set once under mu_ and lives as long as this object.
  mutable std::atomic<OffsetIndex*> offset_index_{nullptr};
  mutable std::atomic<TimeIndex*> time_index_{nullptr};

  std::atomic<std::int64_t> last_appended_position_{-1};  // of the last offset entry from add_entries()
  mutable std::atomic<std::int64_t> first_batch_timestamp_{kNotRead};
  std::atomic<std::int64_t> first_open_at_end_{INT64_MIN};
  std::atomic<std::int64_t> inherited_txn_checksum_{-1};
};

}  // namespace cordwood::storage::segment_parts
