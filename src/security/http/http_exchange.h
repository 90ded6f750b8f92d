// Sends one request on an open connection, and reads its response.
//
// A large body is announced with "Expect: 100-continue", so that a server can reject the request before it is sent.
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "base/result.h"
#include "security/http/http_message.h"
#include "security/http/response_parser.h"
#include "security/transport/blocking_stream.h"

namespace cordwood::security {

// Turns an error of a BlockingStream into one of an HTTP request. `failure` says what could not be done.
Error http_error(const Error& cause, const char* failure);

class HttpExchange {
 public:
  // The arguments must outlive the exchange. The stream's own limits end its waits.
  HttpExchange(net::BlockingStream& stream, const HttpRequest& request, const std::stop_token& stop)
      : stream_(stream), request_(request), stop_(stop) {}

  // Call it once. `origin` precedes the target in the request line, and is empty except for a proxy.
  // Errors: limit for an oversized response, corrupt for a malformed one, closed after a stop request, and io.
  // The body of a response to CONNECT is not read.
  Result<HttpResponse> run(std::string_view host, std::string_view origin = {});

  // Whether the connection can carry another request.
  bool is_reusable() const { return is_reusable_; }
  // Whether the server closed the connection without sending a byte.
  bool was_dropped() const { return has_ended_ && received_ == 0; }

 private:
  Result<void> send(BytesView bytes);
  Result<void> send_request(std::string head);
  bool awaits_input(DurationMs timeout);
  // Returns 0 at the end of the connection.
  Result<std::size_t> receive(MutableBytesView into);
  Result<bool> receive_more_input();
  Result<void> read_header();
  Result<HttpResponse> read_response();
  Result<void> read_sized_body(std::uint64_t size, HttpResponse& response);
  Result<void> read_unsized_body(HttpResponse& response);
  bool has_final_header() const { return parser_ && parser_->has_header() && parser_->status() >= 200; }
  bool fills_buffer(const HttpResponse& response) const { return response.is_success() && !request_.into.empty(); }
  Error too_large() const;

  net::BlockingStream& stream_;
  const HttpRequest& request_;
  const std::stop_token& stop_;
  std::optional<HttpResponseParser> parser_;
  std::string input_;  // received, and not parsed yet
  std::size_t received_ = 0;
  bool is_sent_ = false;
  bool has_ended_ = false;
  bool is_reusable_ = false;
};

}  // namespace cordwood::security
