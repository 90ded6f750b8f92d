#include "broker/handlers/produce_merge.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <iterator>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/threads/spares.h"
#include "broker/handlers/produced_batch.h"
#include "record/batch.h"
#include "record/validation.h"

namespace cordwood::broker {
namespace {

using protocol::ProduceResponse;

constexpr std::size_t kMaxMergedProduces = 64;
constexpr std::size_t kFrameSizeBytes = 4;
constexpr std::size_t kCorrelationIdPosition = 4;
constexpr std::size_t kClientIdPosition = 8;

// Idempotent batches must be acknowledged one by one, and compressed ones count towards limits of their own request.
// `batch` must have been validated.
bool is_mergeable_batch(BytesView batch) {
  const record::BatchHeader header = record::BatchView(batch).header();
  return header.producer_id == -1 && !header.is_transactional() && header.codec_bits() == 0;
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

// The encoded response for one partition, from which the responses of several requests are made.
class ResponseTemplate {
 public:
  ResponseTemplate(const Exchange& exchange, const ProduceResponse& response)
      : encoded_(exchange.encode_response(response, exchange.version())),
        result_(response.responses.front().partition_responses.front()),
        base_offset_position_(base_offset_position(response.responses.front(), exchange.version())) {
    CHECK(load_be<std::int64_t>(bytes(), base_offset_position_) == result_.base_offset,
          "base_offset is not at byte {} of a Produce v{} response", base_offset_position_, exchange.version());
  }
  ~ResponseTemplate() { protocol::recycle(encoded_); }
  ResponseTemplate(const ResponseTemplate&) = delete;
  ResponseTemplate& operator=(const ResponseTemplate&) = delete;

  // Writes the response as it is, with its size in front.
  void write(protocol::Encoder& into) const {
    into.i32(static_cast<std::int32_t>(bytes().size()));
    into.raw(bytes());
  }
  // The same for another request. A response with an error keeps its own offset.
  void write(protocol::Encoder& into, std::int32_t correlation_id, Offset base_offset) const {
    const BytesView original = bytes();
    into.i32(static_cast<std::int32_t>(original.size()));
    into.i32(correlation_id);
    into.raw(original.first(base_offset_position_).subspan(sizeof(correlation_id)));
    into.i64(result_.error_code == protocol::ErrorCode::NONE ? base_offset.value : result_.base_offset);
    into.raw(original.subspan(base_offset_position_ + sizeof(base_offset.value)));
  }

 private:
  // Before it come the header, the count and name or id of the topic, the count of partitions, an index and an error.
  static std::size_t base_offset_position(const ProduceResponse::Topic& topic, std::int16_t version) {
    const std::size_t name = topic.name.size();
    if (ProduceResponse::form(version) != protocol::Form::flexible) return 4 + 4 + (2 + name) + 4 + 4 + 2;
    return 5 + 1 + (version >= kTopicIdsProduceVersion ? 16 : uvarint_size(name + 1) + name) + 1 + 4 + 2;
  }

  BytesView bytes() const { return std::get<ByteVector>(encoded_.pieces.front()); }

  protocol::Payload encoded_;
  const ProduceResponse::Partition& result_;
  const std::size_t base_offset_position_;
};

}  // namespace

std::unique_ptr<protocol::Frame> merge_following_produces(Exchange& exchange, ProduceScratch& scratch) {
  const BytesView following = exchange.read_ahead();
  if (following.empty()) return nullptr;
  const std::optional<ProduceEnvelope> envelope = mergeable_envelope(exchange, scratch.request);
  if (!envelope) return nullptr;

  Reused<std::vector<BytesView>> batches;
  std::size_t merged_bytes = 0;
  for (ByteReader reader(following); 1 + batches.size() < kMaxMergedProduces;) {
    const BytesView frame = reader.bytes(reader.i32());
    const std::optional<BytesView> batch = envelope->records_in(frame);
    if (!batch) break;
    const std::optional<TimestampMs> max_timestamp = record::check_uncompressed_produce(*batch, scratch.rules);
    if (!max_timestamp || !is_mergeable_batch(*batch)) break;
    batches.push_back(*batch);
    scratch.merged.push_back(
        {.correlation_id = load_be<std::int32_t>(frame, kCorrelationIdPosition), .max_timestamp = *max_timestamp});
    merged_bytes += kFrameSizeBytes + frame.size();
  }
  if (batches.empty()) return nullptr;

  // `batches` point into the connection's read buffer, which the next read overwrites.
  std::unique_ptr<protocol::Frame> merged = exchange.merge(batches.size(), merged_bytes);
  const MutableBytesView copy = merged->bytes();
  for (std::size_t i = 0; i < batches.size(); ++i) {
    const MutableBytesView batch =
        copy.subspan(static_cast<std::size_t>(batches[i].data() - following.data()), batches[i].size());
    record::set_max_timestamp(batch, scratch.rules.timestamp_type, scratch.merged[i].max_timestamp);
    scratch.merged_batches.batches.push_back(batch);
  }
  return merged;
}

bool can_share_response(const Partition::Appended& earlier, const Partition::Appended& later) {
  return earlier.code == protocol::ErrorCode::NONE && later.code == protocol::ErrorCode::NONE &&
         earlier.log_start_offset == later.log_start_offset &&
         earlier.flush_to.has_value() == later.flush_to.has_value();
}

void respond_to_merged_produces(Exchange& exchange, ProduceScratch& scratch) {
  ProduceResponse& response = scratch.response;
  std::vector<ProduceResponse::Partition>& partitions = response.responses.front().partition_responses;
  std::vector later(std::make_move_iterator(partitions.begin() + 1), std::make_move_iterator(partitions.end()));
  partitions.resize(1);
  ProduceResponse::Partition& result = partitions.front();
  const auto leaders = std::exchange(response.node_endpoints, {});

  auto encoder = protocol::Encoder::for_response(ProduceResponse::form(exchange.version()));
  protocol::ErrorCounts errors;
  std::size_t next = 0;  // in scratch.merged
  for (std::size_t index = 0; index <= later.size(); ++index) {
    if (index > 0) result = std::move(later[index - 1]);
    response.node_endpoints.clear();
    for (const ProduceResponse::NodeEndpoint& leader : leaders) {
      if (leader.node_id == result.current_leader.leader_id) response.node_endpoints.push_back(leader);
    }
    const ResponseTemplate encoded(exchange, response);
    if (index == 0) {
      encoded.write(encoder);
      errors.add(result.error_code);
    }
    for (; next < scratch.merged.size() && scratch.merged[next].response_partition == index; ++next) {
      encoded.write(encoder, scratch.merged[next].correlation_id, scratch.merged_batches.appended[next].base_offset);
      errors.add(result.error_code);
    }
  }
  exchange.answer_merged(encoder.take(), errors);
}

}  // namespace cordwood::broker
