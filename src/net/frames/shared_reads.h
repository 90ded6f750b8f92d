// Lets responses that leave together share their reads of small file ranges.
//
// An append wakes all consumers of its partition, and their responses hold the same range. The first response reads it
// from the file, and the others copy those bytes.
//
// A response only gets bytes that were read after it had been handed over, so it could have read the same bytes itself.
// That is why a truncation or any other change to a file needs no invalidation here.
//
// Thread safety: one thread, the event loop.
#pragma once

#include <cstddef>
#include <vector>

#include "base/bytes.h"
#include "base/file_range.h"
#include "base/types.h"
#include "protocol/payload.h"

namespace cordwood::net {

class SharedReads {
 public:
  // Reads beyond these limits are not shared.
  static constexpr std::size_t kMaxReads = 64;
  static constexpr std::size_t kMaxReadBytes = 16 * KiB;
  static constexpr std::size_t kMaxBytes = 256 * KiB;

  // Must be called for every response before any of its ranges is looked up.
  void note_response(const protocol::Payload& response);

  // Fills `into` with the first bytes of `range` and returns true, if another response has read them.
  bool find(const FileRange& range, MutableBytesView into) const;
  // Offers the first bytes of `range`, which have just been read, to the other responses.
  void offer(const FileRange& range, BytesView bytes);

 private:
  struct Read {
    const ByteSource* source = nullptr;  // only compared; a response that can match it has kept it alive
    FilePosition position;
    std::size_t start = 0;  // in bytes_
    std::size_t size = 0;
  };

  std::vector<Read> reads_;
  ByteVector bytes_;
  std::size_t responses_ = 0;  // with a small range, and handed over with no read between them
  bool has_read_ = false;      // since the last of those responses
};

}  // namespace cordwood::net
