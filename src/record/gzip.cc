// One RFC 1952 member with the ten-byte header that Java 17 writes. Readers take members that follow one another, and
// stop at the first bytes that are no member, as Java does. Header and trailer are done here, because zlib is stricter
// about the former and slower at the checksum of the latter. libdeflate inflates the usual batch, which is one valid
// member of moderate size. zlib inflates all others, words every error, and does the deflating.
#include <zlib.h>

#include <algorithm>
#include <array>
#include <memory>

#include "base/crc32c.h"
#include "record/codec_output.h"
#include "record/codecs.h"
#include "record/little_endian.h"
#include "record/stream/stream_codecs.h"
#include "record/strict_inflate.h"

namespace cordwood::record {
namespace {

constexpr int kRawDeflate = -15;  // window bits: no header or trailer of zlib's own
constexpr int kMemoryLevel = 8;
constexpr std::array<unsigned char, 10> kMemberHeader = {0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff};
constexpr std::size_t kTrailerSize = 8;

// zlib's signatures predate const and std::byte.
Bytef* zlib_in(const std::byte* bytes) {
  return reinterpret_cast<Bytef*>(const_cast<std::byte*>(bytes));
}
Bytef* zlib_out(std::byte* bytes) {
  return reinterpret_cast<Bytef*>(bytes);
}

class Deflater {
 public:
  Deflater() {
    CHECK(deflateInit2(&stream_, Z_DEFAULT_COMPRESSION, Z_DEFLATED, kRawDeflate, kMemoryLevel, Z_DEFAULT_STRATEGY) ==
              Z_OK,
          "deflateInit2");
  }
  ~Deflater() { deflateEnd(&stream_); }
  Deflater(const Deflater&) = delete;
  Deflater& operator=(const Deflater&) = delete;

  void reset(int level) {
    CHECK(deflateReset(&stream_) == Z_OK, "deflateReset");
    if (level != level_) {
      CHECK(deflateParams(&stream_, level, Z_DEFAULT_STRATEGY) == Z_OK, "gzip level {}", level);
      level_ = level;
    }
  }

  // Continues the stream that reset() has begun.
  void add(BytesView plain, int flush, ByteVector& out) {
    constexpr std::size_t kRoom = 32 * KiB;
    stream_.next_in = zlib_in(plain.data());
    stream_.avail_in = static_cast<uInt>(plain.size());
    do {
      out.resize(out.size() + kRoom);
      stream_.next_out = zlib_out(out.data() + out.size() - kRoom);
      stream_.avail_out = kRoom;
      CHECK(deflate(&stream_, flush) != Z_STREAM_ERROR, "deflate of {} bytes", plain.size());
      out.resize(out.size() - stream_.avail_out);
    } while (stream_.avail_out == 0);
  }

  void run(BytesView plain, int level, ByteVector& out) {
    reset(level);
    // zlib counts its input and output in 32 bits; a batch is below 2^31, and its bound is too for all but the last
    // MiB.
    std::size_t bound = deflateBound(&stream_, static_cast<uLong>(plain.size()));
    std::size_t start = out.size();
    out.resize(start + bound);
    stream_.next_in = zlib_in(plain.data());
    stream_.avail_in = static_cast<uInt>(plain.size());
    stream_.next_out = zlib_out(out.data() + start);
    stream_.avail_out = static_cast<uInt>(bound);
    CHECK(deflate(&stream_, Z_FINISH) == Z_STREAM_END, "deflate of {} bytes", plain.size());
    out.resize(start + bound - stream_.avail_out);
  }

