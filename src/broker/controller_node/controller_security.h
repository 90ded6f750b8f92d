// The authorizer, the mutation quotas and the token settings of a ControllerNode. The node does not authenticate
// anyone.
//
// Thread safety: the controller's executor only.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>

#include "base/executor.h"
#include "base/metrics/registry.h"
#include "base/result.h"
#include "broker/config.h"
#include "broker/metadata/image_delta.h"
#include "broker/security/acl/standard_authorizer.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/tokens/token_settings.h"

namespace cordwood::broker {
class TokenIds;
}

namespace cordwood::broker::controller_node {

class ControllerSecurity {
 public:
  using HostNames = std::set<std::string>;

  // `clock` and `logger` must outlive the object. Errors: those of StandardAuthorizer::open() and
  // TokenSettings::from().
  static Result<std::unique_ptr<ControllerSecurity>> open(const Config& config, const Clock& clock, Logger& logger);
  ~ControllerSecurity();

  // Puts the ACLs, quotas and tokens of a committed image into force.
  void on_image(const std::shared_ptr<const metadata::Image>& image);
  // The same for the next committed image.
  void apply(const metadata::ImageChange& change);

  // Null without authorizer.class.name.
  const Authorizer* authorizer() const { return authorizer_.get(); }
  ClientQuotas& quotas() { return quotas_; }
  const TokenSettings& tokens() const { return tokens_; }
  const TokenIds& token_ids() const { return *token_ids_; }

  // Calls resolvable_hosts() on a thread that starts on first use, because a slow DNS server must not delay the
  // brokers' heartbeats. `done` is posted to `executor`, which must outlive this object.
  void resolve_hosts(HostNames names, Executor& executor, std::function<void(const HostNames&)> done);

 private:
  ControllerSecurity(const Config& config, const Clock& clock);

  const Clock& clock_;
  metrics::Registry registry_;  // not exported
  ClientQuotas quotas_;
  std::shared_ptr<StandardAuthorizer> authorizer_;
  TokenSettings tokens_;
  std::unique_ptr<TokenIds> token_ids_;
  std::unique_ptr<ThreadExecutor> lookup_thread_;
};

}  // namespace cordwood::broker::controller_node
