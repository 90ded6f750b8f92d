// A non-blocking connection with several requests in flight.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "../framing.h"
#include "net/unique_fd.h"

namespace cordwood::bench {

// A request whose correlation id is still open. `rest` is the client id and all that follows it.
struct Request {
  std::int16_t api_key = 0;
  std::int16_t version = 0;
  BytesView rest;
};

// Thread safety: one thread.
class Pipeline {
 public:
  struct Response {
    std::int64_t sequence = 0;  // of its request, from 0
    std::int64_t due_ns = 0;    // as given to enqueue()
    BytesView body;             // after the correlation id; valid until the next read()
  };

  Pipeline(net::UniqueFd socket, std::int64_t max_in_flight);

  int fd() const { return socket_.get(); }
  std::int64_t enqueued() const { return enqueued_; }
  bool is_full() const { return enqueued_ - received_ == std::ssize(slots_); }
  bool has_unwritten() const { return written_ < enqueued_; }

  // The pipeline must not be full. The request's bytes are not copied, and must stay until its response has arrived.
  void enqueue(const Request& request, std::int64_t due_ns);
  // Writes as much as the socket takes, with one system call.
  Result<void> write();
  Result<void> read() { return frames_.read(fd()); }
  // Errors: corrupt if a response does not belong to the oldest request.
  Result<std::optional<Response>> next_response();

 private:
  struct Slot {
    std::byte head[12];  // length, API key, version and correlation id
    BytesView rest;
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
