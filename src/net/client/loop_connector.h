// Drives a Connector on an event loop, after a Resolver has looked up the host.
//
// It only limits the time of an address that has others after it. The owner enforces the deadline, by destroying it.
// Thread safety: its loop. It may be destroyed at any time, also by its callback, which closes the socket.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>

#include "base/clock.h"
#include "base/result.h"
#include "net/client/resolver.h"
#include "net/event_loop.h"
#include "protocol/client_connection.h"
#include "security/transport/connector.h"

namespace cordwood::net {

class LoopConnector final : private EventLoop::Handler {
 public:
  // The loop does not watch the transport. Errors: those of resolve_all() and of Connector.
  using Done = std::function<void(Result<std::unique_ptr<Transport>>)>;

  // The addresses share the time until `deadline`. `loop` and `clock` must outlive the connector.
  LoopConnector(EventLoop& loop, const Clock& clock, MonotonicNs deadline, Done done);
  ~LoopConnector() override;
  LoopConnector(const LoopConnector&) = delete;
  LoopConnector& operator=(const LoopConnector&) = delete;

  // Call it once. `done` may run before it returns. The connection is plaintext if `tls` is null.
  void start(Resolver& resolver, protocol::NodeAddress address, std::shared_ptr<const security::TlsContext> tls,
             std::optional<ByteCount> receive_buffer);
  // The current step, worded to follow "cannot".
  std::string_view activity() const;

 private:
  void on_events(std::uint32_t /*epoll_events*/) override { proceed(); }
  void proceed();
  Result<void> wait(Connector::Next next);
  void stop_waiting();
  void finish(Result<std::unique_ptr<Transport>> outcome);

  EventLoop& loop_;
  const Clock& clock_;
  const MonotonicNs deadline_;
  Done done_;
  std::optional<Connector> connector_;  // absent during the lookup
  EventLoop::WatchId watch_ = 0;
  TimerId timer_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace cordwood::net
