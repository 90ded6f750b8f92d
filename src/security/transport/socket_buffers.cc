#include "security/transport/socket_buffers.h"

#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <string_view>
#include <tuple>

#include "base/bytes.h"
#include "security/transport/unique_fd.h"

namespace cordwood::net {
namespace {

// The files of /proc/sys report a size of zero, so io::read_file() would return nothing.
ByteCount last_field_of_sysctl(io::FileSystem& fs, const io::Path& path, ByteCount otherwise) {
  const auto file = fs.open(path, io::OpenMode::read);
  if (!file) return otherwise;
  std::array<std::byte, 64> bytes{};
  const Result<std::size_t> size = (*file)->read_at(FilePosition{0}, bytes);
  if (!size) return otherwise;
  std::string_view text = as_text(BytesView(bytes).first(*size));
  text.remove_prefix(text.find_last_of(" \t") + 1);
  std::from_chars(text.data(), text.data() + text.size(), otherwise.value);
  return otherwise;
}

int socket_option_of(SocketBuffer buffer) {
  return buffer == SocketBuffer::send ? SO_SNDBUF : SO_RCVBUF;
}

// Tries it on a socket, because many containers have no file for this limit.
ByteCount max_requested_buffer(SocketBuffer buffer) {
  const UniqueFd probe(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0));
  set_socket_buffer(probe.get(), buffer, ByteCount{INT32_MAX});
  int doubled = 0;
  socklen_t length = sizeof doubled;
  std::ignore = ::getsockopt(probe.get(), SOL_SOCKET, socket_option_of(buffer), &doubled, &length);
  return ByteCount{doubled / 2};
}

}  // namespace

SocketBufferLimits SocketBufferLimits::read(io::FileSystem& fs, SocketBuffer buffer) {
  return {buffer == SocketBuffer::send ? last_field_of_sysctl(fs, "/proc/sys/net/ipv4/tcp_wmem", {4 * MiB})
                                       : last_field_of_sysctl(fs, "/proc/sys/net/ipv4/tcp_rmem", {6 * MiB}),
          max_requested_buffer(buffer)};
}

void set_socket_buffer(int fd, SocketBuffer buffer, std::optional<ByteCount> size) {
  if (!size) return;
  const int bytes = static_cast<int>(std::min<std::int64_t>(size->value, INT32_MAX));
  std::ignore = ::setsockopt(fd, SOL_SOCKET, socket_option_of(buffer), &bytes, sizeof bytes);
}

}  // namespace cordwood::net
