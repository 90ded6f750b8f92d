#include "node/node.h"

#include <algorithm>
#include <array>
#include <future>
#include <utility>

#include "base/log.h"
#include "broker/configs/cluster_settings.h"
#include "broker/lifecycle/memory_settings.h"
#include "broker/replication/delayed_operation.h"
#include "broker/security/security.h"
#include "broker/security/tls/listener_tls.h"
#include "net/client/socket_network.h"
#include "net/host_name.h"
#include "node/follow_connection_limits.h"
#include "node/http/http_settings.h"
#include "node/listener_options.h"
#include "node/memory/memory_report.h"
#include "node/monitoring/node_metrics.h"
#include "node/outbound_security.h"
#include "node/sockets/socket_settings.h"
#include "node/start_waiter.h"

namespace cordwood::node {
namespace {

// Keeps the first sample away from the first requests.
constexpr DurationMs kFirstStorageSampleDelay{1000};

Result<net::ServerOptions> server_options(const broker::Config& config) {
  net::ServerOptions options;
  for (const auto& listener : config.listeners) options.listeners.push_back(TRY(listener_options(config, listener)));
  options.authentication_timeout = config.authentication_timeout_ms;
  options.loops = config.num_network_threads;
  options.connections.request_max_bytes = config.socket_request_max_bytes;
  options.connections.max_idle_ms = config.connections_max_idle_ms;
  if (config.queued_max_request_bytes.value > 0) options.request_memory = config.queued_max_request_bytes;
  options.max_connections = config.max_connections;
  options.max_connections_per_ip = config.max_connections_per_ip;
  return options;
}

// As in Kafka, a listener without a host is advertised under the name of the machine. A single node needs no such name,
// because it gives each client the address at which that client reached it.
void advertise_host_name(broker::Config& config) {
  std::vector<broker::ListenerAddress> advertised = config.advertised_listeners.value_or(config.listeners);
  if (std::ranges::count(advertised, "", &broker::ListenerAddress::host) == 0) return;
  const std::string name = net::canonical_host_name();
  for (broker::ListenerAddress& listener : advertised) {
    if (listener.host.empty()) listener.host = name;
  }
  config.advertised_listeners = std::move(advertised);
}

}  // namespace

Node::Node(storage::LogEnvironment environment, broker::Config config, net::ServerOptions options)
    : environment_(std::move(environment)),
      config_(std::move(config)),
      server_(with_tls_contexts(std::move(options)), sink_, *environment_.clock, *environment_.logger) {}

net::ServerOptions Node::with_tls_contexts(net::ServerOptions options) {
  options.tls_context = [this](const std::string& listener) { return broker_->security().tls().server_context(listener); };
  return options;
}

Result<std::unique_ptr<Node>> Node::bind(storage::LogEnvironment environment, broker::Config config) {
  if (!environment.memory) environment.memory = TRY(broker::memory_budget_for(config));
  net::ServerOptions options = TRY(server_options(config));
  options.memory = environment.memory;
  apply_socket_settings(environment, config, options.listeners);
  std::unique_ptr<Node> node(new Node(std::move(environment), std::move(config), std::move(options)));
  TRY(node->server_.bind());
  for (const auto& bound : node->server_.bound()) node->config_.set_bound_port(bound.name, bound.port);
  if (broker::configs::connects_to_other_nodes(node->config_)) advertise_host_name(node->config_);
  return node;
}

Node::~Node() {
  if (auto stopped = stop(); !stopped) environment_.logger->error("the broker did not stop cleanly: {}", stopped.error().message());
}

void Node::serve_http(std::unique_ptr<HttpEndpoint> endpoint, MonitoringOptions options) {
  CHECK(endpoint != nullptr && http_ == nullptr && broker_ == nullptr, "a node gets one HTTP endpoint, before it starts");
  monitoring_ = std::move(options);
  if (!monitoring_.started) monitoring_.started = environment_.clock->now();
  http_ = std::move(endpoint);
  http_->start();
}

void Node::protect_http() {
  if (!is_secured_broker(config_) && !broker_->security().authorizer()) return;
  Logger& logger = *environment_.logger;
  if (http_->require_token()) {
    logger.info("the broker is secured, so its HTTP port requires the generated token in HttpEndpoint::rules()");
  }
  if (!http_->is_loopback() && !http_->uses_tls()) {
    logger.warn(
        "the inspector on port {} does not use HTTPS, so its token and data cross the network unencrypted; set "
        "cordwood.inspector.ssl.keystore.location, or bind cordwood.inspector.listener to loopback",
        http_->rules().port);
  }
}

std::unique_ptr<MonitoringService> Node::make_http_service() {
  const broker::View view(*broker_);
  const auto text = [this] { return metrics_->text(storage_->directories()) + memory_metrics_text(*broker_, server_); };
  if (!monitoring_.make_service) return std::make_unique<MonitoringService>(http_->rules(), text);
  const auto client_route = [this] {
    return open_client_route(*broker_, server_, {*environment_.fs, *environment_.clock, *environment_.logger});
  };
  return monitoring_.make_service({view, broker::Maintenance(*broker_), http_->rules(), http_->is_loopback(), text,
                                   monitoring_.version, *monitoring_.started, [this] { return storage_->usage(); },
                                   nullptr, client_route});
}

void Node::schedule_storage_sample(DurationMs delay) {
  storage_thread_->schedule(environment_.clock->monotonic() + to_ns(delay), [this] {
    storage_->sample(broker_->partitions().loading());
    if (metrics_) metrics_->sample();
    schedule_storage_sample(StorageMonitor::kSampleInterval);
  });
}

Result<void> Node::start(broker::Broker::StartOptions options) {
  CHECK(broker_ == nullptr, "a node is started once");
  const auto waiter = std::make_shared<StartWaiter>();
  const std::function<bool()> stop_requested = options.stop_requested;
  const bool has_other_nodes = broker::configs::connects_to_other_nodes(config_);
  if (has_other_nodes) {
    if (options.network == nullptr) {
      network_ = std::make_unique<net::SocketNetwork>(*environment_.clock, *environment_.logger);
      network_->set_broker_receive_buffer(replica_receive_buffer(environment_, config_));
      TRY(open_outbound_security(config_, {*environment_.fs, *environment_.clock, *environment_.logger}, *network_));
      options.network = network_.get();
    }
    options.on_recovered = [waiter, callers = std::move(options.on_recovered)] {
      waiter->set_recovered();
      if (callers) callers();
    };
  }
  broker_ = TRY(broker::Broker::start(environment_, config_, std::move(options)));
  sink_.plug_in(*broker_);
  log_small_memory_budget(*broker_);
  if (network_) follow_certificate_reloads(*broker_, *network_);
  broker_->when_ready([waiter](Result<void> outcome) { waiter->set_outcome(std::move(outcome)); });
  if (auto started = has_other_nodes ? join_cluster(*waiter, stop_requested) : listen(); !started) {
    // The other reason is the one to tell; a stop that is not clean either costs a recovery, no data.
    (void)stop();
    return started;
  }
  storage_ = std::make_unique<StorageMonitor>(broker::View(*broker_), *environment_.clock, *environment_.logger);
  if (http_) {
    metrics_ = std::make_unique<NodeMetrics>(
        *broker_, server_, NodeMetrics::Options{monitoring_.version, *monitoring_.started, controller_location_});
  }
  storage_thread_ = std::make_unique<ThreadExecutor>(*environment_.clock, "storage-usage");
  schedule_storage_sample(kFirstStorageSampleDelay);
  if (http_) {
    protect_http();
    http_->serve(make_http_service());
  }
  return {};
}

Result<void> Node::listen() {
  if (before_serving_) TRY(before_serving_(*broker_));
  follow_connection_limits(*broker_, server_);
  server_.add_metrics(broker_->metrics_registry());
  TRY(server_.start());
  is_listening_ = true;
  return {};
}

// The ports open while the controller unfences the broker, so that it is there when others learn of it. Requests wait
// until it is unfenced: a Metadata response from before would omit this broker, and librdkafka would forget its address.
Result<void> Node::join_cluster(StartWaiter& waiter, const std::function<bool()>& stop_requested) {
  TRY(waiter.wait_until_recovered(stop_requested));
  TRY(server_.queue_connections());
  TRY(waiter.wait_until_ready(stop_requested));
  return listen();
}

void Node::hand_over() {
  const auto handed_over = std::make_shared<std::promise<void>>();
  const std::future<void> done = handed_over->get_future();
  broker_->hand_over([handed_over] { handed_over->set_value(); });
  done.wait();
}

// An operation is bound to its loop, and can briefly outlive a response that the request worker has sent.
bool Node::BrokerSink::may_move(const protocol::Peer& peer) {
  return !broker_->delayed_operations().has_waiting(peer.connection_id);
}

bool Node::BrokerSink::has_small_response(BytesView frame) {
  // Produce, OffsetCommit, Heartbeat, LeaveGroup, ApiVersions, the APIs of transactions, the heartbeats of the newer
  // group types, and ShareAcknowledge.
  static constexpr std::array<std::int16_t, 15> kApiKeys{0, 8, 12, 13, 18, 22, 24, 25, 26, 27, 28, 68, 76, 79, 88};
  return frame.size() >= sizeof(std::int16_t) && std::ranges::binary_search(kApiKeys, load_be<std::int16_t>(frame, 0));
}

void Node::stop_monitoring() {
  // First, because its service reads the broker and may be a client of it.
  if (http_) http_->stop();
  if (storage_thread_) storage_thread_->stop();
  metrics_.reset();
  storage_.reset();
}

Result<void> Node::stop() {
  if (broker_ != nullptr) hand_over();
  return stop_without_hand_over();
}

Result<void> Node::stop_without_hand_over() {
  stop_monitoring();
  if (broker_ == nullptr) return {};
  // Requests end, then the logs close; what waits is answered in between, while there are still loops to send it.
  if (is_listening_) server_.quiesce();
  Result<void> stopped = broker_->shut_down();
  server_.stop();
  broker_.reset();
  return stopped;
}

void Node::kill() {
  stop_monitoring();
  server_.stop();
  broker_.reset();
}

}  // namespace cordwood::node
