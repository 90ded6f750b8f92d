// The server's side of OAUTHBEARER.
#include <fmt/format.h>

#include <algorithm>
#include <stop_token>
#include <utility>

#include "base/executor.h"
#include "base/log.h"
#include "security/oauth/claim_rules.h"
#include "security/oauth/client_message.h"
#include "security/oauth/key_cache.h"
#include "security/oauth/oauth_settings.h"
#include "security/oauth/oauthbearer.h"
#include "security/oauth/provider_endpoint.h"

namespace cordwood::security::oauth {
namespace {

constexpr std::string_view kServerHandlerKey = "sasl.server.callback.handler.class";
constexpr std::string_view kSignedHandler = "OAuthBearerValidatorCallbackHandler";
constexpr std::string_view kUnsecuredHandler = "internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler";
constexpr std::string_view kJwksUrlKey = "sasl.oauthbearer.jwks.endpoint.url";

// Thread safety: safe for all threads. It must not block.
class TokenValidator {
 public:
  virtual ~TokenValidator() = default;
  virtual Result<Identity> validate(const Jwt& token) = 0;
  // The JSON that a client gets for a failure.
  virtual std::string status_for(const Error& /*error*/) const { return R"({"status":"invalid_token"})"; }
};

class UnsecuredValidator final : public TokenValidator {
 public:
  UnsecuredValidator(UnsecuredClaimRules rules, const Clock& clock) : rules_(std::move(rules)), clock_(clock) {}

  Result<Identity> validate(const Jwt& token) override { return rules_.check(token, clock_.now()); }

  std::string status_for(const Error& error) const override {
    if (error.code != Errc::limit) return TokenValidator::status_for(error);
    return fmt::format(R"({{"status":"insufficient_scope", "scope":"[{}]"}})", fmt::join(rules_.required_scope, ", "));
  }

 private:
  UnsecuredClaimRules rules_;
  const Clock& clock_;
};

class SignedValidator final : public TokenValidator {
 public:
  SignedValidator(SignedClaimRules rules, ProviderEndpoint endpoint, DurationMs refresh_interval, Backoff backoff,
                  const Environment& environment)
      : rules_(std::move(rules)),
        endpoint_(std::move(endpoint)),
        backoff_(backoff),
        clock_(environment.clock),
        thread_(environment.clock, "oauth-keys"),
        keys_(
            {endpoint_.describe(), [this] { return endpoint_.read({}, stop_.get_token()); }, refresh_interval, backoff},
            thread_, environment.clock, environment.logger) {}

  ~SignedValidator() override {
    stop_.request_stop();
    thread_.stop();
  }

  Result<void> load_keys() { return keys_.start(TRY(endpoint_.read_with_retries({}, backoff_, stop_.get_token()))); }

  Result<Identity> validate(const Jwt& token) override {
    TRY(keys_.verify(token));
    return rules_.check(token, clock_.now());
  }

 private:
  SignedClaimRules rules_;
  ProviderEndpoint endpoint_;
  Backoff backoff_;
  const Clock& clock_;
  std::stop_source stop_;
  ThreadExecutor thread_;
  KeyCache keys_;
};

// A bad token takes two rounds: the server sends its status, and fails once the client has acknowledged it.
class BearerServer final : public SaslServer {
 public:
  explicit BearerServer(std::shared_ptr<TokenValidator> validator) : validator_(std::move(validator)) {}

  Result<Step> step(BytesView bytes) override {
    if (!status_.empty()) return Error{Errc::invalid, status_};
    const Result<ClientMessage> message = parse_client_message(as_text(bytes));
    if (!message) {
      detail_ = message.error().what;
      return Error{Errc::invalid,
                   "Authentication failed during authentication due to invalid credentials with SASL mechanism "
                   "OAUTHBEARER"};
    }
    const Result<Jwt> token = Jwt::parse(message->token);
    Result<Identity> identity = token ? validator_->validate(*token) : token.error();
    if (!identity) {
      detail_ = identity.error().what;
      status_ = validator_->status_for(identity.error());
      return Step{.reply = to_vector(as_bytes(status_))};
    }
    if (!message->authorization_id.empty() && message->authorization_id != identity->user) {
      // The message must fit into a response.
      return Error{Errc::invalid,
                   fmt::format("Authentication failed: Client requested an authorization id ({}) that is different "
                               "from the token's principal name ({})",
                               shortened(message->authorization_id), shortened(identity->user))};
    }
    return Step{.identity = std::move(*identity)};
  }

