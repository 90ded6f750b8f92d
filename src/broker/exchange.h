// broker/exchange.h — a request as a handler sees it: header read, body at hand, answer typed.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "base/threads/spares.h"
#include "protocol/error_code.h"
#include "protocol/exchange.h"
#include "protocol/header.h"
#include "protocol/response_summary.h"
#include "protocol/wire.h"

namespace cordwood::broker {

class Authorizer;
class Broker;
class PartitionErrors;
class RequestMeter;
class RequestPipeline;

// As in Kafka, a Fetch also counts as a FetchConsumer or a FetchFollower, except for its errors.
enum class FetchKind : std::uint8_t { consumer, follower };

namespace exchange_detail {
// Outside of the class, whose own decode() would hide the messages' functions.
template <class Message>
void decode_message(Message& into, protocol::Decoder& decoder, std::int16_t version) {
  decode(into, decoder, version);
}
template <class Message>
void encode_message(const Message& message, protocol::Encoder& encoder, std::int16_t version) {
  encode(message, encoder, version);
}
}  // namespace exchange_detail

// Move-only: goes along into whatever waits for the answer. The frame lives as long as the exchange.
//
// answer(), answer_nothing() and close() end the exchange, on any thread. The first of them has the request throttled
// and measured (pipeline/request_pipeline.h), so the broker must still exist then.
class Exchange {
 public:
  // The link to the pipeline that admitted the request. It is empty in an exchange that was made elsewhere.
  struct Admission {
    RequestPipeline* pipeline = nullptr;
    const Authorizer* authorizer = nullptr;  // null allows everything
    std::size_t api_index = 0;               // in api_table()
  };
  enum class Ending { response, no_response, closed };

  Exchange(protocol::Request request, protocol::RequestHeader header, const Admission& admission)
      : request_(std::move(request)),
        api_key_(header.api_key),
        version_(header.version),
        correlation_id_(header.correlation_id),
        client_id_(std::move(header.client_id).value_or(std::string())),
        body_at_(header.body_at),
        admission_(admission) {}
  Exchange(protocol::Request request, std::int16_t api_key, std::int16_t version, std::int32_t correlation_id,
           std::string client_id, std::size_t body_at)
      : request_(std::move(request)), api_key_(api_key), version_(version), correlation_id_(correlation_id),
        client_id_(std::move(client_id)), body_at_(body_at) {}
  Exchange(Exchange&&) = default;
  Exchange& operator=(Exchange&&) = default;

  std::int16_t api_key() const { return api_key_; }
  std::int16_t version() const { return version_; }
  const std::string& client_id() const { return client_id_; }  // "" for null
  const protocol::Peer& peer() const { return *request_.peer; }
  std::shared_ptr<const protocol::Peer> peer_ptr() const { return request_.peer; }
  Executor& loop() const { return *request_.peer->loop; }
  MonotonicNs received() const { return request_.received; }
  MutableBytesView body() { return request_.frame->bytes().subspan(body_at_); }
  // The header and the body. Empty after release_frame().
  BytesView frame() const { return request_.frame ? BytesView(request_.frame->bytes()) : BytesView(); }
  bool pending() const { return request_.responder.pending(); }
  ByteCount request_bytes() const { return request_.frame ? ByteCount{std::ssize(request_.frame->bytes())} : released_bytes_; }
  // Frees the frame of a request that only waits for its response. body() must not be called afterwards.
  void release_frame() {
    released_bytes_ = request_bytes();
    request_.frame.reset();
  }
  // Lets the connection hand over further requests of this API while this one waits (protocol/exchange.h).
  void allow_pipelining() { request_.responder.allow_pipelining(api_key_); }
  // For SASL; see protocol::ResponseChannel. Call them before answer().
  void authenticated(std::shared_ptr<const protocol::Peer> peer) { request_.responder.authenticated(std::move(peer)); }
  void close_after_response(std::string why) { request_.responder.close_after_response(std::move(why)); }
  // Makes the response carry at least this pause, and mutes the connection for as long. It is for quotas that a handler
  // checks itself, such as those on fetches and controller mutations.
  void throttle(DurationMs pause) { min_pause_ = std::max(min_pause_, pause); }
  DurationMs min_pause() const { return min_pause_; }
  // Null unless quotas existed when the request arrived. See request_meter.h.
  const std::shared_ptr<RequestMeter>& meter() const { return meter_; }
  void set_meter(std::shared_ptr<RequestMeter> meter) { meter_ = std::move(meter); }
  // Internal. A stage of the pipeline may replace it, to stand between the handler and the connection.
  protocol::Responder& responder() { return request_.responder; }
  // Internal, and usually null. See api/partition_errors.h.
  const PartitionErrors* partition_errors() const { return partition_errors_.get(); }
  void set_partition_errors(std::shared_ptr<const PartitionErrors> errors) { partition_errors_ = std::move(errors); }
  const Admission& admission() const { return admission_; }
  // Makes a Fetch count in the metrics of its kind too. Call it once.
  void set_fetch_kind(FetchKind kind);
  std::optional<FetchKind> fetch_kind() const { return fetch_kind_; }

