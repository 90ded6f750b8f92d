// Owns a broker's TLS contexts, authenticator, authorizer, quotas and delegation tokens
// (docs/contributing/internals/security.md).
//
// Life cycle:
//   1. open() reads the key stores and JAAS configurations, before the broker writes to its directories.
//   2. on_image() gets the first complete image before any request is served, and apply() every later one.
//   3. stop() ends the background work before the controller is destroyed.
//
// Thread safety: on_image() and apply() run on the metadata thread. The accessors are safe for all threads.
#pragma once

#include <cstdint>
#include <memory>

#include "base/result.h"
#include "broker/metadata/image_delta.h"
#include "security/settings.h"

namespace cordwood {
class Executor;
}

namespace cordwood::metrics {
class Registry;
}

namespace cordwood::broker {

class Authenticator;
class Authorizer;
class ClientQuotas;
struct Config;
class DelegationTokens;
class ListenerTls;
class StandardAuthorizer;
class Throttle;
namespace metadata {
class Controller;
struct Image;
}  // namespace metadata

class Security {
 public:
  struct Options {
    // The metadata on disk, or null. It supplies the dynamic settings of the listeners.
    const metadata::Image* stored_image = nullptr;
    bool serves_clients = true;                    // see Broker::StartOptions
    std::shared_ptr<const Authorizer> authorizer;  // the host program's, or null
    std::shared_ptr<Throttle> throttle;            // the host program's, or null
  };

  // Errors name the setting and contain no secret. `io` must allow blocking. All references, and the parts of
  // `environment`, must outlive the object.
  static Result<std::shared_ptr<Security>> open(const Config& config, const security::Environment& environment,
                                                metrics::Registry& registry, Executor& io, Options options);
  ~Security();

  // Puts the ACLs, credentials, quotas and TLS settings of a complete image into force.
  void on_image(const std::shared_ptr<const metadata::Image>& image);
  // The same for the next image.
  void apply(const metadata::ImageChange& change);
  // Only for a single node: starts to remove expired delegation tokens.
  void start_token_expiry(metadata::Controller& controller);
  // Idempotent.
  void stop();

  ListenerTls& tls() const { return *tls_; }
  // Null if no listener uses SASL.
  const Authenticator* authenticator() const { return authenticator_.get(); }
  // The StandardAuthorizer or the host program's authorizer. Null allows everything.
  const std::shared_ptr<const Authorizer>& authorizer() const { return authorizer_; }
  ClientQuotas& quotas() const { return *quotas_; }
  // The quotas, together with the host program's throttle.
  const std::shared_ptr<Throttle>& throttle() const { return throttle_; }
  DelegationTokens& tokens() const { return *tokens_; }

 private:
  Security();
  Result<void> open_authorizer(const Config& config, const security::Environment& environment,
                               metrics::Registry& registry, std::shared_ptr<const Authorizer> custom);
  Result<void> open_logins(const Config& config, const metadata::Image* image, const security::Environment& environment,
                           metrics::Registry& registry);
  Result<void> open_authenticator(const Config& config, const metadata::Image* image,
                                  const security::Environment& environment, metrics::Registry& registry);

  std::unique_ptr<const Config> empty_config_;  // stands in for the broker's if it serves no clients
  std::unique_ptr<ListenerTls> tls_;
  std::unique_ptr<DelegationTokens> tokens_;  // before authenticator_, which looks up tokens
  std::unique_ptr<Authenticator> authenticator_;
  std::shared_ptr<StandardAuthorizer> acls_;
  std::shared_ptr<const Authorizer> authorizer_;
  std::shared_ptr<ClientQuotas> quotas_;
  std::shared_ptr<Throttle> throttle_;
};

}  // namespace cordwood::broker
