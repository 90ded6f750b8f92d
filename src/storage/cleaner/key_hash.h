// storage/cleaner/key_hash.h — 128 bits that stand for a record's key in the cleaner's offset map.
//
// The map keeps no keys, so two keys with one hash would be taken for one, and a record would be lost. SipHash-2-4 with 128
// bits of output is keyed: with a secret drawn anew for each map, two keys collide with a chance of 2^-128 whoever chose
// them, while colliding keys for an unkeyed digest (MD5, as in Kafka) can be made.
// Why: docs/contributing/decisions/0005-key-hash-of-the-cleaner.md
#pragma once

#include <cstdint>
#include <functional>
#include <span>
#include <vector>

#include "base/bytes.h"
#include "base/random.h"

namespace cordwood::storage {

struct KeyHash {
  std::uint64_t low = 0;
  std::uint64_t high = 0;
  bool operator==(const KeyHash&) const = default;
};

// A value. Safe for all threads.
class KeyHasher {
 public:
  KeyHasher(std::uint64_t secret_low, std::uint64_t secret_high) : k0_(secret_low), k1_(secret_high) {}
  explicit KeyHasher(Random& random) : k0_(random.next()), k1_(random.next()) {}

  KeyHash operator()(BytesView key) const;
  // The same for a key that arrives in pieces of any size. An empty piece ends it.
  KeyHash hash_pieces(const std::function<BytesView()>& next_piece) const;
  // `hashes` becomes the hash of each key, in order. Faster than one by one where the processor has vectors.
  void hash_all(std::span<const BytesView> keys, std::vector<KeyHash>& hashes) const;

 private:
  std::uint64_t k0_;
  std::uint64_t k1_;
};

}  // namespace cordwood::storage
