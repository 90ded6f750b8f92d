// The codecs of compression.h, for data that passes through in pieces. Each is implemented in its codec's file, by the
// same code that handles whole buffers.
//
// Thread safety: each object belongs to one thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <memory>

#include "base/bytes.h"
#include "base/result.h"
#include "record/codecs.h"
#include "record/compression.h"
#include "record/stream/work_memory.h"

namespace cordwood::record {

// The decompressed bytes that have not been read yet. A codec writes to it as it does to a CodecOutput.
class StreamOutput {
 public:
  // `max_bytes` limits all bytes that are ever written.
  StreamOutput(WorkMemory& memory, std::size_t max_bytes) : buffer_(memory), max_bytes_(max_bytes) {}

  // Has fewer than `wanted` bytes only near the limit, or none if the memory is short. Invalidates unread().
  MutableBytesView room(std::size_t wanted);
  MutableBytesView some_room(std::size_t /*compressed_size*/) { return room(kStepBytes); }
  void advance(std::size_t count) {
    end_ += count;
    written_ += count;
  }
  void append(BytesView bytes);
  std::size_t written() const { return written_; }
  std::size_t left() const { return max_bytes_ - std::min(max_bytes_, written_); }
  bool exceeded() const { return written_ > max_bytes_; }
  Error limit_error() const;

  BytesView unread() const { return {buffer_.data() + begin_, end_ - begin_}; }
  void consume(std::size_t count) { begin_ += count; }

 private:
  static constexpr std::size_t kStepBytes = 128 * KiB;

  WorkBuffer buffer_;
  const std::size_t max_bytes_;
  std::size_t begin_ = 0;
  std::size_t end_ = 0;
  std::size_t written_ = 0;
};

// Decompresses a little more with each call, and returns true once the data has ended. The compressed bytes must
// outlive it. Errors: corrupt, limit; any of them if the output's memory is short.
using StreamDecoder = std::function<Result<bool>(StreamOutput&)>;

StreamDecoder make_gzip_decoder(BytesView compressed);
StreamDecoder make_snappy_decoder(BytesView compressed);
StreamDecoder make_lz4_decoder(BytesView compressed, Lz4HeaderChecksum checksum);
StreamDecoder make_zstd_decoder(BytesView compressed, WorkMemory& memory);

// The size that the first zstd frame claims for its content, or 0. It is only a hint.
std::size_t claimed_zstd_size(BytesView compressed);

struct BlockPlace {
  bool is_first = false;
  bool is_last = false;
};

// Appends the compressed form of one block to a vector. Every block but the last must have kEncoderBlockBytes, which
// gives snappy and LZ4 the block boundaries of compress(). It fails only if the memory is short.
using StreamEncoder = std::function<Result<void>(BytesView, BlockPlace, ByteVector&)>;
inline constexpr std::size_t kEncoderBlockBytes = 64 * KiB;

// `expected_bytes` is the approximate size of the input, from which zstd chooses the size of its tables.
StreamEncoder make_encoder(const CompressionSettings& settings, std::size_t expected_bytes, WorkMemory& memory);
// The memory that compress() takes besides its input and output.
std::size_t compressor_bytes(const CompressionSettings& settings, std::size_t plain_bytes);

StreamEncoder make_gzip_encoder(int level);
StreamEncoder make_snappy_encoder();
StreamEncoder make_lz4_encoder(int level);
StreamEncoder make_zstd_encoder(int level, std::size_t expected_bytes, WorkMemory& memory);
std::size_t zstd_compressor_bytes(int level, std::size_t plain_bytes);

}  // namespace cordwood::record
