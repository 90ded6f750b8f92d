// Chooses the proxy for a URL from the JVM's options, by the rules of Java's default ProxySelector.
#pragma once

#include <optional>

#include "base/result.h"
#include "security/http/url.h"
#include "security/settings.h"

namespace cordwood::security {

// Returns the HTTP proxy, or nothing for a direct connection. `options` are those of add_java_variables(). Errors name
// the option: unsupported if Java would use a SOCKS proxy, and invalid for a malformed address.
Result<std::optional<Url>> select_proxy(const Settings& options, const Url& url);

}  // namespace cordwood::security
