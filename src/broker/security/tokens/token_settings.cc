#include "broker/security/tokens/token_settings.h"

#include "base/sha2.h"
#include "broker/configs/security/listener_settings.h"

namespace cordwood::broker {

Result<TokenSettings> TokenSettings::from(const Config& config) {
  const security::Settings settings = broker_settings(config, nullptr);
  const auto duration = [&settings](std::string_view key, DurationMs fallback) -> Result<DurationMs> {
    const std::int64_t value = TRY(settings.number(key, fallback.value));
    if (value < 1) return settings.error(key, "the value must be at least 1");
    return DurationMs{value};
  };
  TokenSettings tokens;
  tokens.secret_key = settings.text("delegation.token.secret.key");
  tokens.max_lifetime = TRY(duration("delegation.token.max.lifetime.ms", tokens.max_lifetime));
  tokens.expiry_time = TRY(duration("delegation.token.expiry.time.ms", tokens.expiry_time));
  tokens.expiry_check_interval =
      TRY(duration("delegation.token.expiry.check.interval.ms", tokens.expiry_check_interval));
  return tokens;
}

ByteVector TokenSettings::hmac_of(std::string_view token_id) const {
  return hmac(Sha2::sha512, as_bytes(secret_key), as_bytes(token_id));
}

}  // namespace cordwood::broker
