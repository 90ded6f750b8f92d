// Password-based encryption as PKCS#8 keys and PKCS#12 stores use it (RFC 8018, and appendix C of RFC 7292).
//
// It includes the RC2 and DES schemes of older tools. OpenSSL 3 keeps those in its legacy provider, which a static
// binary cannot load.
#pragma once

#include <cstdint>
#include <string>

#include "base/bytes.h"
#include "base/result.h"
#include "security/tls/openssl_objects.h"

namespace cordwood::security {

// Bounds the time that one store can take. Tools use between 2,048 and about a million iterations for each derivation.
class IterationBudget {
 public:
  static constexpr std::int64_t kMaxIterations = 5'000'000;

  // Fails with Errc::limit if the sum exceeds kMaxIterations. A null `count` stands for 1.
  Result<void> spend(const ASN1_INTEGER* count);

 private:
  std::int64_t remaining_ = kMaxIterations;
};

// `password` is UTF-8. It may be null, which PKCS#12 distinguishes from an empty one.
//
// Both fail with Errc::invalid for a wrong password, and with another code for any other cause. A wrong password can
// also give random bytes without an error, so the caller must parse them.
Result<ByteVector> decrypt_with_password(const X509_ALGOR& algorithm, BytesView encrypted, const char* password,
                                         IterationBudget& budget);
Result<PrivateKey> decrypt_private_key(const X509_SIG& encrypted, const char* password, IterationBudget& budget);

// The error for a private key that does not open, in any format.
Error wrong_key_password();

}  // namespace cordwood::security
