#include "pipeline.h"

#include <sys/uio.h>

#include <string_view>
#include <utility>

namespace cordwood::bench {
namespace {

constexpr std::string_view kClientId = "broker-load";

std::int32_t correlation_id(std::int64_t sequence) {
  return static_cast<std::int32_t>(sequence & INT32_MAX);
}

}  // namespace

Pipeline::Pipeline(net::UniqueFd socket, std::int64_t max_in_flight)
    : socket_(std::move(socket)), slots_(static_cast<std::size_t>(max_in_flight)) {}

ByteWriter& Pipeline::begin_request(Api api, std::int64_t due_ns) {
  slot(enqueued_).due_ns = due_ns;
  ByteWriter& frame = slot(enqueued_).frame;
  frame.clear();
  frame.i32(0);  // the length
  frame.i16(api.key);
  frame.i16(api.version);
  frame.i32(correlation_id(enqueued_));
  frame.i16(kClientId.size());
  frame.text(kClientId);
  frame.u8(0);  // no tagged fields
  return frame;
}

void Pipeline::end_request() {
  ByteWriter& frame = slot(enqueued_++).frame;
  frame.patch(0, static_cast<std::int32_t>(frame.size() - 4));
}

Result<void> Pipeline::write() {
  if (!has_unwritten()) return {};
  iovec pieces[kMaxInFlight];
  msghdr message{.msg_iov = pieces};
  for (std::int64_t sequence = written_; sequence < enqueued_; ++sequence) {
    const auto rest = slot(sequence).frame.mutable_view().subspan(sequence == written_ ? partly_written_ : 0);
    pieces[message.msg_iovlen++] = {rest.data(), rest.size()};
  }
  const ssize_t count = ::sendmsg(fd(), &message, MSG_NOSIGNAL);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return {};
  if (count < 0) return system_error("cannot write to the connection", errno);
  partly_written_ += static_cast<std::size_t>(count);
  for (; has_unwritten(); ++written_) {
    const std::size_t size = slot(written_).frame.size();
    if (partly_written_ < size) break;
    partly_written_ -= size;
  }
  return {};
}

Result<std::optional<Pipeline::Response>> Pipeline::next_response() {
  const auto frame = frames_.next();
  if (!frame) return std::optional<Response>();
  if (received_ == written_ || frame->size() < 4 || load_be<std::int32_t>(*frame, 0) != correlation_id(received_)) {
    return Error{Errc::corrupt, "a response has the wrong correlation id"};
  }
  const std::int64_t sequence = received_++;
  return Response{sequence, slot(sequence).due_ns, frame->subspan(4)};
}

}  // namespace cordwood::bench
