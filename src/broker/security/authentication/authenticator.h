// Stands between the connections of SASL listeners and the request handlers (docs/contributing/internals/security.md).
//
// It serves the requests of a login itself, and lets other requests pass only while the connection has a valid session.
// Thread safety: safe for all threads. The state of a connection is in its Peer, and only its event loop touches it.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "base/types.h"
#include "broker/exchange.h"
#include "protocol/exchange.h"
#include "security/sasl/scram.h"
#include "security/settings.h"

namespace cordwood::metrics {
class Registry;
}

namespace cordwood::broker {

namespace metadata {
struct Image;
}

class Authenticator {
 public:
  struct Listener {
    std::string name;  // as in Peer::listener_name
    // From listener_settings(). Besides sasl.*, these are read: connections.max.reauth.ms,
    // connection.failed.authentication.delay.ms and java.security.auth.login.config.
    security::Settings settings;
  };

  struct Options {
    std::vector<Listener> listeners;  // those with SASL_PLAINTEXT or SASL_SSL
    // Finds a delegation token by its id. The identity names the token's owner and its expiry. May be empty.
    security::FindScramAccount find_token;
  };

  // Responds to an ApiVersions request that precedes the login, as handle_api_versions() does.
  using ApiVersionsHandler = std::function<void(Exchange)>;

  // Reads the JAAS configurations. Errors name the setting and contain no secret. `registry` and the parts of
  // `environment` must outlive the authenticator and the timers of all event loops.
  static Result<std::unique_ptr<Authenticator>> open(Options options, const security::Environment& environment,
                                                     metrics::Registry& registry);
  ~Authenticator();

  // Makes later logins use the SCRAM credentials in `image`. Until the first call there are none. The first call warns
  // about listeners on which nobody can log in. Calls must not overlap.
  void apply(const std::shared_ptr<const metadata::Image>& image);

  // Call this first for every frame from a SASL listener, on the connection's loop, and before its header is decoded:
  // a frame may be a token without a header. Returns true if the request may go to its handler. Otherwise the
  // authenticator has taken the request, and responds or closes the connection.
  //
  // For a connection that has logged in, it takes no lock and allocates nothing.
  [[nodiscard]] bool admit(protocol::Request& request, const ApiVersionsHandler& api_versions) const;

 private:
  struct State;
  explicit Authenticator(std::unique_ptr<State> state);

  std::unique_ptr<State> state_;
};

}  // namespace cordwood::broker
