#include "security/tls/peer_verifier.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/check.h"
#include "base/text/log_escape.h"
#include "security/tls/certificate_info.h"
#include "security/tls/host_name.h"
#include "security/tls/principal/distinguished_name.h"
#include "security/tls/signed_paths.h"

namespace cordwood::security {
namespace {

// A peer chooses these texts before it is authenticated.
std::string peer_text_for_log(std::string_view text) {
  constexpr std::size_t kMaxSize = 300;
  return escape_for_log(text.substr(0, kMaxSize)) + (text.size() > kMaxSize ? "..." : "");
}

// Overrides the checks that OpenSSL makes and Java does not.
int tolerate_as_java(int is_ok, X509_STORE_CTX* check) {
  if (is_ok == 1) return 1;
  const int depth = X509_STORE_CTX_get_error_depth(check);
  bool is_tolerated = false;
  switch (X509_STORE_CTX_get_error(check)) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
    case X509_V_ERR_CERT_NOT_YET_VALID:
      is_tolerated = depth >= X509_STORE_CTX_get_num_untrusted(check);
      break;
    case X509_V_ERR_INVALID_PURPOSE: {
      // Java reads the extended key usage of the peer's own certificate only, and knows anyExtendedKeyUsage.
      X509* const certificate = X509_STORE_CTX_get_current_cert(check);
      const bool allows_any_use = (X509_get_extension_flags(certificate) & EXFLAG_XKUSAGE) != 0 &&
                                  (X509_get_extended_key_usage(certificate) & XKU_ANYEKU) != 0;
      is_tolerated = depth > 0 ? X509_check_ca(certificate) != 0
                               : allows_any_use && (X509_get_key_usage(certificate) & KU_DIGITAL_SIGNATURE) != 0;
      break;
    }
    default:
      break;
  }
  if (is_tolerated) X509_STORE_CTX_set_error(check, X509_V_OK);
  return is_tolerated ? 1 : 0;
}

// find_signed_paths() has verified the signatures on the original certificates.
int tolerate_on_signed_path(int is_ok, X509_STORE_CTX* check) {
  if (X509_STORE_CTX_get_error(check) != X509_V_ERR_CERT_SIGNATURE_FAILURE) return tolerate_as_java(is_ok, check);
  X509_STORE_CTX_set_error(check, X509_V_OK);
  return 1;
}

void free_certificate_list(STACK_OF(X509) * list) {
  sk_X509_free(list);
}

Result<void> check_key_size(const X509& certificate, const MinKeyBits& min) {
  const EVP_PKEY* const key = X509_get0_pubkey(&certificate);
  const int type = key != nullptr ? EVP_PKEY_get_base_id(key) : EVP_PKEY_NONE;
  int min_bits = 0;
  if (type == EVP_PKEY_RSA || type == EVP_PKEY_RSA_PSS) min_bits = min.rsa;
  if (type == EVP_PKEY_DSA) min_bits = min.dsa;
  if (type == EVP_PKEY_EC) min_bits = min.ec;
  if (min_bits == 0 || EVP_PKEY_get_bits(key) >= min_bits) return {};
  return Error{
      Errc::invalid,
      fmt::format("the certificate {} has a key of {} bits, which Java's disabledAlgorithms rule out",
                  peer_text_for_log(distinguished_name(*X509_get_subject_name(&certificate))), EVP_PKEY_get_bits(key))};
}

Error host_mismatch(const X509& certificate, std::string_view host) {
  const CertificateInfo info = CertificateInfo::of(certificate);
  const std::string names = info.alternative_names.empty() ? info.subject + " and has no alternative names"
                                                           : fmt::format("{}", fmt::join(info.alternative_names, ", "));
  return {Errc::invalid, fmt::format("the server's certificate does not match the host {}; it is for {}",
                                     peer_text_for_log(host), peer_text_for_log(names))};
}

}  // namespace

PeerVerifier::PeerVerifier(TrustStore trust_store) : PeerVerifier(std::move(trust_store), {}) {}

PeerVerifier::PeerVerifier(TrustStore trust_store, MinKeyBits min_key_bits)
    : trust_store_(std::move(trust_store)), min_key_bits_(min_key_bits), anchors_(X509_STORE_new()) {
  CHECK(anchors_ != nullptr, "out of memory");
  X509_STORE_set_flags(anchors_.get(), X509_V_FLAG_PARTIAL_CHAIN);
  for (const Certificate& certificate : trust_store_.certificates) {
    X509_STORE_add_cert(anchors_.get(), certificate.get());
  }
}

