#include "remote_log/layouts/aiven/key_ring.h"

#include <fmt/format.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "base/openssl.h"
#include "base/text/text_encoding.h"
#include "security/tls/openssl_objects.h"
#include "security/tls/stores/pem.h"

namespace cordwood::remote_log::aiven {
namespace {

// OAEP adds two digests and two bytes to the 32 bytes of a data key.
constexpr int kMinRsaBits = (32 + 2 * 64 + 2) * 8;

using RsaStart = int (*)(EVP_PKEY_CTX*);
using RsaStep = int (*)(EVP_PKEY_CTX*, unsigned char*, std::size_t*, const unsigned char*, std::size_t);

std::optional<ByteVector> apply_oaep(RsaStart start, RsaStep step, EVP_PKEY* key, BytesView input) {
  const security::OpenSslErrorScope errors;
  const security::OpenSslObject<EVP_PKEY_CTX, EVP_PKEY_CTX_free> owner(EVP_PKEY_CTX_new(key, nullptr));
  EVP_PKEY_CTX* const context = owner.get();
  auto size = static_cast<std::size_t>(EVP_PKEY_get_size(key));
  ByteVector output(size);
  if (context == nullptr || start(context) != 1 || EVP_PKEY_CTX_set_rsa_padding(context, RSA_PKCS1_OAEP_PADDING) != 1 ||
      EVP_PKEY_CTX_set_rsa_oaep_md(context, EVP_sha3_512()) != 1 ||
      EVP_PKEY_CTX_set_rsa_mgf1_md(context, EVP_sha3_512()) != 1 ||
      step(context, security::openssl_output(output), &size, security::openssl_input(input), input.size()) != 1) {
    return std::nullopt;
  }
  output.resize(size);
  return output;
}

Result<security::PrivateKey> read_rsa_private_key(io::FileSystem& fs, const io::Path& path) {
  const ByteVector bytes = TRY(io::read_file(fs, path, {1 * MiB}));
  security::PrivateKey key = TRY(security::read_pem_private_key(as_text(bytes), std::nullopt));
  if (EVP_PKEY_is_a(key.get(), "RSA") != 1 || EVP_PKEY_get_bits(key.get()) < kMinRsaBits) {
    return Error{Errc::invalid, fmt::format("it is not an RSA key of at least {} bits", kMinRsaBits)};
  }
  return key;
}

Result<void> check_public_key(io::FileSystem& fs, const io::Path& path, const EVP_PKEY* private_key) {
  const ByteVector bytes = TRY(io::read_file(fs, path, {1 * MiB}));
  const std::string text = TRY(decode_text(as_text(bytes)));
  const security::OpenSslObject<BIO, BIO_free> input(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
  // Without this, OpenSSL would ask the terminal for the password of an encrypted block.
  const auto no_password = [](char*, int, int, void*) { return -1; };
  const security::OpenSslObject<EVP_PKEY, EVP_PKEY_free> key(
      input ? PEM_read_bio_PUBKEY(input.get(), nullptr, no_password, nullptr) : nullptr);
  if (!key) return Error{Errc::invalid, "it has no valid PEM block that starts with BEGIN PUBLIC KEY"};
  if (EVP_PKEY_eq(key.get(), private_key) != 1) return Error{Errc::invalid, "it does not belong to the private key"};
  return {};
}

Error key_file_error(const std::string& id, std::string_view half, const io::Path& path, const Error& cause) {
  return {Errc::invalid, fmt::format("rsm.config.encryption.key.pairs.{}.{}.key.file: cannot use {}: {}", id, half,
                                     path, cause.message())};
}

}  // namespace

Result<KeyRing> KeyRing::load(const EncryptionSettings& settings, io::FileSystem& fs) {
  CHECK(settings.key_pairs.contains(settings.active_key_id), "the active key pair is not in the ring");
  initialize_openssl();
  const security::OpenSslErrorScope errors;
  KeyRing ring;
  ring.active_id_ = settings.active_key_id;
  for (const auto& [id, files] : settings.key_pairs) {
    Result<security::PrivateKey> key = read_rsa_private_key(fs, files.private_key);
    if (!key) return key_file_error(id, "private", files.private_key, key.error());
    // The plugin wraps with the public file. If that is another key, its segments could never be read.
    const Result<void> matches = check_public_key(fs, files.public_key, key->get());
    if (!matches) return key_file_error(id, "public", files.public_key, matches.error());
    ring.pairs_.emplace(id, std::move(*key));
  }
  return ring;
}

Result<WrappedKey> KeyRing::wrap(const DataKey& key) const {
  std::optional<ByteVector> wrapped =
      apply_oaep(EVP_PKEY_encrypt_init, EVP_PKEY_encrypt, pairs_.at(active_id_).get(), key.key);
  if (!wrapped) return Error{Errc::io, fmt::format("OpenSSL cannot encrypt with the key pair {}", active_id_)};
  return WrappedKey{active_id_, std::move(*wrapped), key.associated_data};
}

Result<DataKey> KeyRing::unwrap(const WrappedKey& wrapped) const {
  const std::string name = quote_for_message(wrapped.key_pair_id);
  const auto pair = pairs_.find(wrapped.key_pair_id);
  if (pair == pairs_.end()) {
    return Error{Errc::invalid, fmt::format("it is encrypted with the key pair {}. Set rsm.config.encryption.enabled, "
                                            "and add that pair to rsm.config.encryption.key.pairs",
                                            name)};
  }
  const std::optional<ByteVector> bytes =
      apply_oaep(EVP_PKEY_decrypt_init, EVP_PKEY_decrypt, pair->second.get(), wrapped.encrypted_key);
  DataKey key{.associated_data = wrapped.associated_data};
  if (!bytes || bytes->size() != key.key.size()) {
    return Error{Errc::invalid,
                 fmt::format("the key pair {} cannot decrypt its data key. The pair has been replaced, or the manifest "
                             "is corrupt",
                             name)};
  }
  std::ranges::copy(*bytes, key.key.begin());
  return key;
}

}  // namespace cordwood::remote_log::aiven
