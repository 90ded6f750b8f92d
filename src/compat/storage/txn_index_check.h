// Whether an entry of a .txnindex fits an aborted transaction as the batches tell it, in a log without
// lost markers. It is kept for users of the installed headers. Cordwood itself judges an index with storage/index/txn_index_audit.h.
//
// The two may rightly differ in what lies below the log start: a log that makes its producers' state anew, as after a truncation,
// begins there and forgets the transactions that were open before (Kafka 4.4.0: tests/golden/histories/truncation-forgets-*).
#pragma once

#include "storage/index/txn_index.h"

namespace cordwood::storage {

struct AbortedByBatches {
  AbortedEntry entry;
  // Base offset of its first batch that reaches the log start.
  Offset first_readable;
  // Its first batches may be gone, by retention or compaction, for all that is known.
  bool may_begin_earlier = false;
};

// Whether `found`, the entry of the same marker, hides from readers all records of the transaction and no others.
inline bool fits(const AbortedEntry& found, const AbortedByBatches& aborted, Offset log_start) {
  const AbortedEntry& entry = aborted.entry;
  const bool hides_all = found.producer_id == entry.producer_id && found.first_offset <= aborted.first_readable;
  const bool hides_no_others = found.first_offset >= entry.first_offset || entry.first_offset < log_start || aborted.may_begin_earlier;
  const Offset latest_stable = entry.last_stable_offset < log_start ? next(entry.last_offset) : entry.last_stable_offset;
  return hides_all && hides_no_others && found.last_stable_offset <= latest_stable;
}

}  // namespace cordwood::storage
