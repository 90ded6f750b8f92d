#include "net/client/socket_network.h"

#include <fmt/format.h>
#include <pthread.h>

#include <mutex>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "base/check.h"
#include "net/client/resolver.h"
#include "net/client/socket_connection.h"
#include "net/event_loop.h"

namespace cordwood::net {
namespace {

constexpr std::size_t kMaxThreadNameLength = 15;

class SocketLoop final : public protocol::ClientLoop {
 public:
  using SecurityOf = std::function<security::ClientSecurity(protocol::NodeRole)>;

  SocketLoop(std::unique_ptr<EventLoop> events, const Clock& clock, Logger& logger, SecurityOf security,
             std::optional<ByteCount> broker_receive_buffer, std::string_view name)
      : events_(std::move(events)),
        resolver_(*events_),
        context_{*events_, resolver_, clock, logger, std::move(security), broker_receive_buffer},
        thread_([this] { events_->run(); }) {
    ::pthread_setname_np(thread_.native_handle(), std::string(name.substr(0, kMaxThreadNameLength)).c_str());
  }
  ~SocketLoop() override { stop(); }
  SocketLoop(const SocketLoop&) = delete;
  SocketLoop& operator=(const SocketLoop&) = delete;

  void post(std::function<void()> function) override { events_->post(std::move(function)); }
  TimerId schedule(MonotonicNs deadline, std::function<void()> function) override {
    return events_->schedule(deadline, std::move(function));
  }
  void cancel(TimerId id) override { events_->cancel(id); }

  std::unique_ptr<protocol::ClientConnection> connect(protocol::NodeAddress address, std::string client_id) override {
    return std::make_unique<SocketConnection>(context_, std::move(address), std::move(client_id));
  }

  void stop() override {
    CHECK(!events_->on_loop_thread(), "a client loop cannot stop itself");
    std::call_once(stopped_, [this] {
      events_->stop();
      thread_.join();
    });
  }

 private:
  std::unique_ptr<EventLoop> events_;
  Resolver resolver_;
  SocketConnection::Context context_;
  std::once_flag stopped_;
  std::thread thread_;
};

}  // namespace

Result<std::unique_ptr<protocol::ClientLoop>> SocketNetwork::start_loop(std::string_view name) {
  std::unique_ptr<EventLoop> events = TRY(EventLoop::open(clock_));
  try {
    return std::make_unique<SocketLoop>(
        std::move(events), clock_, logger_, [this](protocol::NodeRole role) { return security_of(role); },
        broker_receive_buffer_, name);
  } catch (const std::system_error& error) {
    return Error{Errc::io, fmt::format("cannot start the thread {}: {}", name, error.what())};
  }
}

void SocketNetwork::set_security(protocol::NodeRole role, security::ClientSecurity security) {
  const MutexLock lock(mu_);
  std::swap(security_[role], security);
}

void SocketNetwork::set_tls(protocol::NodeRole role, std::shared_ptr<const security::TlsContext> tls) {
  const MutexLock lock(mu_);
  std::swap(security_[role].tls, tls);
}

security::ClientSecurity SocketNetwork::security_of(protocol::NodeRole role) const {
  const MutexLock lock(mu_);
  const auto found = security_.find(role);
  return found == security_.end() ? security::ClientSecurity() : found->second;
}

}  // namespace cordwood::net
