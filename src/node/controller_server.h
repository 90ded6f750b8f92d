// Runs a broker::ControllerNode on a loopback port, with one event loop for the network and one thread for its work.
//
// If is_security_configured(), the port demands a login that only connect_broker() hands out.
//
// Thread safety: one thread starts and stops it. The other methods are safe for all threads.
#pragma once

#include <cstdint>
#include <memory>

#include "base/executor.h"
#include "base/result.h"
#include "broker/config.h"
#include "broker/controller_node/controller_node.h"
#include "net/server.h"
#include "storage/log/partition_log.h"

namespace cordwood::node {

class ControllerGate;

class ControllerServer {
 public:
  // Binds 127.0.0.1 at config.controller_listener.port (0 picks a free port), opens the controller and serves brokers.
  // ControllerNode::open() describes `config` and `brokers`. `environment` must outlive the server.
  // Errors: those of net::Server::bind() and ControllerNode::open().
  static Result<std::unique_ptr<ControllerServer>> start(
      storage::LogEnvironment environment, broker::Config config,
      broker::BrokerLocation brokers = broker::BrokerLocation::other_processes);
  // Calls stop() and logs its error.
  ~ControllerServer();
  ControllerServer(const ControllerServer&) = delete;
  ControllerServer& operator=(const ControllerServer&) = delete;

  // The entry for the Config::controllers of a broker.
  const broker::ControllerAddress& address() const { return address_; }
  // Sets the address of this controller in a broker's settings, and the login for its port if it has one.
  void connect_broker(broker::Config& broker) const;
  // Valid until the server is destroyed.
  broker::ControllerNode& controller() { return *controller_; }

  // Closes every connection and the metadata log. Stop the brokers first. Idempotent.
  Result<void> stop();

 private:
  class Sink final : public net::RequestSink {
   public:
    explicit Sink(ControllerServer& owner) : owner_(owner) {}
    void handle(protocol::Request request) override;
    void disconnected(const protocol::Peer& peer) override { owner_.controller_->disconnected(peer); }

   private:
    ControllerServer& owner_;
  };

  ControllerServer(storage::LogEnvironment environment, const broker::Config& config,
                   std::unique_ptr<ControllerGate> gate);

  storage::LogEnvironment environment_;
  broker::ControllerAddress address_;
  std::unique_ptr<ControllerGate> gate_;  // null without security
  Sink sink_{*this};
  net::Server server_;  // outlives the requests that the next two members hold
  ThreadExecutor thread_;
  std::unique_ptr<broker::ControllerNode> controller_;
  bool is_serving_ = false;
};

}  // namespace cordwood::node
