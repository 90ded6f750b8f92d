#include "storage/cleaner/key_hash.h"

#include <algorithm>
#include <bit>
#include <cstring>
#include <utility>

namespace cordwood::storage {
namespace {

// SipHash-2-4-128 of one message, or of several side by side where Word is a vector. All is inlined, so that it is
// compiled for the instructions that its caller may use.
template <class Word>
class SipState {
 public:
  [[gnu::always_inline]] SipState(std::uint64_t k0, std::uint64_t k1) {
    v0_ ^= k0 ^ 0x736f6d6570736575;
    v1_ ^= k1 ^ 0x646f72616e646f6d ^ 0xee;
    v2_ ^= k0 ^ 0x6c7967656e657261;
    v3_ ^= k1 ^ 0x7465646279746573;
  }

  [[gnu::always_inline]] void take(const Word& word) {
    v3_ ^= word;
    rounds(2);
    v0_ ^= word;
  }

  // Only the lanes in which `mask` is all ones take their word.
  [[gnu::always_inline]] void take_where(const Word& mask, const Word& word) {
    SipState after = *this;
    after.take(word);
    v0_ ^= (v0_ ^ after.v0_) & mask;
    v1_ ^= (v1_ ^ after.v1_) & mask;
    v2_ ^= (v2_ ^ after.v2_) & mask;
    v3_ ^= (v3_ ^ after.v3_) & mask;
  }

  [[gnu::always_inline]] void finish(Word& low, Word& high) {
    v2_ ^= 0xee;
    rounds(4);
    low = v0_ ^ v1_ ^ v2_ ^ v3_;
    v1_ ^= 0xdd;
    rounds(4);
    high = v0_ ^ v1_ ^ v2_ ^ v3_;
  }

 private:
  template <int kBits>
  [[gnu::always_inline]] static void rotate(Word& word) {
    word = (word << kBits) | (word >> (64 - kBits));
  }

  template <int kBits>
  [[gnu::always_inline]] static void mix(Word& sum, Word& other) {
    sum += other;
    rotate<kBits>(other);
    other ^= sum;
  }

  [[gnu::always_inline]] void rounds(int count) {
    for (int i = 0; i < count; ++i) {
      mix<13>(v0_, v1_);
      mix<16>(v2_, v3_);
      rotate<32>(v0_);
      mix<17>(v2_, v1_);
      mix<21>(v0_, v3_);
      rotate<32>(v2_);
    }
  }

  Word v0_{}, v1_{}, v2_{}, v3_{};
};

[[gnu::always_inline]] inline std::uint64_t little_endian_word(const std::byte* from) {
  std::uint64_t raw = 0;
  std::memcpy(&raw, from, sizeof raw);
  return std::endian::native == std::endian::big ? std::byteswap(raw) : raw;
}

// The bytes behind the key's whole words, with its length in the top byte.
[[gnu::always_inline]] inline std::uint64_t closing_word(BytesView key) {
  std::uint64_t word = static_cast<std::uint64_t>(key.size()) << 56;
  const std::size_t left = key.size() % 8;
  if (key.size() >= 8) return word | (little_endian_word(key.data() + key.size() - 8) >> 8 >> (56 - 8 * left));
  for (std::size_t i = 0; i < left; ++i) word |= static_cast<std::uint64_t>(key[i]) << (8 * i);
  return word;
}

// Hashes the keys in groups of as many as Word has lanes, and there must be one. The last group overlaps the one before.
template <class Word>
[[gnu::always_inline]] inline void hash_groups(std::uint64_t k0, std::uint64_t k1, std::span<const BytesView> keys,
                                               KeyHash* hashes) {
  constexpr std::size_t kLanes = sizeof(Word) / 8;
  for (std::size_t done = 0; done < keys.size(); done += kLanes) {
    done = std::min(done, keys.size() - kLanes);
    const BytesView* group = keys.data() + done;
    std::size_t longest = 0;
    Word sizes{}, closing{};
#pragma GCC unroll 8
    for (std::size_t lane = 0; lane < kLanes; ++lane) {
      longest = std::max(longest, group[lane].size());
      sizes[lane] = group[lane].size();
      closing[lane] = closing_word(group[lane]);
    }
    SipState<Word> state(k0, k1);
    for (std::size_t end = 8; end <= longest; end += 8) {
      Word word{};
#pragma GCC unroll 8
      for (std::size_t lane = 0; lane < kLanes; ++lane) {
        word[lane] = end <= group[lane].size() ? little_endian_word(group[lane].data() + end - 8) : 0;
      }
      state.take_where(reinterpret_cast<Word>(sizes >= end), word);
    }
    state.take(closing);
    Word low, high;
    state.finish(low, high);
    for (std::size_t lane = 0; lane < kLanes; ++lane) hashes[done + lane] = {low[lane], high[lane]};
  }
}

#if defined(__x86_64__)
using FourWords [[gnu::vector_size(32)]] = std::uint64_t;
using EightWords [[gnu::vector_size(64)]] = std::uint64_t;

[[gnu::target("avx2")]] void hash_fours(std::uint64_t k0, std::uint64_t k1, std::span<const BytesView> keys,
                                        KeyHash* hashes) {
  hash_groups<FourWords>(k0, k1, keys, hashes);
}

[[gnu::target("avx512f")]] void hash_eights(std::uint64_t k0, std::uint64_t k1, std::span<const BytesView> keys,
                                            KeyHash* hashes) {
  hash_groups<EightWords>(k0, k1, keys, hashes);
}
#endif

}  // namespace

KeyHash KeyHasher::operator()(BytesView key) const {
  SipState<std::uint64_t> state(k0_, k1_);
  for (std::size_t at = 0; at + 8 <= key.size(); at += 8) state.take(little_endian_word(key.data() + at));
  state.take(closing_word(key));
  KeyHash hash;
  state.finish(hash.low, hash.high);
  return hash;
}

KeyHash KeyHasher::hash_pieces(const std::function<BytesView()>& next_piece) const {
  SipState<std::uint64_t> state(k0_, k1_);
  std::uint64_t size = 0;
  std::uint64_t unfinished_word = 0;
  for (BytesView piece = next_piece(); !piece.empty(); piece = next_piece()) {
    for (std::size_t at = 0; at < piece.size();) {
      if (size % 8 == 0 && piece.size() - at >= 8) {
        state.take(little_endian_word(piece.data() + at));
        at += 8;
        size += 8;
        continue;
      }
      unfinished_word |= static_cast<std::uint64_t>(piece[at++]) << (8 * (size++ % 8));
      if (size % 8 == 0) state.take(std::exchange(unfinished_word, 0));
    }
  }
  state.take(unfinished_word | (size << 56));
  KeyHash hash;
  state.finish(hash.low, hash.high);
  return hash;
}

void KeyHasher::hash_all(std::span<const BytesView> keys, std::vector<KeyHash>& hashes) const {
  hashes.resize(keys.size());
#if defined(__x86_64__)
  if (keys.size() >= 8 && __builtin_cpu_supports("avx512f")) return hash_eights(k0_, k1_, keys, hashes.data());
  if (keys.size() >= 4 && __builtin_cpu_supports("avx2")) return hash_fours(k0_, k1_, keys, hashes.data());
#endif
  std::ranges::transform(keys, hashes.begin(), *this);
}

}  // namespace cordwood::storage
