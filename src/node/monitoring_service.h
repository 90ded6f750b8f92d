// The HTTP routes of every node: /live, /ready and /metrics. All requests except the two probes pass the guard first.
//
// The inspector derives from this class to add its routes behind the same guard.
// Thread safety: safe for all threads.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "net/http/http_server.h"
#include "net/http/target.h"
#include "node/guard.h"

namespace cordwood::node {

class MonitoringService : public net::HttpService {
 public:
  // `metrics` returns the body of /metrics. Several threads may call it at once.
  MonitoringService(GuardRules rules, std::function<std::string()> metrics);

  net::HttpAnswer answer(const net::HttpRequest& request) final;
  std::optional<net::HttpAnswer> answer_at_once(const net::HttpRequest& request) final;
  std::vector<std::string> tick(std::span<const std::shared_ptr<net::EventStream>> streams) override;

  // /ready responds with 200 while this is true, and with 503 otherwise.
  void set_ready(bool ready) { ready_ = ready; }

  // Is called before the server waits for the running requests. A subclass makes its slow requests give up here.
  virtual void cancel_requests() {}

 protected:
  // A request that the guard has let through.
  struct GuardedRequest {
    const net::HttpRequest& http;
    net::Target target;       // without the `token` parameter
    std::string path;         // decoded, with single slashes and no trailing one
    bool had_token_in_query;  // whether the target had a non-empty `token` parameter
  };

  // Responds to everything but a GET or HEAD of the three routes. By default the response is an error.
  virtual net::HttpAnswer answer_other_route(const GuardedRequest& request);

  // Responds to a request that lacks the right token, so the response must hold no data. By default it is a 401 error.
  virtual net::HttpAnswer answer_without_token(const net::HttpRequest& request, std::string_view path,
                                               const Refusal& refusal) const;

  // Formats an error response. By default it is plain text.
  virtual net::HttpAnswer error_answer(int status, const std::string& message) const;

  const GuardRules& rules() const { return rules_; }

 private:
  const GuardRules rules_;
  const std::function<std::string()> metrics_;
  std::atomic<bool> ready_ = false;
};

net::HttpAnswer text_answer(int status, std::string text, std::string content_type = "text/plain; charset=utf-8");

}  // namespace cordwood::node
