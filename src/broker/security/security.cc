#include "broker/security/security.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/log.h"
#include "broker/config.h"
#include "broker/configs/listeners.h"
#include "broker/configs/security/dynamic_placeholders.h"
#include "broker/configs/security/listener_settings.h"
#include "broker/security/acl/standard_authorizer.h"
#include "broker/security/authentication/authenticator.h"
#include "broker/security/quotas/client_quotas.h"
#include "broker/security/startup_checks.h"
#include "broker/security/tls/listener_tls.h"
#include "broker/security/tokens/delegation_tokens.h"

namespace cordwood::broker {
namespace {

// Charges both throttles, and pauses the client for the longer time.
class ThrottlePair final : public Throttle {
 public:
  ThrottlePair(std::shared_ptr<Throttle> first, std::shared_ptr<Throttle> second)
      : first_(std::move(first)), second_(std::move(second)) {}

  bool needs_meter() const override { return first_->needs_meter() || second_->needs_meter(); }
  DurationMs record(const Exchange& request, const RequestUsage& usage) override {
    const DurationMs pause = first_->record(request, usage);
    return std::max(pause, second_->record(request, usage));
  }

 private:
  std::shared_ptr<Throttle> first_;
  std::shared_ptr<Throttle> second_;
};

std::optional<security::ScramAccount> find_token_account(const DelegationTokens& tokens,
                                                         security::ScramMechanism mechanism, std::string_view id) {
  std::optional<TokenCredential> token =
      tokens.find(id, mechanism == security::ScramMechanism::sha256 ? Sha2::sha256 : Sha2::sha512);
  if (!token) return std::nullopt;
  metadata::ScramCredential& scram = token->scram;
  return security::ScramAccount{
      {std::move(scram.salt), std::move(scram.stored_key), std::move(scram.server_key), scram.iterations},
      {.user = std::move(token->owner), .is_token_authenticated = true, .expires = token->expires}};
}

Result<void> reject_stored_placeholders(const metadata::ConfigValues& stored) {
  for (const auto& [name, value] : stored) TRY(configs::reject_dynamic_placeholder(name, value));
  return {};
}

}  // namespace

Security::Security() = default;

Security::~Security() = default;

Result<std::shared_ptr<Security>> Security::open(const Config& config, const security::Environment& environment,
                                                 metrics::Registry& registry, Executor& io, Options options) {
  std::shared_ptr<Security> self(new Security());
  if (!options.serves_clients) self->empty_config_ = std::make_unique<const Config>();
  const Config& served = self->empty_config_ ? *self->empty_config_ : config;

  TRY(reject_settings_in_java_options(served));
  TRY(self->open_authorizer(config, environment, registry, std::move(options.authorizer)));
  self->tls_ = TRY(ListenerTls::open(served, options.stored_image, environment, io));
  self->tokens_ = TRY(DelegationTokens::open(served, environment));
  TRY(self->open_logins(served, options.stored_image, environment, registry));

  self->quotas_ = std::make_shared<ClientQuotas>(config, environment.clock, registry);
  self->throttle_ = self->quotas_;
  if (options.throttle) self->throttle_ = std::make_shared<ThrottlePair>(self->quotas_, std::move(options.throttle));
  return self;
}

Result<void> Security::open_authorizer(const Config& config, const security::Environment& environment,
                                       metrics::Registry& registry, std::shared_ptr<const Authorizer> custom) {
  acls_ = TRY(StandardAuthorizer::open(config, environment.clock, environment.logger, registry));
  if (acls_ && custom) {
    return Error{Errc::invalid, "authorizer.class.name cannot be combined with StartOptions::authorizer; remove one"};
  }
  authorizer_ = acls_ ? acls_ : std::move(custom);
  return {};
}

Result<void> Security::open_logins(const Config& config, const metadata::Image* image,
                                   const security::Environment& environment, metrics::Registry& registry) {
  const metadata::ConfigValues stored =
      image != nullptr ? stored_sasl_settings(config, *image) : metadata::ConfigValues();
  Result<void> opened = reject_stored_placeholders(stored);
  if (opened) opened = open_authenticator(config, image, environment, registry);
  if (opened) warn_about_stored_sasl_settings(config, stored, environment.logger);
  if (opened || stored.empty()) return opened;
  // A dynamic setting can only be corrected on a running broker.
  const Result<void> fallback = open_authenticator(config, nullptr, environment, registry);
  if (!fallback) {
    if (fallback.error().what == opened.error().what) return opened;
    return Error{fallback.error().code, fmt::format("{}. The dynamic SASL settings do not work either: {}",
                                                    fallback.error().message(), opened.error().message())};
  }
  environment.logger.error("{}; the dynamic SASL settings are skipped until they are corrected",
                           opened.error().message());
  return {};
}

Result<void> Security::open_authenticator(const Config& config, const metadata::Image* image,
                                          const security::Environment& environment, metrics::Registry& registry) {
  Authenticator::Options options;
  for (const ListenerAddress& listener : config.listeners) {
    if (!uses_sasl(configs::security_protocol_of(listener))) continue;
    options.listeners.push_back({listener.name, listener_settings(config, image, listener.name)});
  }
  if (options.listeners.empty()) return {};
  options.find_token = [tokens = tokens_.get()](security::ScramMechanism mechanism, std::string_view id) {
    return find_token_account(*tokens, mechanism, id);
  };
  authenticator_ = TRY(Authenticator::open(std::move(options), environment, registry));
  return {};
}

void Security::on_image(const std::shared_ptr<const metadata::Image>& image) {
  if (acls_) acls_->update(image);
  if (authenticator_) authenticator_->apply(image);
  tokens_->update(*image);
  quotas_->on_image(*image);
  tls_->on_image(*image);
}

void Security::apply(const metadata::ImageChange& change) {
  if (acls_) acls_->apply(change);
  if (authenticator_) authenticator_->apply(change.after);
  tokens_->apply(change.delta.tokens);
  quotas_->apply(change.delta);
  tls_->on_image(*change.after);
}

void Security::start_token_expiry(metadata::Controller& controller) {
  tokens_->start_expiry(controller);
}

void Security::stop() {
  tokens_->stop();
}

}  // namespace cordwood::broker
