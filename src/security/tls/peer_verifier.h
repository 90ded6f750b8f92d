// Decides whether to trust the certificate of a TLS peer, by Java's rules.
//
// Every certificate in the trust store is an anchor, also an intermediate or the peer's own. An anchor is only a name
// and a key, so its dates are not checked. Among issuers with one name, the signature decides. Revocation is not
// checked. Thread safety: immutable.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "security/tls/openssl_objects.h"
#include "security/tls/stores/store_loader.h"

namespace cordwood::security {

// The shortest keys that a chain may have, beyond OpenSSL's own limits.
struct MinKeyBits {
  int rsa = 0;
  int dsa = 0;
  int ec = 0;
};

class PeerVerifier {
 public:
  explicit PeerVerifier(TrustStore trust_store);
  PeerVerifier(TrustStore trust_store, MinKeyBits min_key_bits);

  const TrustStore& trust_store() const { return trust_store_; }
  // For the SSL_CTX, which passes it to the `check` of verify().
  X509_STORE* anchors() const { return anchors_.get(); }

  // Checks the chain of a handshake against the system's time, and then `host` if there is one. The error's text says
  // which certificate was rejected and why, and is safe to log.
  Result<void> verify(X509_STORE_CTX& check, const std::optional<std::string>& host) const;

 private:
  Result<void> verify_chain(X509_STORE_CTX& check) const;
  Result<void> verify_signed_path(X509_STORE_CTX& original, const std::vector<Certificate>& path) const;
  Result<void> check_key_sizes(X509_STORE_CTX& check) const;
  Error explain(X509_STORE_CTX& check) const;

  TrustStore trust_store_;
  MinKeyBits min_key_bits_;
  OpenSslObject<X509_STORE, X509_STORE_free> anchors_;
};

}  // namespace cordwood::security
