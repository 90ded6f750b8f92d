#include "record/stream/plain_stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>

namespace cordwood::record {
namespace {

StreamDecoder make_decoder(Codec codec, BytesView compressed, Lz4HeaderChecksum checksum, WorkMemory& memory) {
  switch (codec) {
    case Codec::none:
      return [compressed](StreamOutput& output) mutable -> Result<bool> {
        const BytesView piece = compressed.first(std::min<std::size_t>(compressed.size(), 64 * KiB));
        output.append(piece);
        compressed = compressed.subspan(piece.size());
        return compressed.empty();
      };
    case Codec::gzip:
      return make_gzip_decoder(compressed);
    case Codec::snappy:
      return make_snappy_decoder(compressed);
    case Codec::lz4:
      return make_lz4_decoder(compressed, checksum);
    case Codec::zstd:
      return make_zstd_decoder(compressed, memory);
  }
  return [codec](StreamOutput&) -> Result<bool> {
    return Error{Errc::unsupported, fmt::format("unknown compression codec {}", static_cast<int>(codec))};
  };
}

}  // namespace

PlainStream::PlainStream(Codec codec, BytesView compressed, ByteCount max_bytes, WorkMemory& memory,
                         Lz4HeaderChecksum checksum)
    : memory_(memory),
      output_(memory, codec == Codec::none ? compressed.size()
                                           : static_cast<std::size_t>(std::max<std::int64_t>(max_bytes.value, 0))),
      decode_(make_decoder(codec, compressed, checksum, memory)) {}

void PlainStream::fill(std::size_t min_size) {
  while (decode_ && output_.unread().size() < min_size) {
    const Result<bool> has_ended = decode_(output_);
    // A codec that got no memory reports that as an error of the data, or not at all.
    if (memory_.shortage()) {
      error_ = memory_.shortage();
    } else if (!has_ended) {
      error_ = has_ended.error();
    }
    if (error_ || *has_ended) decode_ = nullptr;
  }
}

bool PlainStream::skip(std::size_t count) {
  while (count > 0) {
    const std::size_t size = std::min(count, peek(1).size());
    if (size == 0) return false;
    consume(size);
    count -= size;
  }
  return true;
}

Result<void> PlainStream::drain() {
  skip(SIZE_MAX);
  if (error_) return *error_;
  return {};
}

}  // namespace cordwood::record
