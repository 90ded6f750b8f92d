// broker/replication/fetch_session.h — incremental fetch sessions (KIP-227): a client names its partitions once, then only changes.
//
// A session remembers what was asked of each partition and what was last told of it (high watermark, log start offset);
// an incremental answer holds only partitions with something to say. Each request carries the session's id and the epoch
// that the session expects next, 1, 2, ... 2^31-1, 1.
//
//   (id, epoch)    what it is
//   (0, -1)        a full fetch without a session
//   (0, 0)         a full fetch that asks for a new session
//   (id, -1)       closes the session; a full fetch without one
//   (id, 0)        closes the session; a full fetch that asks for a new one
//   (id, n > 0)    incremental
//
// A partition is idle while its reader has everything that it may read and, if it is a follower, is in sync. An idle
// partition is left out of the plans until it changes or the reader names it, so a fetch costs only as much as its busy
// partitions.
//
// A waiter in the partition ends the idle state at once when the high watermark moves, the role changes, the log is
// lost or deleted, or DeleteRecords runs. Each request authorizes the topics that have idle partitions. A log start
// offset that retention has moved, or a log that fails while its directory stays online, is noticed by the first
// request 5 seconds later at most. No partition is idle for a consumer that names a rack to the rack-aware replica
// selector, or for a follower whose min_bytes is above 1. The position of an idle follower is still recorded once a
// second, or every eighth of replica.lag.time.max.ms if that is shorter, so that it counts as caught up.
//
// Answers to the odd ones were seen on Apache Kafka 4.4.0.   Threads: safe for all.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/clock.h"
#include "base/mutex.h"
#include "base/random.h"
#include "base/threads/bound_function.h"
#include "base/threads/read_mostly_mutex.h"
#include "base/types.h"
#include "base/uuid.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

inline constexpr std::int32_t kNoFetchSession = 0;
inline constexpr std::int32_t kFullFetchEpoch = 0;
inline constexpr std::int32_t kFinalFetchEpoch = -1;
inline constexpr std::int64_t kNoFollowerHighWatermark = INT64_MAX;

class Partition;

// A partition as a fetch names it: by topic id (v13 and later) or by topic name; the other one is zero or empty.
struct FetchKey {
  Uuid topic_id;
  std::string topic;
  PartitionId partition;
  friend bool operator==(const FetchKey&, const FetchKey&) = default;
  bool same_topic(const FetchKey& other) const { return topic_id == other.topic_id && topic == other.topic; }
};

// Differs from process to process, so that a client cannot easily choose keys that share a bucket.
struct FetchKeyHash {
  std::size_t operator()(const FetchKey& key) const noexcept;
};

// What is asked of one partition; raw wire values, since odd ones have answers of their own.
struct FetchPartition {
  FetchKey key;
  std::int64_t fetch_offset = 0;
  std::int32_t max_bytes = 0;
  std::int32_t current_leader_epoch = -1;
  std::int32_t last_fetched_epoch = -1;
  std::int64_t log_start_offset = -1;                      // of a follower
  std::int64_t high_watermark = kNoFollowerHighWatermark;  // of a follower that wants to hear of a newer one at once
  std::uint64_t rank = 0;                                  // set by a session, which reads lower ranks first
};

// These let a warm fetch work in the memory of earlier ones (base/threads/spares.h). They are optional: what they return
// may also be destroyed in the usual way.
std::string reused_topic_name(std::string_view name);
void recycle_topic_name(std::string& name);
void append_reusing(std::vector<FetchPartition>& partitions, const FetchPartition& partition);
// Leaves `partitions` empty.
void recycle(std::vector<FetchPartition>& partitions);

// What a session must know of an answer to decide whether the partition is in it.
struct FetchVerdict {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  std::int64_t high_watermark = -1;
  std::int64_t log_start_offset = -1;
  bool has_records = false;
  bool has_diverging_epoch = false;
  bool has_preferred_replica = false;
  std::shared_ptr<Partition> partition;  // if set, it may become idle
};

// The follower of a session whose partitions may become idle.
struct IdleFollower {
  NodeId id;
  DurationNs max_idle;  // how often a plan lists the idle partitions
  bool operator==(const IdleFollower&) const = default;
};

// The consumer of such a session.
struct IdleConsumer {
  bool read_committed = false;
  bool needs_leader = true;
  bool operator==(const IdleConsumer&) const = default;
};

class FetchSession;

// What a request turned out to be.
struct FetchPlan {
  enum class Kind { sessionless, new_session, incremental };
  Kind kind = Kind::sessionless;
  // Not NONE: the whole answer is this code, session id 0 and no topics.
  protocol::ErrorCode error = protocol::ErrorCode::NONE;
  std::vector<FetchPartition> partitions;  // to read, in this order; each once
  std::shared_ptr<FetchSession> session;   // incremental only
  std::int32_t next_epoch = kFinalFetchEpoch;
  bool uses_topic_ids = false;
  bool privileged = false;                 // a follower's
  std::optional<IdleFollower> follower;    // incremental only
  bool has_idle = false;                   // the session has partitions that the plan leaves out
  // Those partitions, once in IdleFollower::max_idle. They are not read, but the follower's positions in them count.
  std::vector<FetchPartition> still_idle;
};

