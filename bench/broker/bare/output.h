// The response that the bare server has yet to send on one connection.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "logs.h"

namespace cordwood::bench {

// Thread safety: one thread.
class Output {
 public:
  struct Fetched {
    std::int32_t partition = 0;
    Log::Range range;
  };

  // Adds a response whose header and body, after the correlation id, are `rest`.
  void add(std::int32_t correlation_id, BytesView rest);
  Result<void> add_fetch_response(std::int32_t correlation_id, Uuid topic, std::span<const Fetched> partitions);

  // A produce response is begun, gets its partitions and is ended.
  void begin_produce_response(std::int32_t correlation_id, Uuid topic, std::size_t partitions);
  void add_produced(std::int32_t partition, std::int64_t base_offset);
  void end_produce_response();

  // Returns whether everything has been sent.
  Result<bool> send(int socket);

 private:
  struct FilePart {
    std::size_t after;  // so many of bytes_
    Log::Range range;
  };
  void begin_frame(std::int32_t correlation_id);
  void end_frame(std::int64_t file_bytes);

  ByteWriter bytes_;
  std::vector<FilePart> files_;
  std::size_t frame_start_ = 0;
  std::size_t bytes_sent_ = 0;
  std::size_t files_sent_ = 0;
};

}  // namespace cordwood::bench
