#include "flusher.h"

#include <sys/socket.h>
#include <unistd.h>

namespace cordwood::bench {

void Flusher::send_after_flush(std::shared_ptr<net::UniqueFd> socket, ByteVector response) {
  {
    const std::scoped_lock lock(mutex_);
    waiting_.push_back({std::move(socket), std::move(response)});
  }
  has_work_.notify_one();
}

void Flusher::run(const std::stop_token& stop) {
  std::vector<Waiting> covered;
  while (true) {
    {
      std::unique_lock lock(mutex_);
      if (!has_work_.wait(lock, stop, [this] { return !waiting_.empty(); })) return;
      covered.swap(waiting_);
    }
    const bool is_flushed = ::fdatasync(file_) == 0;
    for (const auto& [socket, response] : covered) {
      if (is_flushed && ::send(socket->get(), response.data(), response.size(), 0) == std::ssize(response)) continue;
      (void)::shutdown(socket->get(), SHUT_RDWR);
    }
    // As in Cordwood, this lets the next requests of these producers share the next flush.
    if (covered.size() > 1) std::this_thread::yield();
    covered.clear();
  }
}

}  // namespace cordwood::bench
