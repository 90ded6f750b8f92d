#include "broker/security/security.h"

#include <algorithm>
#include <optional>
#include <string_view>
#include <utility>

#include "base/log.h"
#include "broker/config.h"
#include "broker/configs/listeners.h"
#include "broker/security/acl/standard_authorizer.h"
#include "broker/security/authentication/authenticator.h"
#include "broker/security/listener_settings.h"
#include "broker/security/quotas/client_quotas.h"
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
  bool is_idle() const override { return first_->is_idle() && second_->is_idle(); }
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

bool has_dynamic_sasl_settings(const Config& config, const metadata::Image& image) {
  return std::ranges::any_of(
      image.config({metadata::ResourceType::broker, std::to_string(config.node_id.value)}),
      [](const auto& setting) { return setting.first.contains("sasl.") || setting.first.contains("reauth"); });
}

}  // namespace

Security::Security() = default;

Security::~Security() = default;

Result<std::shared_ptr<Security>> Security::open(const Config& config, const security::Environment& environment,
                                                 metrics::Registry& registry, Executor& io, Options options) {
  std::shared_ptr<Security> self(new Security());
  if (!options.serves_clients) self->empty_config_ = std::make_unique<const Config>();
  const Config& served = self->empty_config_ ? *self->empty_config_ : config;

  TRY(self->open_authorizer(config, environment, registry, std::move(options.authorizer)));
  self->tls_ = TRY(ListenerTls::open(served, options.stored_image, environment, io));
  self->tokens_ = TRY(DelegationTokens::open(served, environment));
  const Result<void> opened = self->open_authenticator(served, options.stored_image, environment, registry);
  if (!opened) {
    if (options.stored_image == nullptr || !has_dynamic_sasl_settings(served, *options.stored_image)) {
      return opened.error();
    }
    // A dynamic setting can only be corrected on a running broker.
    TRY(self->open_authenticator(served, nullptr, environment, registry));
    environment.logger.error("{}; the dynamic SASL settings are skipped until they are corrected",
                             opened.error().message());
  }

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

void Security::start_token_expiry(metadata::Controller& controller) {
  tokens_->start_expiry(controller);
}

void Security::stop() {
  tokens_->stop();
}

}  // namespace cordwood::broker
