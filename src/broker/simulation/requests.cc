#include "broker/simulation/requests.h"

#include <algorithm>
#include <set>

#include "record/batch.h"
#include "record/control_record.h"
#include "record/record.h"

namespace cordwood::broker::simulation {
namespace {

constexpr std::int32_t kPartitionFetchBytes = 1 * MiB;

bool starts_with_whole_batch(BytesView bytes) {
  if (bytes.size() < record::kLogOverhead) return false;
  const std::int64_t length = load_be<std::int32_t>(bytes, record::kBatchLength);
  return length <= static_cast<std::int64_t>(bytes.size() - record::kLogOverhead);
}

}  // namespace

protocol::CreateTopicsRequest create_topic_request(const std::string& topic, const Assignment& assignment,
                                                   const TopicConfigs& configs) {
  protocol::CreateTopicsRequest request;
  auto& entry = request.topics.emplace_back();
  entry.name = topic;
  entry.num_partitions = -1;
  entry.replication_factor = -1;
  for (const std::vector<std::int32_t>& replicas : assignment) {
    entry.assignments.push_back({static_cast<std::int32_t>(entry.assignments.size()), replicas});
  }
  for (const auto& [key, value] : configs) entry.configs.push_back({key, value});
  return request;
}

ByteVector make_batch(const std::vector<std::string>& values, TimestampMs timestamp,
                      const record::BatchOptions& options) {
  record::BatchBuilder builder(options);
  for (const std::string& value : values) builder.add(timestamp, std::nullopt, as_bytes(value));
  return builder.build();
}

protocol::ProduceRequest produce_request(const TopicPartition& partition, BytesView batch, Acks acks,
                                         DurationMs timeout) {
  protocol::ProduceRequest request;
  request.acks = static_cast<std::int16_t>(acks);
  request.timeout_ms = static_cast<std::int32_t>(timeout.value);
  auto& topic = request.topic_data.emplace_back();
  topic.name = partition.topic;
  auto& entry = topic.partition_data.emplace_back();
  entry.index = partition.partition.value;
  entry.records = protocol::Records{.bytes = batch};
  return request;
}

protocol::FetchRequest fetch_request(const TopicPartition& partition, Offset offset, Isolation isolation) {
  protocol::FetchRequest request;
  request.isolation_level = static_cast<std::int8_t>(isolation);
  auto& topic = request.topics.emplace_back();
  topic.topic = partition.topic;
  auto& entry = topic.partitions.emplace_back();
  entry.partition = partition.partition.value;
  entry.fetch_offset = offset.value;
  entry.partition_max_bytes = kPartitionFetchBytes;
  return request;
}

Result<FetchedRecords> read_fetched_records(const protocol::FetchResponse::Partition& response, Offset offset) {
  FetchedRecords fetched{.next_offset = offset};
  std::multimap<std::int64_t, std::int64_t> aborted_by_first_offset;
  if (response.aborted_transactions) {
    for (const auto& aborted : *response.aborted_transactions) {
      aborted_by_first_offset.emplace(aborted.first_offset, aborted.producer_id);
    }
  }
  std::set<std::int64_t> aborting_producers;
  BytesView rest = response.records ? response.records->bytes : BytesView();
  while (starts_with_whole_batch(rest)) {
    const record::BatchView batch = TRY(record::BatchView::parse(rest));
    rest = rest.subspan(batch.bytes().size());
    const record::BatchHeader header = batch.header();
    if (!batch.crc_is_valid()) {
      return Error{Errc::corrupt, fmt::format("the batch at offset {} has a wrong checksum", header.base_offset)};
    }
    fetched.next_offset = std::max(fetched.next_offset, header.next_offset());
    while (!aborted_by_first_offset.empty() && aborted_by_first_offset.begin()->first <= header.last_offset().value) {
      aborting_producers.insert(aborted_by_first_offset.extract(aborted_by_first_offset.begin()).mapped());
    }
    if (header.is_control()) {
      const std::optional<record::MarkerBatch> marker = TRY(record::read_marker(batch));
      if (marker && marker->type == record::ControlType::abort) aborting_producers.erase(header.producer_id);
      continue;
    }
    if (header.is_transactional() && aborting_producers.contains(header.producer_id)) continue;
    TRY(record::for_each_record(batch, [&](const record::RecordView& view) {
      if (view.offset >= offset) {
        fetched.records.push_back({view.offset, std::string(as_text(view.value.value_or(BytesView())))});
      }
      return record::Walk::go_on;
    }));
  }
  return fetched;
}

}  // namespace cordwood::broker::simulation
