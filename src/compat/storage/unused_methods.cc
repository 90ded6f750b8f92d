// Released methods of the storage classes that have no caller in the product.
#include <cstdint>
#include <optional>

#include "storage/index/offset_index.h"
#include "storage/producer/producer_state.h"

namespace cordwood::storage {

std::optional<IndexEntry> OffsetIndex::last_at_or_before(FilePosition wanted) const {
  const std::optional<IndexEntry> found = neighbors_of(wanted, ReadMode::may_wait).value().at_or_before;
  if (found && (found->offset < base_offset_ || found->position < FilePosition{0})) return std::nullopt;
  return found;
}

void ProducerState::look_ahead_from(const ProducerState& other, std::int64_t producer_id) {
  const auto known = other.producers_.find(producer_id);
  if (known != other.producers_.end()) producers_.try_emplace(producer_id, known->second);
}

}  // namespace cordwood::storage
