// The SASL mechanisms that one listener offers, built from its settings and its JAAS configuration.
//
// Thread safety: immutable once opened.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "security/sasl/mechanism.h"
#include "security/sasl/scram.h"
#include "security/settings.h"

namespace cordwood::broker {

struct EnabledMechanism {
  std::string name;
  std::shared_ptr<const security::SaslServerFactory> factory;
  DurationMs connections_max_reauth_ms{0};  // zero if only the credential limits a session
};

struct ScramAccounts {
  security::FindScramAccount find_user;
  security::FindScramAccount find_token;
};

struct ListenerMechanisms {
  std::string listener;
  std::vector<EnabledMechanism> mechanisms;  // in the order in which Kafka lists them
  DurationMs failed_authentication_delay_ms{0};
  std::int64_t sasl_server_max_receive_size = 0;

  // Errors name the setting and contain no secret.
  static Result<ListenerMechanisms> open(const std::string& listener, const security::Settings& settings,
                                         const ScramAccounts& accounts, const security::Environment& environment);

  // Returns null if the mechanism is not enabled. Case matters.
  const EnabledMechanism* find(std::string_view name) const;
  std::vector<std::string> names() const;
};

}  // namespace cordwood::broker
