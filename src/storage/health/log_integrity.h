// What an open log knows about its own soundness.
//
// The log of a partition with other replicas is *watched*. It verifies old batches before it serves them, and stops
// serving reads once it has found a fault. Its watcher then closes it for repair. Any other log serves what it has.
//
// Thread safety: safe for all threads. Only save() waits for the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/mutex.h"
#include "base/types.h"
#include "storage/health/batch_verifier.h"
#include "storage/health/replica_health.h"

namespace cordwood::storage {

class LogIntegrity {
 public:
  enum class Event : std::uint8_t { fault, disk_is_full, append_found_no_space };
  // It may run with locks of the log held, so it must only post.
  using Watcher = std::function<void(Event)>;

  // An empty function ends the watch.
  void watch(Watcher watcher);
  // The log stays watched, but the watcher is not called any more.
  void mute();
  bool is_watched() const { return is_watched_.load(std::memory_order_relaxed); }
  void notify(Event event) const;

  ReplicaHealth health() const;
  void set_health(const ReplicaHealth& health);
  // Whether reads must fail.
  bool needs_repair() const { return needs_repair_.load(std::memory_order_relaxed) && is_watched(); }
  // These do nothing unless the log is watched.
  void report(const ReplicaHealth& faults);
  void report_corruption(Offset suspect, std::string cause);

  using Change = std::function<void(ReplicaHealth&)>;
  // Changes the health in memory only.
  void update(const Change& change);
  // Changes it once the health file in `directory` has durably changed. Errors: io, no_space, not_found.
  Result<void> save(io::FileSystem& fs, const io::Path& directory, const Change& change);

  SequenceRules rules(std::optional<LeaderEpoch> latest_epoch) const;

  // A short follower has all that its leader had committed at some moment since the log was opened.
  bool is_short() const { return is_short_.load(std::memory_order_relaxed); }
  bool has_caught_up() const { return has_caught_up_.load(std::memory_order_acquire); }
  void note_caught_up() { has_caught_up_.store(true, std::memory_order_release); }

  // The batches from this offset on were written a moment ago, and are served without a check.
  Offset fresh_from() const { return fresh_from_.load(std::memory_order_relaxed); }
  void set_fresh_from(Offset offset) { fresh_from_.store(offset, std::memory_order_relaxed); }

  // The last time at which this log is known to have missed no tombstone or marker.
  TimestampMs complete_at() const { return complete_at_.load(std::memory_order_relaxed); }
  void set_complete_at(TimestampMs time) { complete_at_.store(time, std::memory_order_relaxed); }

  // When the scrubber last finished this log, or kNoTimestamp.
  TimestampMs scrubbed_at() const { return scrubbed_at_.load(std::memory_order_relaxed); }
  void set_scrubbed_at(TimestampMs time) { scrubbed_at_.store(time, std::memory_order_relaxed); }

 private:
  Mutex file_mu_;  // held while the health file is written, and taken before mu_
  mutable Mutex mu_;
  Watcher watcher_ GUARDED_BY(mu_);
  std::unique_ptr<ReplicaHealth> health_ GUARDED_BY(mu_);  // null for most logs
  std::atomic<bool> is_watched_ = false;
  std::atomic<bool> needs_repair_ = false;
  std::atomic<bool> is_short_ = false;
  std::atomic<bool> has_caught_up_ = false;
  std::atomic<Offset> fresh_from_{Offset{INT64_MAX}};
  std::atomic<TimestampMs> complete_at_{TimestampMs{0}};
  std::atomic<TimestampMs> scrubbed_at_{kNoTimestamp};
};

}  // namespace cordwood::storage
