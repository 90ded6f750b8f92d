#include "record/strict_inflate.h"

#include <libdeflate.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "base/types.h"

namespace cordwood::record {
namespace {

constexpr unsigned kMaxCodewordBits = 15;
constexpr unsigned kEndOfBlock = 256;
// The symbols from these numbers on are reserved. Only the fixed codes have codewords for them.
constexpr unsigned kLiteralLengthSymbols = 286;
constexpr unsigned kDistanceSymbols = 30;
constexpr unsigned kMaxSymbols = 288;

// Reads the lowest bit of each byte first. Beyond the end it reads zeros.
class BitReader {
 public:
  explicit BitReader(BytesView bytes) : bytes_(bytes) {}

  bool is_beyond_end() const { return position_ > 8 * bytes_.size(); }
  // Returns at least the next 57 bits.
  std::uint64_t peek() const {
    const std::size_t at = position_ / 8;
    if (at + sizeof(std::uint64_t) <= bytes_.size()) [[likely]]
      return std::byteswap(load_be<std::uint64_t>(bytes_, at)) >> position_ % 8;
    std::uint64_t word = 0;
    for (std::size_t i = bytes_.size(); i > at; --i) word = word << 8 | std::to_integer<std::uint64_t>(bytes_[i - 1]);
    return word >> position_ % 8;
  }
  void skip(std::size_t count) { position_ += count; }
  void skip_to_byte() { position_ = (position_ + 7) / 8 * 8; }
  unsigned read(unsigned count) {
    const auto value = static_cast<unsigned>(peek() & ((1U << count) - 1));
    skip(count);
    return value;
  }

 private:
  BytesView bytes_;
  std::size_t position_ = 0;
};

using CodewordLengths = std::span<const std::uint8_t>;  // by symbol; 0 for a symbol that is not used

// A canonical Huffman code (RFC 1951, 3.2.2). Only a complete one may be read.
class HuffmanCode {
 public:
  explicit HuffmanCode(CodewordLengths lengths) {
    for (const std::uint8_t length : lengths) ++counts_[length];
    std::array<unsigned, kMaxCodewordBits + 1> next{};
    for (unsigned length = 1; length < kMaxCodewordBits; ++length) next[length + 1] = next[length] + counts_[length];
    for (std::size_t symbol = 0; symbol < lengths.size(); ++symbol) {
      if (lengths[symbol] != 0) symbols_[next[lengths[symbol]]++] = static_cast<std::uint16_t>(symbol);
    }
  }

  // Whether every sequence of bits starts with exactly one codeword.
  bool is_complete() const {
    unsigned used = 0;
    for (unsigned length = 1; length <= kMaxCodewordBits; ++length) used = 2 * used + counts_[length];
    return used == 1U << kMaxCodewordBits;
  }

  unsigned read_symbol(BitReader& bits) const {
    std::uint64_t ahead = bits.peek();
    unsigned shorter = 0;  // the number of shorter codewords
    unsigned rank = 0;     // of the bits so far, among those of this length that no shorter codeword begins
    for (unsigned length = 1;; ++length, ahead >>= 1) {
      rank = 2 * rank + static_cast<unsigned>(ahead & 1);
      if (rank < counts_[length]) {
        bits.skip(length);
        return symbols_[shorter + rank];
      }
      shorter += counts_[length];
      rank -= counts_[length];
    }
  }

  // Sets each element of `table` whose index starts with a codeword to entry(symbol, length), and the others to 0.
  // The size of the table is a power of two.
  template <class Entry>
  void tabulate(std::span<std::uint16_t> table, Entry entry) const {
    table[0] = 0;
    unsigned codeword = 0;
    unsigned index = 0;
    for (unsigned length = 1; (1U << length) <= table.size(); ++length, codeword *= 2) {
      const std::size_t half = std::size_t{1} << (length - 1);
      std::ranges::copy(table.first(half), table.subspan(half).begin());
      for (unsigned i = 0; i < counts_[length]; ++i) {
        table[reverse_bits(codeword++, length)] = static_cast<std::uint16_t>(entry(symbols_[index++], length));
      }
    }
  }