  std::string failure_detail() const override { return detail_; }

 private:
  static std::string_view shortened(const std::string& name) {
    constexpr std::size_t kMaxNameBytes = 1000;
    return name.size() <= kMaxNameBytes ? std::string_view(name) : "too long to show";
  }

  std::shared_ptr<TokenValidator> validator_;
  std::string status_;
  std::string detail_;
};

class BearerServerFactory final : public SaslServerFactory {
 public:
  explicit BearerServerFactory(std::shared_ptr<TokenValidator> validator) : validator_(std::move(validator)) {}
  std::unique_ptr<SaslServer> begin() const override { return std::make_unique<BearerServer>(validator_); }

 private:
  std::shared_ptr<TokenValidator> validator_;
};

Result<std::shared_ptr<TokenValidator>> open_signed_validator(const Settings& settings, const OAuthOptions& options,
                                                              const Environment& environment) {
  // Kafka rereads a changed file at the next login. An event loop cannot, so the file is polled.
  constexpr DurationMs kFilePollInterval{500};
  constexpr DurationMs kMinRefreshInterval{100};
  TRY(kafka_class(settings, "sasl.oauthbearer.jwt.validator.class", {"DefaultJwtValidator", "BrokerJwtValidator"}));
  ProviderEndpoint endpoint = TRY(ProviderEndpoint::open(settings, kJwksUrlKey, options, environment));
  SignedClaimRules rules = TRY(SignedClaimRules::from(settings));
  const Backoff backoff = TRY(Backoff::from(settings, "sasl.oauthbearer.jwks.endpoint."));
  const DurationMs configured{
      TRY(number_between(settings, "sasl.oauthbearer.jwks.endpoint.refresh.ms", 3'600'000, 1, INT64_MAX))};
  const DurationMs interval = endpoint.is_file() ? kFilePollInterval : std::max(configured, kMinRefreshInterval);
  if (rules.audiences.empty()) environment.logger.warn("OAUTHBEARER accepts tokens that are meant for any audience");
  if (!rules.issuer) environment.logger.warn("OAUTHBEARER does not check the issuer of tokens");

  auto validator =
      std::make_shared<SignedValidator>(std::move(rules), std::move(endpoint), interval, backoff, environment);
  if (const Result<void> loaded = validator->load_keys(); !loaded) {
    return settings.error(kJwksUrlKey, "cannot load the signing keys: " + loaded.error().message());
  }
  return validator;
}

Result<std::shared_ptr<TokenValidator>> open_unsecured_validator(const Settings& settings, const OAuthOptions& options,
                                                                 const Environment& environment) {
  const std::string advice = fmt::format("To verify signatures, set listener.name.<listener>.oauthbearer.{}={}{}",
                                         kServerHandlerKey, kOAuthPackage, kSignedHandler);
  // A key set without the handler is usually a mistake that would let anybody in.
  const bool is_intended =
      !settings.text(kServerHandlerKey).empty() ||
      std::ranges::any_of(options, [](const auto& option) { return option.first.starts_with("unsecured"); });
  const bool has_keys = !settings.text(kJwksUrlKey).empty();
  if (has_keys && !is_intended) {
    return settings.error(kJwksUrlKey, "a listener would ignore these keys and accept unsigned tokens. " + advice);
  }
  UnsecuredClaimRules rules = TRY(UnsecuredClaimRules::from(options));
  environment.logger.warn("An OAUTHBEARER listener accepts unsigned tokens{}, so anybody can log in as any user. {}",
                          has_keys ? " and ignores " + settings.describe(kJwksUrlKey) : "", advice);
  return std::make_shared<UnsecuredValidator>(std::move(rules), environment.clock);
}

}  // namespace
}  // namespace cordwood::security::oauth

namespace cordwood::security {

Result<std::shared_ptr<SaslServerFactory>> open_oauthbearer_server(const Settings& settings,
                                                                   const OAuthOptions& options,
                                                                   const Environment& environment) {
  const std::string_view handler =
      TRY(oauth::kafka_class(settings, oauth::kServerHandlerKey, {oauth::kSignedHandler, oauth::kUnsecuredHandler}));
  const auto open = handler == oauth::kSignedHandler ? oauth::open_signed_validator : oauth::open_unsecured_validator;
  return std::make_shared<oauth::BearerServerFactory>(TRY(open(settings, options, environment)));
}

}  // namespace cordwood::security
