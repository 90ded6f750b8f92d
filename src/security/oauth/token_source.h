// Where a client's tokens come from: the JAAS options, a file, or an identity provider.
#pragma once

#include <functional>
#include <map>
#include <stop_token>
#include <string>

#include "base/result.h"
#include "security/oauth/oauthbearer.h"
#include "security/settings.h"

namespace cordwood::security::oauth {

struct TokenSource {
  // Returns a new token, which has not been checked. It ends soon after a stop request. Any thread may call it.
  std::function<Result<std::string>(const std::stop_token& stop)> fetch;
  bool blocks = true;
  std::string name;  // for messages
  std::string subject_claim = "sub";
  std::map<std::string, std::string> extensions;  // sent with each token
};

// Chooses the source as Kafka's login handlers and JWT retrievers do.
Result<TokenSource> open_token_source(const Settings& settings, const OAuthOptions& options,
                                      const Environment& environment);

}  // namespace cordwood::security::oauth
