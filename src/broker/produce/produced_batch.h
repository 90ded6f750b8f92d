// What a Produce handler can tell about the records of a partition before it has validated them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "base/bytes.h"
#include "record/batch.h"
#include "record/walk.h"

namespace cordwood::broker {

// The first version of Produce that may carry zstd.
inline constexpr std::int16_t kZstdProduceVersion = 7;
// The first version whose response names the current leader (KIP-951).
inline constexpr std::int16_t kLeaderHintProduceVersion = 10;
// The first version that names topics by their ids.
inline constexpr std::int16_t kTopicIdsProduceVersion = 13;

// The header of the first batch if it has magic 2, whatever else is wrong with the bytes.
inline std::optional<record::BatchHeader> peek_batch_header(BytesView records) {
  if (records.size() < record::kHeaderSize) return {};
  const record::BatchHeader header = *record::read_header(records);
  if (header.magic != 2) return {};
  return header;
}

inline bool is_transactional_batch(BytesView records) {
  const std::optional<record::BatchHeader> header = peek_batch_header(records);
  return header && header->is_transactional();
}

// Kafka checks a request's records twice: their outer form before it turns to the partition, and their content in the
// log. This is the first check.
inline bool has_one_whole_batch(BytesView records) {
  const auto whole_batch_at = [&](std::size_t at) -> std::int64_t {
    if (records.size() - at < record::kMagicPrefix) return 0;
    const auto prefix = record::read_prefix(records.subspan(at));
    if (!prefix || prefix->magic != 2) return 0;
    const std::int64_t size = prefix->total_size().value;
    return size <= static_cast<std::int64_t>(records.size() - at) ? size : 0;
  };
  const std::int64_t first = whole_batch_at(0);
  return first > 0 && whole_batch_at(static_cast<std::size_t>(first)) == 0;
}

}  // namespace cordwood::broker
