// The two sides of a SASL exchange. They see only the mechanism's messages; the caller carries those in
// SaslAuthenticate.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/result.h"
#include "base/types.h"

namespace cordwood::security {

struct Identity {
  std::string user;  // without "User:"
  bool is_token_authenticated = false;
  std::optional<TimestampMs> expires;  // the end of the credential's validity, which also ends the session
};

// A server rejects a renewal of a session (KIP-368) that begins less than this after the last one.
inline constexpr DurationMs kMinSaslRenewalInterval{1000};

// Kafka's text for a client that asks to act as another user.
inline constexpr std::string_view kForeignAuthorizationId =
    "Authentication failed: Client requested an authorization id that is different from username";

// The server's side of one login. Thread safety: one thread at a time. It must not block.
class SaslServer {
 public:
  struct Step {
    ByteVector reply;
    std::optional<Identity> identity;  // set when the login has succeeded
  };

  virtual ~SaslServer() = default;
  // Handles the client's next message. An error ends the login, and its text is sent to the client. If the text is
  // empty, the client is only told that its credentials are invalid.
  virtual Result<Step> step(BytesView message) = 0;
  // Why the login failed, for the broker's log. It may say more than the client is told, but contains no secret.
  virtual std::string failure_detail() const { return {}; }
};

// One mechanism of one listener. Thread safety: safe for all threads.
class SaslServerFactory {
 public:
  virtual ~SaslServerFactory() = default;
  virtual std::unique_ptr<SaslServer> begin() const = 0;
};

// The client's side of one login. Thread safety: one thread at a time. It does no I/O.
class SaslClient {
 public:
  virtual ~SaslClient() = default;
  // Takes the server's last reply, which is empty in the first call. Returns the next message, or nothing when the
  // login has succeeded.
  virtual Result<std::optional<ByteVector>> step(BytesView reply) = 0;
};

enum class MayBlock : std::uint8_t { no, yes };

// A client's credentials. Thread safety: safe for all threads.
class SaslLogin {
 public:
  virtual ~SaslLogin() = default;
  virtual std::string_view mechanism() const = 0;
  // OAUTHBEARER may need a new token first. With MayBlock::no it then fetches one in the background and fails, and the
  // caller retries as it does after any failed connection.
  virtual Result<std::unique_ptr<SaslClient>> begin(MayBlock may_block) = 0;
};

}  // namespace cordwood::security
