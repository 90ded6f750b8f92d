// Sends one HTTP or HTTPS request on a connection of its own. It follows no redirect.
//
// It blocks, so it must not run on an event loop.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>

#include "base/clock.h"
#include "base/result.h"
#include "security/http/http_reply.h"
#include "security/http/url.h"
#include "security/tls/tls_context.h"

namespace cordwood::security {

inline constexpr std::size_t kMaxHttpReplyBytes = std::size_t{1} << 20;  // with the header

struct HttpServerAccess {
  Url url;
  std::shared_ptr<const TlsContext> tls;  // required for https
  DurationMs connect_timeout{20'000};     // for each address of the host
  DurationMs reply_timeout{20'000};       // from the end of connect() to the last byte of the response
  std::optional<Url> proxy;               // an HTTP proxy, which tunnels HTTPS with CONNECT
};

struct HttpQuery {
  std::optional<std::string> form;  // the body of a POST; without it the request is a GET
  std::string authorization;        // the value of that header, or empty
};

// Errors: limit for an oversized response, corrupt for a malformed one, closed soon after a stop request, invalid if
// the proxy forbids the tunnel, and otherwise io. They do not name the URL.
Result<HttpReply> send_http(const HttpServerAccess& server, const HttpQuery& query, const Clock& clock,
                            const std::stop_token& stop);

}  // namespace cordwood::security
