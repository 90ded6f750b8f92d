// Both checksums use the processor's instructions where it has them, and tables otherwise. Debian ships no static archive of a
// library with a fast CRC-32C, and the program must not need a shared one.
//
// A "state" is the checksum before its final inversion: a polynomial over GF(2) whose highest bit is the coefficient of x^0.
#include "base/crc32c.h"

#include <zlib.h>

#include <array>
#include <cstring>

#if defined(__x86_64__)
#include <immintrin.h>
#define CORDWOOD_CRC_INSTRUCTIONS [[gnu::target("sse4.2,pclmul")]]
#define CORDWOOD_FOLD_INSTRUCTIONS [[gnu::target("avx512f,vpclmulqdq")]]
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

std::uint64_t crc_load(const std::byte* at) {
  std::uint64_t word = 0;
  std::memcpy(&word, at, sizeof word);
  return word;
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

// Returns a 64-byte word that, added to the one `kDistance` bytes after `word`, has the same effect on the checksum as `word`.
template <std::uint32_t kPolynomial, std::size_t kDistance>
CORDWOOD_FOLD_INSTRUCTIONS __m512i crc_moved_forward(__m512i word) {
  constexpr std::int64_t kLow = crc_shift(kCrcOne, 8 * kDistance + 31, kPolynomial);
  constexpr std::int64_t kHigh = crc_shift(kCrcOne, 8 * kDistance - 33, kPolynomial);
  const __m512i factors = {kLow, kHigh, kLow, kHigh, kLow, kHigh, kLow, kHigh};
  return _mm512_clmulepi64_epi128(word, factors, 0x00) ^ _mm512_clmulepi64_epi128(word, factors, 0x11);
}

constexpr std::size_t kMinFoldedBytes = 1024;

bool can_fold_crc(BytesView bytes) {
  return bytes.size() >= kMinFoldedBytes && __builtin_cpu_supports("avx512f") && __builtin_cpu_supports("vpclmulqdq");
}

// Consumes all whole 64-byte words of `bytes`. Returns one word that leads from state 0 to where they lead from `state`.
template <std::uint32_t kPolynomial>
CORDWOOD_FOLD_INSTRUCTIONS std::array<std::byte, 64> fold_crc(std::uint32_t state, BytesView& bytes) {
  const std::byte* at = bytes.data();
  const std::byte* const end = at + bytes.size();
  __m512i first = _mm512_loadu_si512(at) ^ __m512i{state};
  __m512i second = _mm512_loadu_si512(at + 64);
  __m512i third = _mm512_loadu_si512(at + 128);
  __m512i last = _mm512_loadu_si512(at + 192);
  for (at += 256; end - at >= 256; at += 256) {
    first = crc_moved_forward<kPolynomial, 256>(first) ^ _mm512_loadu_si512(at);
    second = crc_moved_forward<kPolynomial, 256>(second) ^ _mm512_loadu_si512(at + 64);
    third = crc_moved_forward<kPolynomial, 256>(third) ^ _mm512_loadu_si512(at + 128);
    last = crc_moved_forward<kPolynomial, 256>(last) ^ _mm512_loadu_si512(at + 192);
  }
  last ^= crc_moved_forward<kPolynomial, 192>(first) ^ crc_moved_forward<kPolynomial, 128>(second) ^
          crc_moved_forward<kPolynomial, 64>(third);
  for (; end - at >= 64; at += 64) last = crc_moved_forward<kPolynomial, 64>(last) ^ _mm512_loadu_si512(at);
  bytes = BytesView(at, end);
  std::array<std::byte, 64> folded;
  _mm512_storeu_si512(folded.data(), last);
  _mm256_zeroupper();  // g++ omits this below -O2, and SSE code would then run slowly.
  return folded;
}

// Like fold_crc(), for processors without AVX-512. `bytes` must hold at least one word.
template <std::uint32_t kPolynomial>
CORDWOOD_CRC_INSTRUCTIONS std::array<std::byte, 64> fold_crc_in_quarters(std::uint32_t state, BytesView& bytes) {
  constexpr std::int64_t kLow = crc_shift(kCrcOne, 8 * 64 + 31, kPolynomial);
  constexpr std::int64_t kHigh = crc_shift(kCrcOne, 8 * 64 - 33, kPolynomial);
  const __m128i factors = {kLow, kHigh};
  __m128i quarters[4];
  std::memcpy(quarters, bytes.data(), sizeof quarters);
  quarters[0] ^= __m128i{state};
  BytesView rest = bytes.subspan(64);
  for (; rest.size() >= 64; rest = rest.subspan(64)) {
#pragma GCC unroll 4
    for (std::size_t i = 0; i < 4; ++i) {
      __m128i next;
      std::memcpy(&next, rest.data() + sizeof next * i, sizeof next);
      quarters[i] = _mm_clmulepi64_si128(quarters[i], factors, 0x00) ^ _mm_clmulepi64_si128(quarters[i], factors, 0x11) ^ next;
    }
  }
  bytes = rest;
  std::array<std::byte, 64> folded;
  std::memcpy(folded.data(), quarters, sizeof quarters);
  return folded;
}

// x86 has no checksum instruction for this polynomial.
std::uint32_t crc32_ieee_by_instructions(BytesView bytes) {
  constexpr std::uint32_t kIeeePolynomial = 0xedb88320;
  constexpr std::size_t kMinBytes = 512;
  if (bytes.size() < kMinBytes) return crc32_ieee_by_zlib(0, bytes);
  const auto folded =
      can_fold_crc(bytes) ? fold_crc<kIeeePolynomial>(~0U, bytes) : fold_crc_in_quarters<kIeeePolynomial>(~0U, bytes);
  return crc32_ieee_by_zlib(crc32_ieee_by_zlib(~0U, folded), bytes);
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
  for (; bytes.size() >= 8; bytes = bytes.subspan(8)) state = __crc32d(state, crc_load(bytes.data()));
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
      state = crc32c_word(state, crc_load(at + i));
      second = crc32c_word(second, crc_load(at + kLaneBytes + i));
      third = crc32c_word(third, crc_load(at + 2 * kLaneBytes + i));
    }
    state = third ^ crc32c_word(0, carryless_product(state, kPastTwoLanes) ^ carryless_product(second, kPastOneLane));
  }
  return state;
}

