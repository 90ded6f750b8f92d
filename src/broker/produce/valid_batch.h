// A batch of a Produce request between its validation and the result of its append.
#pragma once

#include <cstddef>
#include <span>
#include <type_traits>
#include <utility>

#include "broker/produce/messages.h"
#include "broker/replication/partition.h"
#include "record/validation.h"

namespace cordwood::broker {

struct ValidBatch {
  ValidBatch(const ProduceEntry& of, record::ValidatedBatch&& batch, record::TimestampType type)
      : entry(&of), validated(std::move(batch)), timestamp_type(type) {}

  Partition& partition() const { return *entry->partition; }

  const ProduceEntry* entry;
  record::ValidatedBatch validated;
  record::TimestampType timestamp_type;  // of the topic
  Partition::Appended appended;          // set by the append
};
// A vector must move them, because `validated.batch` may lie in `validated.rebuilt`.
static_assert(std::is_nothrow_move_constructible_v<ValidBatch>);

// The memory of the batches that were compressed again. The others lie in their request's frame.
inline std::size_t rebuilt_bytes_of(std::span<const ValidBatch> batches) {
  std::size_t bytes = 0;
  for (const ValidBatch& batch : batches) bytes += batch.validated.rebuilt.size();
  return bytes;
}

}  // namespace cordwood::broker
