// The delegation tokens (KIP-48) of a broker: it finds their SCRAM credentials, and removes expired ones on a single
// node.
//
// Without delegation.token.secret.key it does nothing and starts no thread.
// Thread safety: safe for all threads. Only one thread at a time may call update().
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/sha2.h"
#include "broker/metadata/image.h"
#include "broker/security/tokens/token_settings.h"
#include "security/settings.h"

namespace cordwood::broker {

struct Config;
namespace metadata {
class Controller;
}

// A client logs in with the token's id as its user name and the SCRAM extension tokenauth=true.
struct TokenCredential {
  metadata::ScramCredential scram;
  std::string owner;  // the name that the client gets, without "User:"
  TimestampMs expires;
};

class DelegationTokens {
 public:
  static Result<std::unique_ptr<DelegationTokens>> open(const Config& config, const security::Environment& environment);
  ~DelegationTokens();

  const TokenSettings& settings() const;

  // Takes the tokens of a new image. It must not run on an event loop, because it derives credentials.
  void update(const metadata::Image& image);

  // Returns nothing if there is no such token. `hash` is that of the SCRAM mechanism. An event loop may call it.
  std::optional<TokenCredential> find(std::string_view token_id, Sha2 hash) const;

  // Only for a single node. Removes expired tokens through `controller` until stop() is called.
  void start_expiry(metadata::Controller& controller);
  // Ends all background work. Call it before the controller is destroyed. Idempotent.
  void stop();

 private:
  struct State;
  explicit DelegationTokens(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace cordwood::broker
