// The side effects of an operation on groups: records to write, timers to start and responses to send.
//
// The rules of groups do no I/O and take no lock. They change the state in memory and add their side effects here,
// and the Shard carries them out.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "broker/groups/record_codec.h"
#include "protocol/error_code.h"

namespace cordwood::broker::groups {

struct Effects;

// Records that are appended as one batch. Both callbacks are optional and run under the shard's lock.
struct Write {
  using Callback = std::function<void(const std::vector<GroupRecord>& records, protocol::ErrorCode, Effects&)>;

  std::vector<GroupRecord> records;  // not empty
  // Takes the change back if the batch did not reach the log. Later writes of the same groups are undone first.
  // It does not run after a failed fsync, because the records are in the log then.
  Callback undo;
  // Runs once the batch is as durable as flush.messages requires, or has failed. Writes are done in log order.
  Callback done;
};

// Runs `action` under the shard's lock. A timer cannot be cancelled, so the action checks whether it still applies.
struct GroupTimer {
  MonotonicNs deadline;
  std::string group;
  std::function<void(Effects&)> action;
};

// Sends a response, with no lock held, once every write of the group up to this operation is done. `write_error` is
// NONE, the error of the operation's own write, or NOT_COORDINATOR if it waited for another write that failed.
using PendingResponse = std::function<void(protocol::ErrorCode write_error)>;

struct Effects {
  std::vector<Write> writes;
  std::vector<GroupTimer> timers;
  std::vector<PendingResponse> responses;

  bool empty() const { return writes.empty() && timers.empty() && responses.empty(); }
};

}  // namespace cordwood::broker::groups
