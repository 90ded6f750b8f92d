// One partition of an internal topic during one leader epoch: its state machine, its log, its writes and its timers.
//
// runtime.h describes the life of a write. The lock is never held while waiting for the disk or sending a response.
// Thread safety: safe for all threads. Lock order: shard, then partition and log. It must be owned by a shared_ptr.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/executor.h"
#include "base/io_pool.h"
#include "base/log.h"
#include "base/mutex.h"
#include "broker/coordinator/operation.h"
#include "broker/coordinator/shard_log.h"
#include "broker/coordinator/state_machine.h"
#include "broker/coordinator/timer_table.h"
#include "broker/coordinator/write_queue.h"
#include "protocol/error_code.h"
#include "record/compression.h"

namespace cordwood::broker::coordinator {

// Everything referenced here must stay alive until Shard::stop() has returned.
struct ShardEnvironment {
  const Clock& clock;
  Logger& logger;
  Executor& timers;
  IoPool& io_pool;
  // Shards with the same lane replay one after the other, so that an election does not occupy the whole pool.
  IoPool::Lane load_lane = nullptr;
};

struct ShardOptions {
  // How long a response waits for the high watermark. Waiting for the local disk does not count.
  DurationMs write_timeout{5'000};
  record::CompressionSettings compression = {};
  // Of batches without a producer. Kafka 4.4.0's group coordinator writes 0, and its transaction coordinator -1.
  std::int32_t base_sequence = -1;
  // New writes fail while this many have timed out and still wait. This bounds memory while replication is stuck.
  std::size_t max_timed_out_writes = 10'000;
};

class Shard : public std::enable_shared_from_this<Shard> {
 public:
  enum class Status { loading, active, load_failed, unloaded };
  using MakeMachine = std::function<std::unique_ptr<StateMachine>()>;

  Shard(std::unique_ptr<ShardLog> log, const ShardEnvironment& environment, ShardOptions options,
        MakeMachine make_machine);

  std::string name() const { return log_->name(); }
  // Operations and reads run only while the shard is active.
  Status status() const { return status_.load(); }
  // How long the last replay of the log took, or 0 before the first one has ended.
  DurationNs load_time() const { return DurationNs{load_time_ns_.load()}; }

  // Has the log replayed into a new state machine: at once if it is empty, otherwise on the I/O pool. The shard becomes
  // active when the high watermark has passed the replayed records. Call it once, and again after a failure, which the
  // log has reported by then.
  void start_loading();
  // Like start_loading(), but replays the log in this thread, which waits for the disk.
  void load_now();
  // Replays the log in this thread unless another thread is doing so, and returns when the replay has ended.
  void finish_loading();
  // Stops the shard for good. Everything that waits gets NOT_COORDINATOR. It waits for an append that is under way.
  void unload();
  // Disables the timers and appends the queued writes, which waits for the disk. Later writes are appended by the
  // thread that makes them, and nothing waits for the high watermark any more. Idempotent.
  void stop();

  // Calls `action(Machine&, Operation&)` under the lock, and then carries out the operation. Without a key, its
  // responses wait only for its own write. Returns NONE, or an error without calling `action` if the shard is not
  // active.
  template <class Machine, class Function>
  protocol::ErrorCode run(std::optional<std::string_view> key, Function&& action) {
    // The reference wrapper keeps std::function from allocating.
    auto typed = [&action](StateMachine& machine, Operation& operation) {
      action(static_cast<Machine&>(machine), operation);
    };
    return run_untyped(key, std::ref(typed));
  }
  using MachineAction = std::function<void(StateMachine&, Operation&)>;
  // Like run() without a key. If the shard is not active yet, the action runs right after StateMachine::on_loaded().
  void run_when_loaded(MachineAction action);

  // Appends a transaction marker after the writes made so far, and applies it. `done` is as in Operation::respond().
  void end_transaction(const TxnMarker& marker, Response done);

