// The log of one __consumer_offsets partition, as its shard uses it. Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "broker/groups/group_replay.h"
#include "protocol/error_code.h"

namespace cordwood::broker::groups {

struct AppendOutcome {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;  // as a client receives it
  bool is_flush_due = false;  // flush.messages requires an fsync before the batch is acknowledged
};

class ShardLog {
 public:
  virtual ~ShardLog() = default;

  virtual std::string name() const = 0;  // "__consumer_offsets-7"

  // Reads the whole log and waits for the disk. Records that cannot be decoded are logged and skipped.
  virtual Result<ReplayedGroups> replay() = 0;

  // The version in which offset commits are written. See encode() in record_codec.h.
  virtual std::int16_t offset_value_version() const = 0;

  // Appends a batch without an fsync. It may wait for the disk, for example to roll a segment.
  virtual AppendOutcome append(MutableBytesView batch) = 0;
  // Like append(), but returns nothing and appends nothing if it would have to wait.
  virtual std::optional<AppendOutcome> try_append(MutableBytesView batch) = 0;

  // Calls `done` once everything appended so far is on the disk, or with NOT_COORDINATOR if that fails. The call may
  // come on any thread, or before this function returns.
  virtual void when_flushed(std::function<void(protocol::ErrorCode)> done) = 0;
};

}  // namespace cordwood::broker::groups
