#include "security/http/response_parser.h"

#include <fmt/format.h>

// Only the parser is included. Beast's streams would bring in all of Asio, which takes much longer to compile.
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <utility>

namespace cordwood::security {

struct HttpResponseParser::State {
  boost::beast::http::response_parser<boost::beast::http::string_body> parser;

  Result<std::size_t> put(std::string_view bytes) {
    if (bytes.empty() || parser.is_done()) return std::size_t{0};
    boost::beast::error_code error;
    const std::size_t count = parser.put(boost::asio::const_buffer(bytes.data(), bytes.size()), error);
    if (!error || error == boost::beast::http::error::need_more) return count;
    if (error == boost::beast::http::error::body_limit) return malformed_http_response("it is incomplete");
    return malformed_http_response(error.message());
  }
};

Error malformed_http_response(std::string_view why) {
  return {Errc::corrupt, fmt::format("the response is not valid HTTP: {}", why)};
}

HttpResponseParser::HttpResponseParser(std::uint64_t max_body_bytes) : state_(std::make_unique<State>()) {
  // Identity providers send cookies and content security policies that exceed Beast's default of 8 KiB.
  constexpr std::uint32_t kMaxHeaderBytes = 64 << 10;
  state_->parser.header_limit(kMaxHeaderBytes);
  state_->parser.body_limit(max_body_bytes);
}

HttpResponseParser::~HttpResponseParser() = default;

void HttpResponseParser::expect_no_body() {
  state_->parser.skip(true);
}

Result<std::size_t> HttpResponseParser::parse_header(std::string_view bytes) {
  const std::size_t count = TRY(state_->put(bytes));
  if (has_header() && status() < 100) return malformed_http_response("its status is below 100");
  return count;
}

Result<std::size_t> HttpResponseParser::parse_body(std::string_view bytes) {
  state_->parser.eager(true);
  return state_->put(bytes);
}

Result<void> HttpResponseParser::finish() {
  boost::beast::error_code error;
  if (has_header() && !is_done()) state_->parser.put_eof(error);
  if (!is_done()) return malformed_http_response("it is incomplete");
  return {};
}

bool HttpResponseParser::has_header() const {
  return state_->parser.is_header_done();
}

bool HttpResponseParser::is_done() const {
  return state_->parser.is_done();
}

int HttpResponseParser::status() const {
  return static_cast<int>(state_->parser.get().result_int());
}

std::vector<HttpHeader> HttpResponseParser::headers() const {
  std::vector<HttpHeader> headers;
  for (const auto& field : state_->parser.get()) {
    const auto name = field.name_string();
    const auto value = field.value();
    headers.push_back({std::string(name.data(), name.size()), std::string(value.data(), value.size())});
  }
  return headers;
}

std::optional<std::uint64_t> HttpResponseParser::content_length() const {
  const auto length = state_->parser.content_length();
  return length ? std::optional(*length) : std::nullopt;
}

bool HttpResponseParser::keeps_alive() const {
  return state_->parser.keep_alive();
}

std::string HttpResponseParser::take_body() {
  return std::exchange(state_->parser.get().body(), {});
}

}  // namespace cordwood::security
