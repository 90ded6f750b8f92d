#include "net/listener.h"

#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/check.h"
#include "net/admission/full_signal.h"
#include "net/admission/slot_reclaimer.h"
#include "security/transport/socket_buffers.h"

namespace cordwood::net {
namespace {

constexpr int kAcceptsPerTurn = 64;
constexpr DurationMs kPauseForLack{100};

// A login gets this long before it can be evicted, so that new clients do not evict each other. A long backlog must
// drain quickly, or the good clients in it would time out.
constexpr DurationMs kMinLoginTime{2000};
constexpr DurationMs kMinLoginTimeInFlood{100};
constexpr std::uint32_t kFloodBacklog = 32;
constexpr DurationMs kEvictionRetryInterval{20};
// Connections become idle, and segments give up their descriptors, without any connection leaving.
constexpr DurationMs kBudgetRetryInterval{250};

std::uint32_t backlog_length(int listening_socket) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(listening_socket, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info.tcpi_unacked : 0;
}

void set_option(int fd, int level, int option, int value) {
  // Each of them only makes a connection better; one that the kernel refuses is no reason to be without the connection.
  (void)::setsockopt(fd, level, option, &value, sizeof value);
}

Error cannot_listen(const ListenerOptions& options, int reason) {
  return system_error(fmt::format("cannot listen on {}", to_text(options.host, options.port)), reason);
}

}  // namespace

// Lives on the loop; `listener` becomes null when the listener stops.
struct Listener::Running {
  Listener* listener;
  EventLoop& loop;
  ConnectionLimits& limits;
  const Clock& clock;
  LogThrottle warnings;
  LogThrottle refusals;
  Accepted accepted;
  EventLoop::WatchId watch = 0;
  TimerId timer = 0;
  bool paused = false;
  bool waits_for_leave = false;
  UniqueFd throttled;  // accepted, and waiting for `timer`
  SocketAddress throttled_from;
  std::size_t delayed_closes = 0;
  std::unique_ptr<FullSignal> full_signal;  // null until the listener is full for the first time
};

Result<std::unique_ptr<Listener>> Listener::bind(const ListenerOptions& options) {
  SocketAddress address = TRY(resolve(options.host, options.port));
  const bool both_families = options.host.empty() || (options.dual_stack && address.is_wildcard());
  if (both_families) address = TRY(resolve("", options.port));
  UniqueFd socket(::socket(address.family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.valid()) return cannot_listen(options, errno);
  set_option(socket.get(), SOL_SOCKET, SO_REUSEADDR, 1);
  set_socket_buffer(socket.get(), SocketBuffer::send, options.send_buffer);
  set_socket_buffer(socket.get(), SocketBuffer::receive, options.receive_buffer);
  if (address.family() == AF_INET6) set_option(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, both_families ? 0 : 1);
  if (::bind(socket.get(), address.raw(), address.length) != 0) return cannot_listen(options, errno);
  std::uint16_t port = local_address(socket.get()).port();
  return std::unique_ptr<Listener>(new Listener(options, std::move(socket), port));
}

Listener::Listener(ListenerOptions options, UniqueFd socket, std::uint16_t port)
    : options_(std::move(options)), socket_(std::move(socket)), port_(port) {}

Result<void> Listener::listen() {
  if (::listen(socket_.get(), options_.backlog) != 0) return cannot_listen(options_, errno);
  return {};
}

Result<void> Listener::start(EventLoop& loop, ConnectionLimits& limits, const Clock& clock, Logger& logger,
                             Accepted accepted) {
  CHECK(running_ == nullptr, "started twice");
  TRY(listen());
  running_ = std::make_shared<Running>(Running{this, loop, limits, clock, LogThrottle(clock, logger),
                                               LogThrottle(clock, logger), std::move(accepted), 0, 0, false});
  auto watch = loop.watch(socket_.get(), EPOLLIN, *this);
  if (!watch) {
    running_ = nullptr;
    return watch.error();
  }
  running_->watch = *watch;
  return {};
}

void Listener::stop() {
  if (running_ != nullptr) {
    running_->loop.unwatch(running_->watch);
    running_->loop.cancel(running_->timer);
    running_->throttled.reset();
    running_->full_signal.reset();
    running_->listener = nullptr;
    running_ = nullptr;
  }
  socket_.reset();
}

void Listener::on_events(std::uint32_t) {
  for (int i = 0; i < kAcceptsPerTurn && running_ != nullptr; ++i) {
    if (!has_free_slot()) {
      open_full_signal();
      // Only an event proves that a connection waits. If one does, the next event comes at once.
      if (i == 0) make_slot();
      return;
    }
    SocketAddress from;
    from.length = sizeof from.storage;
    UniqueFd socket(::accept4(socket_.get(), from.raw(), &from.length, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!socket.valid()) {
      int reason = errno;
      if (reason == EAGAIN || reason == EWOULDBLOCK) return;
      // The connection died in the backlog, or its network did (accept(2) hands on such errors): the next one may live.
      if (reason == EINTR || reason == ECONNABORTED || reason == EPROTO || reason == ENETDOWN ||
          reason == ENETUNREACH || reason == EHOSTDOWN || reason == EHOSTUNREACH || reason == ENOPROTOOPT ||
          reason == EOPNOTSUPP || reason == ENONET || reason == EPERM) {
        continue;
      }
      if (i == 0) pause_for_lack_of(reason);
      return;
    }
    if (!throttle_or_admit(std::move(socket), from)) return;
  }
}

bool Listener::has_free_slot() const {
  if (running_->limits.reached(name()) != ConnectionLimits::Limit::none) return false;
  return logins_ == nullptr || options_.security_protocol == protocol::SecurityProtocol::plaintext || !logins_->is_full();
}

void Listener::open_full_signal() {
  if (running_->full_signal) return;
  running_->full_signal = FullSignal::open(running_->loop, local_address(socket_.get()), [this] {
    return running_->limits.reached(name()) != ConnectionLimits::Limit::none;
  });
}

void Listener::make_slot() {
  const ConnectionLimits::Limit limit = running_->limits.reached(name());
  const bool is_own_limit = limit == ConnectionLimits::Limit::listener;
  const PendingLogins::Eviction eviction = evict({.listener = is_own_limit ? std::string_view(name()) : std::string_view()});
  const bool is_budget = limit == ConnectionLimits::Limit::descriptors || limit == ConnectionLimits::Limit::memory;
  if (is_budget && eviction != PendingLogins::Eviction::evicted && reclaimer_ != nullptr) {
    reclaimer_->reclaim(std::max<std::size_t>(backlog_length(socket_.get()), 1));
  }
  if (limit == ConnectionLimits::Limit::descriptors && eviction == PendingLogins::Eviction::no_match) {
    running_->warnings.write(Severity::warn,
                             "listener {} has stopped accepting connections: {} connections use all the file descriptors "
                             "that they may have. Raise ulimit -n",
                             name(), running_->limits.count());
    pause_for(kBudgetRetryInterval);
  } else if (limit == ConnectionLimits::Limit::memory && eviction == PendingLogins::Eviction::no_match) {
    running_->warnings.write(Severity::warn,
                             "listener {} has stopped accepting connections: the memory budget allows only {}. Raise "
                             "cordwood.max.memory.bytes",
                             name(), running_->limits.count());
    pause_for(kBudgetRetryInterval);
  } else if (limit != ConnectionLimits::Limit::none && eviction == PendingLogins::Eviction::no_match) {
    running_->refusals.write(Severity::info, "listener {} has stopped accepting connections: max.connections is reached",
                             name());
  } else {
    // A login may also succeed, or become old enough, without any connection leaving.
    pause_for(kEvictionRetryInterval);
  }
  pause_until_one_leaves();
}

PendingLogins::Eviction Listener::evict(PendingLogins::Filter filter) {
  if (logins_ == nullptr) return PendingLogins::Eviction::no_match;
  const DurationMs min_age = backlog_length(socket_.get()) >= kFloodBacklog ? kMinLoginTimeInFlood : kMinLoginTime;
  return logins_->evict_oldest(filter, running_->clock.monotonic() + to_ns(DurationMs{-min_age.value}));
}

bool Listener::throttle_or_admit(UniqueFd socket, const SocketAddress& from) {
  const ConnectionRates::Verdict verdict =
      rates_ == nullptr ? ConnectionRates::Verdict{} : rates_->record(name(), from.host(), running_->clock.monotonic());
  if (verdict.must_close) {
    running_->refusals.write(Severity::info, "closing a connection from {}: its connection_creation_rate is exceeded",
                             from.host());
    close_later(std::move(socket), verdict.delay);
  } else if (verdict.delay.value > 0) {
    running_->refusals.write(Severity::info, "listener {} delays new connections: max.connection.creation.rate is exceeded",
                             name());
    running_->throttled = std::move(socket);
    running_->throttled_from = from;
    pause_for(verdict.delay);
    return false;
  } else {
    admit(std::move(socket), from);
  }
  return true;
}

void Listener::admit(UniqueFd socket, const SocketAddress& from) {
  const std::string address = from.host();
  if (!running_->limits.admit(address, name())) {
    if (evict({.address = address}) != PendingLogins::Eviction::evicted) {
      running_->refusals.write(Severity::info, "closing a connection from {}: max.connections.per.ip is reached", address);
      return;
    }
    running_->limits.admit_replacement(address, name());
  }
  set_option(socket.get(), IPPROTO_TCP, TCP_NODELAY, 1);
  set_option(socket.get(), SOL_SOCKET, SO_KEEPALIVE, 1);
  running_->accepted(*this, std::move(socket), from);
}

void Listener::close_later(UniqueFd socket, DurationMs delay) {
  // Further ones are closed without delay, to save descriptors.
  if (running_->delayed_closes >= running_->limits.max_delayed_closes()) return;
  ++running_->delayed_closes;
  running_->loop.schedule(running_->clock.monotonic() + to_ns(delay),
                          [running = running_, held = std::make_shared<UniqueFd>(std::move(socket))] {
                            held->reset();
                            --running->delayed_closes;
                          });
}

void Listener::pause_for(DurationMs duration) {
  pause();
  running_->loop.cancel(running_->timer);
  running_->timer = running_->loop.schedule(running_->clock.monotonic() + to_ns(duration), [running = running_] {
    if (running->listener == nullptr) return;
    if (running->throttled.valid()) running->listener->admit(std::move(running->throttled), running->throttled_from);
    running->listener->resume();
  });
}

void Listener::pause() {
  if (std::exchange(running_->paused, true)) return;
  if (auto changed = running_->loop.change(running_->watch, 0); !changed) {
    running_->warnings.write(Severity::warn, "listener {}: {}", name(), changed.error().message());
  }
}

void Listener::resume() {
  if (running_->throttled.valid()) return;
  running_->paused = false;
  if (auto changed = running_->loop.change(running_->watch, EPOLLIN); !changed) {
    running_->warnings.write(Severity::warn, "listener {}: {}", name(), changed.error().message());
  }
}

void Listener::pause_until_one_leaves() {
  pause();
  if (!std::exchange(running_->waits_for_leave, true)) {
    running_->limits.when_one_leaves([running = running_] {
      running->loop.post([running] {
        running->waits_for_leave = false;
        if (running->listener != nullptr) running->listener->resume();
      });
    });
  }
  // One may have left just before.
  if (has_free_slot()) resume();
}

// Out of descriptors or memory: the connection stays in the backlog, so that trying again at once would only spin.
void Listener::pause_for_lack_of(int reason) {
  running_->warnings.write(Severity::warn, "listener {} cannot accept a connection: {} ({})", name(),
                           std::strerror(reason), reason);
  pause_for(evict({}) == PendingLogins::Eviction::evicted ? DurationMs{1} : kPauseForLack);
}

}  // namespace cordwood::net
