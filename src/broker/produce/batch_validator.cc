#include "broker/produce/batch_validator.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>
#include <string_view>
#include <utility>

#include "base/threads/prefetch.h"
#include "broker/metadata/topic_name.h"
#include "broker/storage_errors.h"

namespace cordwood::broker {

using protocol::ErrorCode;

namespace {

// The client id with which Kafka's own tools may write to internal topics.
constexpr std::string_view kAdminClientId = "__admin_client";
// A codec may clear a whole block, up to this size, before it finds that its input is corrupt.
constexpr std::int64_t kCorruptBatchCost = 4 * MiB;

bool is_compressed(BytesView records) {
  const std::optional<record::BatchHeader> header = peek_batch_header(records);
  return header && header->codec_bits() != 0;
}

// The decoder returns bytes to read. These are the same ones, to be rewritten where they lie.
MutableBytesView writable_in(MutableBytesView body, BytesView records) {
  if (records.empty()) return body.first(0);
  return body.subspan(static_cast<std::size_t>(records.data() - body.data()), records.size());
}

}  // namespace

BatchValidator::Next BatchValidator::validate(std::vector<ValidBatch>& valid) {
  call_.validation_rules().now = call_.context().env.clock.now();
  // Recompressed batches can be much larger than their frame, so they are appended before more are validated.
  std::size_t rebuilt_bytes = rebuilt_bytes_of(valid);
  for (; !is_done() && rebuilt_bytes < AppendGatherer::kMaxHeldBytes; ++next_entry_) {
    const ProduceEntry& entry = call_.entries()[next_entry_];
    if (entry.has_failed()) continue;
    const std::optional<ErrorCode> error = validate_entry(entry, valid);
    if (!error) return Next::go_to_worker;
    if (*error == ErrorCode::NONE) {
      rebuilt_bytes += valid.back().validated.rebuilt.size();
    } else {
      call_.reject(entry, *error);
    }
  }
  return Next::append;
}

// The checks have Kafka's order, which decides the error if several apply.
std::optional<ErrorCode> BatchValidator::validate_entry(const ProduceEntry& entry, std::vector<ValidBatch>& valid) {
  const Partition& partition = *entry.partition;
  // With many partitions, their state has usually left the cache. It comes back while the batch is validated.
  if (call_.entries().size() > 1) {
    prefetch(partition);
    partition.log()->prefetch_for_append();
  }
  if (const ErrorCode error = check_partition(entry); error != ErrorCode::NONE) return error;
  const storage::LogConfig config = partition.log()->config();
  if (call_.acks() == ProduceCall::kAcksAll && !partition.has_enough_replicas(config.min_insync_replicas)) {
    return ErrorCode::NOT_ENOUGH_REPLICAS;
  }

  const BytesView records = entry.records();
  if (decompressed_bytes_ >= kMaxDecompressedBytes && is_compressed(records)) {
    // Clients retry after this error, and the first batch of a request always has the whole budget.
    entry.result->error_message = fmt::format("The request decompresses to more than {} MiB. Send this batch again.",
                                              kMaxDecompressedBytes / MiB);
    return ErrorCode::REQUEST_TIMED_OUT;
  }
  const bool is_on_loop = !RequestWorker::is_current_thread();
  if (config.compression) codec_bytes_ += std::ssize(records);
  if (is_on_loop && codec_bytes_ > kMaxLoopCodecBytes) return std::nullopt;

  record::ValidatedBatch validated =
      record::validate_produce(writable_in(call_.exchange().body(), records), rules_for(partition, config));
  // The worker takes one batch at a time, so batches that compete for memory on several loops succeed there.
  const bool lacks_memory = validated.fault == record::ProduceFault::memory_unavailable;
  if (is_on_loop && (validated.exceeds_decompression_limit || lacks_memory)) return std::nullopt;
  decompressed_bytes_ += validated.decompressed_bytes.value;
  codec_bytes_ += validated.decompressed_bytes.value;
  if (validated.fault == record::ProduceFault::none) {
    valid.emplace_back(entry, std::move(validated), config.message_timestamp_type);
    return ErrorCode::NONE;
  }
  if (validated.fault == record::ProduceFault::unknown_server_error) codec_bytes_ += kCorruptBatchCost;
  describe_fault(entry, validated);
  return error_code_of(validated.fault);
}

ErrorCode BatchValidator::check_partition(const ProduceEntry& entry) const {
  if (!entry.data->records) return ErrorCode::INVALID_RECORD;
  if (call_.acks() < ProduceCall::kAcksAll || call_.acks() > ProduceCall::kAcksLeader) {
    return ErrorCode::INVALID_REQUIRED_ACKS;
  }
  if (metadata::is_internal_topic(entry.partition->name().topic) && call_.exchange().client_id() != kAdminClientId) {
    return ErrorCode::INVALID_TOPIC_EXCEPTION;
  }
  const ErrorCode error = entry.partition->check_leader(-1);
  if (error == ErrorCode::NONE) return error;
  // The topic may have been deleted since the request found it.
  const Located current = call_.locate(entry);
  return current.partition ? error : current.error;
}

const record::ValidationRules& BatchValidator::rules_for(const Partition& partition, const storage::LogConfig& config) {
  const bool is_on_worker = RequestWorker::is_current_thread();
  const ProduceContext& context = call_.context();
  record::ValidationRules& rules = call_.validation_rules();
  const fmt::format_int index(partition.name().partition.value);
  rules.topic_partition.assign(partition.name().topic).append(1, '-').append(index.data(), index.size());
  rules.compacted = config.cleanup_compact;
  rules.timestamp_type = config.message_timestamp_type;
  rules.timestamp_before_max = config.message_timestamp_before_max_ms;
  rules.timestamp_after_max = config.message_timestamp_after_max_ms;
  rules.max_message_bytes = config.max_message_bytes;
  rules.target_compression = config.compression;
  rules.gzip_level = config.gzip_level;
  rules.limits = {.largest_batch = {is_on_worker ? kMaxDecompressedBytes : kMaxLoopCodecBytes},
                  .largest_record = config.max_decompressed_message_bytes,
                  .max_whole_batch = is_on_worker ? ByteCount{kMaxWholeBatchBytes} : context.max_whole_batch_on_loop,
                  .memory = context.env.memory.large_work().get(),
                  .when_memory_is_short = record::WhenMemoryIsShort::fail};
  rules.max_rebuilt_bytes = std::max(ByteCount{kMaxRecompressedBytes}, config.max_message_bytes);
  rules.max_record_faults = record_errors_left_;
  rules.zstd_allowed = call_.exchange().version() >= kZstdProduceVersion;
  return rules;
}

void BatchValidator::describe_fault(const ProduceEntry& entry, record::ValidatedBatch& validated) {
  protocol::ProduceResponse::Partition& result = *entry.result;
  for (record::RecordFault& fault : validated.record_faults) {
    auto& error = result.record_errors.emplace_back();
    error.batch_index = fault.batch_index;
    error.batch_index_error_message = std::move(fault.message);
  }
  // The message quotes record errors, so it is left out with them.
  if (record_errors_left_ > 0) result.error_message = std::move(validated.message);
  record_errors_left_ -= validated.record_faults.size();

  // Kafka reports the log start offset with the faults that it finds in the log.
  const bool is_found_in_log =
      validated.fault == record::ProduceFault::invalid_timestamp ||
      validated.fault == record::ProduceFault::unknown_server_error ||
      (validated.fault == record::ProduceFault::invalid_record && has_one_whole_batch(entry.records()));
  if (is_found_in_log) result.log_start_offset = entry.partition->log()->log_start_offset().value;
}

}  // namespace cordwood::broker
