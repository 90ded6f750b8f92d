// SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC 7677) as Kafka uses them: without channel binding or SASLprep, and
// with the extension "tokenauth=true" for delegation tokens (KIP-48).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/types.h"
#include "security/sasl/mechanism.h"

namespace cordwood::security {

// The values are those of requests and metadata records.
enum class ScramMechanism : std::int8_t { sha256 = 1, sha512 = 2 };

inline constexpr std::int32_t kMinScramIterations = 4096;
inline constexpr std::int32_t kMaxScramIterations = 16384;

std::string_view scram_mechanism_name(ScramMechanism mechanism);
std::optional<ScramMechanism> scram_mechanism_named(std::string_view name);
std::optional<ScramMechanism> scram_mechanism_numbered(std::int8_t number);

// What a server stores in place of a password.
struct ScramCredential {
  ByteVector salt;
  ByteVector stored_key;
  ByteVector server_key;
  std::int32_t iterations = 0;
};

// Returns 25 or more printable characters from OpenSSL's generator, for a nonce or a salt.
std::string random_scram_text();

// Derives a credential from a password, which takes milliseconds. `iterations` must be at least 1.
ScramCredential derive_scram_credential(ScramMechanism mechanism, std::string_view password, BytesView salt,
                                        std::int32_t iterations = kMinScramIterations);
// The same for a password that the client has already salted.
ScramCredential scram_credential_from_salted(ScramMechanism mechanism, BytesView salted_password, BytesView salt,
                                             std::int32_t iterations);

// A credential and the identity that a login with it proves.
struct ScramAccount {
  ScramCredential credential;
  Identity identity;
};

// Returns the account with this user name or token id, or nothing. It is called on event loops, from any thread.
using FindScramAccount = std::function<std::optional<ScramAccount>(ScramMechanism mechanism, std::string_view name)>;

struct ScramServerOptions {
  ScramMechanism mechanism = ScramMechanism::sha256;
  FindScramAccount find_user;
  FindScramAccount find_token;  // may be empty
  std::function<std::string()> make_nonce = random_scram_text;
};

std::shared_ptr<const SaslServerFactory> make_scram_server(ScramServerOptions options);

struct ScramClientOptions {
  ScramMechanism mechanism = ScramMechanism::sha256;
  std::string user;       // or a token id
  std::string password;   // or the token's HMAC in Base64
  bool is_token = false;  // sends "tokenauth=true"
  std::function<std::string()> make_nonce = random_scram_text;
};

// The login caches the salted password, so that only its first connection pays for the key derivation.
std::shared_ptr<SaslLogin> make_scram_login(ScramClientOptions options);

}  // namespace cordwood::security
