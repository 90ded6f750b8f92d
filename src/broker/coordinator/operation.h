// One step of a state machine, under its shard's lock: the records that it writes, its timers and its responses.
//
// The records of an operation form one batch, which is appended when the operation ends. A write ends in one of these
// ways, with the code that Kafka's coordinators give a client:
//   NONE                       it is as durable as flush.messages requires, and below the high watermark
//   UNKNOWN_SERVER_ERROR       it exceeds max.message.bytes or segment.bytes; it was undone
//   INVALID_PRODUCER_EPOCH, INVALID_TXN_STATE, TRANSACTION_COORDINATOR_FENCED
//                              the log rejected a transactional batch or a marker; it was undone
//   NOT_COORDINATOR            the append failed or it built on one that failed (both undone), or the fsync failed or
//                              leadership was lost (the next leader's log decides whether it counts)
//   COORDINATOR_NOT_AVAILABLE  too many writes are waiting for the high watermark; it was undone
// If the high watermark does not pass an appended write within the write timeout, its responses get
// COORDINATOR_NOT_AVAILABLE. The write stays applied and still ends in one of the ways above.
// Thread safety: none. It is valid only during the call that it was passed to.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "broker/coordinator/journal.h"
#include "broker/coordinator/shard_log.h"
#include "broker/coordinator/timer_table.h"
#include "broker/coordinator/write_queue.h"
#include "protocol/error_code.h"
#include "record/builder.h"

namespace cordwood::broker::coordinator {

class Shard;

// A way back into a shard from another thread or a later time. It does not keep the shard alive.
class ShardHandle {
 public:
  ShardHandle() = default;
  explicit ShardHandle(std::weak_ptr<Shard> shard) : shard_(std::move(shard)) {}

  // Runs `action` as an operation on `key`. Returns false without calling it if the shard has been unloaded, so
  // `action` may refer to the state machine. The caller must not be inside an operation.
  bool run(std::string_view key, const Action& action) const;

 private:
  std::weak_ptr<Shard> shard_;
};

class Operation {
 public:
  Operation(const Operation&) = delete;
  Operation& operator=(const Operation&) = delete;

  // Adds `record` to the batch and applies it at once. `state` has encode(), key_of() and apply() (state_machine.h).
  template <class State, class Record>
  void write(State& state, const Record& record) {
    const auto encoded = state.encode(record);
    Journal& journal = add_record(encoded.key, encoded.value);
    journal.touch(state.key_of(record));
    state.apply(record, journal);
  }
  template <class State, class Records>
  void write_all(State& state, const Records& records) {
    for (const auto& record : records) write(state, record);
  }

  // Lets the records fill as many batches as max.message.bytes requires. If one fails, the earlier ones stay.
  void allow_several_batches();
  // Makes the batch transactional. Call it before the first write().
  void write_in_transaction(const TransactionalAppend& transaction) { transaction_ = transaction; }
  // Has the batch fsynced before it counts as done, even if the topic's flush.messages does not ask for that.
  void require_flush() { needs_flush_ = true; }
  // Adds an undo step for soft state to the batch (Journal::on_undo). Call it after write().
  void on_undo(std::function<void()> step) { writes_.back().journal.on_undo(std::move(step)); }
  // Adds a step that runs when the batch is committed (Journal::on_commit). Call it after write().
  void on_commit(std::function<void()> step) { writes_.back().journal.on_commit(std::move(step)); }
  bool has_written() const { return !writes_.empty(); }
  // Returns a lower bound for the offsets of this operation's records. It is exact if no other write is unfinished.
  Offset min_write_offset() const;

  // Calls `response(error)` once, with no lock held, when this operation's write has ended or timed out. An operation
  // without a write waits for the unfinished writes of its key instead, because its response may reveal them. If one of
  // those fails, the error is NOT_COORDINATOR.
  void respond(Response response) { responses_.push_back(std::move(response)); }
  // Whether a response would have to wait for a write.
  bool must_wait();
  // Calls `task` as soon as the lock is released, without waiting for any write.
  void after_unlock(std::function<void()> task) { unlocked_tasks_.push_back(std::move(task)); }

  // Runs `callback(error, operation)` as a new operation once this operation's write has ended, however long that
  // takes. It does not run if the shard is unloaded first. Responses of the new operation wait only for its own write.
  // An operation that writes nothing drops the callback.
  void when_done(WriteCallback callback) { when_done_.push_back(std::move(callback)); }
  // Like when_done(), but it runs if the write times out. The when_done() callbacks still follow.
  void when_timed_out(WriteCallback callback) { when_timed_out_.push_back(std::move(callback)); }

  // Runs `action` at `deadline` as an operation on `name.key`. It replaces the timer of the same name, so the number of
  // timers is bounded by the state that they belong to. If the action's write is undone, the action runs again half a
  // second later, unless the timer has been set again. An action therefore checks whether it still applies.
  void set_timer(const TimerName& name, MonotonicNs deadline, Action action);
  // Gives a timer a new deadline without allocating. Returns false if it is not set.
  bool move_timer(const TimerName& name, MonotonicNs deadline);
  void cancel_timer(const TimerName& name);
  void cancel_timers(std::string_view key);  // all with this key
  // Absent if the timer is not set. A timer is not set while its own action runs.
  std::optional<MonotonicNs> timer_deadline(const TimerName& name) const;

  ShardHandle shard() const;

 private:
  friend class Shard;

  Operation(Shard& shard, std::optional<std::string_view> key, std::vector<std::function<void()>>& unlocked_tasks)
      : shard_(shard), key_(key), unlocked_tasks_(unlocked_tasks) {}

  Journal& add_record(const ByteVector& key, const std::optional<ByteVector>& value);
  Journal& add_marker(const TxnMarker& marker);
  void start_batch();
  void finish_batch();

  Shard& shard_;
  const std::optional<std::string_view> key_;
  std::vector<std::function<void()>>& unlocked_tasks_;
  std::optional<ByteCount> split_size_;  // set if the records may fill several batches
  bool needs_flush_ = false;
  std::optional<TransactionalAppend> transaction_;
  std::optional<record::BatchBuilder> builder_;  // of the last write, until it is finished
  TimestampMs batch_time_;
  std::vector<Write> writes_;
  std::vector<Response> responses_;
  std::vector<WriteCallback> when_done_;
  std::vector<WriteCallback> when_timed_out_;
};

}  // namespace cordwood::broker::coordinator
