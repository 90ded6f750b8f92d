// Finds the transactions that were open before lost offsets, and whose producer goes on after them.
//
// Their marker may have been lost, and they would then share the outcome of the producer's next transaction.
// Thread safety: none. The class does no I/O.
#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "storage/check/offset_ranges.h"
#include "storage/index/txn_index_audit.h"

namespace cordwood::storage {

class SpanningTransactions {
 public:
  SpanningTransactions() = default;
  SpanningTransactions(OffsetRanges lost, Offset log_start) : lost_(std::move(lost)), log_start_(log_start) {}

  // Call these in the order of the offsets. `bytes` is read only for a marker, and is empty for one that repair adds.
  void see(const record::BatchHeader& header, BytesView bytes);
  void see_snapshot(Offset offset, std::span<const ProducerEntry> producers);

  // Returns where each of their markers would have been.
  std::vector<LostMarker> finish();

 private:
  struct Open {
    Offset known_until;  // It had not ended before this offset.
    std::int16_t producer_epoch = 0;
    std::vector<LostMarker> doubts;
  };

  OffsetRanges lost_;
  Offset log_start_;
  std::map<std::int64_t, Open> open_;  // by producer id
  std::vector<LostMarker> found_;
};

}  // namespace cordwood::storage
