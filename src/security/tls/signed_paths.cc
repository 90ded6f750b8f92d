#include "security/tls/signed_paths.h"

#include <openssl/x509v3.h>

#include <algorithm>
#include <cstddef>
#include <utility>

#include "security/tls/stores/store_content.h"

namespace cordwood::security {
namespace {

// A peer can send many certificates with one name before it is authenticated.
constexpr int kMaxPathSignatureChecks = 64;
constexpr std::size_t kMaxSignedPaths = 4;

ASN1_OCTET_STRING* new_key_label(std::size_t position) {
  const auto byte = static_cast<unsigned char>(position);
  ASN1_OCTET_STRING* const label = ASN1_OCTET_STRING_new();
  if (label != nullptr) ASN1_OCTET_STRING_set(label, &byte, 1);
  return label;
}

// `depth` counts from the anchor. Returns null if OpenSSL fails.
Certificate labelled_copy(const X509& certificate, std::size_t depth) {
  Certificate copy(X509_dup(&certificate), X509_free);
  const OpenSslObject<ASN1_OCTET_STRING, ASN1_OCTET_STRING_free> own(new_key_label(depth));
  const OpenSslObject<AUTHORITY_KEYID, AUTHORITY_KEYID_free> issuer(AUTHORITY_KEYID_new());
  if (!copy || !own || !issuer) return nullptr;
  issuer->keyid = new_key_label(depth == 0 ? 0 : depth - 1);
  const bool is_labelled =
      X509_add1_ext_i2d(copy.get(), NID_subject_key_identifier, own.get(), 0, X509V3_ADD_REPLACE) == 1 &&
      X509_add1_ext_i2d(copy.get(), NID_authority_key_identifier, issuer.get(), 0, X509V3_ADD_REPLACE) == 1;
  return is_labelled ? copy : nullptr;
}

// Searches downwards from the anchors, so it never computes with a key that only the peer vouches for.
class SignedPathSearch {
 public:
  explicit SignedPathSearch(X509_STORE_CTX& check) : presented_{X509_STORE_CTX_get0_cert(&check)} {
    const STACK_OF(X509)* const others = X509_STORE_CTX_get0_untrusted(&check);
    for (int index = 0; index < sk_X509_num(others) && presented_.size() < kMaxChainLength; ++index) {
      X509* const other = sk_X509_value(others, index);
      if (X509_cmp(other, presented_.front()) != 0) presented_.push_back(other);
    }
  }

  std::vector<std::vector<Certificate>> run(std::span<const Certificate> anchors) {
    std::vector<std::vector<X509*>> open;  // each starts with its anchor, and short ones come first
    for (const Certificate& anchor : anchors) open.push_back({anchor.get()});
    for (std::size_t next = 0; next < open.size() && found_.size() < kMaxSignedPaths; ++next) {
      for (X509* const candidate : presented_) {
        if (!extends(open[next], *candidate)) continue;
        std::vector<X509*> longer = open[next];
        longer.push_back(candidate);
        if (candidate == presented_.front()) {
          add_found(longer);
        } else {
          open.push_back(std::move(longer));
        }
      }
    }
    return std::move(found_);
  }

 private:
  bool extends(const std::vector<X509*>& path, X509& candidate) {
    X509* const issuer = path.back();
    if (X509_NAME_cmp(X509_get_subject_name(issuer), X509_get_issuer_name(&candidate)) != 0) return false;
    const auto is_candidate = [&candidate](const X509* each) { return X509_cmp(each, &candidate) == 0; };
    if (std::ranges::any_of(path, is_candidate) || X509_check_ca(issuer) == 0 || checks_left_ == 0) return false;
    --checks_left_;
    return X509_verify(&candidate, X509_get0_pubkey(issuer)) == 1;
  }

  void add_found(const std::vector<X509*>& path) {
    std::vector<Certificate> copies;
    for (std::size_t depth = path.size(); depth-- > 0;) {
      copies.push_back(labelled_copy(*path[depth], depth));
      if (!copies.back()) return;
    }
    found_.push_back(std::move(copies));
  }

  std::vector<X509*> presented_;  // the peer's own certificate comes first
  std::vector<std::vector<Certificate>> found_;
  int checks_left_ = kMaxPathSignatureChecks;
};

}  // namespace

std::vector<std::vector<Certificate>> find_signed_paths(X509_STORE_CTX& check, std::span<const Certificate> anchors) {
  return SignedPathSearch(check).run(anchors);
}

}  // namespace cordwood::security
