// Compresses a chunk into one zstd frame, encrypts it with AES-256-GCM, or both.
//
// An encrypted chunk is a 12-byte IV, the ciphertext and a 16-byte tag. Thread safety: one thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "base/bytes.h"
#include "base/result.h"

namespace cordwood::remote_log::aiven {

// The secret of one segment.
struct DataKey {
  std::array<std::byte, 32> key{};
  ByteVector associated_data;

  // It takes OpenSSL's randomness, because the Random of the process may be seeded.
  static Result<DataKey> generate();
};

enum class Compressed : std::uint8_t { no, yes };

inline constexpr std::int64_t kEncryptionOverhead = 12 + 16;

// The size of the largest frame for `size` bytes.
std::int64_t max_compressed_size(std::int64_t size);

class ChunkCodec {
 public:
  // Without a key, nothing is encrypted. The key must outlive the codec.
  ChunkCodec(Compressed compressed, const DataKey* key);
  ~ChunkCodec();

  // Appends the stored form of `chunk` to `out`.
  Result<void> encode(BytesView chunk, ByteVector& out);
  // `chunk` must have the original size. `stored` is overwritten. Errors: corrupt.
  Result<void> decode(MutableBytesView stored, MutableBytesView chunk);

 private:
  struct Contexts;

  const Compressed compressed_;
  const DataKey* const key_;
  const std::unique_ptr<Contexts> contexts_;
};

// Returns the content of a zstd frame that states its size. Errors: corrupt, also if that is above `max_size`.
Result<ByteVector> decompress_frame(BytesView frame, std::size_t max_size);

}  // namespace cordwood::remote_log::aiven
