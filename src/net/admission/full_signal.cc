#include "net/admission/full_signal.h"

#include <fmt/format.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>

#include <algorithm>
#include <cstring>
#include <string_view>
#include <tuple>
#include <vector>

namespace cordwood::net {
namespace {

constexpr int kSignalBacklog = 16;
constexpr std::string_view kEveryHost = "*";

SocketAddress signal_address(std::string_view host, std::uint16_t port) {
  sockaddr_un name{.sun_family = AF_UNIX};
  // The first byte of an abstract name is zero.
  const auto written = fmt::format_to_n(&name.sun_path[1], sizeof(name.sun_path) - 1, "cordwood/{}:{}", host, port);
  SocketAddress address;
  std::memcpy(&address.storage, &name, sizeof(name));
  address.length = static_cast<socklen_t>(std::min(sizeof(name), sizeof(name.sun_family) + 1 + written.size));
  return address;
}

bool is_address_of_this_machine(const SocketAddress& address) {
  const UniqueFd socket(::socket(address.family(), SOCK_DGRAM | SOCK_CLOEXEC, 0));
  return socket.valid() && ::bind(socket.get(), address.raw(), address.length) == 0;
}

bool receives_signal(const SocketAddress& address, DurationMs timeout) {
  const UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0));
  const timeval limit{.tv_sec = timeout.value / 1000, .tv_usec = timeout.value % 1000 * 1000};
  char byte = 0;
  return socket.valid() && ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof(limit)) == 0 &&
         ::setsockopt(socket.get(), SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof(limit)) == 0 &&
         ::connect(socket.get(), address.raw(), address.length) == 0 && ::recv(socket.get(), &byte, 1, 0) == 1;
}

}  // namespace

std::unique_ptr<FullSignal> FullSignal::open(EventLoop& loop, const SocketAddress& listener,
                                             std::function<bool()> is_full) {
  const std::string host = listener.is_wildcard() ? std::string(kEveryHost) : listener.host();
  const SocketAddress address = signal_address(host, listener.port());
  UniqueFd socket(::socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.valid() || ::bind(socket.get(), address.raw(), address.length) != 0) return nullptr;
  if (::listen(socket.get(), kSignalBacklog) != 0) return nullptr;
  std::unique_ptr<FullSignal> signal(new FullSignal(loop, std::move(socket), std::move(is_full)));
  // Edge-triggered, so that the loop does not spin when accept() lacks a descriptor.
  const auto watch = loop.watch(signal->socket_.get(), EPOLLIN | EPOLLET, *signal);
  if (!watch) return nullptr;
  signal->watch_ = *watch;
  return signal;
}

void FullSignal::on_events(std::uint32_t /*epoll_events*/) {
  for (int i = 0; i <= kSignalBacklog; ++i) {
    const UniqueFd caller(::accept4(socket_.get(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (!caller.valid()) return;
    if (is_full_()) std::ignore = ::send(caller.get(), "F", 1, MSG_NOSIGNAL);
  }
}

bool is_listener_full(const std::string& host, std::uint16_t port, DurationMs timeout) {
  const Result<std::vector<SocketAddress>> addresses = resolve_all(host, 0);
  return addresses && std::ranges::any_of(*addresses, [&](const SocketAddress& address) {
           return is_address_of_this_machine(address) &&
                  (receives_signal(signal_address(address.host(), port), timeout) ||
                   receives_signal(signal_address(kEveryHost, port), timeout));
         });
}

}  // namespace cordwood::net
