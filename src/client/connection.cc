#include "client/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <optional>
#include <vector>

namespace cordwood::client {
namespace {
constexpr std::int32_t kLargestAnswer = 512 * MiB;
}  // namespace

Result<Connection> Connection::open(const std::string& host, std::uint16_t port, DurationMs timeout,
                                    std::string client_id) {
  const std::vector<net::SocketAddress> addresses = TRY(net::resolve_all(host, port));
  net::BlockingStream stream = TRY(net::BlockingStream::open(addresses, net::to_text(host, port), {.timeout = timeout}));
  return Connection(std::move(stream), std::move(client_id));
}

Result<void> Connection::send_frame(BytesView body) {
  ByteWriter writer;
  writer.i32(static_cast<std::int32_t>(body.size()));
  writer.bytes(body);
  return send_raw(writer.view());
}

Result<void> Connection::log_in(std::shared_ptr<security::SaslLogin> login, const Clock& clock) {
  login_ = std::make_unique<security::ClientHandshake>(std::move(login), client_id_, clock, security::MayBlock::yes);
  return run_login();
}

Result<void> Connection::run_login() {
  std::optional<ByteVector> request = TRY(login_->start());
  has_begun_login_ = true;
  while (request) {
    TRY(send_raw(*request));
    const ByteVector response = TRY(read_frame(static_cast<std::int32_t>(security::kMaxLoginResponseBytes)));
    request = TRY(login_->receive(response));
  }
  return {};
}

Result<void> Connection::renew_login() {
  while (outstanding_ > 0) {
    const DurationMs throttle_time = TRY(read_ahead());
    if (throttle_time.value > 0) TRY(stream_.wait_readable(throttle_time));
  }
  return run_login();
}

Result<DurationMs> Connection::read_ahead() {
  read_ahead_.push_back(TRY(read_frame(kLargestAnswer)));
  --outstanding_;
  return throttle_time_of_ == nullptr ? DurationMs{0} : throttle_time_of_(read_ahead_.back(), throttled_version_);
}

Result<bool> Connection::wait_out_throttling() {
  if (outstanding_ == 0 || throttle_time_of_ == nullptr || !TRY(stream_.wait_readable({0}))) return false;
  stream_.wait_writable(TRY(read_ahead()));
  return true;
}

Result<void> Connection::send_raw(BytesView bytes) {
  for (;;) {
    Result<void> written = stream_.write(bytes);
    if (written || written.error().sys_errno != ETIMEDOUT || !TRY(wait_out_throttling())) return written;
  }
}

Result<std::size_t> Connection::receive_some(MutableBytesView into) {
  Result<std::size_t> count = stream_.read_some(into);
  // A broker that closes a connection with unread requests resets it.
  if (!count && count.error().sys_errno == ECONNRESET) return std::size_t{0};
  return count;
}

Result<void> Connection::receive_exactly(MutableBytesView into) {
  while (!into.empty()) {
    const std::size_t count = TRY(receive_some(into));
    if (count == 0) return Error{Errc::closed, stream_.peer() + " has closed the connection"};
    into = into.subspan(count);
  }
  return {};
}

Result<ByteVector> Connection::receive_frame() {
  if (read_ahead_.empty()) {
    outstanding_ = std::max(outstanding_ - 1, 0);
    return read_frame(kLargestAnswer);
  }
  ByteVector frame = std::move(read_ahead_.front());
  read_ahead_.pop_front();
  return frame;
}

Result<ByteVector> Connection::read_frame(std::int32_t max_size) {
  std::byte size_field[4];
  TRY(receive_exactly(size_field));
  std::int32_t size = load_be<std::int32_t>(size_field, 0);
  // The first response is far smaller than the 336 MiB that the start of a TLS alert would announce.
  constexpr std::int32_t kTlsAlertStart = 0x1503;
  if (size >> 16 == kTlsAlertStart && last_received_ == 0 && !stream_.uses_tls()) {
    has_met_tls_ = true;
    return Error{Errc::corrupt, fmt::format("{} expects TLS", stream_.peer())};
  }
  if (size < 0 || size > max_size) {
    return Error{Errc::corrupt, fmt::format("{} sent an invalid response size of {} bytes", stream_.peer(), size)};
  }
  ByteVector frame(static_cast<std::size_t>(size));
  TRY(receive_exactly(frame));
  return frame;
}

Result<bool> Connection::wait_readable(DurationMs patience) {
  return read_ahead_.empty() ? stream_.wait_readable(patience) : true;
}

Result<std::size_t> Connection::check_response_header(BytesView frame, std::int16_t api_key, std::int16_t version) {
  protocol::Decoder decoder(frame, protocol::response_header_form(api_key, version));
  std::int32_t correlation_id = decoder.i32();
  if (decoder.form() == protocol::Form::flexible) decoder.skip_tagged_fields();
  if (!decoder.ok()) return malformed("response header");
  if (correlation_id != ++last_received_) {
    return Error{Errc::corrupt, fmt::format("{} sent a response to request {}, but request {} was expected", stream_.peer(), correlation_id,
                                            last_received_)};
  }
  return decoder.position();
}

Error Connection::no_such_version(const char* message, std::int16_t version) {
  return Error{Errc::unsupported, fmt::format("{} does not support version {}", message, version)};
}

Error Connection::malformed(const char* message) const {
  return Error{Errc::corrupt, fmt::format("malformed {} from {}", message, stream_.peer())};
}

}  // namespace cordwood::client
