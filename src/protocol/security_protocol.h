// The security protocols of a listener.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

namespace cordwood::protocol {

// The values are those of broker registrations.
enum class SecurityProtocol : std::int8_t { plaintext = 0, ssl = 1, sasl_plaintext = 2, sasl_ssl = 3 };

inline constexpr std::array<std::string_view, 4> kSecurityProtocolNames = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT",
                                                                           "SASL_SSL"};

constexpr bool uses_tls(SecurityProtocol protocol) {
  return protocol == SecurityProtocol::ssl || protocol == SecurityProtocol::sasl_ssl;
}

constexpr bool uses_sasl(SecurityProtocol protocol) {
  return protocol == SecurityProtocol::sasl_plaintext || protocol == SecurityProtocol::sasl_ssl;
}

constexpr std::string_view security_protocol_name(SecurityProtocol protocol) {
  return kSecurityProtocolNames.at(static_cast<std::size_t>(protocol));
}

// `name` must be in upper case.
constexpr std::optional<SecurityProtocol> parse_security_protocol(std::string_view name) {
  for (std::size_t index = 0; index < kSecurityProtocolNames.size(); ++index) {
    if (kSecurityProtocolNames.at(index) == name) return static_cast<SecurityProtocol>(index);
  }
  return std::nullopt;
}

}  // namespace cordwood::protocol
