// Compressed data, read from front to back in the clear. It decompresses only as far as the reader has asked.
//
// An error ends the stream early. The bytes before the error can still be read, and drain() returns the error.
// Thread safety: one thread.
#pragma once

#include <cstddef>
#include <optional>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"
#include "record/batch.h"
#include "record/stream/stream_codecs.h"
#include "record/stream/work_memory.h"

namespace cordwood::record {

class PlainStream {
 public:
  // `compressed` and `memory` must outlive the stream. `max_bytes` limits the decompressed size, unless the codec is
  // none.
  PlainStream(Codec codec, BytesView compressed, ByteCount max_bytes, WorkMemory& memory,
              Lz4HeaderChecksum checksum = Lz4HeaderChecksum::required);

  // The next bytes: at least `min_size`, unless the stream ends first. They stay valid until the next peek().
  BytesView peek(std::size_t min_size) {
    if (output_.unread().size() < min_size) fill(min_size);
    return output_.unread();
  }
  // `count` must not exceed the size that peek() has returned.
  void consume(std::size_t count) { output_.consume(count); }
  // Returns false if the stream ends first.
  bool skip(std::size_t count);

  // Skips the rest. Errors: those of decompress(); locked if the memory is short.
  Result<void> drain();
  ByteCount decompressed_bytes() const { return {static_cast<std::int64_t>(output_.written())}; }

 private:
  void fill(std::size_t min_size);

  WorkMemory& memory_;
  StreamOutput output_;
  StreamDecoder decode_;  // empty once the stream has ended
  std::optional<Error> error_;
};

}  // namespace cordwood::record