Result<void> PeerVerifier::verify(X509_STORE_CTX& check, const std::optional<std::string>& host) const {
  const X509* const own = X509_STORE_CTX_get0_cert(&check);
  const auto is_own = [&](const Certificate& anchor) { return X509_cmp(anchor.get(), own) == 0; };
  TRY(std::ranges::any_of(trust_store_.certificates, is_own) ? check_key_size(*own, min_key_bits_)
                                                             : verify_chain(check));
  if (host && !certificate_names_host(*own, *host)) return host_mismatch(*own, *host);
  return {};
}

Result<void> PeerVerifier::verify_chain(X509_STORE_CTX& check) const {
  X509_STORE_CTX_set_verify_cb(&check, tolerate_as_java);
  Result<void> verdict = X509_verify_cert(&check) == 1 ? check_key_sizes(check) : Result<void>(explain(check));
  if (verdict) return verdict;
  // OpenSSL has tried only one path, which may be the wrong one.
  for (const std::vector<Certificate>& path : find_signed_paths(check, trust_store_.certificates)) {
    verdict = verify_signed_path(check, path);
    if (!verdict) continue;
    X509_STORE_CTX_set_error(&check, X509_V_OK);
    break;
  }
  return verdict;
}

Result<void> PeerVerifier::verify_signed_path(X509_STORE_CTX& original, const std::vector<Certificate>& path) const {
  using List = OpenSslObject<STACK_OF(X509), free_certificate_list>;
  const List intermediates(sk_X509_new_null());
  const List anchor(sk_X509_new_null());
  const OpenSslObject<X509_STORE_CTX, X509_STORE_CTX_free> check(X509_STORE_CTX_new());
  bool is_ready = intermediates && anchor && check && sk_X509_push(anchor.get(), path.back().get()) > 0;
  for (std::size_t index = 1; is_ready && index + 1 < path.size(); ++index) {
    is_ready = sk_X509_push(intermediates.get(), path[index].get()) > 0;
  }
  // The parameters include the purpose, the security level and the maximum depth.
  if (!is_ready || X509_STORE_CTX_init(check.get(), nullptr, path.front().get(), intermediates.get()) != 1 ||
      X509_VERIFY_PARAM_set1(X509_STORE_CTX_get0_param(check.get()), X509_STORE_CTX_get0_param(&original)) != 1) {
    return Error{Errc::io, "cannot verify the certificate: " + take_openssl_error()};
  }
  X509_STORE_CTX_set0_trusted_stack(check.get(), anchor.get());
  X509_STORE_CTX_set_verify_cb(check.get(), tolerate_on_signed_path);
  if (X509_verify_cert(check.get()) != 1) return explain(*check);
  return check_key_sizes(*check);
}

Result<void> PeerVerifier::check_key_sizes(X509_STORE_CTX& check) const {
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(&check);
  for (int index = 0; index < sk_X509_num(chain); ++index) {
    TRY(check_key_size(*sk_X509_value(chain, index), min_key_bits_));
  }
  return {};
}

Error PeerVerifier::explain(X509_STORE_CTX& check) const {
  const X509* certificate = X509_STORE_CTX_get_current_cert(&check);
  if (certificate == nullptr) certificate = X509_STORE_CTX_get0_cert(&check);
  const std::string issuer = peer_text_for_log(distinguished_name(*X509_get_issuer_name(certificate)));
  const int code = X509_STORE_CTX_get_error(&check);
  std::string cause;
  switch (code) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
      cause = trust_store_.why_empty.empty()
                  ? fmt::format("is not trusted: its issuer {} is not in {}", issuer, trust_store_.source)
                  : fmt::format("is not trusted: {} gives no certificates, because {}", trust_store_.source,
                                trust_store_.why_empty);
      break;
    case X509_V_ERR_CERT_SIGNATURE_FAILURE:
      cause = fmt::format("is not trusted: it was signed by another {} than the one that is known", issuer);
      break;
    case X509_V_ERR_CERT_HAS_EXPIRED:
      cause = "has expired";
      break;
    case X509_V_ERR_CERT_NOT_YET_VALID:
      cause = "is not valid yet";
      break;
    case X509_V_ERR_INVALID_PURPOSE:
      cause = "has a key usage that does not allow this side of a connection";
      break;
    default:
      cause = fmt::format("was rejected: {}", X509_verify_cert_error_string(code));
  }
  const std::string subject = peer_text_for_log(distinguished_name(*X509_get_subject_name(certificate)));
  return {Errc::invalid, fmt::format("the certificate {} {}", subject, cause)};
}

}  // namespace cordwood::security
