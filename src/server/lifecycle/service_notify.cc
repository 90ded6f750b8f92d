#include "server/lifecycle/service_notify.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstddef>

#include "security/transport/unique_fd.h"

namespace cordwood::server {

Result<void> notify_service_manager(std::string_view socket_name, std::string_view state) {
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  const bool is_abstract = socket_name.starts_with('@');
  if ((!is_abstract && !socket_name.starts_with('/')) || socket_name.size() >= sizeof address.sun_path) {
    return Error{Errc::invalid, fmt::format("NOTIFY_SOCKET={} is not the address of a Unix socket", socket_name)};
  }
  socket_name.copy(address.sun_path, socket_name.size());
  if (is_abstract) address.sun_path[0] = '\0';
  const auto length = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket_name.size());

  const net::UniqueFd socket(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  constexpr timeval kTimeout{.tv_sec = 5, .tv_usec = 0};
  if (!socket.valid() || ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &kTimeout, sizeof kTimeout) != 0 ||
      ::sendto(socket.get(), state.data(), state.size(), MSG_NOSIGNAL, reinterpret_cast<const sockaddr*>(&address),
               length) < 0) {
    const int reason = errno;
    return system_error(fmt::format("cannot send to NOTIFY_SOCKET={}", socket_name), reason);
  }
  return {};
}

}  // namespace cordwood::server
