#include "storage/cleaner/record_rewriter.h"

#include <algorithm>

#include "record/stream/record_copy.h"

namespace cordwood::storage {

RecordRewriter::RecordRewriter(const record::BatchHeader& original, std::optional<TimestampMs> horizon)
    : append_time_(original.timestamp_type() == record::TimestampType::log_append_time),
      original_base_(original.base_timestamp),
      original_max_(original.max_timestamp),
      has_base_(horizon.has_value()),
      base_timestamp_(horizon.value_or(kNoTimestamp)) {}

std::int64_t RecordRewriter::count_record(const record::RecordShape& shape) {
  const TimestampMs timestamp =
      append_time_ ? original_max_ : TimestampMs{record::add_wrapping(original_base_.value, shape.timestamp_delta)};
  if (!has_base_) {
    base_timestamp_ = timestamp;
    has_base_ = true;
  }
  max_timestamp_ = std::max(max_timestamp_, timestamp);
  ++count_;
  return record::subtract_wrapping(timestamp.value, base_timestamp_.value);
}

void RecordRewriter::append(const record::RecordShape& shape, ByteVector& out) {
  record::append_record(shape, {count_record(shape), shape.offset_delta}, out);
}

}  // namespace cordwood::storage
