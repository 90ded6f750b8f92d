// Finds a delegation token by its HMAC, which is all that a request to renew or expire it has.
//
// Thread safety: one thread, which is that of the controller's decisions.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "base/bytes.h"
#include "base/sha2.h"
#include "broker/metadata/image_delta.h"
#include "broker/security/tokens/token_settings.h"

namespace cordwood::broker {

class TokenIds {
 public:
  void apply(const TokenSettings& settings, const metadata::Changed<std::string, metadata::DelegationToken>& tokens) {
    if (!settings.is_enabled()) return;
    for (const auto& [id, token] : tokens) {
      if (token) {
        ids_[key_of(settings.hmac_of(id))] = id;
      } else {
        ids_.erase(key_of(settings.hmac_of(id)));
      }
    }
  }

  std::optional<std::string> find(BytesView token_hmac) const {
    const auto id = ids_.find(key_of(token_hmac));
    return id == ids_.end() ? std::nullopt : std::optional(id->second);
  }

 private:
  // The duration of a lookup reveals something about the keys, so they are not the secrets themselves.
  static ByteVector key_of(BytesView token_hmac) { return sha2(Sha2::sha256, token_hmac); }

  std::map<ByteVector, std::string> ids_;
};

}  // namespace cordwood::broker
