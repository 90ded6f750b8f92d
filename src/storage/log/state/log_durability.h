// Tracks which part of a log is durable. It does no I/O: LogFlusher does that and reports the result here.
//
// Thread safety: methods without a lock annotation may be called from any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <vector>

#include "base/types.h"
#include "storage/log/state/log_locks.h"

namespace cordwood::storage {

// The small files and names that a flush must sync. Each Segment tracks its own files.
struct UnsyncedFiles {
  std::vector<Offset> snapshots;    // producer snapshots that rolls have written
  bool partition_metadata = false;  // partition.metadata
  bool file_names = false;          // the entries of the log's directory
  bool directory_name = false;      // the log's entry in its parent directory
  bool operator==(const UnsyncedFiles&) const = default;
};

// Whether a flush could write leader-epoch-checkpoint. It cannot on a full disk.
enum class EpochsSaved { no, yes };

class LogDurability {
 public:
  LogDurability(Offset recovery_point, UnsyncedFiles unsynced, TimestampMs now);

  // The offset below which everything was flushed, including the leader epochs.
  Offset flushed_recovery_point() const { return recovery_point_.load(std::memory_order_acquire); }
  // The offset below which nothing needs recovery. Deleted records need none, whether they were flushed or not.
  Offset recovery_point() const {
    return std::max(flushed_recovery_point(), deleted_end_.load(std::memory_order_acquire));
  }
  // The offset below which all records are durable or deleted. It is above the recovery point only if the leader
  // epochs could not be saved.
  Offset durable_end() const { return std::max(recovery_point(), synced_end_.load(std::memory_order_acquire)); }
  // `log_end`, or durable_end() while a flush that flush.messages requires is outstanding. Load `log_end` before this
  // call: an append notes its flush before it publishes its end.
  Offset settled_end(Offset log_end) const;
  // Whether the record at `offset` still waits for a flush that flush.messages requires.
  bool awaits_flush(Offset offset) const;
  TimestampMs last_flush_time() const { return last_flush_.load(std::memory_order_acquire); }

  // Returns whether flush.messages requires a flush up to `new_end`. Call this before publishing `new_end`.
  bool note_append(Offset new_end, std::int64_t flush_messages) REQUIRES(kAppendLock) {
    if (new_end - durable_end() < OffsetDelta{flush_messages}) return false;
    due_end_.store(new_end, std::memory_order_release);
    return true;
  }
  void note_flush(Offset end, EpochsSaved epochs, TimestampMs now) REQUIRES(kFilesLock);
  void note_deleted_below(Offset log_start) REQUIRES(kAppendLock);
  // Lowers every offset to at most `end`.
  void note_truncation(Offset end) REQUIRES(kFilesLock, kAppendLock);

  void add_unsynced(const UnsyncedFiles& files) REQUIRES(kAppendLock);
  // Removes and returns the files that a flush up to `end` must sync. Snapshots above `end` stay.
  UnsyncedFiles take_unsynced(Offset end) REQUIRES(kAppendLock);
  // The log continues in a copy whose small files and directory name are durable.
  void note_move() REQUIRES(kAppendLock);

 private:
  std::atomic<Offset> recovery_point_;
  std::atomic<Offset> deleted_end_{Offset{0}};
  std::atomic<Offset> synced_end_{Offset{0}};
  std::atomic<Offset> due_end_{Offset{0}};  // the end of the last append that required a flush
  std::atomic<TimestampMs> last_flush_;
  UnsyncedFiles unsynced_ GUARDED_BY(kAppendLock);
};

}  // namespace cordwood::storage
