#include "security/http/http_reply.h"

#include "security/http/http_message.h"
#include "security/http/response_parser.h"

namespace cordwood::security {

Result<HttpReply> parse_http_reply(std::string_view bytes) {
  if (bytes.empty()) return malformed_http_response("it is empty");
  HttpResponseParser parser(bytes.size());
  bytes.remove_prefix(TRY(parser.parse_header(bytes)));
  if (parser.has_header()) TRY(parser.parse_body(bytes));
  TRY(parser.finish());
  const HttpResponse response{.headers = parser.headers()};
  return HttpReply{parser.status(), parser.take_body(), std::string(response.header("Location"))};
}

}  // namespace cordwood::security
