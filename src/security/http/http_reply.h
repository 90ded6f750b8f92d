// Parses an HTTP response with Boost.Beast.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace cordwood::security {

struct HttpReply {
  int status = 0;  // 100 to 999
  std::string body;
  std::string location;  // the value of that header, or empty
  bool operator==(const HttpReply&) const = default;
};

// `bytes` is everything that the server sent before it closed the connection. Bytes after the end of the response are
// ignored. Fails with Errc::corrupt if the response is malformed or incomplete.
Result<HttpReply> parse_http_reply(std::string_view bytes);

// For released programs (compat/).
// Whether `bytes` holds a whole response that does not depend on the end of the connection.
bool is_complete_http_reply(std::string_view bytes);

}  // namespace cordwood::security
