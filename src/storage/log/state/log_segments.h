// The segments and offsets of a log, as one writer changes them and as readers see them.
//
// When several values change, the writer stores them in this order: the list, the end, the high watermark. A reader
// loads them in the opposite order. Its end then lies in its list, and its high watermark at or below its end.
//
// Thread safety: methods without a lock annotation may be called from any thread. This class owns the log's two locks.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "storage/log/partition_log.h"
#include "storage/log/state/log_locks.h"
#include "storage/published.h"
#include "storage/segment/segment.h"

namespace cordwood::storage {

struct LogEnd {
  Offset offset;          // the next offset to be assigned
  Offset segment_base;    // of the active segment
  FilePosition position;  // after the last whole batch of the active segment

  // Where the batches of `segment` end for a reader that has loaded this value. A segment that was created later has
  // no batches for that reader.
  FilePosition position_in(const Segment& segment) const {
    if (segment.base_offset() == segment_base) return position;
    return segment.base_offset() > segment_base ? FilePosition{0} : segment.valid_end();
  }
};

// The size of all .log files in `list`.
ByteCount total_log_size(const SegmentList& list);

class LogSegments {
 public:
  // `list` must not be empty. The high watermark is clamped to [local_start(), end.offset].
  LogSegments(SegmentList list, const LogEnd& end, Offset log_start, Offset high_watermark);

  LogLocks& locks() const { return locks_; }

  // --- for readers ---

  // Every change publishes a new list, so two results are equal only if nothing changed. Empty after withdraw().
  std::shared_ptr<const SegmentList> published() const { return published_.load(); }
  [[gnu::always_inline]] LogEnd end() const { return end_.load(); }
  Offset log_start() const { return log_start_.load(std::memory_order_acquire); }
  Offset high_watermark() const { return high_watermark_.load(std::memory_order_acquire); }
  // `high_watermark` is a value that the caller has just loaded.
  Offset last_stable(Offset high_watermark) const {
    const Offset unstable = first_unstable_.load(std::memory_order_acquire);
    return unstable >= Offset{0} && unstable < high_watermark ? unstable : high_watermark;
  }
  // The first offset on the disk that may be read. It is above the log start only in a tiered log.
  Offset local_start() const;
  // See LogTiering for the next three.
  bool is_tiered() const { return is_tiered_.load(std::memory_order_acquire); }
  // After the highest remote offset, or 0 while that is unknown.
  Offset uploaded_end() const { return uploaded_end_.load(std::memory_order_acquire); }
  // Whether the load found no epochs for the remote records. They may have been restored or outlived since.
  bool has_lost_remote_epochs() const { return has_lost_remote_epochs_.load(std::memory_order_acquire); }
  // May read the disk, for the largest timestamps.
  std::vector<SegmentInfo> describe() const;

  // --- for the writer ---

  // Never empty. The reference is valid until the next publish().
  const SegmentList& list() const REQUIRES(kAppendLock) { return *list_; }
  Segment& active() const REQUIRES(kAppendLock) { return *active_; }
  // Whether the active segment has bytes after its last whole batch. Loading after a clean stop leaves them in place.
  bool has_torn_tail() const REQUIRES(kAppendLock) { return end().position < FilePosition{active().size().value}; }
  // Whether a follower's truncation has shortened the active segment. Responses may still point at the removed bytes,
  // also from a socket's buffer, so nothing may be written in their place: the next append rolls.
  bool is_active_sealed() const REQUIRES(kAppendLock) { return is_active_sealed_; }
  void set_active_sealed(bool is_sealed) REQUIRES(kAppendLock) { is_active_sealed_ = is_sealed; }
  // Whether the next append needs a new segment, whatever its size and age.
  bool must_roll() const REQUIRES(kAppendLock) { return is_active_sealed_ || has_torn_tail(); }

  // Replaces the list. Readers keep the list that they have loaded.
  void publish(SegmentList list) REQUIRES(kAppendLock);
  // Publishes an empty list. The writer's list stays.
  void withdraw() REQUIRES(kAppendLock);
  void set_end(const LogEnd& end) REQUIRES(kAppendLock) { end_.store(end); }
  void set_log_start(Offset offset) REQUIRES(kAppendLock) { log_start_.store(offset, std::memory_order_release); }
  void set_high_watermark(Offset offset) REQUIRES(kAppendLock) {
    high_watermark_.store(offset, std::memory_order_release);
  }
  // The first offset of the earliest transaction that is open or not replicated. It is raised to the log start.
  void set_first_unstable(std::optional<Offset> offset) REQUIRES(kAppendLock);

  // A log that is not tiered forgets how far it was uploaded.
  void set_tiered(bool is_tiered) REQUIRES(kAppendLock);
  // Whether the log has been tiered at any time since it was opened.
  bool was_tiered() const { return was_tiered_.load(std::memory_order_acquire); }
  void set_uploaded_end(Offset end) REQUIRES(kAppendLock) { uploaded_end_.store(end, std::memory_order_release); }
  void set_lost_remote_epochs(bool are_lost) REQUIRES(kAppendLock) {
    has_lost_remote_epochs_.store(are_lost, std::memory_order_release);
  }

  // The cleaner and the mover compare this number to find out whether bytes that they have read are still valid.
  std::uint64_t truncations() const REQUIRES(kAppendLock) { return truncations_; }
  void count_truncation() REQUIRES(kAppendLock) { ++truncations_; }

 private:
  static constexpr Offset kAllStable{-1};

  PublishedPointer<SegmentList> published_;
  PublishedValue<LogEnd> end_;
  std::atomic<Offset> log_start_;
  std::atomic<Offset> high_watermark_;
  std::atomic<Offset> first_unstable_{kAllStable};
  std::atomic<Offset> uploaded_end_{Offset{0}};
  std::atomic<bool> is_tiered_{false};
  std::atomic<bool> was_tiered_{false};
  std::atomic<bool> has_lost_remote_epochs_{false};

  mutable LogLocks locks_;
  std::shared_ptr<const SegmentList> list_ GUARDED_BY(kAppendLock);
  Segment* active_ GUARDED_BY(kAppendLock);  // the last of list_, which an append reaches with two cache misses fewer
  std::uint64_t truncations_ GUARDED_BY(kAppendLock) = 0;
  bool is_active_sealed_ GUARDED_BY(kAppendLock) = false;
};

}  // namespace cordwood::storage
