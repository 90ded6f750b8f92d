// The delegation tokens (KIP-48) of a broker: it finds their SCRAM credentials, and removes expired ones on a single
// node.
//
// Without delegation.token.secret.key it does nothing and starts no thread.
// Thread safety: safe for all threads. Only one thread at a time may call update(), apply() or ids().
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/sha2.h"
#include "broker/metadata/image_delta.h"
#include "broker/security/tokens/token_settings.h"
#include "security/settings.h"

namespace cordwood::broker {

struct Config;
class TokenIds;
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

  // These take all tokens of an image, or the changes of the next one. They must not run on an event loop, because they
  // derive credentials.
  void update(const metadata::Image& image);
  void apply(const metadata::Changed<std::string, metadata::DelegationToken>& tokens);
  const TokenIds& ids() const;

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
