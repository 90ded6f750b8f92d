// Decides whether a token's claims allow a login, with the rules of Kafka's two validators.
//
// Errors are for the broker's log and quote nothing from the token. Thread safety: immutable values.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "security/oauth/jwt.h"
#include "security/oauth/oauthbearer.h"
#include "security/sasl/mechanism.h"
#include "security/settings.h"

namespace cordwood::security::oauth {

// For a token whose signature has been verified (KIP-768).
struct SignedClaimRules {
  std::vector<std::string> audiences;  // one of them is enough; empty if the audience is not checked
  std::optional<std::string> issuer;
  DurationMs clock_skew{30'000};
  std::string subject_claim = "sub";
  std::string scope_claim = "scope";

  static Result<SignedClaimRules> from(const Settings& settings);
  Result<Identity> check(const Jwt& token, TimestampMs now) const;
};

// For a token without a signature (KIP-255), which anybody can make.
struct UnsecuredClaimRules {
  std::vector<std::string> required_scope;
  DurationMs clock_skew{0};
  std::string subject_claim = "sub";
  std::string scope_claim = "scope";

  static Result<UnsecuredClaimRules> from(const OAuthOptions& options);
  // Fails with Errc::limit if the token's only fault is that it lacks a required scope.
  Result<Identity> check(const Jwt& token, TimestampMs now) const;
};

}  // namespace cordwood::security::oauth
