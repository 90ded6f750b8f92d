#include "cordwood/batch_encoding.h"

#include <fmt/format.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "record/builder.h"
#include "record/validation.h"

namespace cordwood::embedding {
namespace {

// Whatever is written must be readable under the default limits.
constexpr auto kMaxPlainBytes = static_cast<std::size_t>(record::DecompressionLimits().largest_batch.value);

Error rejection(Errc code, const BatchTarget& target, std::string_view reason) {
  return {code, fmt::format("Cannot append to {}: {}", target.partition.to_string(), reason)};
}

record::Codec codec_of(Compression compression) {
  switch (compression) {
    case Compression::gzip:
      return record::Codec::gzip;
    case Compression::snappy:
      return record::Codec::snappy;
    case Compression::lz4:
      return record::Codec::lz4;
    case Compression::zstd:
      return record::Codec::zstd;
    case Compression::none:
      break;
  }
  return record::Codec::none;
}

std::optional<BytesView> optional_bytes(std::optional<std::string_view> text) {
  return text ? std::optional(as_bytes(*text)) : std::nullopt;
}

std::size_t content_bytes(const NewRecord& record) {
  std::size_t size = record.key.value_or("").size() + record.value.value_or("").size();
  for (const RecordHeader& header : record.headers)
    size += header.key.size() + (header.value ? header.value->size() : 0);
  return size;
}

Result<ByteVector> build_batch(std::span<const NewRecord> records, Compression compression, const BatchTarget& target) {
  record::BatchBuilder builder({.compression = {.codec = codec_of(compression)}});
  std::vector<record::HeaderToWrite> headers;
  for (const NewRecord& record : records) {
    const TimestampMs timestamp = record.timestamp.value_or(target.now);
    if (timestamp < kNoTimestamp) {
      return rejection(Errc::invalid, target,
                       fmt::format("record {} has the negative timestamp {}", builder.count(), timestamp));
    }
    if (builder.plain_size() + content_bytes(record) > kMaxPlainBytes) {
      return rejection(Errc::limit, target,
                       fmt::format("a batch holds at most {} bytes before compression", kMaxPlainBytes));
    }
    headers.clear();
    for (const RecordHeader& header : record.headers) headers.push_back({header.key, optional_bytes(header.value)});
    builder.add(timestamp, optional_bytes(record.key), optional_bytes(record.value), headers);
  }
  return builder.build();
}

record::ValidationRules rules_of(const BatchTarget& target) {
  const storage::LogConfig& config = target.config;
  return {.topic_partition = target.partition.to_string(),
          .compacted = config.cleanup_compact,
          .timestamp_type = config.message_timestamp_type,
          .timestamp_before_max = config.message_timestamp_before_max_ms,
          .timestamp_after_max = config.message_timestamp_after_max_ms,
          .max_message_bytes = config.max_message_bytes,
          .target_compression = config.compression,
          .gzip_level = config.gzip_level,
          .limits = {.largest_record = config.max_decompressed_message_bytes},
          .now = target.now,
          .max_record_faults = 1};
}

Error validation_error(const record::ValidatedBatch& validated, const BatchTarget& target) {
  if (validated.fault == record::ProduceFault::message_too_large) {
    return rejection(
        Errc::limit, target,
        fmt::format("the batch is larger than max.message.bytes ({}); raise that setting or append less at once",
                    target.config.max_message_bytes));
  }
  if (validated.record_faults.empty()) {
    return rejection(validated.exceeds_decompression_limit ? Errc::limit : Errc::invalid, target,
                     validated.message.value_or("the batch is not valid"));
  }
  const record::RecordFault& first = validated.record_faults.front();
  return rejection(Errc::invalid, target, fmt::format("record {}: {}", first.batch_index, first.message));
}

}  // namespace

Result<ByteVector> encode_batch(std::span<const NewRecord> records, Compression compression,
                                const BatchTarget& target) {
  ByteVector batch = TRY(build_batch(records, compression, target));
  record::ValidatedBatch validated = record::validate_produce(batch, rules_of(target));
  if (validated.fault != record::ProduceFault::none) return validation_error(validated, target);
  return validated.rebuilt.empty() ? std::move(batch) : std::move(validated.rebuilt);
}

}  // namespace cordwood::embedding
