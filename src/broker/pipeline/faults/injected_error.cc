#include "broker/pipeline/faults/injected_error.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "base/check.h"
#include "broker/admin/error_responses.h"
#include "broker/api/generic_error.h"
#include "broker/pipeline/faults/api_shapes.h"
#include "broker/pipeline/faults/response_filters.h"
#include "protocol/header.h"
#include "protocol/messages/fetch.h"
#include "protocol/messages/metadata.h"
#include "protocol/messages/offset_delete.h"
#include "protocol/messages/offset_fetch.h"
#include "protocol/messages/produce.h"
#include "protocol/messages/share_acknowledge.h"
#include "protocol/messages/share_fetch.h"

namespace cordwood::broker {
namespace injected_error {
namespace {

using protocol::ErrorCode;

constexpr std::int16_t kFirstMetadataWithTopLevelError = 13;

enum class Method : std::uint8_t { whole_request, by_service, overwrite_metadata, overwrite_offsets, take_out };

// Clients look for these errors only at the top level of a response.
bool is_fetch_session_error(ErrorCode code) {
  return code == ErrorCode::FETCH_SESSION_ID_NOT_FOUND || code == ErrorCode::INVALID_FETCH_SESSION_EPOCH ||
         code == ErrorCode::FETCH_SESSION_TOPIC_ID_ERROR;
}
bool is_share_session_error(ErrorCode code) {
  return code == ErrorCode::SHARE_SESSION_NOT_FOUND || code == ErrorCode::INVALID_SHARE_SESSION_EPOCH ||
         code == ErrorCode::SHARE_SESSION_LIMIT_REACHED || code == ErrorCode::GROUP_AUTHORIZATION_FAILED;
}
bool is_error_of_group(ErrorCode code) {
  return code == ErrorCode::NOT_COORDINATOR || code == ErrorCode::COORDINATOR_NOT_AVAILABLE ||
         code == ErrorCode::COORDINATOR_LOAD_IN_PROGRESS || code == ErrorCode::GROUP_AUTHORIZATION_FAILED ||
         code == ErrorCode::GROUP_ID_NOT_FOUND || code == ErrorCode::UNKNOWN_MEMBER_ID ||
         code == ErrorCode::STALE_MEMBER_EPOCH;
}

Method method_for(const Exchange& exchange, const InjectedError& error) {
  switch (exchange.api_key()) {
    case protocol::ProduceRequest::kApiKey:
      return Method::by_service;
    case protocol::FetchRequest::kApiKey:
      return is_fetch_session_error(error.code) ? Method::whole_request : Method::by_service;
    case protocol::ShareFetchRequest::kApiKey:
    case protocol::ShareAcknowledgeRequest::kApiKey:
      return is_share_session_error(error.code) ? Method::whole_request : Method::by_service;
    case protocol::MetadataRequest::kApiKey:
      // Other errors leave the brokers in the response, because Kafka's Java client ignores one without brokers.
      return error.code == ErrorCode::REBOOTSTRAP_REQUIRED && exchange.version() >= kFirstMetadataWithTopLevelError
                 ? Method::whole_request
                 : Method::overwrite_metadata;
    case protocol::OffsetFetchRequest::kApiKey:
      return error.selector.selects_all() || is_error_of_group(error.code) ? Method::whole_request
                                                                           : Method::overwrite_offsets;
    case protocol::OffsetDeleteRequest::kApiKey:
      return error.selector.selects_all() || is_error_of_group(error.code) ? Method::whole_request : Method::take_out;
    default:
      return error.selector.selects_all() ? Method::whole_request : Method::take_out;
  }
}

// Handlers ignore the bytes after a request, so the frame can keep its size.
void replace_body(Exchange& exchange, const ByteVector& body) {
  CHECK(body.size() <= exchange.body().size(), "a request has grown to {} bytes", body.size());
  std::ranges::copy(body, exchange.body().begin());
}

template <class Request>
void fail_decoded(Exchange& exchange, ErrorCode code, const std::string& message) {
  Request request;
  if (exchange.decode(request)) exchange.answer(error_response(request, {code, message}));
}

void fail_whole_request(Exchange& exchange, ErrorCode code, const std::string& message) {
  // The results of these two APIs need more of the request than an outline has.
  if (exchange.api_key() == protocol::AlterClientQuotasRequest::kApiKey) {
    return fail_decoded<protocol::AlterClientQuotasRequest>(exchange, code, message);
  }
  if (exchange.api_key() == protocol::AlterUserScramCredentialsRequest::kApiKey) {
    return fail_decoded<protocol::AlterUserScramCredentialsRequest>(exchange, code, message);
  }
  FailedEntries failed{.code = code, .message = message};
  if (const auto depth = shape_of(exchange.api_key(), exchange.version()).result_depth) {
    failed.entries = protocol::entries_at(outline_body(exchange, exchange.body()).value(), *depth);
  }
  respond_with_failed_entries(exchange, failed, TopLevelError::set);
}

void take_out_entries(Exchange& exchange, const InjectedError& error, const std::string& message) {
  const std::int16_t api_key = exchange.api_key();
  const std::int16_t version = exchange.version();
  const ApiShape shape = shape_of(api_key, version);
  // The failed entries point into this copy.
  const auto original = std::make_shared<const ByteVector>(to_vector(exchange.body()));
  FailedEntries failed{.code = error.code, .message = message};
  const auto take = [&](const protocol::EntryPath& entry) {
    const std::optional<TopicEntry> topic = shape.topic_of(entry);
    const bool is_selected = topic && error.selector.selects(topic->name, topic->id, topic->partition);
    if (is_selected) failed.entries.push_back(entry);
    return is_selected;
  };
  const std::optional<ByteVector> rest =
      protocol::without_entries(outline_body(exchange, *original).value(), protocol::request_form(api_key, version),
                                shape.selected_depth(), take);
  // For some APIs an empty list would mean all topics.
  if (!rest) return respond_with_failed_entries(exchange, failed, TopLevelError::none);
  replace_body(exchange, *rest);
  edit_response(exchange, [api_key, version, original, failed](protocol::Decoder& from, protocol::Encoder& into) {
    add_failed_entries(api_key, version, failed, from, into);
  });
}

template <class Response, class Edit>
void edit_decoded(Exchange& exchange, const Edit& edit) {
  edit_response(exchange, [version = exchange.version(), edit](protocol::Decoder& from, protocol::Encoder& into) {
    Response response;
    decode(response, from, version);
    edit(response);
    encode(response, into, version);
  });
}

// Takes the selected names out of a Metadata request, so that it does not create these topics, and returns them.
std::vector<std::string> take_out_topic_names(Exchange& exchange, const PartitionSelector& selector) {
  auto request = peek_request<protocol::MetadataRequest>(exchange).value();
  // A request for an existing topic creates nothing.
  if (!request.topics || !selector.topic_id.is_zero()) return {};
  std::vector<std::string> names;
  std::erase_if(*request.topics, [&](const auto& topic) {
    const bool is_selected = topic.name && topic.topic_id.is_zero() && selector.selects(*topic.name, {}, std::nullopt);
    if (is_selected) names.push_back(*topic.name);
    return is_selected;
  });
  protocol::Encoder encoder(protocol::MetadataRequest::form(exchange.version()));
  encode(request, encoder, exchange.version());
  replace_body(exchange, encoder.take_bytes());
  return names;
}

void overwrite_metadata_topic(protocol::MetadataResponse::Topic& topic, const InjectedError& error) {
  const std::string name = topic.name.value_or("");
  if (error.selector.selects(name, topic.topic_id, std::nullopt)) {
    topic.error_code = error.code;
    topic.partitions.clear();
  }
  for (auto& partition : topic.partitions) {
    if (!error.selector.selects(name, topic.topic_id, partition.partition_index)) continue;
    partition.error_code = error.code;
    if (error.code == ErrorCode::LEADER_NOT_AVAILABLE) partition.leader_id = -1;
  }
}

void overwrite_metadata(Exchange& exchange, const InjectedError& error) {
  const std::vector<std::string> taken_out = take_out_topic_names(exchange, error.selector);
  // In version 0, a list that has become empty stands for all topics.
  const bool lists_too_much = exchange.version() == 0 && !taken_out.empty() &&
                              peek_request<protocol::MetadataRequest>(exchange).value().topics->empty();
  edit_decoded<protocol::MetadataResponse>(exchange, [=](protocol::MetadataResponse& response) {
    if (lists_too_much) response.topics.clear();
    for (const std::string& name : taken_out) response.topics.emplace_back().name = name;
    for (auto& topic : response.topics) overwrite_metadata_topic(topic, error);
  });
}

template <class Topic>
void overwrite_committed_offsets(std::vector<Topic>& topics, const InjectedError& error) {
  for (Topic& topic : topics) {
    Uuid id;
    if constexpr (requires { topic.topic_id; }) id = topic.topic_id;
    for (auto& partition : topic.partitions) {
      if (!error.selector.selects(topic.name, id, partition.partition_index)) continue;
      partition.error_code = error.code;
      partition.committed_offset = partition.committed_leader_epoch = -1;
      partition.metadata = "";
    }
  }
}

void overwrite_offsets(Exchange& exchange, const InjectedError& error) {
  edit_decoded<protocol::OffsetFetchResponse>(exchange, [error](protocol::OffsetFetchResponse& response) {
    overwrite_committed_offsets(response.topics, error);
    for (auto& group : response.groups) overwrite_committed_offsets(group.topics, error);
  });
}

}  // namespace
}  // namespace injected_error

bool can_carry_error(RequestContents& request, const InjectedError& error) {
  const Exchange& exchange = request.exchange();
  const bool fails_whole = injected_error::method_for(exchange, error) == injected_error::Method::whole_request;
  if (!fails_whole || !error.selector.selects_all()) return request.has_any(error.selector);
  const protocol::RequestEntry* const outline = request.outline();
  const auto depth = shape_of(exchange.api_key(), exchange.version()).result_depth;
  return outline != nullptr && (!depth || !protocol::entries_at(*outline, *depth).empty());
}

void inject_error(Exchange& exchange, const InjectedError& error, const std::string& message) {
  using injected_error::Method;
  switch (injected_error::method_for(exchange, error)) {
    case Method::whole_request:
      return injected_error::fail_whole_request(exchange, error.code, message);
    case Method::by_service:
      return exchange.set_partition_errors(std::make_shared<PartitionErrors>(error.selector, error.code));
    case Method::overwrite_metadata:
      return injected_error::overwrite_metadata(exchange, error);
    case Method::overwrite_offsets:
      return injected_error::overwrite_offsets(exchange, error);
    case Method::take_out:
      return injected_error::take_out_entries(exchange, error, message);
  }
}

}  // namespace cordwood::broker
