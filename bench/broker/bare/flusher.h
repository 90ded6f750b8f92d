// The bare server's group commit for one log: a thread that calls fdatasync and then sends the waiting responses.
#pragma once

#include <condition_variable>
#include <memory>
#include <mutex>
#include <thread>
#include <vector>

#include "base/bytes.h"
#include "net/unique_fd.h"

namespace cordwood::bench {

// Thread safety: safe for all threads.
class Flusher {
 public:
  // `file` must stay open.
  explicit Flusher(int file) : file_(file), thread_([this](const std::stop_token& stop) { run(stop); }) {}

  // Sends `response` after a flush that begins later than this call. If either fails, the socket is shut down.
  void send_after_flush(std::shared_ptr<net::UniqueFd> socket, ByteVector response);

 private:
  struct Waiting {
    std::shared_ptr<net::UniqueFd> socket;
    ByteVector response;
  };
  void run(const std::stop_token& stop);

  const int file_;
  std::mutex mutex_;
  std::condition_variable_any has_work_;
  std::vector<Waiting> waiting_;
  std::jthread thread_;
};

}  // namespace cordwood::bench
