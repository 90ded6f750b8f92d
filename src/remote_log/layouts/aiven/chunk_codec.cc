#include "remote_log/layouts/aiven/chunk_codec.h"

#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <zstd.h>

#include <algorithm>
#include <iterator>

#include "base/openssl.h"
#include "security/tls/openssl_objects.h"

namespace cordwood::remote_log::aiven {
namespace {

constexpr std::size_t kIvSize = 12;
constexpr std::size_t kTagSize = 16;
static_assert(kIvSize + kTagSize == kEncryptionOverhead);

enum class Direction : std::uint8_t { decrypt = 0, encrypt = 1 };

Result<void> fill_randomly(MutableBytesView bytes) {
  initialize_openssl();
  if (RAND_bytes(security::openssl_output(bytes), static_cast<int>(bytes.size())) == 1) return {};
  return Error{Errc::io, "OpenSSL has no random bytes: " + security::take_openssl_error()};
}

MutableBytesView ciphertext_of(MutableBytesView stored) {
  return stored.subspan(kIvSize, stored.size() - kIvSize - kTagSize);
}

// Changes the bytes between the IV and the tag in place, and writes or checks the tag.
bool apply_gcm(Direction direction, const DataKey& key, MutableBytesView stored) {
  const security::OpenSslErrorScope errors;
  const security::OpenSslObject<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free> owner(EVP_CIPHER_CTX_new());
  EVP_CIPHER_CTX* const context = owner.get();
  const MutableBytesView text = ciphertext_of(stored);
  unsigned char* const data = security::openssl_output(text);
  unsigned char* const tag = security::openssl_output(stored.last(kTagSize));
  const bool encrypts = direction == Direction::encrypt;
  int size = 0;
  return context != nullptr &&
         EVP_CipherInit_ex(context, EVP_aes_256_gcm(), nullptr, security::openssl_input(key.key),
                           security::openssl_input(stored), static_cast<int>(direction)) == 1 &&
         EVP_CipherUpdate(context, nullptr, &size, security::openssl_input(key.associated_data),
                          static_cast<int>(key.associated_data.size())) == 1 &&
         EVP_CipherUpdate(context, data, &size, data, static_cast<int>(text.size())) == 1 &&
         (encrypts || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_SET_TAG, kTagSize, tag) == 1) &&
         EVP_CipherFinal_ex(context, tag, &size) == 1 &&
         (!encrypts || EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_GCM_GET_TAG, kTagSize, tag) == 1);
}

}  // namespace

Result<DataKey> DataKey::generate() {
  DataKey key{.associated_data = ByteVector(32)};
  TRY(fill_randomly(key.key));
  TRY(fill_randomly(key.associated_data));
  return key;
}

std::int64_t max_compressed_size(std::int64_t size) {
  return static_cast<std::int64_t>(ZSTD_compressBound(static_cast<std::size_t>(size)));
}

// Each is created by its first use.
struct ChunkCodec::Contexts {
  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> compressor{nullptr, ZSTD_freeCCtx};
  std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> decompressor{nullptr, ZSTD_freeDCtx};
};

ChunkCodec::ChunkCodec(Compressed compressed, const DataKey* key)
    : compressed_(compressed), key_(key), contexts_(std::make_unique<Contexts>()) {}

ChunkCodec::~ChunkCodec() = default;

Result<void> ChunkCodec::encode(BytesView chunk, ByteVector& out) {
  const std::size_t start = out.size();
  if (key_ != nullptr) out.resize(start + kIvSize);
  if (compressed_ == Compressed::yes) {
    if (!contexts_->compressor) contexts_->compressor.reset(ZSTD_createCCtx());
    if (!contexts_->compressor) return Error{Errc::limit, "zstd has no memory to compress a chunk"};
    const std::size_t at = out.size();
    out.resize(at + ZSTD_compressBound(chunk.size()));
    const std::size_t size = ZSTD_compressCCtx(contexts_->compressor.get(), out.data() + at, out.size() - at,
                                               chunk.data(), chunk.size(), ZSTD_CLEVEL_DEFAULT);
    if (ZSTD_isError(size) != 0) return Error{Errc::io, fmt::format("zstd failed: {}", ZSTD_getErrorName(size))};
    out.resize(at + size);
  } else {
    out.insert(out.end(), chunk.begin(), chunk.end());
  }
  if (key_ == nullptr) return {};
  out.resize(out.size() + kTagSize);
  const MutableBytesView stored = MutableBytesView(out).subspan(start);
  TRY(fill_randomly(stored.first(kIvSize)));
  if (!apply_gcm(Direction::encrypt, *key_, stored)) return Error{Errc::io, "OpenSSL cannot encrypt with AES-GCM"};
  return {};
}

Result<void> ChunkCodec::decode(MutableBytesView stored, MutableBytesView chunk) {
  if (key_ != nullptr) {
    if (std::ssize(stored) < kEncryptionOverhead || !apply_gcm(Direction::decrypt, *key_, stored)) {
      return Error{Errc::corrupt, "its authentication tag is wrong"};
    }
    stored = ciphertext_of(stored);
  }
  std::size_t size = stored.size();
  if (compressed_ == Compressed::yes) {
    if (!contexts_->decompressor) contexts_->decompressor.reset(ZSTD_createDCtx());
    if (!contexts_->decompressor) return Error{Errc::limit, "zstd has no memory to decompress a chunk"};
    size = ZSTD_decompressDCtx(contexts_->decompressor.get(), chunk.data(), chunk.size(), stored.data(), stored.size());
    if (ZSTD_isError(size) != 0) return Error{Errc::corrupt, fmt::format("zstd reports: {}", ZSTD_getErrorName(size))};
  } else if (size == chunk.size()) {
    std::ranges::copy(stored, chunk.begin());
  }
  if (size != chunk.size())
    return Error{Errc::corrupt, fmt::format("it has {} bytes instead of {}", size, chunk.size())};
  return {};
}

Result<ByteVector> decompress_frame(BytesView frame, std::size_t max_size) {
  // The values for an unknown size and for an error are the two largest numbers.
  const unsigned long long size = ZSTD_getFrameContentSize(frame.data(), frame.size());
  if (size > max_size) return Error{Errc::corrupt, fmt::format("it is not a zstd frame of at most {} bytes", max_size)};
  ByteVector stored = to_vector(frame);
  ByteVector content(size);
  TRY(ChunkCodec(Compressed::yes, nullptr).decode(stored, content));
  return content;
}

}  // namespace cordwood::remote_log::aiven
