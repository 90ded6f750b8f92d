#include <algorithm>
#include <optional>

#include "record/batch.h"
#include "record/validation.h"

namespace cordwood::record {

std::optional<TimestampMs> check_uncompressed_produce(BytesView records, const ValidationRules& rules) {
  if (records.size() < kHeaderSize || read_header(records)->codec_bits() != 0) return std::nullopt;
  ByteVector copy = to_vector(records);
  const ValidatedBatch validated = validate_produce(copy, rules);
  if (validated.fault != ProduceFault::none) return std::nullopt;
  ByteVector completed = to_vector(records);
  set_max_timestamp(completed, rules.timestamp_type, validated.header.max_timestamp);
  if (!std::ranges::equal(completed, validated.batch)) return std::nullopt;
  return validated.header.max_timestamp;
}

}  // namespace cordwood::record
