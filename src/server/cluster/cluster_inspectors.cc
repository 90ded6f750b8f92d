#include "server/cluster/cluster_inspectors.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "inspector/broker_inspector.h"
#include "node/http/http_settings.h"
#include "server/lifecycle/ready_line.h"
#include "server/lifecycle/start_errors.h"

namespace cordwood::server {
namespace {

// A bound socket does not reserve its port until it listens, so an inspector would take the port from a broker.
bool is_port_of_a_broker(const broker::Config& config, std::int32_t brokers, int port) {
  return std::ranges::any_of(config.listeners, [&](const broker::ListenerAddress& listener) {
    return listener.port != 0 && port >= listener.port && port < listener.port + brokers;
  });
}

}  // namespace

ClusterInspectors::ClusterInspectors(ProcessRun& process, const BrokerSettings& settings)
    : process_(process), settings_(settings), environment_(process.environment(settings.config)) {}

Result<void> ClusterInspectors::open_ports(std::int32_t brokers) {
  const broker::Config& config = settings_.config;
  const node::HttpSettings http = TRY(node::HttpSettings::read(config));
  const std::optional<net::HttpAddress>& first = http.address;
  if (!first) return {};
  tls_ = TRY(node::open_https_context_if_set(config, {*environment_.fs, *environment_.clock, process_.logger()}));
  metrics_token_ = http.metrics_token;
  for (std::int32_t id = 1; id <= brokers; ++id) {
    const int port = first->port == 0 ? 0 : first->port + id - 1;
    const bool is_usable = port <= UINT16_MAX && !is_port_of_a_broker(config, brokers, port);
    const Result<void> opened = is_usable ? open_port(NodeId{id}, {first->host, static_cast<std::uint16_t>(port)})
                                          : Error{Errc::locked, fmt::format("port {} is not available", port)};
    if (opened) continue;
    const Error error = explain_inspector_error(opened.error());
    if (config.inspector_listener && !settings_.inspector_is_optional) {
      return Error{error.code, "cannot start the inspector: " + error.message()};
    }
    process_.logger().warn("broker {} starts without the inspector: {}", id, error.message());
  }
  return {};
}

Result<std::unique_ptr<node::HttpEndpoint>> ClusterInspectors::open_endpoint(
    const net::HttpAddress& address, const std::optional<std::string>& token) const {
  auto endpoint = TRY(node::HttpEndpoint::open_within(*environment_.descriptors, address, token, *environment_.clock,
                                                      *environment_.random, process_.logger(), tls_));
  endpoint->set_metrics_token(metrics_token_);
  return endpoint;
}

Result<void> ClusterInspectors::open_port(NodeId id, const net::HttpAddress& address) {
  auto endpoint = TRY(open_endpoint(address, settings_.config.inspector_token));
  Port port{.address = {address.host, endpoint->rules().port}, .url = inspector_url(*endpoint)};
  if (!endpoint->rules().token.empty()) port.token = endpoint->rules().token;
  port.endpoint = std::move(endpoint);
  const MutexLock lock(mu_);
  ports_.emplace(id, std::move(port));
  return {};
}

std::unique_ptr<node::HttpEndpoint> ClusterInspectors::take_unused_endpoint(NodeId id) {
  Port taken;
  {
    const MutexLock lock(mu_);
    const auto found = ports_.find(id);
    if (found == ports_.end()) return nullptr;
    Port& port = found->second;
    taken = {port.address, port.token, port.url, std::move(port.endpoint), std::exchange(port.is_serving, false)};
  }
  if (taken.endpoint && !taken.is_serving) return std::move(taken.endpoint);
  // Without the lock, because this waits for running requests, which call url_of().
  taken.endpoint.reset();
  auto endpoint = open_endpoint(taken.address, taken.token);
  if (endpoint) return *std::move(endpoint);
  process_.logger().warn("broker {} has no inspector: {}", id.value, endpoint.error().message());
  return nullptr;
}

void ClusterInspectors::attach(node::Node& node) {
  if (auto endpoint = take_unused_endpoint(node.config().node_id)) {
    node.serve_http(std::move(endpoint), process_.inspector_options(cluster_));
  }
}

void ClusterInspectors::serve_stopped(const broker::Config& config) {
  auto endpoint = take_unused_endpoint(config.node_id);
  if (!endpoint) return;
  auto service = inspector::make_stopped_broker_inspector({.config = config,
                                                           .environment = environment_,
                                                           .rules = endpoint->rules(),
                                                           .version = version_text(),
                                                           .cluster = cluster_,
                                                           .schemas = process_.schema_settings()});
  node::MonitoringService& serving = *service;
  endpoint->serve(std::move(service));
  serving.set_ready(false);
  endpoint->start();
  const MutexLock lock(mu_);
  Port& port = ports_.at(config.node_id);
  port.endpoint = std::move(endpoint);
  port.is_serving = true;
}

std::string ClusterInspectors::url_of(NodeId id) const {
  const MutexLock lock(mu_);
  const auto found = ports_.find(id);
  return found == ports_.end() ? "" : found->second.url;
}

void ClusterInspectors::close_ports() {
  std::map<NodeId, Port> closing;  // destroyed after the lock is released
  const MutexLock lock(mu_);
  closing.swap(ports_);
}

}  // namespace cordwood::server
