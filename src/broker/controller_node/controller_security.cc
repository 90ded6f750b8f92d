#include "broker/controller_node/controller_security.h"

#include <utility>

#include "broker/security/quotas/quota_decisions.h"
#include "broker/security/tokens/token_ids.h"

namespace cordwood::broker::controller_node {

ControllerSecurity::ControllerSecurity(const Config& config, const Clock& clock)
    : clock_(clock), quotas_(config, clock, registry_), token_ids_(std::make_unique<TokenIds>()) {}

ControllerSecurity::~ControllerSecurity() = default;

Result<std::unique_ptr<ControllerSecurity>> ControllerSecurity::open(const Config& config, const Clock& clock,
                                                                     Logger& logger) {
  std::unique_ptr<ControllerSecurity> self(new ControllerSecurity(config, clock));
  self->authorizer_ = TRY(StandardAuthorizer::open(config, clock, logger, self->registry_));
  self->tokens_ = TRY(TokenSettings::from(config));
  return self;
}

void ControllerSecurity::on_image(const std::shared_ptr<const metadata::Image>& image) {
  if (authorizer_) authorizer_->update(image);
  quotas_.on_image(*image);
  token_ids_->apply(tokens_, {image->tokens.begin(), image->tokens.end()});
}

void ControllerSecurity::apply(const metadata::ImageChange& change) {
  if (authorizer_) authorizer_->apply(change);
  quotas_.apply(change.delta);
  token_ids_->apply(tokens_, change.delta.tokens);
}

void ControllerSecurity::resolve_hosts(HostNames names, Executor& executor,
                                       std::function<void(const HostNames&)> done) {
  if (!lookup_thread_) lookup_thread_ = std::make_unique<ThreadExecutor>(clock_, "host-lookup");
  lookup_thread_->post([&executor, names = std::move(names), done = std::move(done)]() mutable {
    executor.post([known = resolvable_hosts(names), done = std::move(done)] { done(known); });
  });
}

}  // namespace cordwood::broker::controller_node
