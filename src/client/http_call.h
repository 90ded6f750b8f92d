// client/http_call.h — one request over HTTP on a connection of its own: what the inspector's endpoints are asked with.
//
// HTTP/1.0, so that an answer has one form: header, body, end of the connection.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"
#include "base/types.h"
#include "client/cluster.h"
#include "client/http_reply.h"

namespace cordwood::client {

struct HttpCall {
  std::string method = "GET";
  std::string target;        // "/api/v1/about", encoded already
  std::string body;          // JSON; sent with POST only
  std::string bearer_token;  // empty: none
  std::shared_ptr<const security::TlsContext> tls;  // null for plain HTTP
};

// `go_on` is asked several times a second while the answer is awaited, which may last `patience`. Errors: not_found (no such host), io
// naming the address (time-out included), closed (interrupted), corrupt (what answers does not speak HTTP, or not all of the body
// came), limit (an answer above 64 MiB), invalid (TLS has failed).
Result<HttpReply> call_http(const HostPort& server, const HttpCall& call, DurationMs patience, const Clock& clock,
                            const std::function<bool()>& go_on);

}  // namespace cordwood::client
