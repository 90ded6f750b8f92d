#include "security/transport/blocking_stream.h"

#include <fcntl.h>
#include <poll.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <span>
#include <tuple>
#include <utility>

namespace cordwood::net {
namespace {

constexpr DurationMs kLimitCheckInterval{50};

int poll_socket(int fd, std::int16_t events, DurationMs timeout) {
  pollfd wanted{fd, events, 0};
  return ::poll(&wanted, 1, static_cast<int>(std::clamp<std::int64_t>(timeout.value, 0, INT32_MAX)));
}

// Returns ECANCELED after a stop request, ETIMEDOUT after the deadline, and otherwise 0.
int reached_limit(const WaitLimits& limits) {
  if (limits.stop.stop_requested()) return ECANCELED;
  return limits.clock != nullptr && limits.clock->monotonic() >= limits.deadline ? ETIMEDOUT : 0;
}

// Returns 0 once the socket has one of `events`, or an errno.
int wait_for_socket(int fd, std::int16_t events, const WaitLimits& limits) {
  const bool must_check = limits.stop.stop_possible() || limits.clock != nullptr;
  for (DurationMs left{limits.timeout.value > 0 ? limits.timeout.value : INT64_MAX}; left.value > 0;) {
    if (const int error = reached_limit(limits)) return error;
    const DurationMs slice = must_check ? std::min(left, kLimitCheckInterval) : left;
    const int ready = poll_socket(fd, events, slice);
    if (ready > 0) return 0;
    if (ready < 0 && errno != EINTR) return errno;
    if (ready == 0) left -= slice;
  }
  return ETIMEDOUT;
}

// Repeats a call of the socket's transport until it no longer would block.
template <class Call>
Moved repeat_until_moved(int fd, std::int16_t events, const WaitLimits& limits, Call call) {
  int error = reached_limit(limits);
  for (; error == 0; error = wait_for_socket(fd, events, limits)) {
    if (const Moved moved = call(); moved.status != Moved::Status::would_block) return moved;
  }
  return {.status = Moved::Status::failed, .sys_errno = error};
}

Result<std::unique_ptr<Transport>> run_connector(Connector connector, const WaitLimits& limits) {
  for (;;) {
    if (const int error = reached_limit(limits)) return system_error("cannot connect", error);
    const Connector::Next next = TRY(connector.advance());
    if (next == Connector::Next::done) return connector.take_transport();
    const int error =
        wait_for_socket(connector.fd(), next == Connector::Next::wait_readable ? POLLIN : POLLOUT, limits);
    if (error == 0) continue;
    if (error != ETIMEDOUT || connector.is_in_handshake()) return system_error("cannot connect", error);
    connector.time_out();
  }
}

}  // namespace

Result<BlockingStream> BlockingStream::open(const std::vector<SocketAddress>& addresses, std::string peer,
                                            WaitLimits limits) {
  Result<std::unique_ptr<Transport>> connected = run_connector(Connector(addresses, std::nullopt), limits);
  if (!connected) return system_error("cannot connect to " + peer, connected.error().sys_errno);
  return BlockingStream(*std::move(connected), std::move(peer), std::move(limits));
}

Result<BlockingStream> BlockingStream::adopt(UniqueFd socket, std::string peer, WaitLimits limits) {
  if (::fcntl(socket.get(), F_SETFL, O_NONBLOCK) != 0) return system_error("fcntl", errno);
  return BlockingStream(make_plain_transport(std::move(socket)), std::move(peer), std::move(limits));
}

Result<void> BlockingStream::start_tls(ClientTls tls) {
  std::unique_ptr<Transport> socket = std::exchange(transport_, make_plain_transport(UniqueFd()));
  Result<std::unique_ptr<Transport>> secured = run_connector(Connector(std::move(socket), std::move(tls)), limits_);
  if (secured) {
    transport_ = *std::move(secured);
    return {};
  }
  const Error& error = secured.error();
  has_tls_failed_ = error.code == Errc::invalid;
  if (error.code == Errc::closed) return hung_up();
  return error.sys_errno == 0 ? error : error_of("TLS handshake with ", error.sys_errno);
}

Result<void> BlockingStream::write(BytesView& unsent) {
  for (;;) {
    const Moved moved = repeat_until_moved(fd(), POLLOUT, limits_, [&] {
      return unsent.empty() ? transport_->flush() : transport_->write(std::span(&unsent, 1), More::no);
    });
    if (moved.status != Moved::Status::some) {
      const bool has_hung_up = moved.sys_errno == EPIPE || moved.sys_errno == ECONNRESET;
      if (has_hung_up && uses_tls() && transport_->failure().empty()) return hung_up();
      return error_of("sending to ", moved.sys_errno);
    }
    if (unsent.empty()) return {};
    unsent = unsent.subspan(moved.count);
  }
}

Result<std::size_t> BlockingStream::read_some(MutableBytesView into) {
  const Moved moved = repeat_until_moved(fd(), POLLIN, limits_, [&] {
    if (!peeked_) return transport_->read(into);
    into.front() = peeked_byte_;
    return *std::exchange(peeked_, std::nullopt);
  });
  if (moved.status == Moved::Status::failed) return error_of("waiting for ", moved.sys_errno);
  return moved.count;
}

Result<bool> BlockingStream::wait_readable(DurationMs timeout) {
  const int ready = has_buffered_input() ? 1 : poll_socket(fd(), POLLIN, timeout);
  if (const int error = errno; ready < 0 && error != EINTR) return system_error("poll " + peer_, error);
  if (ready <= 0 || !uses_tls() || peeked_) return ready > 0;
  // The input may be only a part of a record, or a session ticket.
  const Moved moved = transport_->read(std::span(&peeked_byte_, 1));
  if (moved.status != Moved::Status::would_block) peeked_ = moved;
  return peeked_.has_value();
}

void BlockingStream::wait_writable(DurationMs timeout) const {
  std::ignore = poll_socket(fd(), POLLOUT, timeout);
}

Error BlockingStream::error_of(const char* activity, int sys_errno) {
  std::string cause = transport_->failure();
  if (cause.empty()) return system_error(activity + peer_, sys_errno);
  has_tls_failed_ = true;
  return {Errc::invalid, std::move(cause)};
}

}  // namespace cordwood::net
