// The HTTP port of a node or of `cordwood inspect`: the listening socket, the token, and the service behind them.
//
// The port can be open while the broker still starts. Until serve() is called, /live responds with 200 and every other
// path with 503. A port on an address other than loopback always requires a token, and so does that of a secured
// broker. Thread safety: one thread opens, serves and stops it.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "base/result.h"
#include "net/http/http_server.h"
#include "node/guard.h"
#include "node/monitoring_service.h"

namespace cordwood {
class DescriptorBudget;
}

namespace cordwood::broker {
struct Config;
}

namespace cordwood::node {

class HttpEndpoint final : private net::HttpService {
 public:
  static constexpr const char* kDefaultListener = "127.0.0.1:9192";

  // Binds the port. Without `token`, a random one is generated if the address needs one. `clock` and `logger` must
  // outlive the endpoint. Fails with Errc::invalid for a bad token, and with the errors of net::HttpServer::open().
  // With `tls`, a server context, the port speaks only HTTPS.
  static Result<std::unique_ptr<HttpEndpoint>> open(net::HttpAddress address, const std::optional<std::string>& token,
                                                    const Clock& clock, Random& random, Logger& logger,
                                                    std::shared_ptr<const security::TlsContext> tls = nullptr);
  // The same for a process that has several brokers, and so several HTTP ports.
  static Result<std::unique_ptr<HttpEndpoint>> open_within(const DescriptorBudget& descriptors,
                                                           net::HttpAddress address,
                                                           const std::optional<std::string>& token, const Clock& clock,
                                                           Random& random, Logger& logger,
                                                           std::shared_ptr<const security::TlsContext> tls);

  // Binds the port that cordwood.inspector.listener names, with cordwood.inspector.token. Returns null if the listener
  // is set to be empty. If it is not set and the default port cannot be bound, that is logged and null is returned.
  // If the settings ask for HTTPS, `tls` must be given: see open_https_context_if_set() in node/http/http_settings.h.
  static Result<std::unique_ptr<HttpEndpoint>> open_configured(
      const broker::Config& config, const Clock& clock, Random& random, Logger& logger,
      std::shared_ptr<const security::TlsContext> tls = nullptr);
  ~HttpEndpoint() override;

  // Generates a token unless the port has one, and returns whether it did. Call it before serve().
  bool require_token();
  // Sets GuardRules::metrics_token. Call it before serve().
  void set_metrics_token(std::string token) { rules_.metrics_token = std::move(token); }

  // Starts to accept connections. Call it once, before or after serve().
  void start() { server_->start(*this); }

  // Passes all further requests to `service`, and marks it as ready. Call it once.
  void serve(std::unique_ptr<MonitoringService> service);

  // Closes all connections, waits for the running requests and destroys the service. Idempotent.
  void stop();

  // The rules for the service. They allow no actions.
  const GuardRules& rules() const { return rules_; }
  bool is_loopback() const { return server_->is_loopback(); }
  bool uses_tls() const { return server_->uses_tls(); }
  // Returns "http://127.0.0.1:9192/" or "https://...", followed by "?token=..." if the token was generated.
  std::string url() const;

 private:
  HttpEndpoint(std::unique_ptr<net::HttpServer> server, const std::optional<std::string>& token, Random& random);

  net::HttpAnswer answer(const net::HttpRequest& request) override;
  std::optional<net::HttpAnswer> answer_at_once(const net::HttpRequest& request) override;
  std::vector<std::string> tick(std::span<const std::shared_ptr<net::EventStream>> streams) override;
  void all_streams_ended() override;

  std::unique_ptr<net::HttpServer> server_;
  GuardRules rules_;
  bool token_is_generated_ = false;
  std::unique_ptr<MonitoringService> service_;
  // The server's threads read this copy of the pointer. It is set before any request gets past answer_at_once().
  std::atomic<MonitoringService*> serving_ = nullptr;
};

// Fails with Errc::invalid if `token` is too short to be secret, or cannot be put into a header or a URL as it is.
Result<void> check_token(std::string_view token);

}  // namespace cordwood::node
