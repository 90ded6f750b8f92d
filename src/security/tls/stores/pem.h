// Reads certificates and private keys from PEM text (RFC 7468).
//
// Blocks may come in any order, and text between them is ignored. Line ends do not matter, because a value from a
// properties file or an environment variable often has spaces or the two characters \n in their place.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "security/tls/openssl_objects.h"

namespace cordwood::security {

// Whether `bytes` is text with at least one BEGIN line.
bool looks_like_pem(std::string_view bytes);

// Returns the certificates in order. Fails if there is none.
Result<std::vector<Certificate>> read_pem_certificates(std::string_view bytes);

// Fails unless there is exactly one private key. It may be PKCS#8, encrypted or not, or an unencrypted key in the
// older RSA or EC format.
Result<PrivateKey> read_pem_private_key(std::string_view bytes, const std::optional<std::string>& password);

}  // namespace cordwood::security
