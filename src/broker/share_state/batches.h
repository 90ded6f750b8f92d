// Combines the state batches of a share partition.
//
// A list of batches is canonical if it is sorted, no two batches overlap, and adjacent batches differ. Where batches
// overlap, the higher delivery count wins, and then the higher state, as in Kafka. The result therefore does not depend
// on the order of writes, and a write may be repeated.
#pragma once

#include <span>
#include <vector>

#include "broker/share_state/partition_state.h"

namespace cordwood::broker::share_state {

// Returns the canonical form of any batches, without the offsets below `start_offset`. A batch that ends before it
// begins covers nothing. kUninitializedOffset removes no offsets.
std::vector<StateBatch> canonical_batches(std::span<const StateBatch> batches, Offset start_offset);

// Does the same for two lists that are canonical already, in linear time.
std::vector<StateBatch> merge_batches(std::span<const StateBatch> left, std::span<const StateBatch> right,
                                      Offset start_offset);

// These two convert from and to the StateBatch types of the generated messages and records.
template <class WireBatch>
std::vector<StateBatch> from_wire_batches(const std::vector<WireBatch>& wire) {
  std::vector<StateBatch> batches;
  batches.reserve(wire.size());
  for (const WireBatch& batch : wire) {
    batches.push_back({Offset{batch.first_offset}, Offset{batch.last_offset},
                       static_cast<DeliveryState>(batch.delivery_state), batch.delivery_count});
  }
  return batches;
}

template <class WireBatch>
void to_wire_batches(const std::vector<StateBatch>& batches, std::vector<WireBatch>& wire) {
  wire.reserve(batches.size());
  for (const StateBatch& batch : batches) {
    wire.push_back({.first_offset = batch.first_offset.value,
                    .last_offset = batch.last_offset.value,
                    .delivery_state = static_cast<std::int8_t>(batch.state),
                    .delivery_count = batch.delivery_count});
  }
}

}  // namespace cordwood::broker::share_state
