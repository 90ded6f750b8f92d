#include "node/controller_server.h"

#include <utility>

#include "base/log.h"
#include "node/cluster/controller_gate.h"

namespace cordwood::node {
namespace {

constexpr const char* kControllerHost = "127.0.0.1";

net::ServerOptions controller_server_options(const broker::Config& config, const ControllerGate* gate) {
  net::ServerOptions options;
  options.listeners.push_back({config.controller_listener.name, kControllerHost, config.controller_listener.port});
  if (gate != nullptr) options.listeners.back().security_protocol = protocol::SecurityProtocol::sasl_plaintext;
  options.authentication_timeout = config.authentication_timeout_ms;
  options.loops = 1;
  options.connections.request_max_bytes = config.socket_request_max_bytes;
  options.connections.max_idle_ms = config.connections_max_idle_ms;
  return options;
}

}  // namespace

ControllerServer::ControllerServer(storage::LogEnvironment environment, const broker::Config& config,
                                   std::unique_ptr<ControllerGate> gate)
    : environment_(std::move(environment)),
      gate_(std::move(gate)),
      server_(controller_server_options(config, gate_.get()), sink_, *environment_.clock, *environment_.logger),
      thread_(*environment_.clock, "controller") {}

Result<std::unique_ptr<ControllerServer>> ControllerServer::start(storage::LogEnvironment environment,
                                                                  broker::Config config,
                                                                  broker::BrokerLocation brokers) {
  std::unique_ptr<ControllerGate> gate;
  if (is_security_configured(config)) {
    gate = TRY(ControllerGate::open(config, {*environment.fs, *environment.clock, *environment.logger}));
  }
  std::unique_ptr<ControllerServer> self(new ControllerServer(std::move(environment), config, std::move(gate)));
  TRY(self->server_.bind());
  self->address_ = {.host = kControllerHost, .port = self->server_.bound().front().port};
  config.controller_listener.host = self->address_.host;
  config.controller_listener.port = self->address_.port;
  self->controller_ = TRY(broker::ControllerNode::open(self->environment_, self->thread_, std::move(config), brokers));
  TRY(self->server_.start());
  self->is_serving_ = true;
  return self;
}

void ControllerServer::connect_broker(broker::Config& broker) const {
  broker.controllers = {address_};
  if (gate_) gate_->give_login_to(broker);
}

void ControllerServer::Sink::handle(protocol::Request request) {
  if (owner_.gate_ && !owner_.gate_->admit(request)) return;
  owner_.controller_->handle(std::move(request));
}

ControllerServer::~ControllerServer() {
  if (const Result<void> stopped = stop(); !stopped) {
    environment_.logger->error("The controller did not stop cleanly: {}", stopped.error().message());
  }
}

Result<void> ControllerServer::stop() {
  if (std::exchange(is_serving_, false)) server_.quiesce();
  thread_.stop();
  Result<void> stopped = controller_ == nullptr ? Result<void>() : controller_->shut_down();
  server_.stop();
  return stopped;
}

}  // namespace cordwood::node
