// Parses the URLs of identity providers, and encodes form values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"

namespace cordwood::security {

struct Url {
  enum class Scheme : std::uint8_t { file, http, https };

  Scheme scheme = Scheme::file;
  std::string host;  // an IPv6 address has no brackets
  std::uint16_t port = 0;
  std::string target;  // the path and query of a request, or the path of a file

  // Drops the user information and the fragment. Fails with Errc::invalid and a message that quotes nothing.
  static Result<Url> parse(std::string_view text);

  // The value of the Host header.
  std::string authority() const;
  // For messages. It leaves out the query, which may hold a secret.
  std::string describe() const;
};

// Encodes a value for application/x-www-form-urlencoded.
std::string form_encode(std::string_view value);

}  // namespace cordwood::security
