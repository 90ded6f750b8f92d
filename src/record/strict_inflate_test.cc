#include "record/strict_inflate.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <libdeflate.h>
#include <zlib.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/crc32c.h"
#include "base/random.h"
#include "base/types.h"
#include "record/codec_output.h"
#include "record/codecs.h"
#include "record/little_endian.h"
#include "record/record_testing.h"
#include "record/stream/plain_stream.h"

namespace cordwood::record::strict_inflate_test {
namespace {

constexpr std::size_t kMaxPlainBytes = 64 * KiB;

ByteVector make_text(SeededRandom& random, std::size_t size) {
  std::string text;
  while (text.size() < size) {
    // The rare bytes get long codewords.
    text += fmt::format(R"({{"id":{},"tag":"{}"}})", random.below(100'000), static_cast<char>(random.below(256)));
    if (random.below(100) == 0) text.append(random.below(600), ' ');
  }
  const BytesView bytes = as_bytes(text).first(size);
  return {bytes.begin(), bytes.end()};
}

struct Deflation {
  int level = 6;
  int strategy = Z_DEFAULT_STRATEGY;
  int flush = Z_NO_FLUSH;  // after the first half
};

ByteVector deflate_with_zlib(BytesView plain, Deflation how = {}) {
  z_stream stream{};
  deflateInit2(&stream, how.level, Z_DEFLATED, -15, 8, how.strategy);
  ByteVector deflated(2 * plain.size() + 100);
  stream.next_out = reinterpret_cast<Bytef*>(deflated.data());
  stream.avail_out = deflated.size();
  stream.next_in = reinterpret_cast<Bytef*>(const_cast<std::byte*>(plain.data()));
  stream.avail_in = plain.size() / 2;
  deflate(&stream, how.flush);
  stream.avail_in += plain.size() - plain.size() / 2;
  EXPECT_EQ(deflate(&stream, Z_FINISH), Z_STREAM_END);
  deflated.resize(stream.total_out);
  deflateEnd(&stream);
  return deflated;
}

std::optional<ByteVector> inflate_with_bare_libdeflate(BytesView deflated) {
  libdeflate_decompressor* const decompressor = libdeflate_alloc_decompressor();
  ByteVector plain(kMaxPlainBytes);
  std::size_t size = 0;
  const libdeflate_result result =
      libdeflate_deflate_decompress(decompressor, deflated.data(), deflated.size(), plain.data(), plain.size(), &size);
  libdeflate_free_decompressor(decompressor);
  plain.resize(size);
  return result == LIBDEFLATE_SUCCESS ? std::optional(plain) : std::nullopt;
}

ByteVector gzip_member(BytesView deflated, BytesView plain, const char* header = "1f8b0800 00000000 00ff") {
  ByteVector member = from_hex(header);
  member.insert(member.end(), deflated.begin(), deflated.end());
  append_le32(member, crc32_ieee(plain));
  append_le32(member, static_cast<std::uint32_t>(plain.size()));
  return member;
}

// Decompresses at once, which may use libdeflate, and as a stream, which never does. Returns whether they succeeded.
bool expect_both_ways_agree(BytesView gzip, std::size_t limit = kMaxPlainBytes) {
  ByteVector plain;
  const Result<void> at_once = decompress_gzip(gzip, limit, plain);
  WorkMemory memory({});
  PlainStream stream(Codec::gzip, gzip, {static_cast<std::int64_t>(limit)}, memory);
  const bool has_same_bytes = std::ranges::equal(stream.peek(limit + 1), plain);
  const Result<void> streamed = stream.drain();
  EXPECT_EQ(at_once ? "" : at_once.error().what, streamed ? "" : streamed.error().what);
  EXPECT_TRUE(has_same_bytes || !streamed);
  return at_once.has_value();
}

// Writes blocks that no compressor would.
class BlockWriter {
 public:
  void bits(unsigned value, unsigned count) {
    for (unsigned i = 0; i < count; ++i, ++size_) {
      if (size_ % 8 == 0) bytes_.emplace_back();
      bytes_.back() |= static_cast<std::byte>((value >> i & 1) << size_ % 8);
    }
  }
  void codeword(unsigned value, unsigned length) {
    while (length-- > 0) bits(value >> length, 1);
  }
  void stored(std::size_t size) {
    bits(0, 3);
    bits(0, (8 - size_ % 8) % 8);
    bits(size, 16);
    bits(~size, 16);
    for (std::size_t i = 0; i < size; ++i) bits(i % 251, 8);
  }

  // A block with fixed codes and one match.
  void fixed(bool is_last, unsigned length_symbol, unsigned distance_symbol) {
    bits(is_last ? 3 : 2, 3);
    codeword(0xc0 + length_symbol - 280, 8);
    codeword(distance_symbol, 5);
    bits(0, 13);
    codeword(0, 7);
  }

  struct Dynamic {
    unsigned literal_length_count = 286;
    unsigned distances = 2;  // with a codeword
    unsigned distance_count = 30;
    unsigned surplus_zeros = 0;
  };
  // A block with dynamic codes and one match. Symbols 256 and 257 have one bit each, and the distance has codeword 1.
  void dynamic(bool is_last, const Dynamic& block) {
    bits(is_last ? 5 : 4, 3);
    bits(block.literal_length_count - 257, 5);
    bits(block.distance_count - 1, 5);
    bits(18 - 4, 4);
    for (unsigned i = 0; i < 18; ++i) bits(i == 2 || i == 17 ? 1 : 0, 3);  // for a run of zeros, and for length 1
    const auto zeros = [&](unsigned count) {
      codeword(1, 1);
      bits(count - 11, 7);
    };
    zeros(128);
    zeros(128);
    codeword(0, 2);
    zeros(block.literal_length_count - 258);
    codeword(0, block.distances);
    zeros(block.distance_count - block.distances + block.surplus_zeros);
    codeword(0b110, 3);
  }

  const ByteVector& bytes() const { return bytes_; }

 private:
  ByteVector bytes_;
  std::size_t size_ = 0;
};

TEST(StrictInflate, TakesEveryKindOfBlockThatZlibWrites) {
  SeededRandom random(1);
  for (const Deflation how : {Deflation{}, Deflation{.level = 0}, Deflation{.level = 1}, Deflation{.strategy = Z_FIXED},
                              Deflation{.strategy = Z_HUFFMAN_ONLY}, Deflation{.flush = Z_SYNC_FLUSH}}) {
    for (const std::size_t size : {30, 5000, 300'000}) {
      const ByteVector plain = make_text(random, size);
      ByteVector inflated(size);
      EXPECT_TRUE(try_inflate(deflate_with_zlib(plain, how), inflated)) << size << " bytes";
      EXPECT_TRUE(inflated == plain);
    }
  }
}

TEST(StrictInflate, NeedsTheExactSizesOfInputAndOutput) {
  SeededRandom random(1);
  ByteVector deflated = deflate_with_zlib(make_text(random, 5000));
  ByteVector plain(5001);
  EXPECT_FALSE(try_inflate(deflated, plain));
  EXPECT_FALSE(try_inflate(deflated, std::span(plain).first(4999)));
  EXPECT_FALSE(try_inflate(BytesView(deflated).first(deflated.size() - 1), std::span(plain).first(5000)));
  deflated.emplace_back();
  EXPECT_FALSE(try_inflate(deflated, std::span(plain).first(5000)));
}

TEST(StrictInflate, LeavesEveryLaxityOfLibdeflateToZlibInAnyBlock) {
  struct Case {
    const char* name;
    bool is_valid;
    std::function<void(BlockWriter&, bool is_last)> write;
  };
  const auto dynamic = [](const BlockWriter::Dynamic& block) {
    return [block](BlockWriter& out, bool is_last) { out.dynamic(is_last, block); };
  };
  const auto fixed = [](unsigned length, unsigned distance) {
    return [=](BlockWriter& out, bool is_last) { out.fixed(is_last, length, distance); };
  };
  const std::vector<Case> cases = {
      {"dynamic", true, dynamic({})},
      {"too many literal/length codes", false, dynamic({.literal_length_count = 287})},
      {"too many distance codes", false, dynamic({.distance_count = 31})},
      {"too many codeword lengths", false, dynamic({.surplus_zeros = 1})},
      {"unassigned distance codeword", false, dynamic({.distances = 1})},
      {"no distance codeword", false, dynamic({.distances = 0})},
      {"fixed", true, fixed(285, 29)},
      {"reserved length", false, fixed(286, 29)},
      {"reserved distance", false, fixed(285, 30)},
  };
  for (const Case& each : cases) {
    for (const bool is_last : {false, true}) {
      SCOPED_TRACE(fmt::format("{}, last: {}", each.name, is_last));
      BlockWriter out;
      out.stored(25'000);  // for the longest distances
      out.dynamic(false, {});
      each.write(out, is_last);
      if (!is_last) out.dynamic(true, {});
      // Later versions of libdeflate reject some of these streams themselves.
      const std::optional<ByteVector> plain = inflate_with_bare_libdeflate(out.bytes());
      ASSERT_TRUE(plain || (!each.is_valid && LIBDEFLATE_VERSION_MINOR > 14));
      if (!plain) continue;
      ByteVector inflated(plain->size());
      EXPECT_EQ(try_inflate(out.bytes(), inflated), each.is_valid);
      EXPECT_EQ(expect_both_ways_agree(gzip_member(out.bytes(), *plain)), each.is_valid);
    }
  }
}

// The trailer is made to fit whatever libdeflate reads, so that only the blocks can be the reason for a rejection.
TEST(StrictInflate, AgreesWithZlibOnMutatedBlocks) {
  int accepted = 0;
  int only_read_by_libdeflate = 0;
  for (std::uint64_t seed = 1; seed <= 60 && !HasFailure(); ++seed) {
    SeededRandom random(seed);
    const Deflation how{.strategy = seed % 3 == 0 ? Z_FIXED : Z_DEFAULT_STRATEGY,
                        .flush = std::array{Z_NO_FLUSH, Z_BLOCK, Z_PARTIAL_FLUSH, Z_SYNC_FLUSH}[seed % 4]};
    const ByteVector valid = deflate_with_zlib(make_text(random, 4000), how);
    for (int round = 0; round < 100; ++round) {
      ByteVector mutant = valid;
      mutant[random.below(round % 3 == 0 ? 80 : mutant.size())] ^= static_cast<std::byte>(1 << random.below(8));
      const std::optional<ByteVector> plain = inflate_with_bare_libdeflate(mutant);
      if (!plain) continue;
      SCOPED_TRACE(fmt::format("seed {}, round {}", seed, round));
      ++(expect_both_ways_agree(gzip_member(mutant, *plain)) ? accepted : only_read_by_libdeflate);
    }
  }
  EXPECT_GT(accepted, 1000);
  EXPECT_GT(only_read_by_libdeflate, 5);
}

TEST(WholeGzip, AgreesWithTheStreamOnFramingAndLimits) {
  SeededRandom random(1);
  const ByteVector plain = make_text(random, 4000);
  const ByteVector deflated = deflate_with_zlib(plain);
  const ByteVector member = gzip_member(deflated, plain, "1f8b0808 00000000 00ff 6100");  // with a file name
  EXPECT_TRUE(expect_both_ways_agree(member, plain.size()));
  EXPECT_FALSE(expect_both_ways_agree(member, plain.size() - 1));
  for (std::size_t i = 0; i < 12; ++i) {
    EXPECT_FALSE(expect_both_ways_agree(BytesView(member).first(member.size() - 1 - i)));
    for (int bit = 0; bit < 8; ++bit) {
      for (const std::size_t at : {i, member.size() - 1 - i}) {
        SCOPED_TRACE(fmt::format("bit {} of byte {}", bit, at));
        ByteVector mutant = member;
        mutant[at] ^= static_cast<std::byte>(1 << bit);
        expect_both_ways_agree(mutant);
      }
    }
  }
  // Whatever follows the member ends like the member itself: a copy of its trailer, bytes that are no member, or one.
  for (const std::size_t size : {std::size_t{8}, std::size_t{40}, member.size()}) {
    ByteVector longer = member;
    longer.insert(longer.end(), member.end() - static_cast<std::ptrdiff_t>(size), member.end());
    EXPECT_TRUE(expect_both_ways_agree(longer)) << size << " more bytes";
  }
}

TEST(WholeGzip, AFalseSizeInTheTrailerTakesLittleMemory) {
  SeededRandom random(1);
  const ByteVector member = gzip_member(deflate_with_zlib(make_text(random, 30'000)), ByteVector(4 * MiB));
  ByteVector buffer;
  CodecOutput output(buffer, 4 * MiB, CodecOutput::Overwrite{});
  EXPECT_FALSE(codec_detail::read_gzip(member, output));
  EXPECT_LT(buffer.size(), 200'000U);
}

}  // namespace
}  // namespace cordwood::record::strict_inflate_test
