#include "security/tls/stores/password_encryption.h"

#include <fmt/format.h>
#include <openssl/pkcs12.h>
#include <openssl/rc2.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <utility>

#include "security/tls/stores/store_content.h"

namespace cordwood::security {
namespace {

using CipherContext = OpenSslObject<EVP_CIPHER_CTX, EVP_CIPHER_CTX_free>;
using PbeParameters = OpenSslObject<PBEPARAM, PBEPARAM_free>;
constexpr std::size_t kLegacyBlockSize = 8;

Error corrupt_encryption_parameters() {
  return {Errc::corrupt, "the encryption parameters are corrupt"};
}

Error unsupported_encryption(const ASN1_OBJECT* algorithm) {
  const int nid = OBJ_obj2nid(algorithm);
  return {Errc::unsupported, fmt::format("the encryption algorithm {} is not supported; export the file again with AES",
                                         nid == NID_undef ? oid_text(algorithm) : OBJ_nid2ln(nid))};
}

Error failed_decryption() {
  return {Errc::invalid, "the password is wrong"};
}

template <auto Parse, auto Free>
auto parameters_of(const X509_ALGOR& algorithm) {
  const bool is_sequence = algorithm.parameter != nullptr && algorithm.parameter->type == V_ASN1_SEQUENCE;
  return parse_der<Parse, Free>(is_sequence ? asn1_bytes(algorithm.parameter->value.sequence) : BytesView());
}

// Returns the parameters of a scheme other than PBES2, after their iterations have been paid for.
Result<PbeParameters> spend_on_simple_scheme(const X509_ALGOR& algorithm, IterationBudget& budget) {
  PbeParameters parameters = parameters_of<d2i_PBEPARAM, PBEPARAM_free>(algorithm);
  if (!parameters) return corrupt_encryption_parameters();
  TRY(budget.spend(parameters->iter));
  return parameters;
}

Result<void> spend_on_pbes2(const X509_ALGOR& algorithm, IterationBudget& budget) {
  const auto parameters = parameters_of<d2i_PBE2PARAM, PBE2PARAM_free>(algorithm);
  if (!parameters) return corrupt_encryption_parameters();
  const X509_ALGOR& derivation = *parameters->keyfunc;
  if (OBJ_obj2nid(derivation.algorithm) != NID_id_pbkdf2) return unsupported_encryption(derivation.algorithm);
  const EVP_CIPHER* const cipher = EVP_get_cipherbyobj(parameters->encryption->algorithm);
  if (cipher == nullptr || EVP_CIPHER_get_mode(cipher) != EVP_CIPH_CBC_MODE) {
    return unsupported_encryption(parameters->encryption->algorithm);
  }
  const auto pbkdf2 = parameters_of<d2i_PBKDF2PARAM, PBKDF2PARAM_free>(derivation);
  if (!pbkdf2) return corrupt_encryption_parameters();
  return budget.spend(pbkdf2->iter);
}

Result<ByteVector> run_decryption(EVP_CIPHER_CTX& context, BytesView encrypted) {
  ByteVector plain(encrypted.size() + EVP_MAX_BLOCK_LENGTH);
  int size = 0;
  int final_size = 0;
  if (EVP_DecryptUpdate(&context, openssl_output(plain), &size, openssl_input(encrypted),
                        static_cast<int>(encrypted.size())) != 1 ||
      EVP_DecryptFinal_ex(&context, openssl_output(plain) + size, &final_size) != 1) {
    return failed_decryption();
  }
  plain.resize(static_cast<std::size_t>(size) + static_cast<std::size_t>(final_size));
  return plain;
}

Result<ByteVector> decrypt_with_provider(const X509_ALGOR& algorithm, BytesView encrypted, const char* password) {
  const CipherContext context(EVP_CIPHER_CTX_new());
  if (!context || EVP_PBE_CipherInit(algorithm.algorithm, password, -1, algorithm.parameter, context.get(), 0) != 1) {
    return unsupported_encryption(algorithm.algorithm);
  }
  return run_decryption(*context, encrypted);
}

// `openssl pkcs12 -legacy`, and keytool before Java 8u301 and 11.0.12, encrypt certificates this way.
Result<ByteVector> decrypt_rc2(const PBEPARAM& parameters, int key_bits, BytesView encrypted, const char* password) {
  if (encrypted.empty() || encrypted.size() % kLegacyBlockSize != 0) return corrupt_encryption_parameters();
  std::array<unsigned char, 16> key{};
  std::array<unsigned char, kLegacyBlockSize> iv{};
  const auto derive = [&](int purpose, unsigned char* out, int size) {
    return PKCS12_key_gen_utf8(password, -1, parameters.salt->data, parameters.salt->length, purpose,
                               static_cast<int>(ASN1_INTEGER_get(parameters.iter)), size, out, EVP_sha1()) == 1;
  };
  if (!derive(PKCS12_KEY_ID, key.data(), key_bits / 8) || !derive(PKCS12_IV_ID, iv.data(), kLegacyBlockSize)) {
    return failed_decryption();
  }
  ByteVector plain(encrypted.size());
  RC2_KEY schedule{};
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  RC2_set_key(&schedule, key_bits / 8, key.data(), key_bits);
  RC2_cbc_encrypt(openssl_input(encrypted), openssl_output(plain), static_cast<long>(plain.size()), &schedule,
                  iv.data(), RC2_DECRYPT);
#pragma GCC diagnostic pop
  const auto padding = static_cast<std::size_t>(plain.back());
  if (padding == 0 || padding > kLegacyBlockSize) return failed_decryption();
  plain.resize(plain.size() - padding);
  return plain;
}

// PBES1, the default of `openssl pkcs8` before version 1.1. Triple DES with three equal keys is single DES.
Result<ByteVector> decrypt_md5_des(const PBEPARAM& parameters, BytesView encrypted, const char* password) {
  if (ASN1_STRING_length(parameters.salt) != PKCS5_SALT_LEN) return corrupt_encryption_parameters();
  const BytesView secret = as_bytes(password != nullptr ? password : "");
  // With a 16-byte key, this function returns exactly the output of PBKDF1: the DES key and then the IV.
  std::array<unsigned char, 16> derived{};
  if (EVP_BytesToKey(EVP_aes_128_ecb(), EVP_md5(), parameters.salt->data, openssl_input(secret),
                     static_cast<int>(secret.size()), static_cast<int>(ASN1_INTEGER_get(parameters.iter)),
                     derived.data(), nullptr) == 0) {
    return failed_decryption();
  }
  std::array<unsigned char, 3 * kLegacyBlockSize> key{};
  for (std::size_t index = 0; index < key.size(); ++index) key.at(index) = derived.at(index % kLegacyBlockSize);
  const CipherContext context(EVP_CIPHER_CTX_new());
  if (!context ||
      EVP_DecryptInit_ex(context.get(), EVP_des_ede3_cbc(), nullptr, key.data(), &derived.at(kLegacyBlockSize)) != 1) {
    return failed_decryption();
  }
  return run_decryption(*context, encrypted);
}

}  // namespace

Result<void> IterationBudget::spend(const ASN1_INTEGER* count) {
  std::int64_t iterations = 1;
  if (count != nullptr && ASN1_INTEGER_get_int64(&iterations, count) != 1) iterations = INT64_MAX;
  if (iterations < 1) return corrupt_encryption_parameters();
  if (iterations > remaining_) {
    return Error{Errc::limit, fmt::format("its password protection takes more than {} iterations", kMaxIterations)};
  }
  remaining_ -= iterations;
  return {};
}

Result<ByteVector> decrypt_with_password(const X509_ALGOR& algorithm, BytesView encrypted, const char* password,
                                         IterationBudget& budget) {
  switch (const int scheme = OBJ_obj2nid(algorithm.algorithm)) {
    case NID_pbes2:
      TRY(spend_on_pbes2(algorithm, budget));
      return decrypt_with_provider(algorithm, encrypted, password);
    case NID_pbe_WithSHA1And3_Key_TripleDES_CBC:
    case NID_pbe_WithSHA1And2_Key_TripleDES_CBC:
      TRY(spend_on_simple_scheme(algorithm, budget));
      return decrypt_with_provider(algorithm, encrypted, password);
    case NID_pbe_WithSHA1And40BitRC2_CBC:
    case NID_pbe_WithSHA1And128BitRC2_CBC: {
      const PbeParameters parameters = TRY(spend_on_simple_scheme(algorithm, budget));
      return decrypt_rc2(*parameters, scheme == NID_pbe_WithSHA1And40BitRC2_CBC ? 40 : 128, encrypted, password);
    }
    case NID_pbeWithMD5AndDES_CBC: {
      const PbeParameters parameters = TRY(spend_on_simple_scheme(algorithm, budget));
      return decrypt_md5_des(*parameters, encrypted, password);
    }
    default:
      return unsupported_encryption(algorithm.algorithm);
  }
}

Result<PrivateKey> decrypt_private_key(const X509_SIG& encrypted, const char* password, IterationBudget& budget) {
  const X509_ALGOR* algorithm = nullptr;
  const ASN1_OCTET_STRING* data = nullptr;
  X509_SIG_get0(&encrypted, &algorithm, &data);
  Result<ByteVector> plain = decrypt_with_password(*algorithm, asn1_bytes(data), password, budget);
  if (!plain) return plain.error().code == Errc::invalid ? wrong_key_password() : plain.error();
  Result<PrivateKey> key = parse_private_key(*plain);
  OPENSSL_cleanse(plain->data(), plain->size());
  if (!key) return wrong_key_password();
  return key;
}

Error wrong_key_password() {
  return {Errc::invalid, "the password of the private key is wrong or missing; check ssl.key.password"};
}

}  // namespace cordwood::security
