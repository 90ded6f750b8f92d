#include "security/http/http_reply.h"

#include <fmt/format.h>

// Only the parser is included. Beast's streams would bring in all of Asio, which takes much longer to compile.
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <cstdint>
#include <utility>

namespace cordwood::security {
namespace {

using HttpReplyParser = boost::beast::http::response_parser<boost::beast::http::string_body>;

boost::beast::error_code feed_http_parser(HttpReplyParser& parser, std::string_view bytes) {
  // Identity providers send cookies and content security policies that exceed Beast's default of 8 KiB.
  constexpr std::uint32_t kMaxHeaderBytes = 64 << 10;
  parser.header_limit(kMaxHeaderBytes);
  parser.eager(true);
  // The body is allocated from Content-Length, so that header must not promise more bytes than there are.
  parser.body_limit(bytes.size());
  boost::beast::error_code error;
  parser.put(boost::asio::const_buffer(bytes.data(), bytes.size()), error);
  return error;
}

}  // namespace

bool is_complete_http_reply(std::string_view bytes) {
  HttpReplyParser parser;
  return !bytes.empty() && !feed_http_parser(parser, bytes) && parser.is_done();
}

Result<HttpReply> parse_http_reply(std::string_view bytes) {
  namespace http = boost::beast::http;
  const auto invalid = [](std::string_view why) {
    return Error{Errc::corrupt, fmt::format("the response is not valid HTTP: {}", why)};
  };
  if (bytes.empty()) return invalid("it is empty");

  HttpReplyParser parser;
  boost::beast::error_code error = feed_http_parser(parser, bytes);
  if (!error && !parser.is_done()) parser.put_eof(error);
  if (error == http::error::need_more || error == http::error::body_limit) return invalid("it is incomplete");
  if (error) return invalid(error.message());

  const auto status = static_cast<int>(parser.get().result_int());
  if (status < 100) return invalid("its status is below 100");
  const auto location = parser.get()[http::field::location];
  return HttpReply{status, std::move(parser.get().body()), std::string(location.begin(), location.end())};
}

}  // namespace cordwood::security