class FetchSessionCache {
 public:
  // An incremental fetch may cost as much as a full fetch of its session, so a session must not outgrow a request. A
  // session that passes one of these limits is dropped, and its client starts again with a full fetch.
  static constexpr std::size_t kMaxSessionPartitions = 250'000;
  // The estimated memory of all sessions. A new session that does not fit is not created.
  static constexpr std::size_t kMaxCacheBytes = 256 * MiB;

  // At most `slots` sessions (max.incremental.fetch.session.cache.slots). Both references must outlive the cache.
  FetchSessionCache(std::size_t slots, Random& random, const Clock& clock);
  ~FetchSessionCache();

  // Lowers the limit from kMaxCacheBytes. Call it before the first fetch.
  void limit_memory(ByteCount bytes);
  ByteCount max_bytes() const { return {static_cast<std::int64_t>(max_bytes_)}; }
  ByteCount bytes() const;

  struct Request {
    std::int32_t session_id = kNoFetchSession;
    std::int32_t epoch = kFinalFetchEpoch;
    bool uses_topic_ids = false;
    bool privileged = false;
    // A partition named twice counts as named the last time, at the place of the first.
    std::vector<FetchPartition> partitions;
    std::vector<FetchKey> forgotten;
    // Without either of these, no partition becomes idle.
    std::optional<IdleFollower> follower;
    std::optional<IdleConsumer> consumer;
    // Set if the consumer needs authorization. begin() calls it, under the session's lock, for the topics of the idle
    // partitions, and plans to read them if one is denied.
    std::function<bool(std::string_view topic)> may_read_topic;
  };
  FetchPlan begin(Request request);

  // These two are for a plan with `has_idle`. add_resumed() appends the idle partitions that have changed since begin(),
  // and returns whether there were any. `wake` runs on any thread, without a lock, for the next one.
  static bool add_resumed(FetchPlan& plan);
  static void on_resumed(const FetchPlan& plan, BoundFunction wake);

  struct Conclusion {
    protocol::ErrorCode error = protocol::ErrorCode::NONE;  // not NONE: answered like FetchPlan::error
    std::int32_t session_id = kNoFetchSession;
    std::vector<bool> include;  // parallel to the plan's partitions
  };
  // Once per plan without an error, with a verdict for each of its partitions, when the answer goes out.
  Conclusion finish(const FetchPlan& plan, std::span<const FetchVerdict> verdicts);
  // What finish() would conclude, except that it creates no session and changes none. A throttled fetch calls only
  // this, so that its session does not take the withheld response for sent.
  static Conclusion preview(const FetchPlan& plan, std::span<const FetchVerdict> verdicts);

  // Returns the partitions of a session in no particular order, or none if the session does not exist.
  std::vector<FetchKey> keys_of(std::int32_t session_id) const;

  std::size_t size() const;

 private:
  struct Slot {
    std::shared_ptr<FetchSession> session;
    MonotonicNs created;
    bool privileged = false;
    std::size_t bytes = 0;  // at least what the session needs
    // A fetch changes only these two, and needs no exclusive lock for that. They are apart from the neighbouring slots.
    alignas(kFalseSharingBytes) std::atomic<MonotonicNs> last_used;
    std::atomic<std::size_t> partitions = 0;
  };
  // Removed sessions are collected here, and destroyed after the lock is released.
  using Removed = std::vector<std::shared_ptr<FetchSession>>;

  void begin_incremental(const Request& request, FetchPlan& plan);
  std::shared_ptr<FetchSession> find(std::int32_t id) const;
  void remove(std::int32_t id);
  // Returns false if the session has grown too large.
  bool touch(std::int32_t id, std::size_t partitions, std::size_t bytes, MonotonicNs now);
  std::int32_t create(const FetchPlan& plan, std::span<const FetchVerdict> verdicts);

  // These four need mu_ exclusively.
  // Evicts unused sessions until `bytes` more fit. Returns false if they do not.
  bool free_bytes(std::size_t bytes, MonotonicNs now, Removed& removed);
  bool make_room(bool privileged, std::size_t partitions, MonotonicNs now, Removed& removed);
  // Evicts the least recently used session if it has been unused for long. Returns whether it did.
  bool evict_unused(MonotonicNs now, Removed& removed);
  void remove_slot(std::int32_t id, Removed& removed);

  const std::size_t slots_;
  std::size_t max_bytes_ = kMaxCacheBytes;
  Random& random_;
  const Clock& clock_;
  mutable ReadMostlyMutex mu_;  // guards everything below
  std::unordered_map<std::int32_t, Slot> sessions_;
  std::size_t bytes_ = 0;  // of all slots
  // A consumer without a slot asks again with every fetch. Until this time, the search for one is not repeated for a
  // session of at most this many partitions.
  MonotonicNs full_until_{INT64_MIN};
  std::size_t full_for_partitions_ = 0;
};

}  // namespace cordwood::broker
