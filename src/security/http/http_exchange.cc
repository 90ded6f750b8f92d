#include "security/http/http_exchange.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <span>
#include <utility>

namespace cordwood::security {
namespace {

constexpr std::size_t kHttpPieceBytes = 16 * KiB;
constexpr std::size_t kMinAnnouncedBodyBytes = 256 * KiB;
// A server that does not know "Expect" waits for the body (RFC 9110, section 10.1.1).
constexpr DurationMs kContinueTimeout{1000};

bool announces_body(const HttpRequest& request) {
  return request.body.size() >= kMinAnnouncedBodyBytes;
}

Result<std::string> http_request_head(const HttpRequest& request, std::string_view host, std::string_view origin) {
  std::string head = fmt::format("{} {}{} HTTP/1.1\r\nHost: {}\r\nUser-Agent: cordwood\r\n", request.method, origin,
                                 request.target, host);
  for (const auto& [name, value] : request.headers) {
    if (value.find_first_of("\r\n") != std::string::npos) {
      return Error{Errc::io, fmt::format("the value of the header {} contains a line break", name)};
    }
    head += fmt::format("{}: {}\r\n", name, value);
  }
  if (!request.body.empty() || request.method == "POST" || request.method == "PUT") {
    head += fmt::format("Content-Length: {}\r\n", request.body.size());
  }
  if (announces_body(request)) head += "Expect: 100-continue\r\n";
  return head + "\r\n";
}

bool is_hang_up(const Error& error) {
  return error.code == Errc::closed || error.sys_errno == EPIPE || error.sys_errno == ECONNRESET;
}

}  // namespace

Error http_error(const Error& cause, const char* failure) {
  if (cause.sys_errno == ECANCELED) return {Errc::closed, "the request was cancelled"};
  if (cause.sys_errno == ETIMEDOUT) return {Errc::io, "the server did not respond in time"};
  if (cause.code == Errc::invalid) return {Errc::io, "TLS failed: " + cause.what};
  if (cause.code == Errc::closed) return {Errc::io, fmt::format("{}: the server closed the connection", failure)};
  return cause.sys_errno == 0 ? cause : Error{Errc::io, failure, cause.sys_errno};
}

Result<HttpResponse> HttpExchange::run(std::string_view host, std::string_view origin) {
  std::string head = TRY(http_request_head(request_, host, origin));
  const Result<void> sent = send_request(std::move(head));
  if (!sent && !has_ended_) return sent.error();
  // A server that has hung up may have sent its reason first.
  Result<HttpResponse> response = read_response();
  if (is_sent_ || (response && !response->is_success())) return response;
  if (!sent) return sent.error();
  if (!response) return response;
  return Error{Errc::io, "the server reported success before it had the request's body"};
}

Result<void> HttpExchange::send(BytesView bytes) {
  const Result<void> sent = stream_.write(bytes);
  if (sent) return {};
  has_ended_ = is_hang_up(sent.error());
  return http_error(sent.error(), "cannot send the request");
}

Result<void> HttpExchange::send_request(std::string head) {
  if (!announces_body(request_)) head += as_text(request_.body);
  TRY(send(as_bytes(head)));
  if (announces_body(request_)) {
    if (awaits_input(kContinueTimeout)) TRY(read_header());
    if (has_final_header()) return {};
    TRY(send(request_.body));
  }
  is_sent_ = true;
  return {};
}

bool HttpExchange::awaits_input(DurationMs timeout) {
  constexpr DurationMs kStep{50};
  for (; timeout.value > 0 && !stop_.stop_requested(); timeout -= kStep) {
    const Result<bool> is_readable = stream_.wait_readable(kStep);
    if (!is_readable || *is_readable) return true;
  }
  return false;
}

Result<std::size_t> HttpExchange::receive(MutableBytesView into) {
  const Result<std::size_t> count = stream_.read_some(into);
  has_ended_ = has_ended_ || (count ? *count == 0 : is_hang_up(count.error()));
  if (!count) return http_error(count.error(), "cannot read the response");
  received_ += *count;
  return *count;
}

Result<bool> HttpExchange::receive_more_input() {
  std::array<std::byte, kHttpPieceBytes> piece;
  const std::size_t count = TRY(receive(piece));
  input_ += as_text(BytesView(piece).first(count));
  if (received_ > request_.max_response_bytes + request_.into.size()) return too_large();
  return count > 0;
}

Result<void> HttpExchange::read_header() {
  parser_.emplace();
  if (request_.method == "HEAD" || request_.method == "CONNECT") parser_->expect_no_body();
  for (;;) {
    input_.erase(0, TRY(parser_->parse_header(input_)));
    if (parser_->has_header()) return {};
    const bool has_more = TRY(receive_more_input());
    if (!has_more) return malformed_http_response(received_ == 0 ? "it is empty" : "it is incomplete");
  }
}

Result<HttpResponse> HttpExchange::read_response() {
  while (!has_final_header()) TRY(read_header());
  HttpResponse response{.status = parser_->status(), .headers = parser_->headers()};
  if (!parser_->is_done()) {
    const std::optional<std::uint64_t> size = parser_->content_length();
    TRY(size ? read_sized_body(*size, response) : read_unsized_body(response));
  }
  is_reusable_ = is_sent_ && parser_->keeps_alive() && !response.has_overflow && !has_ended_ && input_.empty();
  return response;
}

// The body bypasses the parser, so that the socket fills its destination without a copy.
Result<void> HttpExchange::read_sized_body(std::uint64_t size, HttpResponse& response) {
  MutableBytesView unfilled;
  if (fills_buffer(response)) {
    unfilled = request_.into.first(std::min<std::uint64_t>(size, request_.into.size()));
    response.filled = unfilled.size();
    response.has_overflow = size > unfilled.size();
  } else {
    const std::size_t header_size = std::min(received_ - input_.size(), request_.max_response_bytes);
    if (size > request_.max_response_bytes - header_size) return too_large();
    response.body.resize(size);
    unfilled = std::as_writable_bytes(std::span(response.body));
  }
  const BytesView first = as_bytes(input_).first(std::min(input_.size(), unfilled.size()));
  std::ranges::copy(first, unfilled.begin());
  unfilled = unfilled.subspan(first.size());
  input_.erase(0, first.size());
  while (!unfilled.empty()) {
    const std::size_t count = TRY(receive(unfilled));
    if (count == 0) return malformed_http_response("it is incomplete");
    unfilled = unfilled.subspan(count);
  }
  return {};
}

Result<void> HttpExchange::read_unsized_body(HttpResponse& response) {
  for (;;) {
    input_.erase(0, TRY(parser_->parse_body(input_)));
    const std::string piece = parser_->take_body();
    if (fills_buffer(response)) {
      const std::size_t count = std::min(piece.size(), request_.into.size() - response.filled);
      std::ranges::copy(as_bytes(piece).first(count), request_.into.subspan(response.filled).begin());
      response.filled += count;
      response.has_overflow = count < piece.size();
    } else {
      response.body += piece;
    }
    if (parser_->is_done() || response.has_overflow) return {};
    // Many servers close without a TLS alert. A truncated body then fails as HTTP, or in the caller's format.
    const bool has_more = TRY(receive_more_input());
    if (!has_more) return parser_->finish();
  }
}

Error HttpExchange::too_large() const {
  const std::size_t limit = request_.max_response_bytes;
  const std::string size = limit % MiB == 0 ? fmt::format("{} MiB", limit / MiB) : fmt::format("{} bytes", limit);
  return {Errc::limit, "the response is larger than " + size};
}

}  // namespace cordwood::security
