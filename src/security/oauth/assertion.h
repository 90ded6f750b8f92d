// The signed JWT with which a client proves itself to a token endpoint (RFC 7523, KIP-1139, KIP-1258).
#pragma once

#include <functional>
#include <string>

#include "base/result.h"
#include "security/settings.h"

namespace cordwood::security::oauth {

// Returns an assertion for one request. It reads its files each time, so they can be replaced, and it may block.
using AssertionSource = std::function<Result<std::string>()>;

// Whether the client_credentials grant uses an assertion in place of a client secret.
bool has_assertion(const Settings& settings);

// The assertion is the content of sasl.oauthbearer.assertion.file, or else is signed with
// sasl.oauthbearer.assertion.private.key.file. This function fails if it cannot make one.
Result<AssertionSource> open_assertion_source(const Settings& settings, const Environment& environment);

}  // namespace cordwood::security::oauth
