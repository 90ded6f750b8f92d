// A non-blocking connection with several requests in flight.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "../framing.h"
#include "options.h"
#include "security/transport/unique_fd.h"

namespace cordwood::bench {

struct Api {
  std::int16_t key = 0;
  std::int16_t version = 0;  // must be flexible
};

// Thread safety: one thread.
class Pipeline {
 public:
  struct Response {
    std::int64_t sequence = 0;  // of its request, from 0
    std::int64_t due_ns = 0;    // as given to begin_request()
    BytesView body;             // after the correlation id; valid until the next read()
  };

  // `max_in_flight` must not exceed kMaxInFlight.
  Pipeline(net::UniqueFd socket, std::int64_t max_in_flight);

  int fd() const { return socket_.get(); }
  std::int64_t enqueued() const { return enqueued_; }
  bool is_full() const { return enqueued_ - received_ == std::ssize(slots_); }
  bool has_unwritten() const { return written_ < enqueued_; }

  // Writes a request's header, and returns the buffer to which the caller appends the body before end_request().
  // The pipeline must not be full.
  ByteWriter& begin_request(Api api, std::int64_t due_ns);
  void end_request();
  // Writes as much as the socket takes, with one system call.
  Result<void> write();
  Result<void> read() { return frames_.read(fd()); }
  // Errors: corrupt if a response does not belong to the oldest request.
  Result<std::optional<Response>> next_response();

 private:
  struct Slot {
    ByteWriter frame;
    std::int64_t due_ns = 0;
  };
  Slot& slot(std::int64_t sequence) { return slots_[static_cast<std::size_t>(sequence) % slots_.size()]; }

  net::UniqueFd socket_;
  FrameBuffer frames_;
  std::vector<Slot> slots_;
  std::int64_t enqueued_ = 0;
  std::int64_t written_ = 0;
  std::int64_t received_ = 0;
  std::size_t partly_written_ = 0;  // bytes of the first unwritten request
};

}  // namespace cordwood::bench
