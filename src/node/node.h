// node/node.h — a broker with its listeners: what the program `cordwood` runs, and what any program may hold.
//
// No globals, no signals, no exit(); a program may hold several. examples/embed has a small one.
// Threads: one makes, starts and stops it; broker() may be used from all while it runs.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/result.h"
#include "broker/broker.h"
#include "broker/config.h"
#include "net/server.h"
#include "node/http_endpoint.h"
#include "node/monitoring_options.h"
#include "node/replication_metrics.h"
#include "node/storage_monitor.h"
#include "storage/log/partition_log.h"

namespace cordwood::net {
class SocketNetwork;
}

namespace cordwood::node {

class NodeMetrics;
class StartWaiter;

class Node {
 public:
  // Binds the listeners; their ports are known then, and config() has them. Nothing on the disk is touched, so that a second
  // broker started by mistake leaves the directories of the first one alone. `environment` must outlive the node.
  // Errors: those of net::Server::bind.
  static Result<std::unique_ptr<Node>> bind(storage::LogEnvironment environment, broker::Config config);
  // Stops what still runs; what that could say is logged.
  ~Node();

  // Serves /live, /ready and /metrics on `endpoint` until stop(). Call it at most once, before start(). /live responds at once,
  // and the others once start() has succeeded. Without this call a node has no HTTP port. If the broker has an
  // authorizer or a secured listener and the endpoint has no token, start() generates one: see http()->rules().token.
  //
  //   node->serve_http(TRY(HttpEndpoint::open({"127.0.0.1", 9192}, std::nullopt, clock, random, logger)));
  void serve_http(std::unique_ptr<HttpEndpoint> endpoint, MonitoringOptions options = {});
  // Null without serve_http().
  const HttpEndpoint* http() const { return http_.get(); }
  // For the metrics of a cluster member. Call it before start().
  void set_controller_location(ControllerLocation location) { controller_location_ = location; }

  // Makes start() call `step` once the broker is ready, but before it serves a client or passes a health check. If
  // `step` fails, so does start(). Call it before start().
  using StartStep = std::function<Result<void>(broker::Broker&)>;
  void run_before_serving(StartStep step) { before_serving_ = std::move(step); }

  // Opens the directories, and serves clients when it returns. Once. Errors: those of Broker::start and net::Server::start;
  // then nothing runs. A cluster member returns once the controller has unfenced it, or with the reason why it cannot join.
  // It gives up with Errc::closed when `options.stop_requested` returns true.
  Result<void> start(broker::Broker::StartOptions options = {});

  const broker::Config& config() const { return config_; }
  const std::vector<net::Server::Bound>& listeners() const { return server_.bound(); }
  // From start() to stop().
  broker::Broker& broker() { return *broker_; }

  // Answers what waits, closes every log cleanly and every connection. Idempotent. Errors: those of Broker::shut_down.
  // A cluster member first hands its leaderships over to other brokers.
  Result<void> stop();
  // The same without the hand-over, for when the whole cluster stops.
  Result<void> stop_without_hand_over();
  // Stops as a crash would, with no hand-over and no clean shutdown, but releases the ports and directories. Idempotent.
  void kill();

 private:
  // Where net meets the broker. No connection is open while there is no broker behind it.
  class BrokerSink final : public net::RequestSink {
   public:
    void plug_in(broker::Broker& broker) { broker_ = &broker; }
    void handle(protocol::Request request) override { broker_->handle(std::move(request)); }
    bool may_move(const protocol::Peer& peer) override;
    bool has_small_response(BytesView frame) override;
    void disconnected(const protocol::Peer& peer) override { broker_->disconnected(peer); }

   private:
    broker::Broker* broker_ = nullptr;
  };

  Node(storage::LogEnvironment environment, broker::Config config, net::ServerOptions options);
  net::ServerOptions with_tls_contexts(net::ServerOptions options);
  Result<void> listen();
  Result<void> join_cluster(StartWaiter& waiter, const std::function<bool()>& stop_requested);
  void hand_over();
  void stop_monitoring();
  void protect_http();
  std::unique_ptr<MonitoringService> make_http_service();
  void schedule_storage_sample(DurationMs delay);

  storage::LogEnvironment environment_;
  broker::Config config_;
  BrokerSink sink_;
  net::Server server_;
  bool is_listening_ = false;
  StartStep before_serving_;
  std::unique_ptr<net::SocketNetwork> network_;  // of a cluster member, unless StartOptions names one
  std::unique_ptr<broker::Broker> broker_;
  std::unique_ptr<StorageMonitor> storage_;
  std::unique_ptr<NodeMetrics> metrics_;  // null without serve_http()
  ControllerLocation controller_location_ = ControllerLocation::elsewhere;
  std::unique_ptr<ThreadExecutor> storage_thread_;
  MonitoringOptions monitoring_;
  std::unique_ptr<HttpEndpoint> http_;
};

}  // namespace cordwood::node
