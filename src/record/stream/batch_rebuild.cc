#include "record/stream/batch_rebuild.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "record/record_walk.h"
#include "record/stream/record_copy.h"
#include "record/stream/stream_codecs.h"

namespace cordwood::record::validation_detail {
namespace {

// Gives each record its deltas in the new batch, and derives the header from them.
class RebuiltHeader {
 public:
  explicit RebuiltHeader(const BatchHeader& original) : original_(original) {}

  RecordDeltas add(std::int32_t index, const RecordShape& shape) {
    const TimestampMs timestamp = timestamp_of(original_, shape);
    if (index == 0) base_timestamp_ = timestamp;
    min_timestamp_ = std::min(min_timestamp_, timestamp);
    max_timestamp_ = std::max(max_timestamp_, timestamp);
    return {subtract_wrapping(timestamp.value, base_timestamp_.value), index};
  }

  // Kafka's builder rejects a timestamp below -1, although its validation has accepted it.
  bool has_writable_timestamps() const { return min_timestamp_ >= kNoTimestamp; }

  BatchHeader finish(Codec codec, const ValidationRules& rules) const {
    constexpr int kLogAppendTime = 0x08;
    constexpr int kTransactional = 0x10;
    const bool gets_append_time = rules.timestamp_type == TimestampType::log_append_time;
    BatchHeader header = original_;
    header.attributes = static_cast<std::int16_t>(static_cast<int>(codec) | (gets_append_time ? kLogAppendTime : 0) |
                                                  (original_.attributes & kTransactional));
    header.base_timestamp = base_timestamp_;
    header.max_timestamp = gets_append_time ? rules.now : max_timestamp_;
    return header;
  }

 private:
  const BatchHeader original_;
  TimestampMs base_timestamp_ = kNoTimestamp;
  TimestampMs min_timestamp_ = kNoTimestamp;
  TimestampMs max_timestamp_ = kNoTimestamp;
};

// Validation accepts these fields, but Kafka's builder then fails with an internal error.
bool has_unwritable_producer(const BatchHeader& header) {
  if (header.producer_id == -1) return header.is_transactional();
  return header.producer_epoch == -1 || header.base_sequence < 0;
}

bool can_rebuild_whole(const CheckedRecords& source, const CompressionSettings& target, ByteCount max_whole_batch) {
  // The thread keeps the compressor of compress(), so that must stay small too.
  return source.plain && source.plain_bytes <= max_whole_batch &&
         std::cmp_less_equal(compressor_bytes(target, source.plain->size()),
                             std::max(max_whole_batch, ByteCount{1 * MiB}).value);
}

void rebuild_whole(const CheckedRecords& source, const CompressionSettings& target, RebuiltHeader& header,
                   ByteVector& out) {
  ScratchBuffer scratch;
  ByteVector& records = scratch.bytes();
  records.reserve(source.plain->size());
  walk_shapes(*source.plain, source.batch.record_count(), INT64_MAX, [&](std::int32_t index, const RecordShape& shape) {
    append_record(shape, header.add(index, shape), records);
    return Walk::go_on;
  });
  compress(target, records, out);
  // A codec takes room for the worst case, and a request may hold many rebuilt batches.
  out.shrink_to_fit();
}

ValidatedBatch reject_rebuild(ProduceFault fault) {
  ValidatedBatch rejected;
  rejected.fault = fault;
  return rejected;
}

}  // namespace

ValidatedBatch rebuild_batch(const CheckedRecords& source, const CompressionSettings& target,
                             const ValidationRules& rules) {
  const BatchHeader original = source.batch.header();
  if (has_unwritable_producer(original)) return reject_rebuild(ProduceFault::unknown_server_error);
  if (source.plain_bytes > rules.max_rebuilt_bytes) return reject_rebuild(ProduceFault::message_too_large);

  RebuiltHeader header(original);
  ByteVector batch(kHeaderSize);
  bool is_complete = true;
  if (can_rebuild_whole(source, target, rules.limits.max_whole_batch)) {
    rebuild_whole(source, target, header, batch);
  } else {
    WorkMemory memory(rules.limits);
    const CopyTarget copy_target{.compression = target,
                                 .expected_plain_bytes = static_cast<std::size_t>(source.plain_bytes.value),
                                 .max_bytes = static_cast<std::size_t>(rules.max_message_bytes.value)};
    const auto choose = [&](std::int32_t index, const RecordShape& shape) { return header.add(index, shape); };
    const Result<bool> copied = copy_records(source.batch, rules.limits, copy_target, choose, memory, batch);
    if (memory.shortage()) return reject_for_memory(memory);
    if (!copied) return reject_rebuild(ProduceFault::unknown_server_error);
    is_complete = *copied;
  }
  if (!header.has_writable_timestamps()) return reject_rebuild(ProduceFault::unknown_server_error);
  if (!is_complete || std::ssize(batch) > rules.max_message_bytes.value)
    return reject_rebuild(ProduceFault::message_too_large);

  write_header(batch, header.finish(target.codec, rules));
  ValidatedBatch accepted;
  accepted.rebuilt = std::move(batch);
  accepted.batch = accepted.rebuilt;
  accepted.header = BatchView(accepted.batch).header();
  return accepted;
}

// After MESSAGE_TOO_LARGE, the Java producer splits a batch, and the smaller ones need less memory.
ValidatedBatch reject_for_memory(const WorkMemory& memory) {
  ValidatedBatch rejected =
      reject_rebuild(memory.never_fits() ? ProduceFault::message_too_large : ProduceFault::memory_unavailable);
  rejected.message =
      fmt::format("Cannot decompress or recompress the records: {}. {}", memory.shortage()->what,
                  memory.never_fits() ? "Send smaller batches, use a lower compression level, or raise that setting."
                                      : "Send this batch again.");
  return rejected;
}

}  // namespace cordwood::record::validation_detail
