// Tells programs on the same machine that a listener works but has no free connection slot. A health check cannot learn
// that from the port, where it waits in the backlog like any other client.
//
// The signal is an abstract Unix socket named after the listener's address, so it is visible in the same network
// namespace as the port. It reads nothing, and sends one byte while the listener is full.
//
// Thread safety: FullSignal belongs to the listener's loop. is_listener_full() is safe for all threads.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "base/types.h"
#include "net/event_loop.h"
#include "security/transport/address.h"
#include "security/transport/unique_fd.h"

namespace cordwood::net {

class FullSignal final : public EventLoop::Handler {
 public:
  // Returns null if the socket cannot be opened. `loop` must outlive the result.
  static std::unique_ptr<FullSignal> open(EventLoop& loop, const SocketAddress& listener,
                                          std::function<bool()> is_full);
  ~FullSignal() override { loop_.unwatch(watch_); }
  FullSignal(const FullSignal&) = delete;
  FullSignal& operator=(const FullSignal&) = delete;

 private:
  FullSignal(EventLoop& loop, UniqueFd socket, std::function<bool()> is_full)
      : loop_(loop), socket_(std::move(socket)), is_full_(std::move(is_full)) {}
  void on_events(std::uint32_t epoll_events) override;

  EventLoop& loop_;
  UniqueFd socket_;
  std::function<bool()> is_full_;
  EventLoop::WatchId watch_ = 0;
};

// Whether a listener of this machine has that address and responds that it is full. `timeout` is for each wait.
bool is_listener_full(const std::string& host, std::uint16_t port, DurationMs timeout);

}  // namespace cordwood::net
