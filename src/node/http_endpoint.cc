#include "node/http_endpoint.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/resources/descriptor_budget.h"
#include "broker/config.h"
#include "node/http/http_settings.h"

namespace cordwood::node {
namespace {

constexpr std::size_t kMinTokenLength = 8;
constexpr std::size_t kMaxTokenLength = 256;

bool is_token_character(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("-_.~").contains(c);
}

}  // namespace

Result<void> check_token(std::string_view token) {
  const bool has_valid_length = token.size() >= kMinTokenLength && token.size() <= kMaxTokenLength;
  if (has_valid_length && std::ranges::all_of(token, is_token_character)) return {};
  return Error{Errc::invalid, fmt::format("a token must consist of {} to {} letters, digits, '-', '_', '.' or '~'",
                                          kMinTokenLength, kMaxTokenLength)};
}

HttpEndpoint::HttpEndpoint(std::unique_ptr<net::HttpServer> server, const std::optional<std::string>& token,
                           Random& random)
    : server_(std::move(server)),
      rules_{.token = token.value_or(""),
             .bound_host = server_->host(),
             .port = server_->port(),
             .uses_tls = server_->uses_tls()},
      token_is_generated_(!token && !server_->is_loopback()) {
  if (token_is_generated_) rules_.token = fmt::format("{:016x}{:016x}", random.next(), random.next());
}

HttpEndpoint::~HttpEndpoint() {
  stop();
}

Result<std::unique_ptr<HttpEndpoint>> HttpEndpoint::open(net::HttpAddress address,
                                                         const std::optional<std::string>& token, const Clock& clock,
                                                         Random& random, Logger& logger,
                                                         std::shared_ptr<const security::TlsContext> tls) {
  return open_within(DescriptorBudget::for_process(), std::move(address), token, clock, random, logger, std::move(tls));
}

Result<std::unique_ptr<HttpEndpoint>> HttpEndpoint::open_within(const DescriptorBudget& descriptors,
                                                                net::HttpAddress address,
                                                                const std::optional<std::string>& token,
                                                                const Clock& clock, Random& random, Logger& logger,
                                                                std::shared_ptr<const security::TlsContext> tls) {
  if (token) TRY(check_token(*token));
  net::HttpServerOptions options{.address = std::move(address), .tls = std::move(tls)};
  options.max_connections = descriptors.http_connections();
  options.max_streams = std::min(options.max_streams, options.max_connections / 2);
  options.max_probes = descriptors.http_probes();
  auto server = TRY(net::HttpServer::open(std::move(options), clock, logger));
  return std::unique_ptr<HttpEndpoint>(new HttpEndpoint(std::move(server), token, random));
}

Result<std::unique_ptr<HttpEndpoint>> HttpEndpoint::open_configured(const broker::Config& config, const Clock& clock,
                                                                    Random& random, Logger& logger,
                                                                    std::shared_ptr<const security::TlsContext> tls) {
  const HttpSettings settings = TRY(HttpSettings::read(config));
  if (!settings.address) return std::unique_ptr<HttpEndpoint>();
  if (settings.uses_tls && !tls) {
    return Error{Errc::invalid, "the inspector's settings ask for HTTPS; pass the result of open_https_context()"};
  }
  auto endpoint = open(*settings.address, config.inspector_token, clock, random, logger, std::move(tls));
  if (endpoint) {
    if (is_secured_broker(config)) (*endpoint)->require_token();
    (*endpoint)->set_metrics_token(settings.metrics_token);
    return endpoint;
  }
  const Error& error = endpoint.error();
  if (config.inspector_listener) return Error{error.code, "cannot start the inspector: " + error.what, error.sys_errno};
  logger.info(
      "running without the inspector and /metrics: {}; set cordwood.inspector.listener to a free address, or to an "
      "empty value to turn them off",
      error.message());
  return std::unique_ptr<HttpEndpoint>();
}

bool HttpEndpoint::require_token() {
  CHECK(service_ == nullptr, "the service already has its rules");
  if (!rules_.token.empty()) return false;
  rules_.token = generate_token();
  token_is_generated_ = true;
  return true;
}

void HttpEndpoint::serve(std::unique_ptr<MonitoringService> service) {
  CHECK(service_ == nullptr, "an HTTP endpoint has only one service");
  service_ = std::move(service);
  service_->set_ready(true);
  serving_ = service_.get();
}

void HttpEndpoint::stop() {
  if (service_) {
    service_->set_ready(false);
    service_->cancel_requests();
  }
  server_->stop();
  serving_ = nullptr;
  service_.reset();
}

std::string HttpEndpoint::url() const {
  const std::string& host = rules_.bound_host;
  return fmt::format("{}://{}:{}/{}", uses_tls() ? "https" : "http", host.contains(':') ? "[" + host + "]" : host,
                     rules_.port, token_is_generated_ ? "?token=" + rules_.token : "");
}

std::optional<net::HttpAnswer> HttpEndpoint::answer_at_once(const net::HttpRequest& request) {
  if (MonitoringService* service = serving_) return service->answer_at_once(request);
  const std::string_view path = std::string_view(request.target).substr(0, request.target.find('?'));
  return path == "/live" ? text_answer(200, "alive\n") : text_answer(503, "the broker is starting\n");
}

net::HttpAnswer HttpEndpoint::answer(const net::HttpRequest& request) {
  return serving_.load()->answer(request);
}

std::vector<std::string> HttpEndpoint::tick(std::span<const std::shared_ptr<net::EventStream>> streams) {
  return serving_.load()->tick(streams);
}

void HttpEndpoint::all_streams_ended() {
  serving_.load()->all_streams_ended();
}

}  // namespace cordwood::node
