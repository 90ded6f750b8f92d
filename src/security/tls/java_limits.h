// The limits that JVM options and Java's security properties put on TLS, translated for OpenSSL.
//
// A limit that OpenSSL cannot apply is an error, because the connection would be less protected than intended.
// Thread safety: a value.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/settings.h"
#include "security/tls/peer_verifier.h"
#include "security/tls/tls_options.h"

namespace cordwood::security {

struct JavaTlsLimits {
  bool allows_tls12 = true;
  bool allows_tls13 = true;
  // Runs of words in a cipher suite's IANA name, such as "AES_128_CBC".
  std::vector<std::string> disabled_suite_parts;
  // The finite-field groups are left out, because a client could make the server spend 100 ms on one of them.
  std::vector<std::string> groups = {"X25519", "P-256", "P-384", "P-521", "X448"};
  std::vector<std::string> signature_schemes;  // empty for OpenSSL's default
  MinKeyBits min_key_bits;
  // Why this side must not speak TLS 1.2, and why it must not verify its peer, if there is a reason.
  std::optional<Error> tls12_objection;
  std::optional<Error> verification_objection;

  // Reads the options of add_java_variables(). Errors name the option, or the file and line.
  static Result<JavaTlsLimits> read(const Settings& settings, TlsRole role, io::FileSystem& fs);

  bool allows_suite(std::string_view iana_name) const;
};

// Returns the key "-Djdk.tls.server.NAME" or "-Djdk.tls.client.NAME".
std::string java_tls_option(TlsRole role, std::string_view name);

}  // namespace cordwood::security
