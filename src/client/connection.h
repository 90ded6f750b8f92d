// client/connection.h — a blocking connection to one broker: typed calls, and raw frames for whoever wants to misbehave.
//
// For tools, tests and benchmarks: one request at a time, no retries, no metadata, no threads of its own.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/result.h"
#include "base/types.h"
#include "protocol/header.h"
#include "protocol/wire.h"
#include "security/sasl/client_handshake.h"
#include "security/transport/blocking_stream.h"

namespace cordwood::client {

// Something to wait for with wait_readable() in node_links.h.
struct Awaited {
  int fd = -1;            // ignored if it is negative
  bool is_ready = false;  // input has been read from the descriptor already, so poll(2) would not report it
};

// A decoded answer together with the bytes that its record fields point into.
template <class Response>
struct Answer {
  ByteVector frame;
  Response message;
  const Response* operator->() const { return &message; }
  const Response& operator*() const { return message; }
};

// One thread. After an error other than `unsupported` from call() the stream is of no use any more.
class Connection {
 public:
  // `timeout` is for each wait on the network: connecting, and every time that nothing arrives or leaves.
  // Tries each address of `host` in turn.
  // Errors: not_found (no such host), io naming the address.
  static Result<Connection> open(const std::string& host, std::uint16_t port, DurationMs timeout,
                                 std::string client_id = "cordwood");
  Connection(net::BlockingStream stream, std::string client_id)
      : stream_(std::move(stream)), client_id_(std::move(client_id)) {}

  // Call these before the first request, in this order.
  //
  // Errors: see net::BlockingStream::start_tls().
  Result<void> start_tls(net::ClientTls tls) { return stream_.start_tls(std::move(tls)); }
  // Logs in with SASL. send() renews the session before it expires (KIP-368). `clock` must outlive the connection.
  // Errors: those of call() and of security::ClientHandshake.
  Result<void> log_in(std::shared_ptr<security::SaslLogin> login, const Clock& clock);
  // Why the broker rejected the login, or NONE.
  protocol::ErrorCode login_rejection() const { return login_ ? login_->rejection() : protocol::ErrorCode::NONE; }
  // Whether the next send() first waits for the outstanding responses and logs in again.
  bool is_renewal_due() const { return login_ && login_->is_renewal_due(); }
  // False if log_in() has failed before it sent anything, for lack of credentials.
  bool has_begun_login() const { return has_begun_login_; }
  const net::BlockingStream& stream() const { return stream_; }
  // Whether the server has responded to plaintext with a TLS alert.
  bool has_met_tls() const { return has_met_tls_; }

  // Sends a request and waits for its answer.
  // Errors: io, closed (the broker ended the connection), corrupt (an answer that is none), unsupported (a version
  // outside of the message's).
  template <class Response, class Request>
  Result<Answer<Response>> call(const Request& request, std::int16_t version) {
    static_assert(Request::kApiKey == Response::kApiKey, "an answer to another request");
    TRY(send(request, version));
    return receive<Response>(version);
  }

  // The two halves of call(), for pipelining; answers come in the order of the requests.
  template <class Request>
  Result<void> send(const Request& request, std::int16_t version) {
    if (version < Request::kMinVersion || version > Request::kMaxVersion) return no_such_version(Request::kName, version);
    if (is_renewal_due()) TRY(renew_login());
    protocol::Encoder encoder(Request::form(version));
    protocol::encode_request_header({Request::kApiKey, version, ++last_sent_, client_id_, 0}, encoder);
    encode(request, encoder, version);
    TRY(send_frame(encoder.take_bytes()));
    if (expects_response(request)) {
      ++outstanding_;
    } else if (last_received_ + 1 == last_sent_) {
      last_received_ = last_sent_;
    }
    return {};
  }
  template <class Response>
  Result<Answer<Response>> receive(std::int16_t version) {
    Answer<Response> answer{TRY(receive_frame()), {}};
    std::size_t body = TRY(check_response_header(answer.frame, Response::kApiKey, version));
    protocol::Decoder decoder(BytesView(answer.frame).subspan(body), Response::form(version));
    decode(answer.message, decoder, version);
    if (!decoder.ok()) return malformed(Response::kName);
    return answer;
  }

  // A broker stops reading a connection while it throttles it. A caller that pipelines requests names the type of their
  // responses, so that send() can tell that pause from a timeout.
  template <class Response>
  void expect_throttling_in(std::int16_t version) {
    throttled_version_ = version;
    throttle_time_of_ = [](BytesView frame, std::int16_t of_version) {
      Response response;
      protocol::Decoder decoder(frame, Response::form(of_version));
      (void)decoder.i32();  // the correlation id
      if (decoder.form() == protocol::Form::flexible) decoder.skip_tagged_fields();
      decode(response, decoder, of_version);
      return DurationMs{decoder.ok() ? response.throttle_time_ms : 0};
    };
  }

  // A frame's length and its bytes, unchecked.
  Result<void> send_frame(BytesView body);
  // Bytes as they are, for broken frames.
  Result<void> send_raw(BytesView bytes);
  // The next frame without its length. Errors: closed, io (time-out included), corrupt (a length that cannot be).
  Result<ByteVector> receive_frame();
  // What has arrived, at least a byte; 0 at the end of the stream. For what is no frame. Errors: io (time-out included).
  Result<std::size_t> receive_some(MutableBytesView into);
  // Waits at most `patience` for bytes to read (or the end of the stream). False: none came, or a signal came first.
  Result<bool> wait_readable(DurationMs patience);
  // Another time-out for what follows.
  void set_timeout(DurationMs timeout) { stream_.set_limits({.timeout = timeout}); }
  // For socket options. To wait for a response, use awaited().
  int fd() const { return stream_.fd(); }
  Awaited awaited() const { return {fd(), !read_ahead_.empty() || stream_.has_buffered_input()}; }

  std::int32_t last_correlation_id() const { return last_sent_; }

 private:
  template <class Request>
  static bool expects_response(const Request& request) {
    if constexpr (requires { request.acks; }) return request.acks != 0;
    return true;
  }
  Result<void> run_login();
  Result<void> renew_login();
  // Moves the next response to read_ahead_, and returns the time for which the broker throttles the connection.
  Result<DurationMs> read_ahead();
  // After a write has timed out, waits while the broker throttles the connection. False if no response has arrived.
  Result<bool> wait_out_throttling();
  Result<ByteVector> read_frame(std::int32_t max_size);
  Result<void> receive_exactly(MutableBytesView into);
  Result<std::size_t> check_response_header(BytesView frame, std::int16_t api_key, std::int16_t version);
  static Error no_such_version(const char* message, std::int16_t version);
  Error malformed(const char* message) const;

  net::BlockingStream stream_;
  std::string client_id_;
  std::unique_ptr<security::ClientHandshake> login_;  // null without SASL
  std::deque<ByteVector> read_ahead_;                 // responses that receive() has yet to return
  std::int32_t outstanding_ = 0;                      // responses that have yet to be read from the stream
  DurationMs (*throttle_time_of_)(BytesView frame, std::int16_t version) = nullptr;
  std::int16_t throttled_version_ = 0;
  bool has_begun_login_ = false;
  bool has_met_tls_ = false;
  std::int32_t last_sent_ = 0;      // correlation ids count up from 1
  std::int32_t last_received_ = 0;
};

}  // namespace cordwood::client
