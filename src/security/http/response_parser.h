// Parses one HTTP response piece by piece, with Boost.Beast. All errors are Errc::corrupt.
//
// Thread safety: none.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/http/http_message.h"

namespace cordwood::security {

class HttpResponseParser {
 public:
  // parse_body() allocates what Content-Length promises. A body above `max_body_bytes` is reported as incomplete.
  explicit HttpResponseParser(std::uint64_t max_body_bytes = UINT64_MAX);
  ~HttpResponseParser();

  // Call it before the first byte of a response to HEAD.
  void expect_no_body();
  // These two return the number of bytes that they have consumed. Pass the rest again, followed by the next bytes.
  Result<std::size_t> parse_header(std::string_view bytes);
  Result<std::size_t> parse_body(std::string_view bytes);
  // Reports the end of the connection. Fails if the response is incomplete.
  Result<void> finish();

  bool has_header() const;
  bool is_done() const;

  // The rest needs has_header().
  int status() const;  // 100 to 999
  std::vector<HttpHeader> headers() const;
  std::optional<std::uint64_t> content_length() const;
  // Whether the server allows another request on the connection.
  bool keeps_alive() const;
  // Returns the part of the body that was parsed since the last call.
  std::string take_body();

 private:
  struct State;
  std::unique_ptr<State> state_;
};

// The error for bytes that are not a whole response. `why` is like "it is incomplete".
Error malformed_http_response(std::string_view why);

}  // namespace cordwood::security
