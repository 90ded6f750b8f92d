// What the load generator and the bare server share: request versions, and reading frames from a socket.
#pragma once

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"

namespace cordwood::bench {

// The latest versions of Kafka 4.4. Both are flexible and name topics by id.
inline constexpr std::int16_t kProduceVersion = 13;
inline constexpr std::int16_t kFetchVersion = 18;

inline sockaddr_in loopback_address(std::int64_t port) {
  return {.sin_family = AF_INET,
          .sin_port = htons(static_cast<std::uint16_t>(port)),
          .sin_addr = {.s_addr = htonl(INADDR_LOOPBACK)}};
}

inline void disable_nagle(int socket) {
  const int on = 1;
  (void)::setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

inline void raise_descriptor_limit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

// Splits the bytes of one socket into length-prefixed frames, without copying them. The buffer starts small, because
// there may be 10,000 connections, and grows while reads fill it.
//
// Thread safety: one thread.
class FrameBuffer {
 public:
  // Reads once, which may yield nothing. Call next() until it returns nothing before you read again. This invalidates
  // the frames returned so far.
  // Errors: closed at the end of the stream, corrupt for an impossible length, io.
  Result<void> read(int socket) {
    const std::size_t frame_size = size_of_next_frame();
    if (frame_size > kMaxFrameBytes) return Error{Errc::corrupt, "received an impossible frame length"};
    make_space(frame_size);
    const ssize_t count = ::recv(socket, bytes_.get() + end_, capacity_ - end_, 0);
    if (count < 0 && (errno == EAGAIN || errno == EINTR)) return {};
    if (count == 0 || (count < 0 && errno == ECONNRESET)) return Error{Errc::closed, "the connection was closed"};
    if (count < 0) return system_error("cannot read from the connection", errno);
    end_ += static_cast<std::size_t>(count);
    return {};
  }

  // Returns the next complete frame, without its length.
  std::optional<MutableBytesView> next() {
    const std::size_t size = size_of_next_frame();
    if (end_ - begin_ < size) return std::nullopt;
    begin_ += size;
    return MutableBytesView(bytes_.get() + begin_ - size, size).subspan(kLengthBytes);
  }

 private:
  static constexpr std::size_t kLengthBytes = 4;
  static constexpr std::size_t kInitialBytes = 4 << 10;
  static constexpr std::size_t kMaxReadAheadBytes = 256 << 10;
  static constexpr std::size_t kMaxFrameBytes = 128 << 20;

  std::size_t size_of_next_frame() const {
    if (end_ - begin_ < kLengthBytes) return kLengthBytes;
    return kLengthBytes + load_be<std::uint32_t>({bytes_.get(), end_}, begin_);
  }

  void make_space(std::size_t frame_size) {
    const std::size_t read_ahead = end_ == capacity_ ? std::min(4 * capacity_, kMaxReadAheadBytes) : 0;
    const std::size_t wanted = std::max({kInitialBytes, frame_size, read_ahead});
    const std::size_t pending = end_ - begin_;
    if (wanted > capacity_) {
      auto larger = std::make_unique_for_overwrite<std::byte[]>(wanted);
      std::copy_n(bytes_.get() + begin_, pending, larger.get());
      bytes_ = std::move(larger);
      capacity_ = wanted;
    } else if (pending == 0 || capacity_ - begin_ < std::max(frame_size, capacity_ / 2)) {
      std::memmove(bytes_.get(), bytes_.get() + begin_, pending);
    } else {
      return;
    }
    begin_ = 0;
    end_ = pending;
  }

  std::unique_ptr<std::byte[]> bytes_;
  std::size_t capacity_ = 0;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
};

}  // namespace cordwood::bench
