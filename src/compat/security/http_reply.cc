// The released check for a whole response. The HTTP client parses a response as it arrives.
#include "security/http/http_reply.h"

#include <cstddef>

#include "security/http/response_parser.h"

namespace cordwood::security {

bool is_complete_http_reply(std::string_view bytes) {
  HttpResponseParser parser(bytes.size());
  const Result<std::size_t> header_size = parser.parse_header(bytes);
  return header_size && parser.has_header() && parser.parse_body(bytes.substr(*header_size)) && parser.is_done();
}

}  // namespace cordwood::security
