#include "admin.h"

#include <fmt/format.h>

#include "protocol/header.h"
#include "protocol/messages/create_topics.h"
#include "protocol/messages/delete_topics.h"
#include "protocol/messages/init_producer_id.h"
#include "protocol/messages/list_offsets.h"
#include "protocol/messages/metadata.h"

namespace cordwood::bench {
namespace {

using protocol::ErrorCode;

// Without producer state, all producers can have the same id.
Result<protocol::InitProducerIdResponse> handle(Topics& /*topics*/,
                                                const protocol::InitProducerIdRequest& /*request*/) {
  return protocol::InitProducerIdResponse{.producer_id = 0};
}

Result<protocol::CreateTopicsResponse> handle(Topics& topics, const protocol::CreateTopicsRequest& request) {
  protocol::CreateTopicsResponse response;
  for (const auto& topic : request.topics) {
    const Result<void> created = topics.create(topic.name, topic.num_partitions);
    if (!created && created.error().code != Errc::exists) return created.error();
    response.topics.push_back(
        {.name = topic.name, .error_code = created ? ErrorCode::NONE : ErrorCode::TOPIC_ALREADY_EXISTS});
  }
  return response;
}

Result<protocol::DeleteTopicsResponse> handle(Topics& topics, const protocol::DeleteTopicsRequest& request) {
  protocol::DeleteTopicsResponse response;
  for (const std::string& name : request.topic_names) {
    topics.remove(name);
    response.responses.push_back({.name = name});
  }
  return response;
}

Result<protocol::MetadataResponse> handle(Topics& topics, const protocol::MetadataRequest& request) {
  protocol::MetadataResponse response;
  if (!request.topics) return response;
  for (const auto& wanted : *request.topics) {
    const auto topic = topics.find(wanted.name.value_or(""));
    response.topics.push_back({.error_code = topic ? ErrorCode::NONE : ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
                               .name = wanted.name.value_or(""),
                               .topic_id = topic ? topic->id : Uuid()});
    for (std::int32_t index = 0; topic && index < std::ssize(topic->logs); ++index) {
      response.topics.back().partitions.push_back({.partition_index = index});
    }
  }
  return response;
}

Result<protocol::ListOffsetsResponse> handle(Topics& topics, const protocol::ListOffsetsRequest& request) {
  constexpr std::int64_t kLatest = -1;
  protocol::ListOffsetsResponse response;
  for (const auto& wanted : request.topics) {
    const auto topic = topics.find(wanted.name);
    response.topics.push_back({.name = wanted.name});
    for (const auto& partition : wanted.partitions) {
      const auto index = static_cast<std::size_t>(partition.partition_index);
      if (!topic || index >= topic->logs.size()) return Error{Errc::not_found, "unknown partition in ListOffsets"};
      response.topics.back().partitions.push_back(
          {.partition_index = partition.partition_index,
           .offset = partition.timestamp == kLatest ? topic->logs[index].end_offset() : 0});
    }
  }
  return response;
}

template <class Message>
Result<ByteVector> exchange(Topics& topics, std::int16_t version, BytesView body) {
  Message request;
  protocol::Decoder decoder(body, Message::form(version));
  if (version < Message::kMinVersion || version > Message::kMaxVersion) decoder.fail();
  if (decoder.ok()) decode(request, decoder, version);
  if (!decoder.ok()) return Error{Errc::corrupt, fmt::format("malformed {}", Message::kName)};
  protocol::Encoder encoder(Message::form(version));
  const bool header_has_tags = protocol::response_header_form(Message::kApiKey, version) == protocol::Form::flexible;
  if (header_has_tags) encoder.uvarint(0);
  const auto response = TRY(handle(topics, request));
  encode(response, encoder, version);
  return encoder.take_bytes();
}

}  // namespace

Result<ByteVector> respond_to_admin_request(Topics& topics, BytesView frame) {
  const protocol::RequestHeader header = TRY(protocol::decode_request_header(frame));
  const BytesView body = frame.subspan(header.body_at);
  switch (header.api_key) {
    case protocol::InitProducerIdRequest::kApiKey:
      return exchange<protocol::InitProducerIdRequest>(topics, header.version, body);
    case protocol::CreateTopicsRequest::kApiKey:
      return exchange<protocol::CreateTopicsRequest>(topics, header.version, body);
    case protocol::DeleteTopicsRequest::kApiKey:
      return exchange<protocol::DeleteTopicsRequest>(topics, header.version, body);
    case protocol::MetadataRequest::kApiKey:
      return exchange<protocol::MetadataRequest>(topics, header.version, body);
    case protocol::ListOffsetsRequest::kApiKey:
      return exchange<protocol::ListOffsetsRequest>(topics, header.version, body);
    default:
      return Error{Errc::unsupported, fmt::format("API {} v{} is not served", header.api_key, header.version)};
  }
}

}  // namespace cordwood::bench
