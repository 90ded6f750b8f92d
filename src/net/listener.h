// net/listener.h — a bound port that, from start() on, accepts connections.
//
// Bound early and listening late: a port that is taken is found before anything else is touched, and no client gets in
// before its requests can succeed.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/log.h"
#include "base/result.h"
#include "net/admission/connection_rates.h"
#include "net/admission/pending_logins.h"
#include "net/connection_limits.h"
#include "net/event_loop.h"
#include "net/log_throttle.h"
#include "protocol/security_protocol.h"
#include "security/transport/address.h"
#include "security/transport/unique_fd.h"

namespace cordwood::net {

class SlotReclaimer;

struct ListenerOptions {
  std::string name;         // "PLAINTEXT"
  std::string host;         // "" for every address
  std::uint16_t port = 0;   // 0 lets the kernel choose
  bool dual_stack = true;   // whether 0.0.0.0 and :: each accept both IPv4 and IPv6, as they do in Java
  protocol::SecurityProtocol security_protocol = protocol::SecurityProtocol::plaintext;
  ByteCount sasl_max_receive_size{512 * KiB};  // the largest request before a SASL login has succeeded
  int backlog = 1024;
  // SO_SNDBUF and SO_RCVBUF of accepted connections. Without a value, the kernel tunes the buffer.
  std::optional<ByteCount> send_buffer = std::nullopt;
  std::optional<ByteCount> receive_buffer = std::nullopt;
};

// After bind() one thread: the loop given to start().
class Listener final : public EventLoop::Handler {
 public:
  // A connected, non-blocking socket and who is on the other end.
  using Accepted = std::function<void(const Listener&, UniqueFd, const SocketAddress&)>;

  // Errors: io with the system's reason, not_found when the host has no address; `what` names host and port.
  static Result<std::unique_ptr<Listener>> bind(const ListenerOptions& options);
  ~Listener() override { stop(); }

  const std::string& name() const { return options_.name; }
  const std::string& host() const { return options_.host; }  // as configured
  std::uint16_t port() const { return port_; }               // the one that was bound
  const ListenerOptions& options() const { return options_; }

  // These three are optional. Call them before start(), with objects that outlive stop().
  void limit_rates(ConnectionRates& rates) { rates_ = &rates; }
  // Lets the listener evict connections that have not authenticated when it has no slot for a new one.
  void evict_from(PendingLogins& logins) { logins_ = &logins; }
  // Lets it close idle connections when the descriptor or memory budget has no slot for a new one.
  void reclaim_with(SlotReclaimer& reclaimer) { reclaimer_ = &reclaimer; }

  // Lets connections wait in the kernel's backlog until start(). Errors as for start().
  Result<void> listen();
  // Listens, and calls `accepted` on `loop` for each connection that the limits admit. All arguments must outlive
  // stop(). Errors as bind(): another process may have been faster.
  Result<void> start(EventLoop& loop, ConnectionLimits& limits, const Clock& clock, Logger& logger, Accepted accepted);
  void stop();

 private:
  struct Running;

  Listener(ListenerOptions options, UniqueFd socket, std::uint16_t port);
  void on_events(std::uint32_t epoll_events) override;
  bool has_free_slot() const;
  void make_slot();
  void open_full_signal();
  PendingLogins::Eviction evict(PendingLogins::Filter filter);
  // Returns false if the listener has paused.
  bool throttle_or_admit(UniqueFd socket, const SocketAddress& from);
  void admit(UniqueFd socket, const SocketAddress& from);
  void close_later(UniqueFd socket, DurationMs delay);
  void pause();
  void pause_for(DurationMs duration);
  void resume();
  void pause_until_one_leaves();
  void pause_for_lack_of(int reason);

  ListenerOptions options_;
  UniqueFd socket_;
  std::uint16_t port_;
  ConnectionRates* rates_ = nullptr;
  PendingLogins* logins_ = nullptr;
  SlotReclaimer* reclaimer_ = nullptr;
  std::shared_ptr<Running> running_;  // shared with whoever may wake a paused listener
};

}  // namespace cordwood::net
