// Follows the transactions of a held log into a range that is being filled, so that a gap hides no outcome.
//
// The functions fail like the methods of HeldLog.
#pragma once

#include <cstdint>
#include <map>

#include "storage/plan/facts.h"
#include "storage/repair/held_log.h"

namespace cordwood::storage {

struct HoleTransaction {
  bool is_open = false;
  std::int16_t producer_epoch = 0;
};
// The state after each producer's last batch, by producer id.
using HoleTransactions = std::map<std::int64_t, HoleTransaction>;
void track_transaction(HoleTransactions& transactions, const BatchToAppend& batch);

// Returns those that are open at the cursor, and are not known to outlast the range. `staged` is of the batches that
// fill the range up to there.
Result<HoleTransactions> find_doubtful_transactions(HeldLog& log, const recovery::Facts& facts,
                                                    const HoleTransactions& staged);

// Stages the batches that `repair --accept-loss` has written from the cursor to `end`. That command knew only this
// replica, so a transaction that the peers' batches leave without a marker gets one here.
Result<void> stage_substitutes(HeldLog& log, const Hole& hole, const recovery::Facts& facts, Offset end,
                               HoleTransactions& staged);

}  // namespace cordwood::storage
