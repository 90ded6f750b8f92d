// Fixed sizes for the buffers of TCP sockets.
//
// Linux grows a socket's buffers as needed, up to a limit. A fixed size turns that tuning off, so a small one, such as
// the 100 KB of Kafka's sample configuration, only slows a connection down. Thread safety: safe for all threads.
#pragma once

#include <cstdint>
#include <optional>

#include "base/types.h"
#include "io/file_system.h"

namespace cordwood::net {

enum class SocketBuffer : std::uint8_t { send, receive };

struct SocketBufferLimits {
  ByteCount max_automatic;  // the last field of net.ipv4.tcp_wmem or tcp_rmem
  ByteCount max_requested;  // net.core.wmem_max or rmem_max

  // Assumes Linux's default limit for the tuning if /proc/sys cannot be read.
  static SocketBufferLimits read(io::FileSystem& fs, SocketBuffer buffer);

  // Linux doubles a requested size, to allow for its own overhead.
  bool exceeds_automatic(ByteCount requested) const { return 2 * requested.value > max_automatic.value; }
};

// Does nothing without a size. Call it before the socket connects or listens; accepted sockets inherit the size.
void set_socket_buffer(int fd, SocketBuffer buffer, std::optional<ByteCount> size);

}  // namespace cordwood::net
