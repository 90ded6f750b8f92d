// The state of one partition of an internal topic, as the runtime sees it. runtime.h describes the whole model.
//
// For each type of record that it writes, a state machine (or the part of it that holds durable state) also has
//   Encoded encode(const Record&) const;             any struct with `ByteVector key` and `optional<ByteVector> value`
//   static std::string_view key_of(const Record&);   the group id or transactional id
//   void apply(const Record&, Journal&);             the only place where durable state changes
// Thread safety: none. The runtime calls replay() on one thread before it shares the object, and everything else under
// the shard's lock. No method may wait for a disk or call into another shard.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "broker/coordinator/journal.h"
#include "broker/replication/marker_channel.h"
#include "protocol/error_code.h"
#include "record/batch.h"
#include "record/record.h"

namespace cordwood::broker::coordinator {

class Operation;

// The part of a state machine that a log can be replayed into, with or without a broker.
class Replayable {
 public:
  virtual ~Replayable() = default;

  // Decodes a record of the log and applies it. After an error the record is logged and skipped.
  virtual Result<void> replay(BytesView key, std::optional<BytesView> value, Journal& journal) = 0;
  // Applies a transaction marker, live or in a replay.
  virtual void end_transaction(std::int64_t /*producer_id*/, TxnResult /*result*/, Journal& /*journal*/) {}
};

// Passes one record of a log to `target`, as a marker or as data. `batch` is null for message formats 0 and 1.
Result<void> replay_record(Replayable& target, const record::BatchHeader* batch, const record::RecordView& record);

class StateMachine : public Replayable {
 public:
  // The replay is complete, and the high watermark has passed it. This is the place to start timers.
  virtual void on_loaded(Operation& /*operation*/) {}
  // This broker has stopped leading the partition. This is the place to respond to requests that wait in soft state.
  // Nothing can be written, all timers are gone, and no further operation runs.
  virtual void on_unloaded(Operation& /*operation*/) {}
  // The undo steps of one or more batches of `key` have run. Timers and other soft state are not rolled back, so this
  // is the place to repair them.
  virtual void on_rolled_back(const std::string& /*key*/, protocol::ErrorCode /*error*/, Operation& /*operation*/) {}
};

}  // namespace cordwood::broker::coordinator
