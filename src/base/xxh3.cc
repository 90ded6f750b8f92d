#include "base/xxh3.h"

#include <array>
#include <bit>
#include <cstddef>

namespace cordwood {
namespace xxh3_detail {
namespace {

constexpr std::uint64_t kPrime32[] = {0x9E3779B1, 0x85EBCA77, 0xC2B2AE3D};
constexpr std::uint64_t kPrime64[] = {0x9E3779B185EBCA87, 0xC2B2AE3D27D4EB4F, 0x165667B19E3779F9, 0x85EBCA77C2B2AE63,
                                      0x27D4EB2F165667C5};
constexpr std::uint64_t kMixPrime[] = {0x165667919E3779F9, 0x9FB21C651E98DF25};

// The default secret of 192 bytes, as little-endian words.
constexpr std::uint64_t kSecret[] = {0xbe4ba423396cfeb8, 0x1cad21f72c81017c, 0xdb979083e96dd4de, 0x1f67b3b7a4a44072,
                                     0x78e5c0cc4ee679cb, 0x2172ffcc7dd05a82, 0x8e2443f7744608b8, 0x4c263a81e69035e0,
                                     0xcb00c391bb52283c, 0xa32e531b8b65d088, 0x4ef90da297486471, 0xd8acdea946ef1938,
                                     0x3f349ce33f76faa8, 0x1d4f0bc7c7bbdcf9, 0x3159b4cd4be0518a, 0x647378d9c97e9fc8,
                                     0xc3ebd33483acc5ea, 0xeb6313faffa081c5, 0x49daf0b751dd0d17, 0x9e68d429265516d3,
                                     0xfca1477d58be162b, 0xce31d07ad1b8f88f, 0x280416958f3acb45, 0x7e404bbbcafbd7af};

constexpr std::size_t kStripeBytes = 64;
constexpr std::size_t kStripesPerBlock = 16;
using Accumulators = std::array<std::uint64_t, 8>;

// Returns the eight bytes of the secret that start at byte `at`.
std::uint64_t secret(std::size_t at) {
  const std::size_t shift = at % 8 * 8;
  return shift == 0 ? kSecret[at / 8] : kSecret[at / 8] >> shift | kSecret[at / 8 + 1] << (64 - shift);
}

std::uint64_t read64(BytesView input, std::size_t at) {
  return __builtin_bswap64(load_be<std::uint64_t>(input, at));
}

std::uint64_t read32(BytesView input, std::size_t at) {
  return __builtin_bswap32(load_be<std::uint32_t>(input, at));
}

std::uint64_t multiply_and_fold(std::uint64_t a, std::uint64_t b) {
  const __uint128_t product = static_cast<__uint128_t>(a) * b;
  return static_cast<std::uint64_t>(product) ^ static_cast<std::uint64_t>(product >> 64);
}

std::uint64_t avalanche(std::uint64_t hash) {
  hash = (hash ^ hash >> 37) * kMixPrime[0];
  return hash ^ hash >> 32;
}

std::uint64_t avalanche_xxh64(std::uint64_t hash) {
  hash = (hash ^ hash >> 33) * kPrime64[1];
  hash = (hash ^ hash >> 29) * kPrime64[2];
  return hash ^ hash >> 32;
}

std::uint64_t mix16(BytesView input, std::size_t at, std::size_t secret_at) {
  return multiply_and_fold(read64(input, at) ^ secret(secret_at), read64(input, at + 8) ^ secret(secret_at + 8));
}

std::uint64_t hash_1_to_3(BytesView input) {
  const auto byte = [&](std::size_t at) { return std::to_integer<std::uint64_t>(input[at]); };
  const std::size_t size = input.size();
  const std::uint64_t combined = byte(size - 1) | size << 8 | byte(0) << 16 | byte(size / 2) << 24;
  return avalanche_xxh64(combined ^ static_cast<std::uint32_t>(secret(0) ^ secret(4)));
}

std::uint64_t hash_4_to_8(BytesView input) {
  std::uint64_t hash = (read32(input, input.size() - 4) | read32(input, 0) << 32) ^ secret(8) ^ secret(16);
  hash = (hash ^ std::rotl(hash, 49) ^ std::rotl(hash, 24)) * kMixPrime[1];
  hash = (hash ^ ((hash >> 35) + input.size())) * kMixPrime[1];
  return hash ^ hash >> 28;
}

std::uint64_t hash_9_to_16(BytesView input) {
  const std::uint64_t low = read64(input, 0) ^ secret(24) ^ secret(32);
  const std::uint64_t high = read64(input, input.size() - 8) ^ secret(40) ^ secret(48);
  return avalanche(input.size() + __builtin_bswap64(low) + high + multiply_and_fold(low, high));
}

std::uint64_t hash_17_to_128(BytesView input) {
  std::uint64_t hash = input.size() * kPrime64[0];
  for (std::size_t i = 0; i <= (input.size() - 1) / 32; ++i) {
    hash += mix16(input, 16 * i, 32 * i) + mix16(input, input.size() - 16 * (i + 1), 32 * i + 16);
  }
  return avalanche(hash);
}

std::uint64_t hash_129_to_240(BytesView input) {
  std::uint64_t hash = input.size() * kPrime64[0];
  for (std::size_t i = 0; i < 8; ++i) hash += mix16(input, 16 * i, 16 * i);
  hash = avalanche(hash);
  for (std::size_t i = 8; i < input.size() / 16; ++i) hash += mix16(input, 16 * i, 16 * (i - 8) + 3);
  return avalanche(hash + mix16(input, input.size() - 16, 119));
}

void accumulate_stripe(Accumulators& accumulators, BytesView input, std::size_t at, std::size_t secret_at) {
  for (std::size_t i = 0; i < accumulators.size(); ++i) {
    const std::uint64_t word = read64(input, at + 8 * i);
    const std::uint64_t keyed = word ^ secret(secret_at + 8 * i);
    accumulators[i ^ 1] += word;
    accumulators[i] += (keyed & 0xFFFFFFFF) * (keyed >> 32);
  }
}

void scramble(Accumulators& accumulators) {
  for (std::size_t i = 0; i < accumulators.size(); ++i) {
    accumulators[i] = (accumulators[i] ^ accumulators[i] >> 47 ^ secret(128 + 8 * i)) * kPrime32[0];
  }
}

std::uint64_t hash_long(BytesView input) {
  Accumulators accumulators = {kPrime32[2], kPrime64[0], kPrime64[1], kPrime64[2],
                               kPrime64[3], kPrime32[1], kPrime64[4], kPrime32[0]};
  for (std::size_t stripe = 0; stripe < (input.size() - 1) / kStripeBytes; ++stripe) {
    accumulate_stripe(accumulators, input, stripe * kStripeBytes, stripe % kStripesPerBlock * 8);
    if ((stripe + 1) % kStripesPerBlock == 0) scramble(accumulators);
  }
  accumulate_stripe(accumulators, input, input.size() - kStripeBytes, 121);
  std::uint64_t hash = input.size() * kPrime64[0];
  for (std::size_t i = 0; i < accumulators.size(); i += 2) {
    hash += multiply_and_fold(accumulators[i] ^ secret(11 + 8 * i), accumulators[i + 1] ^ secret(19 + 8 * i));
  }
  return avalanche(hash);
}

}  // namespace
}  // namespace xxh3_detail

std::uint64_t xxh3_64(BytesView input) {
  using namespace xxh3_detail;
  if (input.empty()) return avalanche_xxh64(secret(56) ^ secret(64));
  if (input.size() <= 3) return hash_1_to_3(input);
  if (input.size() <= 8) return hash_4_to_8(input);
  if (input.size() <= 16) return hash_9_to_16(input);
  if (input.size() <= 128) return hash_17_to_128(input);
  if (input.size() <= 240) return hash_129_to_240(input);
  return hash_long(input);
}

}  // namespace cordwood
