// Both checksums use the processor's instructions where it has them, and tables otherwise. Debian ships no static archive of a
// library with a fast CRC-32C, and the program must not need a shared one.
//
// A "state" is the checksum before its final inversion: a polynomial over GF(2) whose highest bit is the coefficient of x^0.
#include "base/crc32c.h"

#include <zlib.h>

#include <array>
#include <cstring>

#if defined(__x86_64__)
#include <nmmintrin.h>
#include <wmmintrin.h>
#define CORDWOOD_CRC_INSTRUCTIONS [[gnu::target("sse4.2,pclmul")]]
#elif defined(__aarch64__)
#include <arm_acle.h>
#include <arm_neon.h>
#include <sys/auxv.h>
#define CORDWOOD_CRC_INSTRUCTIONS [[gnu::target("+crc+crypto")]]
#endif

namespace cordwood {
namespace {

constexpr std::uint32_t kCastagnoliPolynomial = 0x82f63b78;

// Returns `state` * x^exponent modulo `polynomial`.
constexpr std::uint32_t crc_shift(std::uint32_t state, std::size_t exponent, std::uint32_t polynomial) {
  for (std::size_t i = 0; i < exponent; ++i) state = (state >> 1) ^ ((state & 1) != 0 ? polynomial : 0);
  return state;
}

std::uint32_t crc32c_by_table(std::uint32_t state, BytesView bytes) {
  static constexpr auto kTable = [] {
    std::array<std::uint32_t, 256> table{};
    for (std::uint32_t i = 0; i < table.size(); ++i) table[i] = crc_shift(i, 8, kCastagnoliPolynomial);
    return table;
  }();
  for (std::byte byte : bytes) state = kTable[(state ^ std::to_integer<std::uint32_t>(byte)) & 0xff] ^ (state >> 8);
  return state;
}

std::uint32_t crc32_ieee_by_zlib(std::uint32_t before, BytesView bytes) {
  if (bytes.empty()) return before;  // zlib restarts the checksum when it gets a null pointer.
  return static_cast<std::uint32_t>(::crc32_z(before, reinterpret_cast<const Bytef*>(bytes.data()), bytes.size()));
}

#ifdef CORDWOOD_CRC_INSTRUCTIONS

constexpr std::uint32_t kCrcOne = 0x80000000;  // The polynomial 1.

template <typename T>
T crc_load(const std::byte* at) {
  T value;
  std::memcpy(&value, at, sizeof value);
  return value;
}

#if defined(__x86_64__)

bool has_crc_instructions() {
  __builtin_cpu_init();
  return __builtin_cpu_supports("sse4.2") && __builtin_cpu_supports("pclmul");
}
CORDWOOD_CRC_INSTRUCTIONS std::uint64_t crc32c_word(std::uint64_t state, std::uint64_t word) { return _mm_crc32_u64(state, word); }
CORDWOOD_CRC_INSTRUCTIONS std::uint32_t crc32c_byte(std::uint32_t state, std::uint8_t byte) { return _mm_crc32_u8(state, byte); }
CORDWOOD_CRC_INSTRUCTIONS std::uint64_t carryless_product(std::uint64_t a, std::uint64_t b) {
  return _mm_cvtsi128_si64(_mm_clmulepi64_si128(_mm_cvtsi64_si128(a), _mm_cvtsi64_si128(b), 0));
}

// x86 has no instruction for the IEEE polynomial. Instead, each 16-byte word is multiplied so that it can be added to the word
// 64 bytes later without changing the checksum. zlib computes the checksum of what is left.
CORDWOOD_CRC_INSTRUCTIONS std::uint32_t crc32_ieee_by_instructions(BytesView bytes) {
  constexpr std::uint32_t kPolynomial = 0xedb88320;
  constexpr std::size_t kStride = 64;
  constexpr std::uint32_t kLowFactor = crc_shift(kCrcOne, 8 * kStride + 31, kPolynomial);
  constexpr std::uint32_t kHighFactor = crc_shift(kCrcOne, 8 * kStride - 33, kPolynomial);
  if (bytes.size() < 2 * kStride) return crc32_ieee_by_zlib(0, bytes);
  const __m128i factors = _mm_set_epi64x(kHighFactor, kLowFactor);
  __m128i words[kStride / 16];
  std::memcpy(words, bytes.data(), kStride);
  words[0] ^= _mm_cvtsi32_si128(-1);  // The initial state.
  const std::byte* at = bytes.data() + kStride;
  for (std::size_t strides = bytes.size() / kStride - 1; strides > 0; --strides) {
#pragma GCC unroll 4
    for (__m128i& word : words) {
      word = _mm_clmulepi64_si128(word, factors, 0x00) ^ _mm_clmulepi64_si128(word, factors, 0x11) ^ crc_load<__m128i>(at);
      at += sizeof word;
    }
  }
  const std::uint32_t folded = crc32_ieee_by_zlib(~0U, BytesView(reinterpret_cast<const std::byte*>(words), kStride));
  return crc32_ieee_by_zlib(folded, bytes.last(bytes.size() % kStride));
}

#else

bool has_crc_instructions() {
  constexpr unsigned long kNeeded = HWCAP_CRC32 | HWCAP_PMULL;
  return (::getauxval(AT_HWCAP) & kNeeded) == kNeeded;
}
CORDWOOD_CRC_INSTRUCTIONS std::uint64_t crc32c_word(std::uint64_t state, std::uint64_t word) { return __crc32cd(state, word); }
CORDWOOD_CRC_INSTRUCTIONS std::uint32_t crc32c_byte(std::uint32_t state, std::uint8_t byte) { return __crc32cb(state, byte); }
CORDWOOD_CRC_INSTRUCTIONS std::uint64_t carryless_product(std::uint64_t a, std::uint64_t b) {
  return static_cast<std::uint64_t>(vmull_p64(a, b));
}

CORDWOOD_CRC_INSTRUCTIONS std::uint32_t crc32_ieee_by_instructions(BytesView bytes) {
  std::uint32_t state = ~0U;
  for (; bytes.size() >= 8; bytes = bytes.subspan(8)) state = __crc32d(state, crc_load<std::uint64_t>(bytes.data()));
  return crc32_ieee_by_zlib(~state, bytes);
}

#endif

// Consumes blocks of three lanes from the front of `bytes`. The instruction takes three cycles, but one can start in every cycle,
// so three independent checksums cost no more than one. The first two are then shifted past the bytes that follow them.
template <std::size_t kLaneBytes>
CORDWOOD_CRC_INSTRUCTIONS std::uint64_t crc32c_in_lanes(std::uint64_t state, BytesView& bytes) {
  // Multiplying and then reducing with crc32c_word() contributes a factor of x^33.
  constexpr std::uint32_t kPastOneLane = crc_shift(kCrcOne, 8 * kLaneBytes - 33, kCastagnoliPolynomial);
  constexpr std::uint32_t kPastTwoLanes = crc_shift(kPastOneLane, 8 * kLaneBytes, kCastagnoliPolynomial);
  for (; bytes.size() >= 3 * kLaneBytes; bytes = bytes.subspan(3 * kLaneBytes)) {
    std::uint64_t second = 0;
    std::uint64_t third = 0;
    const std::byte* at = bytes.data();
#pragma GCC unroll 8
    for (std::size_t i = 0; i < kLaneBytes; i += 8) {
      state = crc32c_word(state, crc_load<std::uint64_t>(at + i));
      second = crc32c_word(second, crc_load<std::uint64_t>(at + kLaneBytes + i));
      third = crc32c_word(third, crc_load<std::uint64_t>(at + 2 * kLaneBytes + i));
    }
    state = third ^ crc32c_word(0, carryless_product(state, kPastTwoLanes) ^ carryless_product(second, kPastOneLane));
  }
  return state;
}

CORDWOOD_CRC_INSTRUCTIONS std::uint32_t crc32c_by_instructions(std::uint64_t state, BytesView bytes) {
  state = crc32c_in_lanes<4096>(state, bytes);
  state = crc32c_in_lanes<256>(state, bytes);
  state = crc32c_in_lanes<64>(state, bytes);
  for (; bytes.size() >= 8; bytes = bytes.subspan(8)) state = crc32c_word(state, crc_load<std::uint64_t>(bytes.data()));
  auto result = static_cast<std::uint32_t>(state);
  for (std::byte byte : bytes) result = crc32c_byte(result, std::to_integer<std::uint8_t>(byte));
  return result;
}

bool use_crc_instructions() {
  static const bool kAvailable = has_crc_instructions();
  return kAvailable;
}

#endif

}  // namespace

std::uint32_t crc32c(BytesView bytes, std::uint32_t before) {
#ifdef CORDWOOD_CRC_INSTRUCTIONS
  if (use_crc_instructions()) return ~crc32c_by_instructions(~before, bytes);
#endif
  return ~crc32c_by_table(~before, bytes);
}

std::uint32_t crc32_ieee(BytesView bytes) {
#ifdef CORDWOOD_CRC_INSTRUCTIONS
  if (use_crc_instructions()) return crc32_ieee_by_instructions(bytes);
#endif
  return crc32_ieee_by_zlib(0, bytes);
}

}  // namespace cordwood
