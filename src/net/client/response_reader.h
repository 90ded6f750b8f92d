// Reads the responses of one client connection.
//
// A small response takes one read. The rest of a large one is read straight into its frame, which is never zeroed and
// is reused once its last holder has released it.
// Thread safety: one thread. The frames may be released on any thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/result.h"
#include "base/types.h"
#include "net/frame_memory.h"
#include "protocol/exchange.h"
#include "security/transport/transport.h"

namespace cordwood::net {

class ResponseReader {
 public:
  ResponseReader();

  // Reads what the socket has of the response to the request `correlation_id`. Returns its frame, which starts with the
  // correlation id, or null if it is incomplete. Errors: io, also for a frame that is not the expected response or is
  // larger than `max_size`. Call reset() after an error.
  Result<std::shared_ptr<protocol::Frame>> read(Transport& transport, std::int32_t correlation_id, ByteCount max_size);

  // Whether bytes after the last frame have been read already. No event of the socket will announce them.
  bool has_unread_bytes() const { return staged_begin_ < staged_end_; }
  // How many bytes the current frame lacks, or 0 if its size is not known yet. For released programs.
  std::size_t missing_bytes() const { return size_ - filled_; }
  // Prepares for a new stream.
  void reset();

 private:
  class Pool;
  class PooledResponse;
  static constexpr std::size_t kStagingBytes = 16 * KiB;

  // Returns false if the size and correlation id have not arrived yet.
  Result<bool> begin_frame(Transport& transport, std::int32_t correlation_id, ByteCount max_size);

  std::shared_ptr<Pool> pool_;
  std::array<std::byte, kStagingBytes> staging_{};
  std::size_t staged_begin_ = 0;
  std::size_t staged_end_ = 0;
  MemoryBlock block_;
  std::size_t size_ = 0;  // of the current frame; 0 between frames
  std::size_t filled_ = 0;
};

}  // namespace cordwood::net