CORDWOOD_CRC_INSTRUCTIONS std::uint32_t crc32c_by_instructions(std::uint64_t state, BytesView bytes) {
#ifdef CORDWOOD_FOLD_INSTRUCTIONS
  if (can_fold_crc(bytes)) {
    const auto folded = fold_crc<kCastagnoliPolynomial>(static_cast<std::uint32_t>(state), bytes);
    state = 0;
    for (std::size_t i = 0; i < folded.size(); i += 8) state = crc32c_word(state, crc_load(&folded[i]));
  }
#endif
  if (bytes.size() >= 3 * 64) {
    state = crc32c_in_lanes<4096>(state, bytes);
    state = crc32c_in_lanes<256>(state, bytes);
    state = crc32c_in_lanes<64>(state, bytes);
  }
  const std::size_t words = bytes.size() / 8;
#pragma GCC unroll 4
  for (std::size_t i = 0; i < words; ++i) state = crc32c_word(state, crc_load(bytes.data() + 8 * i));
  bytes = bytes.subspan(8 * words);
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

std::uint32_t continue_crc32_ieee(std::uint32_t before, BytesView bytes) {
  const std::uint32_t crc = crc32_ieee(bytes);
  return before == 0 ? crc : static_cast<std::uint32_t>(::crc32_combine(before, crc, static_cast<z_off_t>(bytes.size())));
}

}  // namespace cordwood
