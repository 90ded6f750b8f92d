// The ssl.* settings other than the stores and the mapping rules, checked and translated for OpenSSL.
#pragma once

#include <cstdint>
#include <string>

#include "base/result.h"
#include "security/settings.h"

namespace cordwood::security {

struct JavaTlsLimits;

enum class TlsRole : std::uint8_t { server, client };
enum class ClientAuth : std::uint8_t { none, requested, required };

struct TlsOptions {
  // OpenSSL's cipher lists, with the preferred suite first. An empty list disables that version, but one has suites.
  std::string tls12_ciphers;
  std::string tls13_ciphers;
  ClientAuth client_auth = ClientAuth::none;  // for a server
  bool verifies_host = true;                  // for a client

  // Logs a warning for each obsolete protocol or cipher suite that it skips.
  static Result<TlsOptions> read(const Settings& settings, TlsRole role, Logger& logger);
  // The same, without the protocols and cipher suites that `limits` rule out.
  static Result<TlsOptions> read_within(const JavaTlsLimits& limits, const Settings& settings, TlsRole role,
                                        Logger& logger);
};

}  // namespace cordwood::security
