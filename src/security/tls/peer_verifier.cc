#include "security/tls/peer_verifier.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/text/log_escape.h"
#include "security/tls/certificate_info.h"
#include "security/tls/host_name.h"
#include "security/tls/principal/distinguished_name.h"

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

Error host_mismatch(const X509& certificate, std::string_view host) {
  const CertificateInfo info = CertificateInfo::of(certificate);
  const std::string names = info.alternative_names.empty() ? info.subject + " and has no alternative names"
                                                           : fmt::format("{}", fmt::join(info.alternative_names, ", "));
  return {Errc::invalid, fmt::format("the server's certificate does not match the host {}; it is for {}",
                                     peer_text_for_log(host), peer_text_for_log(names))};
}

}  // namespace

PeerVerifier::PeerVerifier(TrustStore trust_store) : trust_store_(std::move(trust_store)), anchors_(X509_STORE_new()) {
  CHECK(anchors_ != nullptr, "out of memory");
  X509_STORE_set_flags(anchors_.get(), X509_V_FLAG_PARTIAL_CHAIN);
  for (const Certificate& certificate : trust_store_.certificates) {
    X509_STORE_add_cert(anchors_.get(), certificate.get());
  }
}

Result<void> PeerVerifier::verify(X509_STORE_CTX& check, const std::optional<std::string>& host) const {
  const X509* const own = X509_STORE_CTX_get0_cert(&check);
  const auto is_own = [&](const Certificate& anchor) { return X509_cmp(anchor.get(), own) == 0; };
  if (std::ranges::none_of(trust_store_.certificates, is_own)) {
    X509_STORE_CTX_set_verify_cb(&check, tolerate_as_java);
    if (X509_verify_cert(&check) != 1) return explain(check);
  }
  if (host && !certificate_names_host(*own, *host)) return host_mismatch(*own, *host);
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
