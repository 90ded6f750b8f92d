#include "security/sasl/scram_keys.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>

#include <array>
#include <span>

#include "base/check.h"
#include "base/openssl.h"
#include "base/text/base64.h"

namespace cordwood::security {
namespace {

ByteVector scram_client_key(Sha2 hash, BytesView salted_password) {
  return hmac(hash, salted_password, as_bytes("Client Key"));
}

// `other` must be as long as `bytes`.
ByteVector scram_xor(ByteVector bytes, BytesView other) {
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] ^= other[i];
  return bytes;
}

bool are_scram_keys_equal(BytesView a, BytesView b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

}  // namespace

std::string_view scram_mechanism_name(ScramMechanism mechanism) {
  return mechanism == ScramMechanism::sha256 ? "SCRAM-SHA-256" : "SCRAM-SHA-512";
}

std::optional<ScramMechanism> scram_mechanism_named(std::string_view name) {
  for (const ScramMechanism mechanism : {ScramMechanism::sha256, ScramMechanism::sha512}) {
    if (scram_mechanism_name(mechanism) == name) return mechanism;
  }
  return std::nullopt;
}

std::optional<ScramMechanism> scram_mechanism_numbered(std::int8_t number) {
  for (const ScramMechanism mechanism : {ScramMechanism::sha256, ScramMechanism::sha512}) {
    if (static_cast<std::int8_t>(mechanism) == number) return mechanism;
  }
  return std::nullopt;
}

std::string random_scram_text() {
  initialize_openssl();
  std::array<unsigned char, 24> bytes{};
  const int status = RAND_bytes(bytes.data(), static_cast<int>(bytes.size()));
  CHECK(status == 1, "OpenSSL's random number generator failed");
  return to_base64_url(std::as_bytes(std::span(bytes)));
}

ScramCredential derive_scram_credential(ScramMechanism mechanism, std::string_view password, BytesView salt,
                                        std::int32_t iterations) {
  const ByteVector salted_password = pbkdf2(scram_hash(mechanism), as_bytes(password), salt, iterations);
  return scram_credential_from_salted(mechanism, salted_password, salt, iterations);
}

ScramCredential scram_credential_from_salted(ScramMechanism mechanism, BytesView salted_password, BytesView salt,
                                             std::int32_t iterations) {
  const Sha2 hash = scram_hash(mechanism);
  return {.salt = to_vector(salt),
          .stored_key = sha2(hash, scram_client_key(hash, salted_password)),
          .server_key = hmac(hash, salted_password, as_bytes("Server Key")),
          .iterations = iterations};
}

ByteVector scram_client_proof(ScramMechanism mechanism, BytesView salted_password, std::string_view auth_message) {
  const Sha2 hash = scram_hash(mechanism);
  const ByteVector client_key = scram_client_key(hash, salted_password);
  return scram_xor(hmac(hash, sha2(hash, client_key), as_bytes(auth_message)), client_key);
}

ByteVector scram_server_signature(ScramMechanism mechanism, const ScramCredential& credential,
                                  std::string_view auth_message) {
  return hmac(scram_hash(mechanism), credential.server_key, as_bytes(auth_message));
}

bool is_scram_client_proof(ScramMechanism mechanism, const ScramCredential& credential, std::string_view auth_message,
                           BytesView proof) {
  const Sha2 hash = scram_hash(mechanism);
  const ByteVector signature = hmac(hash, credential.stored_key, as_bytes(auth_message));
  if (proof.size() != signature.size()) return false;
  return are_scram_keys_equal(sha2(hash, scram_xor(signature, proof)), credential.stored_key);
}

bool is_scram_server_signature(ScramMechanism mechanism, const ScramCredential& credential,
                               std::string_view auth_message, BytesView signature) {
  return are_scram_keys_equal(scram_server_signature(mechanism, credential, auth_message), signature);
}

}  // namespace cordwood::security
