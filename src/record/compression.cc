#include "record/compression.h"

#include <fmt/format.h>

#include "record/codec_output.h"
#include "record/codecs.h"
#include "record/stream/stream_codecs.h"

namespace cordwood::record {
namespace {

constexpr int kDefaultGzipLevel = -1;
constexpr int kDefaultLz4Level = 9;
constexpr int kDefaultZstdLevel = 3;

}  // namespace

void compress(const CompressionSettings& settings, BytesView plain, ByteVector& out) {
  switch (settings.codec) {
    case Codec::none:
      out.insert(out.end(), plain.begin(), plain.end());
      return;
    case Codec::gzip:
      compress_gzip(plain, settings.level.value_or(kDefaultGzipLevel), out);
      return;
    case Codec::snappy:
      compress_snappy(plain, out);
      return;
    case Codec::lz4:
      compress_lz4(plain, settings.level.value_or(kDefaultLz4Level), out);
      return;
    case Codec::zstd:
      compress_zstd(plain, settings.level.value_or(kDefaultZstdLevel), out);
      return;
  }
  CHECK(false, "compression settings name codec {}", static_cast<int>(settings.codec));
}

StreamEncoder make_encoder(const CompressionSettings& settings, std::size_t expected_bytes, WorkMemory& memory) {
  switch (settings.codec) {
    case Codec::none:
      return [](BytesView block, BlockPlace, ByteVector& out) {
        out.insert(out.end(), block.begin(), block.end());
        return Result<void>();
      };
    case Codec::gzip:
      return make_gzip_encoder(settings.level.value_or(kDefaultGzipLevel));
    case Codec::snappy:
      return make_snappy_encoder();
    case Codec::lz4:
      return make_lz4_encoder(settings.level.value_or(kDefaultLz4Level));
    case Codec::zstd:
      return make_zstd_encoder(settings.level.value_or(kDefaultZstdLevel), expected_bytes, memory);
  }
  CHECK(false, "compression settings name codec {}", static_cast<int>(settings.codec));
}

std::size_t compressor_bytes(const CompressionSettings& settings, std::size_t plain_bytes) {
  constexpr std::size_t kMaxOtherCompressorBytes = 512 * KiB;
  if (settings.codec != Codec::zstd) return kMaxOtherCompressorBytes;
  return zstd_compressor_bytes(settings.level.value_or(kDefaultZstdLevel), plain_bytes);
}

Result<void> decompress_gzip(BytesView compressed, std::size_t at_most, ByteVector& out) {
  CodecOutput output(out, at_most);
  return codec_detail::read_gzip(compressed, output);
}

Result<void> decompress_snappy(BytesView compressed, std::size_t at_most, ByteVector& out) {
  CodecOutput output(out, at_most);
  return codec_detail::read_snappy(compressed, output);
}

Result<void> decompress_lz4(BytesView compressed, std::size_t at_most, ByteVector& out, Lz4HeaderChecksum checksum) {
  CodecOutput output(out, at_most);
  return codec_detail::read_lz4(compressed, output, checksum);
}

Result<void> decompress_zstd(BytesView compressed, std::size_t at_most, ByteVector& out) {
  CodecOutput output(out, at_most);
  return codec_detail::read_zstd(compressed, output);
}

Result<void> codec_detail::read_compressed(Codec codec, BytesView compressed, CodecOutput& output) {
  if (codec == Codec::gzip) return read_gzip(compressed, output);
  if (codec == Codec::snappy) return read_snappy(compressed, output);
  if (codec == Codec::lz4) return read_lz4(compressed, output, Lz4HeaderChecksum::required);
  CHECK(codec == Codec::zstd, "codec {} has no decompressor", static_cast<int>(codec));
  return read_zstd(compressed, output);
}

Result<void> decompress_partly(Codec codec, BytesView compressed, ByteCount at_most, ByteVector& out) {
  const std::size_t cap = at_most.value > 0 ? static_cast<std::size_t>(at_most.value) : 0;
  switch (codec) {
    case Codec::none:
      if (compressed.size() > cap)
        return Error{Errc::limit,
                     fmt::format("the data has {} bytes, more than the limit of {}", compressed.size(), cap)};
      out.insert(out.end(), compressed.begin(), compressed.end());
      return {};
    case Codec::gzip:
      return decompress_gzip(compressed, cap, out);
    case Codec::snappy:
      return decompress_snappy(compressed, cap, out);
    case Codec::lz4:
      return decompress_lz4(compressed, cap, out);
    case Codec::zstd:
      return decompress_zstd(compressed, cap, out);
  }
  return Error{Errc::unsupported, fmt::format("unknown compression codec {}", static_cast<int>(codec))};
}

Result<void> decompress(Codec codec, BytesView compressed, ByteCount at_most, ByteVector& out) {
  const std::size_t before = out.size();
  Result<void> result = decompress_partly(codec, compressed, at_most, out);
  if (!result) out.resize(before);
  return result;
}

}  // namespace cordwood::record
