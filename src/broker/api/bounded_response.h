// Sends responses whose size depends on stored data, and rejects the request if they exceed the RequestLimiter's limit.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "broker/api/request_limiter.h"
#include "broker/exchange.h"
#include "protocol/response_summary.h"
#include "protocol/wire.h"

namespace cordwood::broker {

// A `Response` that is already encoded, in the form that Exchange::answer() takes.
template <class Response>
struct EncodedResponse {
  static constexpr std::int16_t kApiKey = Response::kApiKey;
  static constexpr protocol::Form form(int version) { return Response::form(version); }

  friend void encode(const EncodedResponse& response, protocol::Encoder& encoder, std::int16_t /*version*/) {
    for (const ByteVector& piece : response.pieces) encoder.raw(piece);
  }
  friend void count_errors(const EncodedResponse& response, std::int16_t /*version*/, protocol::ErrorCounts& counts) {
    counts.add(response.errors);
  }
  friend std::optional<std::size_t> throttle_time_position(const EncodedResponse& response, std::int16_t /*version*/) {
    return response.throttle_time_at;
  }

  std::vector<ByteVector> pieces;
  protocol::ErrorCounts errors;
  std::optional<std::size_t> throttle_time_at;
};

template <class Response>
ByteVector encode_response_body(const Response& response, std::int16_t version) {
  protocol::Encoder encoder(Response::form(version));
  encode(response, encoder, version);
  return encoder.take_bytes();
}

// For a response that lists each stored item at most once, so that building it whole is safe.
template <class Response>
void respond_within_limit(RequestLimiter& limiter, Exchange& exchange, const Response& response) {
  EncodedResponse<Response> encoded;
  encoded.pieces.push_back(encode_response_body(response, exchange.version()));
  if (std::cmp_greater(encoded.pieces.front().size(), limiter.max_response_bytes())) {
    return limiter.reject_large_response(exchange);
  }
  count_errors(response, exchange.version(), encoded.errors);
  encoded.throttle_time_at = throttle_time_position(response, exchange.version());
  exchange.answer(encoded);
}

// Builds a response entry by entry, for requests that can name a large item many times. Only the encoded entries are
// kept, which take a fraction of the memory of their structs.
//
// In the version of the request, `Response` must end with its only array, and its other fields keep their defaults.
template <class Response>
class ResponseBuilder {
 public:
  ResponseBuilder(RequestLimiter& limiter, Exchange& exchange)
      : limiter_(limiter), exchange_(exchange), empty_(encode_response_body(Response{}, exchange.version())) {
    encoded_.pieces.emplace_back();
    encoded_.throttle_time_at = throttle_time_position(Response{}, exchange.version());
  }

  // Adds the only entry of `single`. `omitted_bytes` counts against the limit too: it stands for data that was
  // computed and then filtered out. Returns false once the limit is exceeded; the caller should then stop.
  bool add(const Response& single, std::int64_t omitted_bytes = 0) {
    // An array of one entry has a count of the same length as an empty one.
    const ByteVector bytes = encode_response_body(single, exchange_.version());
    const BytesView entry = BytesView(bytes).subspan(empty_.size() - tags_size(), bytes.size() - empty_.size());
    size_ += static_cast<std::int64_t>(entry.size()) + omitted_bytes;
    if (size_ > limiter_.max_response_bytes()) return false;
    encoded_.pieces.push_back(to_vector(entry));
    count_errors(single, exchange_.version(), encoded_.errors);
    return true;
  }

  // Sends the response, or the rejection if add() has returned false.
  void respond() {
    if (size_ > limiter_.max_response_bytes()) return limiter_.reject_large_response(exchange_);
    const std::size_t count_size = is_flexible() ? 1 : sizeof(std::int32_t);
    protocol::Encoder head(Response::form(exchange_.version()));
    head.raw(BytesView(empty_).first(empty_.size() - tags_size() - count_size));
    head.array_count(encoded_.pieces.size() - 1);
    encoded_.pieces.front() = head.take_bytes();
    encoded_.pieces.push_back(to_vector(BytesView(empty_).last(tags_size())));
    exchange_.answer(encoded_);
  }

 private:
  bool is_flexible() const { return Response::form(exchange_.version()) == protocol::Form::flexible; }
  std::size_t tags_size() const { return is_flexible() ? 1 : 0; }

  RequestLimiter& limiter_;
  Exchange& exchange_;
  ByteVector empty_;                   // the response without entries
  EncodedResponse<Response> encoded_;  // the first piece is reserved for everything before the entries
  std::int64_t size_ = 0;
};

}  // namespace cordwood::broker
