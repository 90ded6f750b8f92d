#include "security/tls/stores/store_content.h"

#include <fmt/format.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

namespace cordwood::security {

Error too_many_keys() {
  return {Errc::limit, fmt::format("it contains more than {} private keys", kMaxStoreKeys)};
}

Result<Certificate> parse_certificate(BytesView der) {
  auto certificate = parse_der<d2i_X509, X509_free>(der);
  if (!certificate) return Error{Errc::corrupt, "a certificate is corrupt"};
  return Certificate(std::move(certificate));
}

Result<PrivateKey> parse_private_key(BytesView der) {
  const auto info = parse_der<d2i_PKCS8_PRIV_KEY_INFO, PKCS8_PRIV_KEY_INFO_free>(der);
  PrivateKey key(info ? EVP_PKCS82PKEY(info.get()) : nullptr, EVP_PKEY_free);
  if (!key) return Error{Errc::corrupt, "a private key is corrupt or of an unknown type"};
  return key;
}

Result<KeyEntry> assemble_key_entry(PrivateKey key, std::span<const Certificate> certificates) {
  if (certificates.empty()) return Error{Errc::invalid, "there is a private key but no certificate"};
  const auto own = std::ranges::find_if(
      certificates, [&](const Certificate& candidate) { return X509_check_private_key(candidate.get(), key.get()); });
  if (own == certificates.end()) return Error{Errc::invalid, "the private key does not match its certificate"};

  KeyEntry entry{{}, std::move(key), {*own}};
  while (entry.chain.size() < kMaxChainLength) {
    const auto issuer = std::ranges::find_if(certificates, [&](const Certificate& candidate) {
      const auto is_same = [&](const Certificate& other) { return X509_cmp(candidate.get(), other.get()) == 0; };
      return X509_check_issued(candidate.get(), entry.chain.back().get()) == X509_V_OK &&
             std::ranges::none_of(entry.chain, is_same) &&
             X509_verify(entry.chain.back().get(), X509_get0_pubkey(candidate.get())) == 1;
    });
    if (issuer == certificates.end()) break;
    entry.chain.push_back(*issuer);
  }
  return entry;
}

}  // namespace cordwood::security
