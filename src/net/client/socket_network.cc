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
  SocketLoop(std::unique_ptr<EventLoop> events, const Clock& clock, Logger& logger, std::string_view name)
      : events_(std::move(events)), resolver_(*events_), clock_(clock), logger_(logger), thread_([this] {
          events_->run();
        }) {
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
    return std::make_unique<SocketConnection>(SocketConnection::Context{*events_, resolver_, clock_, logger_},
                                              std::move(address), std::move(client_id));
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
  const Clock& clock_;
  Logger& logger_;
  std::once_flag stopped_;
  std::thread thread_;
};

}  // namespace

Result<std::unique_ptr<protocol::ClientLoop>> SocketNetwork::start_loop(std::string_view name) {
  std::unique_ptr<EventLoop> events = TRY(EventLoop::open(clock_));
  try {
    return std::make_unique<SocketLoop>(std::move(events), clock_, logger_, name);
  } catch (const std::system_error& error) {
    return Error{Errc::io, fmt::format("cannot start the thread {}: {}", name, error.what())};
  }
}

}  // namespace cordwood::net