  // Returns `reader(const Machine&)`, called under the lock. The shard must be active or have been active.
  template <class Machine, class Reader>
  auto read(Reader&& reader) const {
    MutexLock lock(mu_);
    return reader(static_cast<const Machine&>(*machine_));
  }
  std::size_t timer_count() const;

  // Appends the queued writes in this thread, unless another thread is doing so. A caller that is about to block until
  // its response arrives uses this, so that it does not depend on the I/O pool.
  void append_queued();

 private:
  friend class Operation;

  // The state of disk work that one thread at a time does without the lock.
  enum class Job { idle, requested, running };

  // The work that has to wait until the lock is released.
  struct AfterUnlock {
    WriteEvents events;  // only the responses are left by then
    std::vector<WriteQueue::Id> flushes;
    std::vector<std::function<void()>> tasks;
    bool start_appender = false;
  };

  protocol::ErrorCode run_untyped(std::optional<std::string_view> key, const MachineAction& action) EXCLUDES(mu_);
  void operate(std::optional<std::string_view> key, const MachineAction& action, AfterUnlock& after) REQUIRES(mu_);
  // Takes the writes as far as they get without waiting, and runs the operations that follow from them.
  void advance(AfterUnlock& after) REQUIRES(mu_);
  void append_without_waiting(AfterUnlock& after) REQUIRES(mu_);
  void note_appended(const WriteQueue::NextAppend& write, const AppendOutcome& outcome, AfterUnlock& after)
      REQUIRES(mu_);
  void complete_writes(AfterUnlock& after) REQUIRES(mu_);
  bool run_follow_ups(AfterUnlock& after) REQUIRES(mu_);
  void finish(AfterUnlock& after) EXCLUDES(mu_);

  bool request_load() EXCLUDES(mu_);
  void load() EXCLUDES(mu_);
  void activate_if_committed(AfterUnlock& after) REQUIRES(mu_);
  bool start_watching() REQUIRES(mu_);
  void note_log_changed() EXCLUDES(mu_);
  void note_flushed(WriteQueue::Id id, protocol::ErrorCode error) EXCLUDES(mu_);

  void schedule_wake_up() REQUIRES(mu_);
  void cancel_wake_up() REQUIRES(mu_);
  void wake_up() EXCLUDES(mu_);
  void run_timer(TimerTable::Timer timer, AfterUnlock& after) REQUIRES(mu_);

  const std::unique_ptr<ShardLog> log_;
  const ShardEnvironment environment_;
  const ShardOptions options_;
  const MakeMachine make_machine_;
  std::atomic<Status> status_ = Status::loading;  // changed only under mu_
  std::atomic<bool> is_stopped_ = false;
  std::atomic<std::int64_t> load_time_ns_ = 0;

  mutable Mutex mu_;
  std::unique_ptr<StateMachine> machine_ GUARDED_BY(mu_);  // null until the replay has ended
  Offset replayed_end_ GUARDED_BY(mu_);
  std::vector<MachineAction> when_loaded_ GUARDED_BY(mu_);
  Job loader_ GUARDED_BY(mu_) = Job::idle;

  WriteQueue writes_ GUARDED_BY(mu_);
  // Operations append only while this is `idle`, which keeps the batches in order.
  Job appender_ GUARDED_BY(mu_) = Job::idle;
  bool is_watching_ GUARDED_BY(mu_) = false;
  MonotonicNs next_oversized_write_log_ GUARDED_BY(mu_) = MonotonicNs{0};
  ConditionVariable job_finished_;

  TimerTable timers_ GUARDED_BY(mu_);
  // The shard has one timer in the executor. It is moved only to an earlier time, so most operations leave it alone.
  TimerId wake_up_id_ GUARDED_BY(mu_) = 0;
  MonotonicNs wake_up_at_ GUARDED_BY(mu_);
};

}  // namespace cordwood::broker::coordinator
