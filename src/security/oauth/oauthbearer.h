// The SASL mechanism OAUTHBEARER (RFC 7628, KIP-255, KIP-768), for listeners and for clients.
//
// Both functions take the settings with the listener's and the mechanism's prefixes already applied, and the options of
// the OAuthBearerLoginModule entry in the JAAS configuration. They reject Java classes that are not Kafka's own. Errors
// name the setting and contain no secret.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "security/sasl/mechanism.h"
#include "security/settings.h"

namespace cordwood::security {

inline constexpr std::string_view kOAuthBearerMechanism = "OAUTHBEARER";

using OAuthOptions = std::map<std::string, std::string, std::less<>>;

// sasl.server.callback.handler.class chooses between signed and unsecured tokens. For signed tokens this function
// loads the key set, and blocks while it does so. A thread refreshes the keys until the factory is destroyed.
Result<std::shared_ptr<SaslServerFactory>> open_oauthbearer_server(const Settings& settings,
                                                                   const OAuthOptions& options,
                                                                   const Environment& environment);

// sasl.login.callback.handler.class chooses between an identity provider and unsecured tokens. This function sends no
// request: SaslLogin::begin() gets the first token, and later ones before the current one expires.
Result<std::shared_ptr<SaslLogin>> open_oauthbearer_login(const Settings& settings, const OAuthOptions& options,
                                                          const Environment& environment);

}  // namespace cordwood::security
