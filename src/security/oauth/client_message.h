// The client's first message of OAUTHBEARER (RFC 7628, section 3.1), with the extensions of KIP-342.
//
//   n,a=alice,^Aauth=Bearer TOKEN^Akey=value^A^A
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

#include "base/result.h"

namespace cordwood::security::oauth {

// It ends each field. On its own, it acknowledges the server's error message.
inline constexpr char kFieldEnd = '\x01';

// The token's field and the extensions together. An event loop parses them before the client has proved anything.
inline constexpr std::size_t kMaxClientFields = 256;

struct ClientMessage {
  std::string authorization_id;  // may be empty; "=2C" and "=3D" are not decoded, as in Kafka
  std::string token;
  std::map<std::string, std::string> extensions;
  bool operator==(const ClientMessage&) const = default;
};

// Errors have Errc::invalid and quote nothing.
Result<ClientMessage> parse_client_message(std::string_view text);
std::string format_client_message(const ClientMessage& message);

bool is_bearer_token(std::string_view token);
bool is_valid_extension(std::string_view key, std::string_view value);

}  // namespace cordwood::security::oauth
