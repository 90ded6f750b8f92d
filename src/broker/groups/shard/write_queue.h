// The unfinished writes of a shard in log order, and the responses that wait for them.
//
// The life of a write:
//  1. push(): its change is already in memory.
//  2. appended(): the batch is in the log. If it is not, the change is undone, and so are those of later writes that
//     build on it. Writes of other groups continue.
//  3. flushed(), if flush.messages made an fsync due.
//  4. complete(), once all earlier writes are complete: Write::done runs and the responses are released.
// The queue does no I/O. Thread safety: none; the shard's lock guards it.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "broker/groups/effects.h"
#include "broker/groups/shard/shard_log.h"
#include "protocol/error_code.h"

namespace cordwood::broker::groups {

class WriteQueue {
 public:
  using Id = std::uint64_t;

  struct ReleasedResponse {
    PendingResponse send;
    protocol::ErrorCode write_error = protocol::ErrorCode::NONE;
  };

  // `batch` is the encoded form of the write's records. `responses` are those of the operation that made the write.
  void push(Write write, ByteVector batch, std::vector<PendingResponse> responses);

  // If `group` has an unfinished write, moves `responses` behind the last one and leaves the vector empty.
  void hold(const std::string& group, std::vector<PendingResponse>& responses);

  struct NextAppend {
    Id id = 0;
    MutableBytesView batch;  // valid until appended(id), and usable without the shard's lock
  };
  // Returns the oldest write that is not in the log yet. It returns the same one until appended() is called.
  std::optional<NextAppend> next_append();
  // The undo steps of failed writes add to `effects`.
  void appended(Id id, AppendOutcome outcome, Effects& effects);
  void flushed(Id id, protocol::ErrorCode error);

  // Removes the finished writes from the front. Their `done` steps add to `effects`.
  void complete(Effects& effects, std::vector<ReleasedResponse>& released);

 private:
  enum class Stage { queued, flushing, finished };
  struct Entry {
    Write write;
    ByteVector batch;
    std::vector<PendingResponse> own_responses;
    std::vector<PendingResponse> held_responses;
    Stage stage = Stage::queued;
    protocol::ErrorCode error = protocol::ErrorCode::NONE;
  };

  Id end_id() const { return first_id_ + entries_.size(); }
  Entry& entry(Id id) { return entries_[id - first_id_]; }
  void fail_with_dependents(Id id, protocol::ErrorCode error, Effects& effects);

  std::deque<Entry> entries_;
  Id first_id_ = 0;
  Id next_append_id_ = 0;  // no earlier write is queued
  // The last write of each group among those below `indexed_end_id_`. Only hold() extends the index, because most
  // writes are complete before anything could wait for them.
  std::map<std::string, Id> last_write_;
  Id indexed_end_id_ = 0;
};

}  // namespace cordwood::broker::groups
