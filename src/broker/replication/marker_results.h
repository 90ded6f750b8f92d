// Collects the results of one call to MarkerChannel::write(), and calls its `done` after the last one.
//
// Thread safety: safe for all threads, as long as each partition's result is set once.
#pragma once

#include <atomic>
#include <cstddef>
#include <utility>
#include <vector>

#include "broker/replication/marker_channel.h"
#include "protocol/error_code.h"

namespace cordwood::broker {

class MarkerResults {
 public:
  MarkerResults(std::size_t partitions, MarkerChannel::Done done)
      : codes_(partitions), pending_(partitions + 1), done_(std::move(done)) {}

  void set(std::size_t index, protocol::ErrorCode code) {
    codes_[index] = code;
    count_down();
  }
  // write() calls this last, so that `done` is not called while its arguments are still being read.
  void count_down() {
    if (--pending_ == 0) done_(codes_);
  }

 private:
  std::vector<protocol::ErrorCode> codes_;
  std::atomic<std::size_t> pending_;
  const MarkerChannel::Done done_;
};

}  // namespace cordwood::broker
