// The delegation.token.* settings.
//
// Thread safety: a value.
#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"

namespace cordwood::broker {

struct Config;

struct TokenSettings {
  std::string secret_key;  // empty if tokens are disabled
  DurationMs max_lifetime{604'800'000};
  DurationMs expiry_time{86'400'000};
  DurationMs expiry_check_interval{3'600'000};

  static Result<TokenSettings> from(const Config& config);

  bool is_enabled() const { return !secret_key.empty(); }
  // The token's secret: HMAC-SHA-512 of its id. It is not stored, so all nodes need the same key. Its base64 form is
  // the SCRAM password.
  ByteVector hmac_of(std::string_view token_id) const;
};

}  // namespace cordwood::broker
