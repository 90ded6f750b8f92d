// The unfinished writes of a shard in log order, and the responses that wait for them.
//
// The life of a write:
//  1. push(): its change is already in memory.
//  2. appended(): the batch is in the log. If it is not, the change is undone, and so are those of later writes that
//     may build on it: those with a common key or producer, and markers. Other writes continue.
//  3. flushed(), if an fsync is due.
//  4. complete(), once the high watermark has passed it and all earlier writes are complete.
// The queue does no I/O. Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/types.h"
#include "broker/coordinator/journal.h"
#include "broker/coordinator/shard_log.h"
#include "protocol/error_code.h"

namespace cordwood::broker::coordinator {

class Operation;
using Response = std::function<void(protocol::ErrorCode)>;
using WriteCallback = std::function<void(protocol::ErrorCode, Operation&)>;

// One batch, and what has to happen when it ends.
struct Write {
  ByteVector batch;
  AppendKind kind;
  Journal journal{Journal::Mode::live};
  bool needs_flush = false;         // even if flush.messages makes none due
  bool continues_previous = false;  // it belongs to the same operation, and fails with it
  std::vector<Response> responses;
  std::vector<WriteCallback> when_done;
  std::vector<WriteCallback> when_timed_out;
};

// What the shard has to do because writes have ended.
struct WriteEvents {
  template <class T>
  struct WithError {
    T value;
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
  };
  std::vector<WithError<std::string>> rolled_back_keys;
  std::vector<WithError<WriteCallback>> callbacks;
  std::vector<WithError<Response>> responses;
};

class WriteQueue {
 public:
  using Id = std::uint64_t;

  bool empty() const { return entries_.empty(); }
  // The writes that have timed out and still wait for the high watermark.
  std::size_t timed_out_count() const { return timed_out_end_id_ > first_id_ ? timed_out_end_id_ - first_id_ : 0; }

  void push(Write write);
  // Undoes a write instead of pushing it. No later write may have been applied, or only those rejected before.
  static void reject(Write write, protocol::ErrorCode error, WriteEvents& events);

  bool has_unfinished_write(std::string_view key);
  // Makes `response` wait for the last unfinished write of `key`, which must have one.
  void hold(std::string_view key, Response response, WriteEvents& events);

  struct NextAppend {
    Id id = 0;
    // These are valid until appended(id), and usable without the shard's lock.
    MutableBytesView batch;
    const AppendKind* kind = nullptr;
    std::string_view first_key = {};  // empty if the write changes no key
  };
  // Returns the oldest write that is not in the log yet. It returns the same one until appended() is called.
  std::optional<NextAppend> next_append();
  // Returns whether the write now waits for flushed().
  bool appended(Id id, const AppendOutcome& outcome, WriteEvents& events);
  void flushed(Id id, protocol::ErrorCode error);

  // Whether the oldest write waits for nothing but the high watermark.
  bool waits_for_high_watermark() const { return !empty() && entries_.front().stage == Stage::replicating; }
  // Removes the finished writes from the front. Without a high watermark, those that wait for it fail.
  void complete(std::optional<Offset> high_watermark, WriteEvents& events);

  // Gives `deadline` to the writes that have none. Deadlines must not decrease.
  void start_timeouts(MonotonicNs deadline);
  std::optional<MonotonicNs> next_timeout() const;
  void time_out(MonotonicNs now, WriteEvents& events);

  // Drops all writes without undoing them or running their callbacks. Their responses get NOT_COORDINATOR.
  void abandon(WriteEvents& events);

 private:
  enum class Stage { queued, flushing, replicating, finished };
  struct Entry {
    Write write;
    std::vector<Response> held_responses;
    Stage stage = Stage::queued;
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
    Offset end_offset;
    MonotonicNs deadline;
  };

  Id end_id() const { return first_id_ + entries_.size(); }
  Entry& entry(Id id) { return entries_[id - first_id_]; }
  void fail_with_dependents(Id id, protocol::ErrorCode error, WriteEvents& events);
  static void undo(Journal& journal, protocol::ErrorCode error, WriteEvents& events);
  static void release(Entry& entry, protocol::ErrorCode own_error, protocol::ErrorCode held_error, WriteEvents& events);
  void run_commit_steps(Entry& entry);
  void pop_front();

  std::deque<Entry> entries_;
  Id first_id_ = 0;
  Id next_append_id_ = 0;    // no earlier write is queued
  Id deadline_end_id_ = 0;   // earlier writes have a deadline
  Id timed_out_end_id_ = 0;  // earlier writes have timed out
  // The last write of each key among those below `indexed_end_id_`. Only a lookup extends the index, because most
  // writes are complete before anything could wait for them.
  std::map<std::string, Id, std::less<>> last_write_;
  Id indexed_end_id_ = 0;
  // Of writes that failed after their append. They are in the log, so the next write that commits commits them too.
  std::vector<std::function<void()>> postponed_commit_steps_;
};

}  // namespace cordwood::broker::coordinator
