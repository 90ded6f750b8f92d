// The public keys of an identity provider (a JWKS, RFC 7517). cjose verifies signatures with them.
//
// The algorithms are RS256, PS256 and ES256, and their variants with 384 and 512. A token cannot choose "none" or an
// HMAC, and keys or URLs in its header are ignored.
// Thread safety: immutable.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/oauth/jwt.h"

namespace cordwood::security::oauth {

class KeySet {
 public:
  // Skips keys that cannot verify a signature. Fails with Errc::invalid if `text` is not a key set.
  static Result<KeySet> parse(std::string_view text);

  std::size_t size() const { return keys_.size(); }
  // One phrase for each skipped key, except for keys that are marked for another use.
  const std::vector<std::string>& skipped() const { return skipped_; }

  // The key's type, curve and "alg" must fit the token's algorithm, and its "kid" must be the token's if that has one.
  // Fails with Errc::not_found if there is no such key, and otherwise with Errc::invalid.
  Result<void> verify(const Jwt& token) const;

 private:
  struct Key;

  std::vector<std::shared_ptr<const Key>> keys_;
  std::vector<std::string> skipped_;
};

}  // namespace cordwood::security::oauth
