// Keeps the parts of stored segments within a MemoryPool, and makes sure that each is loaded only once at a time.
//
// A part stays reserved until the cache and all readers have dropped it. The cache first evicts the blocks that a
// sequential reader has passed, and then whatever was used least recently. A failed load leaves nothing behind.
// Thread safety: safe for all threads. No load runs under the lock.
#pragma once

#include <atomic>
#include <compare>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/mutex.h"
#include "base/resources/memory_pool.h"
#include "remote_log/layouts/segment_store.h"
#include "remote_log/reading/spare_buffers.h"

namespace cordwood::remote_log {

enum class PartKind : std::uint8_t { manifest, offset_index, time_index, txn_index, block };

struct PartKey {
  static PartKey of(const RemoteSegment& segment, PartKind kind, FilePosition start = {}, ByteCount size = {}) {
    return {segment.id, segment.partition.topic_id, segment.partition.name.partition, kind, start, size};
  }
  FilePosition end() const { return start + size; }

  Uuid segment;
  Uuid topic_id;
  PartitionId partition;
  PartKind kind = PartKind::manifest;
  FilePosition start;  // of a block, in the .log file
  ByteCount size;      // of a block

  friend auto operator<=>(const PartKey&, const PartKey&) = default;
};

// Only its load writes the fields that are not atomic.
struct CachedPart {
  explicit CachedPart(const PartKey& its_key) : key(its_key) {}
  ~CachedPart();

  const PartKey key;
  std::shared_ptr<const StoredSegment> stored;  // of a manifest
  ByteVector vector;                            // an index, or a small block
  MutableBytesView bytes;                       // of an index or a block

  // The read-ahead keeps its state in the blocks: how far it reaches from this one, and whether it has started here.
  mutable std::atomic<std::int64_t> window_bytes = 0;
  mutable std::atomic<bool> has_started_read_ahead = false;

 private:
  friend class PartCache;

  MemoryReservation memory_;           // unless there is a buffer
  std::optional<BlockBuffer> buffer_;  // of a large block
  std::weak_ptr<SpareBuffers> spares_;
};
using PartPtr = std::shared_ptr<const CachedPart>;

// What a part gets when the memory is short.
enum class Need : std::uint8_t {
  required,    // it exceeds the pool, because the read cannot succeed without it
  optional,    // it evicts every unused part, and fails with Errc::limit if that is not enough
  read_ahead,  // it evicts only parts that were passed or abandoned, and leaves a quarter of the pool free
};

class PartCache {
 public:
  // Fills the `bytes` of a block, or sets `stored` or `vector`.
  using Load = std::function<Result<void>(CachedPart&)>;

  struct Got {
    PartPtr part;
    bool was_ready = false;  // the caller has neither loaded it nor waited for it
  };
  struct Announced {
    PartPtr part;  // null if the memory is short; it may not be loaded yet
    bool is_new = false;
  };

  // `clock` must outlive the cache.
  PartCache(std::shared_ptr<MemoryPool> memory, const Clock& clock) : memory_(std::move(memory)), clock_(clock) {}

  MemoryPool& memory() const { return *memory_; }

  // A read whose result holds parts calls this first. It fails with Errc::limit if parts that are in use fill the pool.
  // So the pool is exceeded only by the required parts of the reads that were admitted last.
  Result<void> admit();
  // Waits if another thread is loading the part. Otherwise it calls `load`, also for an announced part.
  Result<Got> get(const PartKey& key, Need need, const Load& load, const std::stop_token& stop);

  // Reserves a part for the read-ahead. If it is new, load_announced() must follow on some thread.
  Announced announce(const PartKey& key);
  // Does nothing if a reader has come first.
  void load_announced(const PartKey& key, const Load& load);

  // Notes that a sequential reader has finished with a block.
  void pass(const PartKey& key);
  void forget(const RemoteSegment& segment);
  // Evicts the parts that were unused for this long. Returns whether any part is left.
  bool expire(DurationMs max_idle);

 private:
  enum class State : std::uint8_t { announced, loading, active, passed };
  struct Entry {
    std::shared_ptr<CachedPart> part;
    State state = State::announced;
    MonotonicNs last_used;
    std::list<PartKey>::iterator place;  // in active_ or passed_
  };
  using Entries = std::map<PartKey, Entry>;

  // Returns entries_.end() if the memory is short.
  Entries::iterator add(const PartKey& key, Need need) REQUIRES(mu_);
  bool allocate_block(CachedPart& part, Need need) REQUIRES(mu_);
  Result<void> run_load(Entry& entry, const Load& load) REQUIRES(mu_);

  bool fits(ByteCount bytes, Need need) const;
  bool free_memory_for(ByteCount bytes, Need need) REQUIRES(mu_);
  bool evict_one(Need need) REQUIRES(mu_);
  bool evict_oldest(const std::list<PartKey>& keys, DurationMs min_idle) REQUIRES(mu_);
  void move_to(Entry& entry, State state) REQUIRES(mu_);
  void unlink(Entry& entry) REQUIRES(mu_);
  Entries::iterator erase(Entries::iterator entry) REQUIRES(mu_);

  const std::shared_ptr<MemoryPool> memory_;
  const Clock& clock_;
  const std::shared_ptr<SpareBuffers> spares_ = std::make_shared<SpareBuffers>();

  Mutex mu_;
  ConditionVariable load_ended_;
  Entries entries_ GUARDED_BY(mu_);
  // The loaded parts, least recently used first.
  std::list<PartKey> active_ GUARDED_BY(mu_);
  std::list<PartKey> passed_ GUARDED_BY(mu_);
  ByteCount passed_bytes_ GUARDED_BY(mu_);
};

}  // namespace cordwood::remote_log
