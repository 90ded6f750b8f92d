// Parses the four messages of SCRAM (RFC 5802, section 7), with the restrictions that Kafka adds: names are ASCII, and
// the only GS2 header is "n".
//
// Each function returns nothing for a malformed message. Views in a result point into the message.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"

namespace cordwood::security {

struct ScramClientFirst {
  std::string authorization_id;  // empty if there is none
  std::string user;
  std::string_view nonce;
  bool is_token = false;
  std::string_view bare;  // the message without its GS2 header
};

struct ScramServerFirst {
  std::string_view nonce;
  ByteVector salt;
  std::int32_t iterations = 0;
};

struct ScramClientFinal {
  std::string_view nonce;
  ByteVector proof;
  std::string_view without_proof;
};

struct ScramServerFinal {
  std::optional<std::string_view> error;
  ByteVector signature;
};

std::optional<ScramClientFirst> parse_scram_client_first(std::string_view message);
std::optional<ScramServerFirst> parse_scram_server_first(std::string_view message);
std::optional<ScramClientFinal> parse_scram_client_final(std::string_view message);
std::optional<ScramServerFinal> parse_scram_server_final(std::string_view message);

// Replaces ',' with "=2C" and '=' with "=3D".
std::string escape_scram_name(std::string_view name);

}  // namespace cordwood::security
