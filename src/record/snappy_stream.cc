// Snappy as Kafka frames it (the "xerial" stream): a 16-byte header, then blocks of at most 32 KiB of input, each
// behind its compressed size. Readers also take one raw block without any framing, which some clients send.
#include <snappy.h>

#include <array>
#include <cstring>

#include "record/codec_output.h"
#include "record/codecs.h"
#include "record/stream/stream_codecs.h"

namespace cordwood::record {
namespace {

constexpr std::array<unsigned char, 8> kStreamMagic = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};
constexpr std::int32_t kVersion = 1;
constexpr std::size_t kStreamHeaderSize = kStreamMagic.size() + 4 + 4;  // magic, version, lowest compatible version
constexpr std::size_t kBlockSize = 32 * 1024;

const char* chars(const std::byte* bytes) {
  return reinterpret_cast<const char*>(bytes);
}

bool starts_stream(BytesView bytes) {
  return bytes.size() >= kStreamHeaderSize && std::memcmp(bytes.data(), kStreamMagic.data(), kStreamMagic.size()) == 0;
}

template <class Output>
Result<void> decompress_block(BytesView block, Output& output) {
  std::size_t size = 0;
  if (!snappy::GetUncompressedLength(chars(block.data()), block.size(), &size))
    return Error{Errc::corrupt, "snappy: a block has no readable length"};
  // A block expands to at most 64 bytes for each 3 it has (a copy element), so a larger claim is a lie that would size
  // memory.
  constexpr std::size_t kLargestExpansion = 32;
  if (size > block.size() * kLargestExpansion)
    return Error{Errc::corrupt, "snappy: a block claims an impossible length"};
  if (size > output.left()) return output.limit_error();
  MutableBytesView room = output.room(size);
  if (room.size() < size) return output.limit_error();
  if (!snappy::RawUncompress(chars(block.data()), block.size(), reinterpret_cast<char*>(room.data())))
    return Error{Errc::corrupt, "snappy: a block does not decompress"};
  output.advance(size);
  return {};
}

class SnappyReader {
 public:
  explicit SnappyReader(BytesView compressed) : is_raw_(!starts_stream(compressed)), input_(compressed) {
    // Of the first header only the magic counts; of a repeated one the version too. Seen on Kafka 4.4.0, as is that fewer
    // than four bytes where a block's size should be are the end.
    if (!is_raw_) input_ = input_.subspan(kStreamHeaderSize);
  }

  // Returns true at the end of the data.
  template <class Output>
  Result<bool> step(Output& output) {
    if (is_raw_) {
      TRY(decompress_block(input_, output));
      return true;
    }
    if (input_.size() < 4) return true;
    if (starts_stream(input_)) {
      if (auto version = load_be<std::int32_t>(input_, kStreamMagic.size()); version < kVersion)
        return Error{Errc::corrupt, fmt::format("snappy: unsupported stream version {}", version)};
      input_ = input_.subspan(kStreamHeaderSize);
      return false;
    }
    auto size = load_be<std::int32_t>(input_, 0);
    input_ = input_.subspan(4);
    if (size < 0 || static_cast<std::size_t>(size) > input_.size())
      return Error{Errc::corrupt,
                   fmt::format("snappy: a block declares {} bytes, but only {} are left", size, input_.size())};
    TRY(decompress_block(input_.first(static_cast<std::size_t>(size)), output));
    input_ = input_.subspan(static_cast<std::size_t>(size));
    return false;
  }

 private:
  bool is_raw_;
  BytesView input_;
};

void append_snappy_header(ByteVector& out) {
  BytesView magic = std::as_bytes(std::span(kStreamMagic));
  std::size_t at = out.size();
  out.resize(at + kStreamHeaderSize);
  std::copy(magic.begin(), magic.end(), out.begin() + static_cast<std::ptrdiff_t>(at));
  store_be<std::int32_t>(out, at + kStreamMagic.size(), kVersion);
  store_be<std::int32_t>(out, at + kStreamMagic.size() + 4, kVersion);
}

void append_snappy_blocks(BytesView plain, ByteVector& out) {
  while (!plain.empty()) {
    BytesView block = plain.first(std::min(plain.size(), kBlockSize));
    plain = plain.subspan(block.size());
    const std::size_t at = out.size();
    out.resize(at + 4 + snappy::MaxCompressedLength(block.size()));
    std::size_t size = 0;
    snappy::RawCompress(chars(block.data()), block.size(), reinterpret_cast<char*>(out.data() + at + 4), &size);
    store_be<std::int32_t>(out, at, static_cast<std::int32_t>(size));
    out.resize(at + 4 + size);
  }
}

}  // namespace

void compress_snappy(BytesView plain, ByteVector& out) {
  append_snappy_header(out);
  append_snappy_blocks(plain, out);
}

StreamEncoder make_snappy_encoder() {
  static_assert(kEncoderBlockBytes % kBlockSize == 0);
  return [](BytesView block, BlockPlace place, ByteVector& out) {
    if (place.is_first) append_snappy_header(out);
    append_snappy_blocks(block, out);
    return Result<void>();
  };
}

Result<void> codec_detail::read_snappy(BytesView compressed, CodecOutput& output) {
  SnappyReader reader(compressed);
  for (bool has_ended = false; !has_ended;) has_ended = TRY(reader.step(output));
  return {};
}

StreamDecoder make_snappy_decoder(BytesView compressed) {
  return [reader = SnappyReader(compressed)](StreamOutput& output) mutable { return reader.step(output); };
}

}  // namespace cordwood::record
