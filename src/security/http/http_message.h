// The request and the response of one HTTP exchange.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.h"
#include "base/text/strings.h"
#include "base/types.h"

namespace cordwood::security {

struct HttpHeader {
  std::string name;
  std::string value;
};

// The views must stay valid until the response has arrived.
struct HttpRequest {
  std::string method = "GET";
  std::string target;               // the path and the query, percent-encoded
  std::vector<HttpHeader> headers;  // without Host, User-Agent, Content-Length and Expect, which are added
  BytesView body;
  // If this is not empty, it receives the body of a response with a 2xx status.
  MutableBytesView into;
  std::size_t max_response_bytes = MiB;  // with the header, and without the bytes that go to `into`
};

struct HttpResponse {
  int status = 0;  // 200 to 999
  std::vector<HttpHeader> headers;
  std::string body;           // empty if the body went to HttpRequest::into
  std::size_t filled = 0;     // how many bytes of `into` hold the body
  bool has_overflow = false;  // whether the body is longer than `into`; the rest was not read

  bool is_success() const { return status / 100 == 2; }
  // The value of the first header with this name, or empty.
  std::string_view header(std::string_view name) const {
    for (const HttpHeader& header : headers) {
      if (equals_ignoring_case(header.name, name)) return header.value;
    }
    return {};
  }
};

}  // namespace cordwood::security
