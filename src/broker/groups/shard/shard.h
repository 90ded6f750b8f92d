// One partition of __consumer_offsets at run time: its groups, its log, its load status and its timers.
//
// An operation changes the groups under the shard's lock and describes its side effects (effects.h). The shard then
//  1. appends the records: at once if that cannot wait for the disk, otherwise in order on the I/O pool;
//  2. requests the fsync that flush.messages has made due;
//  3. sends the responses once all writes of their group are done, or undoes a write that did not reach the log.
// The lock is never held while waiting for the disk or sending a response. A read sees unfinished writes.
// Thread safety: safe for all threads. Lock order: shard, then partition and log. It must be owned by a shared_ptr.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/io_pool.h"
#include "base/log.h"
#include "base/mutex.h"
#include "base/random.h"
#include "base/result.h"
#include "broker/groups/classic/membership.h"
#include "broker/groups/effects.h"
#include "broker/groups/group_store.h"
#include "broker/groups/preserved_groups.h"
#include "broker/groups/shard/shard_log.h"
#include "broker/groups/shard/write_queue.h"

namespace cordwood::broker::groups {

// Everything referenced here must stay alive until Shard::stop() has returned.
struct ShardEnvironment {
  const Clock& clock;
  Random& random;
  Logger& logger;
  Executor& timers;
  IoPool& io_pool;
};

// The state that operations work on. Each type of group has its protocol here, next to the store that they share.
struct ShardState {
  ShardState(const ShardEnvironment& environment, ClassicSettings settings)
      : classic(store, settings, environment.clock, environment.random, environment.logger) {}

  GroupStore store;
  ClassicMembership classic;
};

class Shard : public std::enable_shared_from_this<Shard> {
 public:
  enum class Status { loading, active, load_failed, unloaded };

  Shard(std::unique_ptr<ShardLog> log, const ShardEnvironment& environment, ClassicSettings settings);

  std::string name() const { return log_->name(); }
  // Requests may be routed to the shard only while it is active.
  Status status() const { return status_.load(); }

  // Replays the log, starts the sessions of the stored members and makes the shard active. The groups that only Kafka
  // can serve are also added to `to_report`. This waits for the disk. After a failure it may be called again.
  Result<void> load(PreservedGroups& to_report);
  // Stops the shard for good because its partition is gone. Waiting members get NOT_COORDINATOR.
  void unload();
  // Disables the timers and appends the queued writes, which waits for the disk. Later writes are appended by the
  // thread that makes them. Idempotent.
  void stop();

  // Calls `operation(ShardState&, Effects&)` under the lock, and then carries out the effects.
  template <class Operation>
  void run(const std::string& group, Operation&& operation) {
    run_operation(&group, operation);
  }
  // Like run(), for an operation on many groups. Its responses wait only for its own write.
  template <class Operation>
  void run_on_all_groups(Operation&& operation) {
    run_operation(nullptr, operation);
  }

  // Returns `reader(const GroupStore&)`, called under the lock.
  template <class Reader>
  auto read(Reader&& reader) const {
    MutexLock lock(mu_);
    return reader(state_.store);
  }

  // Appends the queued writes in this thread, unless another thread is doing so. A caller that is about to block until
  // its response arrives uses this, so that it does not depend on the I/O pool.
  void append_queued();

 private:
  // Who appends the queued writes. Operations do so only while it is `idle`, which keeps the batches in order.
  enum class Appender { idle, requested, running };

  // The work that has to wait until the lock is released.
  struct AfterUnlock {
    std::vector<WriteQueue::Id> flushes;
    std::vector<WriteQueue::ReleasedResponse> responses;
    bool start_appender = false;
  };

  template <class Operation>
  void run_operation(const std::string* group, Operation& operation) {
    AfterUnlock after;
    {
      MutexLock lock(mu_);
      Effects effects;
      operation(state_, effects);
      if (effects.empty()) return;
      carry_out(std::move(effects), group, after);
    }
    finish(after);
  }

  // Carries out `effects`, and the further effects of the writes that fail or complete as a result.
  void carry_out(Effects effects, const std::string* group, AfterUnlock& after) REQUIRES(mu_);
  void enqueue(Effects effects, const std::string* group, AfterUnlock& after) REQUIRES(mu_);
  void append_without_waiting(Effects& effects, AfterUnlock& after) REQUIRES(mu_);
  void note_appended(WriteQueue::Id id, AppendOutcome outcome, Effects& effects, AfterUnlock& after) REQUIRES(mu_);
  void note_flushed(WriteQueue::Id id, protocol::ErrorCode error) EXCLUDES(mu_);
  void finish(AfterUnlock& after) EXCLUDES(mu_);
  void start_timer(GroupTimer timer);
  ByteVector encode_batch(const std::vector<GroupRecord>& records) const;

  const std::unique_ptr<ShardLog> log_;
  const ShardEnvironment environment_;
  std::atomic<Status> status_ = Status::loading;
  std::atomic<bool> is_stopped_ = false;

  mutable Mutex mu_;
  ShardState state_ GUARDED_BY(mu_);
  WriteQueue writes_ GUARDED_BY(mu_);
  Appender appender_ GUARDED_BY(mu_) = Appender::idle;
  ConditionVariable appender_finished_;
};

}  // namespace cordwood::broker::groups
