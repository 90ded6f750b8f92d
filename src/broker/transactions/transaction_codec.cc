#include "broker/transactions/transaction_codec.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "broker/metadata/topic_name.h"
#include "broker/transactions/transaction_records.h"
#include "protocol/wire.h"

namespace cordwood::broker::transactions {
namespace {

constexpr std::int64_t kAbsentProducerId = -1;
// Kafka has these two states only in memory, but they have numbers.
constexpr std::int8_t kDeadStatus = 6;
constexpr std::int8_t kPrepareEpochFenceStatus = 7;

std::int64_t producer_id_or_absent(std::optional<ProducerId> id) {
  return id ? id->value : kAbsentProducerId;
}

std::optional<ProducerId> optional_producer_id(std::int64_t id) {
  return id < 0 ? std::nullopt : std::optional(ProducerId{id});
}

// Version 0 cannot say that the markers carry the next epoch, or which producer id follows. A client of the second
// generation therefore gets version 1 at level 0 too, where Kafka fails to write the record.
std::int16_t value_version_for(const Transaction& transaction, TransactionVersion feature_level) {
  return feature_level == TransactionVersion::v0 && transaction.client_version < TransactionVersion::v2 ? 0 : 1;
}

TransactionLogValue to_log_value(const Transaction& transaction) {
  TransactionLogValue value;
  value.producer_id = transaction.producer.id.value;
  value.producer_epoch = transaction.producer.epoch.value;
  value.previous_producer_id = producer_id_or_absent(transaction.previous_producer_id);
  value.next_producer_id = producer_id_or_absent(transaction.next_producer_id);
  value.transaction_timeout_ms = static_cast<std::int32_t>(transaction.timeout.value);
  value.transaction_status = std::to_underlying(transaction.state);
  value.transaction_last_update_timestamp_ms = transaction.updated_at.value;
  value.transaction_start_timestamp_ms = transaction.started_at.value_or(kNoTimestamp).value;
  value.client_transaction_version = std::to_underlying(transaction.client_version);
  value.transaction_partitions.reset();
  if (transaction.state == TransactionState::empty) return value;

  auto& topics = value.transaction_partitions.emplace();
  for (const TopicPartition& partition : transaction.partitions) {
    if (topics.empty() || topics.back().topic != partition.topic) topics.emplace_back().topic = partition.topic;
    topics.back().partition_ids.push_back(partition.partition.value);
  }
  return value;
}

Result<std::vector<TopicPartition>> partitions_in(const TransactionLogValue& value) {
  std::vector<TopicPartition> partitions;
  if (!value.transaction_partitions) return partitions;
  for (const auto& topic : *value.transaction_partitions) {
    // The name is copied for each partition.
    if (topic.topic.size() > metadata::kLongestTopicName) {
      return Error{Errc::corrupt, fmt::format("a transaction has a topic name of {} bytes", topic.topic.size())};
    }
    for (const std::int32_t index : topic.partition_ids) partitions.push_back({topic.topic, PartitionId{index}});
  }
  std::ranges::sort(partitions);
  partitions.erase(std::unique(partitions.begin(), partitions.end()), partitions.end());
  return partitions;
}

Result<Transaction> from_log_value(const TransactionLogValue& value) {
  const std::int8_t status = value.transaction_status;
  if (status < 0 || status > kPrepareEpochFenceStatus) {
    return Error{Errc::corrupt, fmt::format("a transaction has the unknown state {}", status)};
  }
  if (value.producer_id < 0 || value.producer_epoch < 0) {
    return Error{Errc::corrupt,
                 fmt::format("a transaction has producer id {} and epoch {}", value.producer_id, value.producer_epoch)};
  }
  Transaction transaction;
  transaction.producer = {ProducerId{value.producer_id}, ProducerEpoch{value.producer_epoch}};
  transaction.previous_producer_id = optional_producer_id(value.previous_producer_id);
  transaction.next_producer_id = optional_producer_id(value.next_producer_id);
  transaction.timeout = DurationMs{value.transaction_timeout_ms};
  transaction.state =
      status == kPrepareEpochFenceStatus ? TransactionState::ongoing : static_cast<TransactionState>(status);
  // A later version can be expected to keep the epoch bump of version 2.
  transaction.client_version =
      static_cast<TransactionVersion>(std::clamp<std::int16_t>(value.client_transaction_version, 0, 2));
  transaction.updated_at = TimestampMs{value.transaction_last_update_timestamp_ms};
  if (value.transaction_start_timestamp_ms >= 0) {
    transaction.started_at = TimestampMs{value.transaction_start_timestamp_ms};
  }
  if (transaction.is_open()) transaction.partitions = TRY(partitions_in(value));
  return transaction;
}

}  // namespace

EncodedTransaction encode_transaction(const TransactionRecord& record, TransactionVersion feature_level) {
  EncodedTransaction encoded;
  TransactionLogKey key;
  key.transactional_id = record.transactional_id;
  protocol::Encoder key_encoder(TransactionLogKey::form(0));
  key_encoder.i16(TransactionLogKey::kRecordId);
  encode(key, key_encoder, 0);
  encoded.key = key_encoder.take_bytes();
  if (!record.value) return encoded;

  const std::int16_t version = value_version_for(*record.value, feature_level);
  protocol::Encoder value_encoder(TransactionLogValue::form(version));
  value_encoder.i16(version);
  encode(to_log_value(*record.value), value_encoder, version);
  encoded.value = value_encoder.take_bytes();
  return encoded;
}

Result<TransactionRecord> decode_transaction(BytesView key, std::optional<BytesView> value) {
  protocol::Decoder key_decoder(key, TransactionLogKey::form(0));
  const std::int16_t type = key_decoder.i16();
  if (key_decoder.ok() && type != TransactionLogKey::kRecordId) {
    return Error{Errc::unsupported, fmt::format("the key has the unknown type {}", type)};
  }
  TransactionLogKey log_key;
  decode(log_key, key_decoder, 0);
  if (!key_decoder.ok()) return Error{Errc::corrupt, "the key of a transaction is truncated"};
  TransactionRecord record{std::move(log_key.transactional_id), std::nullopt};
  if (!value) return record;

  if (value->size() < sizeof(std::int16_t)) return Error{Errc::corrupt, "the value of a transaction has no version"};
  const auto version = load_be<std::int16_t>(*value, 0);
  if (version < TransactionLogValue::kMinVersion || version > TransactionLogValue::kMaxVersion) {
    return Error{Errc::unsupported, fmt::format("the value of a transaction has the unknown version {}", version)};
  }
  protocol::Decoder value_decoder(value->subspan(sizeof(version)), TransactionLogValue::form(version));
  TransactionLogValue log_value;
  decode(log_value, value_decoder, version);
  if (!value_decoder.ok()) return Error{Errc::corrupt, "the value of a transaction is truncated"};
  if (log_value.transaction_status != kDeadStatus) record.value = TRY(from_log_value(log_value));
  return record;
}

}  // namespace cordwood::broker::transactions