 private:
  z_stream stream_{};
  int level_ = Z_DEFAULT_COMPRESSION;
};

std::uint16_t load_le16(BytesView bytes, std::size_t at) {
  return __builtin_bswap16(load_be<std::uint16_t>(bytes, at));
}

// The size of the member header at the start of `bytes`. Reserved flags are not looked at, as Java does not.
Result<std::size_t> member_header_size(BytesView bytes) {
  constexpr std::size_t kMethodAt = 2;
  constexpr std::size_t kFlagsAt = kMethodAt + 1;
  constexpr int kHeaderCrc = 2, kExtraField = 4, kFileName = 8, kComment = 16;
  const auto short_of_bytes = [] { return Error{Errc::corrupt, "gzip: the data ends inside the header"}; };
  std::size_t at = kMemberHeader.size();
  if (bytes.size() < at) return short_of_bytes();
  if (bytes[0] != std::byte{0x1f} || bytes[1] != std::byte{0x8b})
    return Error{Errc::corrupt, "gzip: invalid magic number"};
  if (bytes[kMethodAt] != std::byte{8}) return Error{Errc::corrupt, "gzip: the method is not deflate"};
  const int flags = std::to_integer<int>(bytes[kFlagsAt]);
  if ((flags & kExtraField) != 0) {
    if (bytes.size() - at < 2) return short_of_bytes();
    at += 2 + std::size_t{load_le16(bytes, at)};
    if (at > bytes.size()) return short_of_bytes();
  }
  for (int text : {kFileName, kComment}) {
    if ((flags & text) == 0) continue;
    auto end = std::find(bytes.begin() + static_cast<std::ptrdiff_t>(at), bytes.end(), std::byte{0});
    if (end == bytes.end()) return short_of_bytes();
    at = static_cast<std::size_t>(end - bytes.begin()) + 1;
  }
  if ((flags & kHeaderCrc) != 0) {
    if (bytes.size() - at < 2) return short_of_bytes();
    if (load_le16(bytes, at) != static_cast<std::uint16_t>(crc32_ieee(bytes.first(at))))
      return Error{Errc::corrupt, "gzip: the header does not match its checksum"};
    at += 2;
  }
  return at;
}

class Inflater {
 public:
  Inflater() { CHECK(inflateInit2(&stream_, kRawDeflate) == Z_OK, "inflateInit2"); }
  ~Inflater() { inflateEnd(&stream_); }
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;

  z_stream& stream() { return stream_; }

 private:
  z_stream stream_{};
};

// After a member: is there another? Java looks only when more follows than any header and trailer could take.
bool another_member(BytesView bytes) {
  return bytes.size() > kMemberHeader.size() + kTrailerSize && member_header_size(bytes).has_value();
}

class GzipReader {
 public:
  GzipReader(Inflater& inflater, BytesView compressed) : stream_(inflater.stream()), input_(compressed) {}

  // Returns true at the end of the data.
  template <class Output>
  Result<bool> step(Output& output) {
    if (!is_in_member_) TRY(start_member());
    MutableBytesView room = output.some_room(input_.size());
    std::size_t offered = std::min<std::size_t>(room.size(), UINT32_MAX);
    stream_.next_out = zlib_out(room.data());
    stream_.avail_out = static_cast<uInt>(offered);
    int answer = inflate(&stream_, Z_NO_FLUSH);
    if (answer != Z_OK && answer != Z_STREAM_END && answer != Z_BUF_ERROR)
      return Error{Errc::corrupt, fmt::format("gzip: {}", stream_.msg != nullptr ? stream_.msg : "bad data")};
    const BytesView inflated = room.first(offered - stream_.avail_out);
    output.advance(inflated.size());
    if (output.exceeded()) return output.limit_error();
    crc_ = continue_crc32_ieee(crc_, inflated);
    size_ += static_cast<std::uint32_t>(inflated.size());
    if (answer == Z_STREAM_END) {
      TRY(end_member());
      return !another_member(input_);
    }
    if (stream_.avail_in == 0 && stream_.avail_out != 0) return Error{Errc::corrupt, "gzip: the data ends early"};
    return false;
  }

 private:
  Result<void> start_member() {
    if (input_.size() > UINT32_MAX) return Error{Errc::limit, "gzip: more than 4 GiB of input"};
    input_ = input_.subspan(TRY(member_header_size(input_)));
    CHECK(inflateReset(&stream_) == Z_OK, "inflateReset");
    stream_.next_in = zlib_in(input_.data());
    stream_.avail_in = static_cast<uInt>(input_.size());
    crc_ = size_ = 0;
    is_in_member_ = true;
    return {};
  }

