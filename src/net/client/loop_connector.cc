#include "net/client/loop_connector.h"

#include <sys/epoll.h>

#include <algorithm>
#include <utility>

namespace cordwood::net {
namespace {

// An unreachable address must not use up the whole timeout of a request if the host has other addresses.
constexpr DurationMs kMaxConnectTimePerAddress{3'000};

}  // namespace

LoopConnector::LoopConnector(EventLoop& loop, const Clock& clock, MonotonicNs deadline, Done done)
    : loop_(loop), clock_(clock), deadline_(deadline), done_(std::move(done)) {}

LoopConnector::~LoopConnector() {
  stop_waiting();
}

void LoopConnector::start(Resolver& resolver, protocol::NodeAddress address,
                          std::shared_ptr<const security::TlsContext> tls, std::optional<ByteCount> receive_buffer) {
  // As in Java, an empty host is this machine.
  if (address.host.empty()) address.host = "localhost";
  std::optional<ClientTls> client_tls;
  if (tls) client_tls = ClientTls{std::move(tls), address.host};
  resolver.resolve(address, [this, alive = std::weak_ptr(alive_), client_tls, receive_buffer](const auto& found) {
    if (alive.expired()) return;
    if (!found) return finish(found.error());
    connector_.emplace(*found, client_tls, receive_buffer);
    proceed();
  });
}

std::string_view LoopConnector::activity() const {
  if (!connector_) return "resolve the host";
  return connector_->is_in_handshake() ? "complete the TLS handshake" : "connect";
}

void LoopConnector::proceed() {
  stop_waiting();  // first, because the connector may close the socket
  Result<Connector::Next> next = connector_->advance();
  if (!next && connector_->is_in_handshake()) next.error().what.insert(0, "the TLS handshake failed: ");
  if (!next) return finish(next.error());
  if (*next == Connector::Next::done) return finish(connector_->take_transport());
  if (const Result<void> waiting = wait(*next); !waiting) finish(waiting.error());
}

Result<void> LoopConnector::wait(Connector::Next next) {
  watch_ = TRY(loop_.watch(connector_->fd(), next == Connector::Next::wait_readable ? EPOLLIN : EPOLLOUT, *this));
  const auto untried = static_cast<std::int64_t>(connector_->untried_addresses());
  if (untried == 0 || connector_->is_in_handshake()) return {};
  const MonotonicNs now = clock_.monotonic();
  const DurationNs share{(deadline_ - now).value / (untried + 1)};
  timer_ = loop_.schedule(now + std::min(share, to_ns(kMaxConnectTimePerAddress)), [this] {
    stop_waiting();
    connector_->time_out();
    proceed();
  });
  return {};
}

void LoopConnector::stop_waiting() {
  loop_.cancel(std::exchange(timer_, 0));
  loop_.unwatch(std::exchange(watch_, 0));
}

void LoopConnector::finish(Result<std::unique_ptr<Transport>> outcome) {
  const Done done = std::move(done_);
  done(std::move(outcome));
}

}  // namespace cordwood::net
