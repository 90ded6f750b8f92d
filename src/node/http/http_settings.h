// The cordwood.inspector.* settings of a node's HTTP port: its address, its tokens and its key store.
// Design: docs/contributing/internals/security.md.
//
// Thread safety: free functions without shared state.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/log.h"
#include "base/result.h"
#include "net/http/http_server.h"
#include "security/settings.h"

namespace cordwood::broker {
struct Config;
}

namespace cordwood::node {

struct HttpSettings {
  std::optional<net::HttpAddress> address;  // absent if the port is turned off
  bool uses_tls = false;
  std::string metrics_token;  // empty if it is not set

  // Also checks cordwood.inspector.token. Errors: Errc::invalid, naming the setting.
  static Result<HttpSettings> read(const broker::Config& config);
};

// Whether the broker has an authorizer, or a listener that uses TLS or SASL. Its HTTP port then needs a token on every
// address. TLS alone counts, because ssl.client.auth can be turned on while the broker runs.
bool is_secured_broker(const broker::Config& config);

// Returns 128 random bits from the kernel, in hexadecimal.
std::string generate_token();

// Whether open_https_context() reads this key, or rejects it.
bool is_https_key(std::string_view key);

// Reads the key store of cordwood.inspector.ssl.*, or else that of the broker's ssl.* settings. Uses only `given` and
// `origins` of `config`. Errors: Errc::invalid, naming the setting, the file and the cause.
Result<std::shared_ptr<const security::TlsContext>> open_https_context(const broker::Config& config,
                                                                       const security::Environment& environment);

// The same, but returns null unless the settings ask for HTTPS.
Result<std::shared_ptr<const security::TlsContext>> open_https_context_if_set(const broker::Config& config,
                                                                              const security::Environment& environment);

}  // namespace cordwood::node