  Result<void> end_member() {
    input_ = input_.last(stream_.avail_in);
    if (input_.size() < kTrailerSize) return Error{Errc::corrupt, "gzip: the data ends inside the trailer"};
    if (load_le32(input_, 0) != crc_) return Error{Errc::corrupt, "gzip: the data does not match its checksum"};
    if (load_le32(input_, 4) != size_) return Error{Errc::corrupt, "gzip: the data does not match its size"};
    input_ = input_.subspan(kTrailerSize);
    is_in_member_ = false;
    return {};
  }

  z_stream& stream_;
  BytesView input_;
  bool is_in_member_ = false;
  // Of the member so far. The size wraps, as it does in the trailer.
  std::uint32_t crc_ = 0;
  std::uint32_t size_ = 0;
};

// Inflates `compressed` if it is exactly one valid member. Otherwise it returns false, and `output` is as it was.
bool try_read_whole_member(BytesView compressed, CodecOutput& output) {
  constexpr std::size_t kMinDeflatedBytes = 512;  // zlib is as fast for less
  constexpr std::size_t kMaxPlainBytes = 4 * MiB;
  // The trailer's size is only a claim, so it must not take much more memory than the request itself.
  constexpr std::size_t kMaxRatio = 32;
  const Result<std::size_t> header_size = member_header_size(compressed);
  if (!header_size || compressed.size() < *header_size + kMinDeflatedBytes + kTrailerSize) return false;
  const BytesView deflated = compressed.first(compressed.size() - kTrailerSize).subspan(*header_size);
  const BytesView trailer = compressed.last(kTrailerSize);
  const std::size_t size = load_le32(trailer, 4);
  if (size == 0 || size > std::min({kMaxPlainBytes, kMaxRatio * deflated.size(), output.left()})) return false;

  const MutableBytesView plain = output.room(size).first(size);
  if (try_inflate(deflated, plain) && crc32_ieee(plain) == load_le32(trailer, 0)) {
    output.advance(size);
    return true;
  }
  // Give the room back. The size of zlib's steps decides how many records precede an error, and so the error code.
  output.finish();
  return false;
}

void append_member_header(ByteVector& out) {
  BytesView header = std::as_bytes(std::span(kMemberHeader));
  out.insert(out.end(), header.begin(), header.end());
}

}  // namespace

void compress_gzip(BytesView plain, int level, ByteVector& out) {
  thread_local std::unique_ptr<Deflater> deflater;
  if (!deflater) deflater = std::make_unique<Deflater>();
  append_member_header(out);
  deflater->run(plain, level, out);
  append_le32(out, crc32_ieee(plain));
  append_le32(out, static_cast<std::uint32_t>(plain.size()));
}

StreamEncoder make_gzip_encoder(int level) {
  auto deflater = std::make_shared<Deflater>();
  deflater->reset(level);
  return [deflater, crc = 0U, size = 0U](BytesView block, BlockPlace place, ByteVector& out) mutable {
    if (place.is_first) append_member_header(out);
    deflater->add(block, place.is_last ? Z_FINISH : Z_NO_FLUSH, out);
    crc = continue_crc32_ieee(crc, block);
    size += static_cast<std::uint32_t>(block.size());
    if (place.is_last) {
      append_le32(out, crc);
      append_le32(out, size);
    }
    return Result<void>();
  };
}

Result<void> codec_detail::read_gzip(BytesView compressed, CodecOutput& output) {
  if (try_read_whole_member(compressed, output)) return {};
  thread_local std::unique_ptr<Inflater> inflater;
  if (!inflater) inflater = std::make_unique<Inflater>();
  GzipReader reader(*inflater, compressed);
  for (bool has_ended = false; !has_ended;) has_ended = TRY(reader.step(output));
  return {};
}

StreamDecoder make_gzip_decoder(BytesView compressed) {
  auto inflater = std::make_shared<Inflater>();
  return [inflater, reader = GzipReader(*inflater, compressed)](StreamOutput& output) mutable {
    return reader.step(output);
  };
}

}  // namespace cordwood::record
