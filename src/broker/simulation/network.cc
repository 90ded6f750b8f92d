#include "broker/simulation/network.h"

#include <string>
#include <utility>

#include "broker/simulation/owned_frame.h"

namespace cordwood::broker::simulation {
namespace {

constexpr NodeId kUnknownHost{-1};

// One socket of a client connection, from its first request until it fails.
class ClientSocket final : public WireEnd, public std::enable_shared_from_this<ClientSocket> {
 public:
  ClientSocket(SimulatedExecutor& loop, std::shared_ptr<Wire> wire, std::string address)
      : loop_(loop), wire_(std::move(wire)), address_(std::move(address)) {
    wire_->attach(Side::client, *this);
  }
  ~ClientSocket() override { wire_->close(Side::client, Closing::orderly); }

  bool has_failed() const { return has_failed_; }

  void send(Message header, protocol::Payload body, DurationMs timeout, protocol::ClientConnection::Done done) {
    header.correlation_id = ++last_correlation_id_;
    const TimerId timer = loop_.schedule_after(timeout, [self = shared_from_this(), timeout] {
      self->fail(fmt::format("did not respond within {} ms", timeout));
    });
    outstanding_.push_back({header.correlation_id, timer, std::move(done)});
    wire_->send(Side::client, std::move(header), std::move(body));
  }

  // Drops the callbacks without calling them.
  void abandon() {
    has_failed_ = true;
    wire_->close(Side::client, Closing::orderly);
    for (const Outstanding& request : std::exchange(outstanding_, {})) loop_.cancel(request.timer);
  }

  void received(Message message) override {
    loop_.post([self = shared_from_this(), message = std::move(message)]() mutable { self->complete(message); });
  }

  void peer_closed(Closing /*how*/) override {
    loop_.post([self = shared_from_this()] { self->fail("closed the connection"); });
  }

 private:
  struct Outstanding {
    std::int32_t correlation_id = 0;
    TimerId timer = 0;
    protocol::ClientConnection::Done done;
  };

  void complete(Message& response) {
    if (has_failed_) return;
    if (outstanding_.empty() || outstanding_.front().correlation_id != response.correlation_id) {
      return fail("skipped a response");
    }
    auto frame = std::make_shared<OwnedFrame>(std::move(response.body));
    const BytesView bytes = frame->bytes();
    finish_first(protocol::ResponseBody{std::move(frame), bytes});
  }

  void fail(const std::string& why) {
    if (std::exchange(has_failed_, true)) return;
    wire_->close(Side::client, Closing::orderly);
    // A callback that destroys the connection empties the list.
    while (!outstanding_.empty()) finish_first(Error{Errc::io, fmt::format("{} {}", address_, why)});
  }

  void finish_first(Result<protocol::ResponseBody> result) {
    const Outstanding request = std::move(outstanding_.front());
    outstanding_.pop_front();
    loop_.cancel(request.timer);
    request.done(std::move(result));
  }

  SimulatedExecutor& loop_;
  std::shared_ptr<Wire> wire_;
  std::string address_;
  std::list<Outstanding> outstanding_;
  std::int32_t last_correlation_id_ = 0;
  bool has_failed_ = false;
};

class SimulatedConnection final : public protocol::ClientConnection {
 public:
  SimulatedConnection(SimulatedNetwork& network, SimulatedExecutor& loop, NodeId node, protocol::NodeAddress address,
                      std::string client_id)
      : network_(network), loop_(loop), node_(node), address_(std::move(address)), client_id_(std::move(client_id)) {}

  ~SimulatedConnection() override {
    if (failed_socket_ != nullptr) failed_socket_->abandon();
    if (socket_ != nullptr) socket_->abandon();
  }

  void send(std::int16_t api_key, std::int16_t version, protocol::Payload body, DurationMs timeout,
            Done done) override {
    if (loop_.is_stopped()) return;
    if (socket_ == nullptr || socket_->has_failed()) {
      failed_socket_ = std::move(socket_);
      socket_ = std::make_shared<ClientSocket>(loop_, network_.connect(node_, address_), address_.to_string());
    }
    socket_->send({.api_key = api_key, .version = version, .client_id = client_id_}, std::move(body), timeout,
                  std::move(done));
  }

 private:
  SimulatedNetwork& network_;
  SimulatedExecutor& loop_;
  NodeId node_;
  protocol::NodeAddress address_;
  std::string client_id_;
  std::shared_ptr<ClientSocket> socket_;
  std::shared_ptr<ClientSocket> failed_socket_;  // It may still be running its callbacks.
};

class SimulatedLoop final : public protocol::ClientLoop {
 public:
  SimulatedLoop(SimulatedNetwork& network, Process& process, NodeId node, std::string_view name)
      : network_(network), node_(node), executor_(process, std::string(name)) {}

  void post(std::function<void()> function) override { executor_.post(std::move(function)); }
  TimerId schedule(MonotonicNs deadline, std::function<void()> function) override {
    return executor_.schedule(deadline, std::move(function));
  }
  void cancel(TimerId id) override { executor_.cancel(id); }

  std::unique_ptr<protocol::ClientConnection> connect(protocol::NodeAddress address, std::string client_id) override {
    return std::make_unique<SimulatedConnection>(network_, executor_, node_, std::move(address), std::move(client_id));
  }

  void stop() override {
    CHECK(!executor_.is_current(), "a loop cannot wait for itself to stop");
    executor_.stop();
  }

 private:
  SimulatedNetwork& network_;
  NodeId node_;
  SimulatedExecutor executor_;
};

}  // namespace

void SimulatedNetwork::reset_connections(NodeId a, NodeId b) {
  for (const std::weak_ptr<Wire>& entry : wires_) {
    const std::shared_ptr<Wire> wire = entry.lock();
    if (wire == nullptr) continue;
    const std::pair nodes(wire->node(Side::client), wire->node(Side::server));
    if (nodes == std::pair(a, b) || nodes == std::pair(b, a)) wire->reset();
  }
}

void SimulatedNetwork::close_sockets(NodeId node, Closing how) {
  listeners_.erase(node);
  for (const std::weak_ptr<Wire>& entry : wires_) {
    const std::shared_ptr<Wire> wire = entry.lock();
    if (wire == nullptr) continue;
    for (const Side side : {Side::client, Side::server}) {
      if (wire->node(side) == node && wire->is_attached(side)) wire->close(side, how);
    }
  }
}

std::shared_ptr<Wire> SimulatedNetwork::connect(NodeId from, const protocol::NodeAddress& to) {
  const auto host = hosts_.find({to.host, to.port});  // whatever its role
  const NodeId server = host == hosts_.end() ? kUnknownHost : host->second;
  auto wire = std::make_shared<Wire>(executor_, links_, from, server, [this, server](const auto& accepted) {
    if (const auto listener = listeners_.find(server); listener != listeners_.end()) listener->second->accept(accepted);
  });
  wires_.remove_if([](const std::weak_ptr<Wire>& entry) { return entry.expired(); });
  wires_.push_back(wire);
  return wire;
}

Result<std::unique_ptr<protocol::ClientLoop>> NetworkInterface::start_loop(std::string_view name) {
  return std::make_unique<SimulatedLoop>(network_, process_, node_, name);
}

}  // namespace cordwood::broker::simulation
