// Decides how one transaction in doubt ends, from the state and the log of its coordinator. It does no I/O, and
// compares no clocks of different machines. The table is in docs/contributing/internals/coordinators.md.
//
// Thread safety: a plain value.
#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/types.h"
#include "broker/replication/leader/in_doubt_transactions.h"
#include "broker/replication/marker_channel.h"
#include "broker/transactions/transaction.h"

namespace cordwood::broker::transactions {

enum class Resolution : std::uint8_t {
  wait,       // Its producer or its coordinator may still end it.
  committed,  // These two are the coordinator's own decision.
  aborted,
  unknown,  // Nobody will end it, and nothing proves its outcome. It must be aborted.
};

class Inquiry {
 public:
  // `age` is how long the transaction has been in doubt. All evidence must be read after `open` was.
  Inquiry(TopicPartition partition, const InDoubtTransaction& open, DurationMs age)
      : partition_(std::move(partition)), open_(open), age_(age) {}

  const InDoubtTransaction& open() const { return open_; }

  // Takes a broker's current state of the producer's transactional id, as far as DescribeTransactions shows it.
  void note_state(const Transaction& state);
  // Whether such a state shows that a marker will come. The log then need not be read.
  bool is_in_progress() const { return is_in_progress_; }

  // Takes the values in __transaction_state that name the producer, oldest first.
  void note_record(const Transaction& value);
  // Call it once the log has been read up to its high watermark.
  Resolution resolution() const;
  // The marker for any resolution but `wait`. The log rejects it if the transaction has changed since `open`.
  TxnMarker marker() const;

 private:
  bool is_own_decision(const Transaction& value) const;

  TopicPartition partition_;
  InDoubtTransaction open_;
  DurationMs age_;
  bool is_in_progress_ = false;
  std::optional<ProducerEpoch> highest_state_epoch_;
  std::optional<Transaction> last_record_;
  std::optional<Resolution> decision_;
};

}  // namespace cordwood::broker::transactions
