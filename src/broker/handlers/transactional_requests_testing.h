// The requests of a transactional producer and of a read_committed consumer, for tests that play those clients.
#pragma once

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/types.h"
#include "protocol/messages/add_partitions_to_txn.h"
#include "protocol/messages/end_txn.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/produce.h"
#include "protocol/messages/write_txn_markers.h"
#include "record/builder.h"
#include "record/control_record.h"
#include "record/record.h"

namespace cordwood::broker::transactional_testing {

// The last versions before KIP-890, and the first ones of transaction version 2.
inline constexpr std::int16_t kOldProduce = 10;
inline constexpr std::int16_t kNewProduce = 12;
inline constexpr std::int16_t kOldEndTxn = 3;
inline constexpr std::int16_t kNewEndTxn = 5;
inline constexpr std::int16_t kClientAddPartitions = 3;
inline constexpr std::int16_t kFetchByName = 12;

struct Identity {
  std::string transactional_id;  // empty for a producer that is only idempotent
  std::int64_t producer_id = -1;
  std::int16_t epoch = -1;
};

inline ByteVector one_record_batch(const Identity& producer, std::int32_t sequence, TimestampMs now,
                                   std::string_view key, std::string_view value) {
  record::BatchOptions options;
  options.producer_id = producer.producer_id;
  options.producer_epoch = producer.epoch;
  options.base_sequence = sequence;
  options.transactional = !producer.transactional_id.empty();
  record::BatchBuilder builder(options);
  builder.add(now, as_bytes(key), as_bytes(value));
  return builder.build();
}

inline protocol::InitProducerIdRequest init_request(const std::string& transactional_id, DurationMs timeout) {
  protocol::InitProducerIdRequest request;
  if (!transactional_id.empty()) request.transactional_id = transactional_id;
  request.transaction_timeout_ms = static_cast<std::int32_t>(timeout.value);
  return request;
}

inline protocol::AddPartitionsToTxnRequest add_partition_request(const Identity& producer,
                                                                 const TopicPartition& partition) {
  protocol::AddPartitionsToTxnRequest request;
  request.v3_and_below_transactional_id = producer.transactional_id;
  request.v3_and_below_producer_id = producer.producer_id;
  request.v3_and_below_producer_epoch = producer.epoch;
  request.v3_and_below_topics.push_back({partition.topic, {partition.partition.value}});
  return request;
}

// The request refers to the bytes of `batches`. Each batch has a topic entry of its own.
inline protocol::ProduceRequest produce_request(const Identity& producer,
                                                const std::vector<std::pair<TopicPartition, ByteVector>>& batches) {
  protocol::ProduceRequest request;
  request.acks = -1;
  if (!producer.transactional_id.empty()) request.transactional_id = producer.transactional_id;
  for (const auto& [partition, batch] : batches) {
    auto& topic = request.topic_data.emplace_back();
    topic.name = partition.topic;
    auto& entry = topic.partition_data.emplace_back();
    entry.index = partition.partition.value;
    entry.records = protocol::Records{batch, {}};
  }
  return request;
}

enum class End { abort, commit };

inline protocol::EndTxnRequest end_request(const Identity& producer, End end) {
  return {.transactional_id = producer.transactional_id,
          .producer_id = producer.producer_id,
          .producer_epoch = producer.epoch,
          .committed = end == End::commit};
}

inline protocol::WriteTxnMarkersRequest marker_request(const Identity& producer, End end,
                                                       const TopicPartition& partition,
                                                       std::int32_t coordinator_epoch = 0) {
  protocol::WriteTxnMarkersRequest request;
  auto& marker = request.markers.emplace_back();
  marker.producer_id = producer.producer_id;
  marker.producer_epoch = producer.epoch;
  marker.transaction_result = end == End::commit;
  marker.topics.push_back({partition.topic, {partition.partition.value}});
  marker.coordinator_epoch = coordinator_epoch;
  return request;
}

inline protocol::FetchRequest read_committed_request(const TopicPartition& partition, std::int64_t offset) {
  protocol::FetchRequest request;
  request.isolation_level = 1;
  auto& topic = request.topics.emplace_back();
  topic.topic = partition.topic;
  auto& entry = topic.partitions.emplace_back();
  entry.partition = partition.partition.value;
  entry.fetch_offset = offset;
  entry.partition_max_bytes = 1 << 20;
  return request;
}

struct FetchedRecord {
  std::int64_t offset = -1;
  std::string value;
  bool is_aborted = false;  // A consumer skips it.
};

// Adds the data records of a response to `records`, and applies its list of aborted transactions as Kafka's consumer
// does. Returns the offset of the next fetch, or -1 if the response has no batch.
inline std::int64_t read_fetched(const protocol::FetchResponse::Partition& fetched,
                                 std::vector<FetchedRecord>& records) {
  std::set<std::pair<std::int64_t, std::int64_t>> to_come;  // first offset, producer id
  if (fetched.aborted_transactions) {
    for (const auto& aborted : *fetched.aborted_transactions)
      to_come.emplace(aborted.first_offset, aborted.producer_id);
  }
  std::set<std::int64_t> aborting;
  std::int64_t next_offset = -1;
  for (BytesView rest = fetched.records->bytes; !rest.empty();) {
    const record::BatchView batch = record::BatchView::parse(rest).value();
    const record::BatchHeader header = batch.header();
    rest = rest.subspan(batch.bytes().size());
    next_offset = header.next_offset().value;
    for (; !to_come.empty() && to_come.begin()->first < next_offset; to_come.erase(to_come.begin())) {
      aborting.insert(to_come.begin()->second);
    }
    if (header.is_control()) {
      const auto marker = record::read_marker(batch).value();
      if (marker && marker->type == record::ControlType::abort) aborting.erase(header.producer_id);
      continue;
    }
    const bool is_aborted = header.is_transactional() && aborting.contains(header.producer_id);
    record::for_each_record(batch, [&](const record::RecordView& view) {
      records.push_back({view.offset.value, std::string(as_text(view.value.value_or(BytesView()))), is_aborted});
      return record::Walk::go_on;
    }).value();
  }
  return next_offset;
}

}  // namespace cordwood::broker::transactional_testing
