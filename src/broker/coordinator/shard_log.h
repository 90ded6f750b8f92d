// The log of one partition of an internal topic, as its shard uses it during one leader epoch.
//
// Thread safety: safe for all threads.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <variant>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "broker/coordinator/journal.h"
#include "broker/coordinator/state_machine.h"
#include "broker/replication/marker_channel.h"
#include "protocol/error_code.h"
#include "storage/producer/producer_state.h"

namespace cordwood::broker::coordinator {

// A batch of a producer's open transaction.
struct TransactionalAppend {
  BatchProducer producer;
  storage::TransactionRules rules;  // from the verification of the transaction
};

using AppendKind = std::variant<std::monostate, TransactionalAppend, TxnMarker>;

struct AppendOutcome {
  protocol::ErrorCode error = protocol::ErrorCode::NONE;  // as listed in operation.h
  bool is_flush_due = false;             // flush.messages requires an fsync before the batch is acknowledged
  Offset end_offset{0};                  // the batch is committed once the high watermark has reached this
  const char* exceeded_limit = nullptr;  // the topic setting for which the batch is too large, if that is the error
};

class ShardLog {
 public:
  virtual ~ShardLog() = default;

  virtual std::string name() const = 0;  // "__consumer_offsets-7"
  virtual bool is_empty() const = 0;
  virtual ByteCount max_batch_size() const = 0;

  // Reads the whole log into `target`, waiting for the disk, and returns its end offset. Records that cannot be decoded
  // are logged and skipped. Fails with Errc::closed if leadership is lost meanwhile.
  virtual Result<Offset> replay(Replayable& target) = 0;

  // Appends a batch without an fsync. It may wait for the disk, for example to roll a segment.
  virtual AppendOutcome append(MutableBytesView batch, const AppendKind& kind) = 0;
  // Like append(), but returns nothing and appends nothing if it would have to wait.
  virtual std::optional<AppendOutcome> try_append(MutableBytesView batch, const AppendKind& kind) = 0;

  // Calls `done` once everything appended so far is on the disk, or with NOT_COORDINATOR if that fails. The call may
  // come on any thread, or before this function returns.
  virtual void when_flushed(std::function<void(protocol::ErrorCode)> done) = 0;

  // Absent once the log has failed or this broker has stopped leading it in the shard's epoch.
  virtual std::optional<Offset> high_watermark() const = 0;
  // Calls `wake` once when high_watermark() may have changed: on any thread, possibly from inside an append.
  virtual void watch(std::function<void()> wake) = 0;
};

}  // namespace cordwood::broker::coordinator
