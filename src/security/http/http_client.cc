#include "security/http/http_client.h"

#include <utility>

#include "security/http/http_pool.h"

namespace cordwood::security {

Result<HttpReply> send_http(const HttpServerAccess& server, const HttpQuery& query, const Clock& clock,
                            const std::stop_token& stop) {
  HttpRequest request{
      .target = server.url.target,
      .headers = {{"Accept", "application/json"}, {"Cache-Control", "no-cache"}, {"Connection", "close"}},
      .max_response_bytes = kMaxHttpReplyBytes};
  if (!query.authorization.empty()) request.headers.push_back({"Authorization", query.authorization});
  if (query.form) {
    request.method = "POST";
    request.headers.push_back({"Content-Type", "application/x-www-form-urlencoded"});
    request.body = as_bytes(*query.form);
  }
  HttpPool pool({server.url, server.tls, server.proxy}, clock);
  auto response = pool.send(request, {.connect = server.connect_timeout, .total = server.reply_timeout}, stop);
  if (!response) return response.error().error;
  return HttpReply{response->status, std::move(response->body), std::string(response->header("Location"))};
}

}  // namespace cordwood::security
