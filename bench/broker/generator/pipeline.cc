#include "pipeline.h"

#include <sys/uio.h>

#include <climits>

namespace cordwood::bench {
namespace {

std::int32_t correlation_id(std::int64_t sequence) {
  return static_cast<std::int32_t>(sequence & INT32_MAX);
}

}  // namespace

Pipeline::Pipeline(net::UniqueFd socket, std::int64_t max_in_flight)
    : socket_(std::move(socket)), slots_(static_cast<std::size_t>(max_in_flight)) {}

void Pipeline::enqueue(const Request& request, std::int64_t due_ns) {
  Slot& next = slot(enqueued_);
  store_be(next.head, 0, static_cast<std::int32_t>(sizeof next.head - 4 + request.rest.size()));
  store_be(next.head, 4, request.api_key);
  store_be(next.head, 6, request.version);
  store_be(next.head, 8, correlation_id(enqueued_));
  next.rest = request.rest;
  next.due_ns = due_ns;
  ++enqueued_;
}

Result<void> Pipeline::write() {
  if (!has_unwritten()) return {};
  iovec pieces[IOV_MAX];
  msghdr message{.msg_iov = pieces};
  std::size_t skip = partly_written_;
  for (std::int64_t sequence = written_; sequence < enqueued_; ++sequence) {
    for (const BytesView piece : {BytesView(slot(sequence).head), slot(sequence).rest}) {
      const std::size_t skipped = std::min(skip, piece.size());
      skip -= skipped;
      pieces[message.msg_iovlen++] = {const_cast<std::byte*>(piece.data()) + skipped, piece.size() - skipped};
    }
  }
  const ssize_t count = ::sendmsg(fd(), &message, MSG_NOSIGNAL);
  if (count < 0 && (errno == EAGAIN || errno == EINTR)) return {};
  if (count < 0) return system_error("cannot write to the connection", errno);
  partly_written_ += static_cast<std::size_t>(count);
  for (; has_unwritten(); ++written_) {
    const std::size_t size = sizeof(Slot::head) + slot(written_).rest.size();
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