  // Reads the body into `into`. False when it is malformed: the connection has then been closed and the handler ends.
  // Bytes left over are ignored, as Kafka does.
  template <class Message>
  bool decode(Message& into) {
    protocol::Decoder decoder(body(), Message::form(version_));
    exchange_detail::decode_message(into, decoder, version_);
    if (decoder.ok()) return true;
    close(std::string("malformed ") + Message::kName);
    return false;
  }

  // Encodes and sends; file ranges in it stay files.
  template <class Message>
  void answer(const Message& message) {
    answer_as(message, version_);
  }
  // In the layout of another version than the request's.
  template <class Message>
  void answer_as(const Message& message, std::int16_t version) {
    protocol::Payload response = encode_response(message, version);
    protocol::ErrorCounts errors;
    count_errors(message, version, errors);
    // The pause can depend on the size of the response, so it is written into the encoded bytes.
    const DurationMs pause = complete(Ending::response, errors, ByteCount{response.size()});
    if (pause.value > 0) [[unlikely]] {
      const std::size_t header_size = sizeof(correlation_id_) + (has_header_tags<Message>(version) ? 1 : 0);
      if (const auto at = throttle_time_position(message, version)) set_throttle_time(response, header_size + *at, pause);
    }
    request_.responder.send(std::move(response));
  }
  // The header and the body of a response, which is not sent.
  template <class Message>
  protocol::Payload encode_response(const Message& message, std::int16_t version) const {
    protocol::Encoder encoder = protocol::Encoder::for_response(Message::form(version));
    encoder.i32(correlation_id_);
    if (has_header_tags<Message>(version)) encoder.uvarint(0);
    exchange_detail::encode_message(message, encoder, version);
    return encoder.take();
  }
  void answer_nothing();
  void close(std::string why);
  // Closes the connection in place of a response, as for a failed Produce with acks=0. The error codes in `unsent` are
  // still counted.
  template <class Message>
  void close_instead_of(const Message& unsent, std::string why) {
    protocol::ErrorCounts errors;
    count_errors(unsent, version_, errors);
    close_with_errors(std::move(why), errors);
  }

  // For released programs (compat/). read_ahead() is always empty, so there is nothing to merge.
  BytesView read_ahead();
  std::unique_ptr<protocol::Frame> merge(std::size_t count, std::size_t size);
  std::size_t request_count() const;
  void answer_merged(protocol::Payload responses, const protocol::ErrorCounts& errors);

 private:
  template <class Message>
  static bool has_header_tags(std::int16_t version) {
    return protocol::response_header_form(Message::kApiKey, version) == protocol::Form::flexible;
  }
  void close_with_errors(std::string why, const protocol::ErrorCounts& errors);
  // Reports to the pipeline, and mutes the connection for the pause that it returns.
  DurationMs complete(Ending ending, const protocol::ErrorCounts& errors, ByteCount response_bytes);
  static void set_throttle_time(protocol::Payload& response, std::size_t position, DurationMs pause);

  protocol::Request request_;
  std::int16_t api_key_;
  std::int16_t version_;
  std::int32_t correlation_id_;
  Reused<std::string, Exchange> client_id_;
  std::size_t body_at_;
  Admission admission_;
  ByteCount released_bytes_;
  DurationMs min_pause_{0};
  std::shared_ptr<RequestMeter> meter_;
  std::optional<FetchKind> fetch_kind_;
  std::shared_ptr<const PartitionErrors> partition_errors_;
};

}  // namespace cordwood::broker
