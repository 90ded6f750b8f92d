#include "broker/handlers/produce_merge.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/threads/spares.h"
#include "broker/handlers/produced_batch.h"

namespace cordwood::broker {
namespace {

constexpr std::size_t kMaxMergedProduces = 64;
constexpr std::size_t kFrameSizeBytes = 4;
constexpr std::size_t kCorrelationIdPosition = 4;
constexpr std::size_t kClientIdPosition = 8;

// Idempotent batches must be acknowledged one by one, and compressed ones count towards limits of their own request.
bool is_mergeable_batch(BytesView records) {
  const std::optional<record::BatchHeader> header = peek_batch_header(records);
  return header && header->producer_id == -1 && !header->is_transactional() && header->codec_bits() == 0;
}

// The bytes that surround the batch in a Produce request for one partition.
class ProduceEnvelope {
 public:
  // `records` lies in `frame`. Returns nullopt if the length of `records` is not in its shortest encoding.
  static std::optional<ProduceEnvelope> of(BytesView frame, BytesView records, protocol::Form form) {
    const auto start = static_cast<std::size_t>(records.data() - frame.data());
    const std::size_t length_bytes =
        form == protocol::Form::flexible ? uvarint_size(records.size() + 1) : sizeof(std::int32_t);
    const ProduceEnvelope envelope(frame.first(start - length_bytes), frame.subspan(start + records.size()), form);
    const std::optional<BytesView> found = envelope.records_in(frame);
    return found && found->data() == records.data() ? std::optional(envelope) : std::nullopt;
  }

  // Returns the records of `frame` if all its other bytes, except the correlation id, are those of this envelope.
  std::optional<BytesView> records_in(BytesView frame) const {
    if (frame.size() < before_.size() || !is_same(frame, before_.first(kCorrelationIdPosition)) ||
        !is_same(frame.subspan(kClientIdPosition), before_.subspan(kClientIdPosition))) {
      return std::nullopt;
    }
    protocol::Decoder decoder(frame.subspan(before_.size()), form_);
    protocol::Records records;
    decoder.records(records);
    if (!decoder.ok() || decoder.remaining() != after_.size() || !is_same(frame.last(after_.size()), after_)) {
      return std::nullopt;
    }
    return records.bytes;
  }

 private:
  ProduceEnvelope(BytesView before, BytesView after, protocol::Form form)
      : before_(before), after_(after), form_(form) {}

  // `bytes` must be at least as long as `prefix`.
  static bool is_same(BytesView bytes, BytesView prefix) {
    return std::memcmp(bytes.data(), prefix.data(), prefix.size()) == 0;
  }

  BytesView before_;  // up to the length of the records
  BytesView after_;
  protocol::Form form_;
};

std::optional<ProduceEnvelope> mergeable_envelope(const Exchange& exchange, const protocol::ProduceRequest& request) {
  // With acks=0 a failure closes the connection, and no later batch may be written.
  if (request.acks == 0 || request.transactional_id) return std::nullopt;
  if (request.topic_data.size() != 1 || request.topic_data.front().partition_data.size() != 1) return std::nullopt;
  const std::optional<protocol::Records>& records = request.topic_data.front().partition_data.front().records;
  if (!records || !is_mergeable_batch(records->bytes)) return std::nullopt;
  return ProduceEnvelope::of(exchange.frame(), records->bytes, protocol::ProduceRequest::form(exchange.version()));
}

}  // namespace

std::unique_ptr<protocol::Frame> merge_following_produces(Exchange& exchange, ProduceScratch& scratch) {
  const BytesView following = exchange.read_ahead();
  if (following.empty()) return nullptr;
  const std::optional<ProduceEnvelope> envelope = mergeable_envelope(exchange, scratch.request);
  if (!envelope) return nullptr;

  auto& partitions = scratch.request.topic_data.front().partition_data;
  std::size_t merged_bytes = 0;
  for (ByteReader reader(following); partitions.size() < kMaxMergedProduces;) {
    const BytesView frame = reader.bytes(reader.i32());
    const std::optional<BytesView> records = envelope->records_in(frame);
    if (!records || !is_mergeable_batch(*records)) break;
    const auto place = static_cast<std::uint32_t>(partitions.size());
    partitions.push_back({partitions.front().index, protocol::Records{*records, {}}});
    scratch.entries.push_back({.partition = place, .response_partition = place});
    scratch.merged_correlation_ids.push_back(load_be<std::int32_t>(frame, kCorrelationIdPosition));
    merged_bytes += kFrameSizeBytes + frame.size();
  }
  if (merged_bytes == 0) return nullptr;

  scratch.response.responses.front().partition_responses.resize(partitions.size());
  std::unique_ptr<protocol::Frame> merged = exchange.merge(scratch.merged_correlation_ids.size(), merged_bytes);
  // The batches still point into the connection's read buffer.
  const BytesView copy = merged->bytes();
  for (auto& partition : std::span(partitions).subspan(1)) {
    if (!partition.records) continue;
    BytesView& batch = partition.records->bytes;
    batch = copy.subspan(static_cast<std::size_t>(batch.data() - following.data()), batch.size());
  }
  return merged;
}

void respond_to_merged_produces(Exchange& exchange, ProduceScratch& scratch) {
  using protocol::ProduceResponse;
  ProduceResponse& response = scratch.response;
  std::vector<ProduceResponse::Partition>& partitions = response.responses.front().partition_responses;
  Reused<std::vector<ProduceResponse::Partition>> results;
  results.swap(partitions);
  partitions.resize(1);
  const auto leaders = std::exchange(response.node_endpoints, {});
  exchange.answer_merged(scratch.merged_correlation_ids, [&](std::size_t index) -> const ProduceResponse& {
    const ProduceResponse::Partition& result = partitions.front() = std::move(results[index]);
    response.node_endpoints.clear();
    for (const ProduceResponse::NodeEndpoint& leader : leaders) {
      if (leader.node_id == result.current_leader.leader_id) response.node_endpoints.push_back(leader);
    }
    return response;
  });
}

}  // namespace cordwood::broker