 private:
  static unsigned reverse_bits(unsigned value, unsigned count) {
    unsigned reversed = 0;
    for (unsigned i = 0; i < count; ++i) reversed = 2 * reversed + (value >> i & 1);
    return reversed;
  }

  std::array<unsigned, kMaxCodewordBits + 1> counts_{};  // by length
  std::array<std::uint16_t, kMaxSymbols> symbols_{};     // in the order of their codewords
};

struct BlockCodes {
  HuffmanCode literal_length;
  HuffmanCode distance;
};

BlockCodes fixed_codes() {
  std::array<std::uint8_t, kMaxSymbols> literal_length{};
  for (unsigned symbol = 0; symbol < kMaxSymbols; ++symbol) {
    literal_length[symbol] = symbol < 144 ? 8 : symbol < 256 ? 9 : symbol < 280 ? 7 : 8;
  }
  std::array<std::uint8_t, 32> distance{};
  distance.fill(5);
  return {HuffmanCode(literal_length), HuffmanCode(distance)};
}

// Reads the header of a block with dynamic codes (RFC 1951, 3.2.7). A result has two complete codes without reserved
// symbols, so both libraries read the block alike.
std::optional<BlockCodes> read_dynamic_codes(BitReader& bits) {
  constexpr std::array<std::uint8_t, 19> kOrder = {16, 17, 18, 0, 8, 7, 9, 6, 10, 5, 11, 4, 12, 3, 13, 2, 14, 1, 15};
  const unsigned literal_length_count = 257 + bits.read(5);
  const unsigned distance_count = 1 + bits.read(5);
  if (literal_length_count > kLiteralLengthSymbols || distance_count > kDistanceSymbols) return std::nullopt;
  std::array<std::uint8_t, kOrder.size()> header_lengths{};
  for (const std::uint8_t symbol : std::span(kOrder).first(4 + bits.read(4))) header_lengths[symbol] = bits.read(3);
  const HuffmanCode header_code(header_lengths);
  if (!header_code.is_complete()) return std::nullopt;

  std::array<std::uint8_t, kLiteralLengthSymbols + kDistanceSymbols> buffer{};
  const std::span lengths = std::span(buffer).first(literal_length_count + distance_count);
  for (std::size_t at = 0; at < lengths.size();) {
    const unsigned symbol = header_code.read_symbol(bits);
    if (symbol <= kMaxCodewordBits) {
      lengths[at++] = symbol;
      continue;
    }
    // Symbol 16 repeats the previous length, and the other two stand for runs of zeros.
    const unsigned run = symbol == 16 ? 3 + bits.read(2) : symbol == 17 ? 3 + bits.read(3) : 11 + bits.read(7);
    if (run > lengths.size() - at || (symbol == 16 && at == 0)) return std::nullopt;
    if (symbol == 16) std::ranges::fill(lengths.subspan(at, run), lengths[at - 1]);
    at += run;
  }
  const BlockCodes codes{HuffmanCode(lengths.first(literal_length_count)), HuffmanCode(lengths.last(distance_count))};
  if (!codes.literal_length.is_complete() || !codes.distance.is_complete()) return std::nullopt;
  return codes;
}

constexpr unsigned extra_bits_of_length(unsigned symbol) {
  return symbol < 265 || symbol == 285 ? 0 : (symbol - 261) / 4;
}
constexpr unsigned extra_bits_of_distance(unsigned symbol) {
  return symbol < 2 ? 0 : symbol / 2 - 1;
}

// Moves to the end of a block without inflating it. Returns false for a reserved symbol or a block without an end.
bool skip_symbols(BitReader& bits, const BlockCodes& codes) {
  // One table for each code, indexed by the next bits. An entry has the number of bits to skip and the table for the
  // next symbol, so that no branch depends on the kind of symbol. It is 0 if the symbol needs read_symbol().
  constexpr unsigned kTableSize = 1024;
  constexpr unsigned kDistanceTable = kTableSize;
  constexpr unsigned kBitCountMask = 63;
  std::array<std::uint16_t, std::size_t{2} * kTableSize> tables;
  codes.literal_length.tabulate(std::span(tables).first(kTableSize), [](unsigned symbol, unsigned length) {
    if (symbol == kEndOfBlock || symbol >= kLiteralLengthSymbols) return 0U;
    return symbol < kEndOfBlock ? length : (length + extra_bits_of_length(symbol)) | kDistanceTable;
  });
  codes.distance.tabulate(std::span(tables).last(kTableSize), [](unsigned symbol, unsigned length) {
    return symbol < kDistanceSymbols ? length + extra_bits_of_distance(symbol) : 0U;
  });

  for (unsigned table = 0; !bits.is_beyond_end();) {
    std::uint64_t ahead = bits.peek();
    unsigned entry = 0;
#pragma GCC unroll 3
    for (int i = 0; i < 3; ++i) {  // Two entries skip at most 38 bits, so `ahead` still has the third index.
      entry = tables[table | (ahead % kTableSize)];
      if (entry == 0) break;
      ahead >>= entry & kBitCountMask;
      bits.skip(entry & kBitCountMask);
      table = entry & kDistanceTable;
    }
    if (entry != 0) continue;
    if (table == kDistanceTable) {
      const unsigned symbol = codes.distance.read_symbol(bits);
      if (symbol >= kDistanceSymbols) return false;
      bits.skip(extra_bits_of_distance(symbol));
      table = 0;
    } else if (const unsigned symbol = codes.literal_length.read_symbol(bits); symbol >= kEndOfBlock) {
      if (symbol == kEndOfBlock || symbol >= kLiteralLengthSymbols) return symbol == kEndOfBlock;
      bits.skip(extra_bits_of_length(symbol));
      table = kDistanceTable;
    }
  }
  return false;
}

// Whether no block has anything that only libdeflate accepts. The other errors are left to libdeflate.
bool has_only_strict_blocks(BytesView deflated) {
  constexpr unsigned kStored = 0, kFixed = 1, kDynamic = 2;
  // Each block costs a few microseconds here, which only a long one earns back.
  const std::size_t max_blocks = 4 + deflated.size() / KiB;
  BitReader bits(deflated);
  for (std::size_t block = 0; block < max_blocks; ++block) {
    const bool is_last = bits.read(1) == 1;
    const unsigned type = bits.read(2);
    if (type == kStored) {
      bits.skip_to_byte();
      const std::size_t size = bits.read(16);
      bits.skip(16 + 8 * size);
    } else if (type == kFixed) {
      if (!skip_symbols(bits, fixed_codes())) return false;
    } else if (type == kDynamic) {
      // Most batches are one such block, so only its header is read.
      const std::optional<BlockCodes> codes = read_dynamic_codes(bits);
      if (!codes || !(is_last || skip_symbols(bits, *codes))) return false;
    } else {
      return false;
    }
    if (is_last) return true;
  }
  return false;
}

}  // namespace

bool try_inflate(BytesView deflated, MutableBytesView plain) {
  if (!has_only_strict_blocks(deflated)) return false;
  thread_local const std::unique_ptr<libdeflate_decompressor, decltype(&libdeflate_free_decompressor)> decompressor(
      libdeflate_alloc_decompressor(), &libdeflate_free_decompressor);
  if (!decompressor) return false;
  std::size_t consumed = 0;
  // Without its last argument, the call fails unless `plain` is filled exactly.
  const libdeflate_result result = libdeflate_deflate_decompress_ex(
      decompressor.get(), deflated.data(), deflated.size(), plain.data(), plain.size(), &consumed, nullptr);
  return result == LIBDEFLATE_SUCCESS && consumed == deflated.size();
}

}  // namespace cordwood::record
