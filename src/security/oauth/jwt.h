// A JSON Web Token (RFC 7519) in compact form, decoded but not verified.
//
// Errors have Errc::invalid and quote nothing from the token.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/types.h"
#include "security/oauth/json.h"

namespace cordwood::security::oauth {

// Tokens are parsed on event loops, before the client is authenticated.
inline constexpr std::size_t kMaxTokenBytes = 128 * KiB;
// A user name must fit into the strings of responses and records.
inline constexpr std::size_t kMaxClaimTextBytes = 16 * KiB;

struct Jwt {
  std::string text;
  Json header;
  Json claims;
  std::size_t signature_bytes = 0;

  static Result<Jwt> parse(std::string_view text);

  // Reads a claim in seconds since the epoch. Absent if it is missing; an error if it is not a number or is negative.
  Result<std::optional<TimestampMs>> optional_time(std::string_view claim) const;
  Result<TimestampMs> required_time(std::string_view claim) const;
  // Fails unless the claim is a string that is neither blank nor longer than kMaxClaimTextBytes.
  Result<std::string> required_text(std::string_view claim) const;
};

}  // namespace cordwood::security::oauth
