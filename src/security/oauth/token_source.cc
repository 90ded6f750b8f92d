#include "security/oauth/token_source.h"

#include <fmt/format.h>

#include <utility>

#include "base/clock.h"
#include "base/text/base64.h"
#include "base/text/strings.h"
#include "base/text/text_encoding.h"
#include "security/oauth/assertion.h"
#include "security/oauth/client_message.h"
#include "security/oauth/json.h"
#include "security/oauth/oauth_settings.h"
#include "security/oauth/provider_endpoint.h"

namespace cordwood::security::oauth {
namespace {

constexpr std::string_view kLoginHandlerKey = "sasl.login.callback.handler.class";
constexpr std::string_view kProviderLogin = "OAuthBearerLoginCallbackHandler";
constexpr std::string_view kUnsecuredLogin = "internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler";
constexpr std::string_view kTokenUrlKey = "sasl.oauthbearer.token.endpoint.url";
constexpr std::string_view kClientIdKey = "sasl.oauthbearer.client.credentials.client.id";
constexpr std::string_view kClientSecretKey = "sasl.oauthbearer.client.credentials.client.secret";

// Builds the request for one token.
using Grant = std::function<Result<HttpQuery>()>;

Result<std::map<std::string, std::string>> extensions_of(const OAuthOptions& options, std::string_view prefix) {
  std::map<std::string, std::string> extensions;
  for (const auto& [name, value] : options) {
    if (!name.starts_with(prefix)) continue;
    const std::string key = name.substr(prefix.size());
    if (!is_valid_extension(key, value)) {
      return option_error(name, "an extension needs a name of letters other than \"auth\", and an ASCII value");
    }
    extensions.emplace(key, value);
  }
  return extensions;
}

// The first character of `text` separates its items.
Json list_claim_of(std::string_view text) {
  Json list = Json::array();
  if (text.size() <= 1) return list;
  for (const std::string_view item : split_at(text.substr(1), text.front())) {
    if (!list.append(Json::string(item))) return {};
  }
  return list;
}

Result<Json> unsecured_claims(const OAuthOptions& options) {
  Json claims = Json::object();
  for (const auto& [name, text] : options) {
    Json value;
    if (name.starts_with("unsecuredLoginStringClaim_")) {
      value = Json::string(text);
    } else if (name.starts_with("unsecuredLoginListClaim_")) {
      value = list_claim_of(text);
    } else if (name.starts_with("unsecuredLoginNumberClaim_")) {
      if (const std::optional<double> number = parse_real(java_trimmed(text))) value = Json::real(*number);
    } else {
      continue;
    }
    const std::string claim = name.substr(name.find('_') + 1);
    if (claim == "iat" || claim == "exp") return option_error(name, "use unsecuredLoginLifetimeSeconds instead");
    if (!claims.set(claim, value)) return option_error(name, "the value does not fit the claim's type");
  }
  return claims;
}

Result<TokenSource> open_unsecured_source(const OAuthOptions& options, const Clock& clock) {
  TokenSource source{.blocks = false, .name = "the JAAS options"};
  source.subject_claim = option_or(options, "unsecuredLoginPrincipalClaimName", "sub");
  source.extensions = TRY(extensions_of(options, "unsecuredLoginExtension_"));
  const std::int64_t lifetime = TRY(number_option(options, "unsecuredLoginLifetimeSeconds", 3600));
  const Json given = TRY(unsecured_claims(options));
  if (java_trimmed(given[source.subject_claim].text().value_or("")).empty()) {
    Error error =
        option_error("unsecuredLoginStringClaim_" + source.subject_claim,
                     fmt::format("an unsecured token needs it. To get tokens from an identity provider, set {}={}{}",
                                 kLoginHandlerKey, kOAuthPackage, kProviderLogin));
    if (!options.empty()) return error;
    // As in Kafka, an entry without options suits a listener that only validates tokens. Only a login fails.
    source.fetch = [error](const std::stop_token& /*stop*/) -> Result<std::string> { return error; };
    return source;
  }
  source.fetch = [given, lifetime, &clock](const std::stop_token& /*stop*/) -> Result<std::string> {
    // Whole seconds keep "iat" from lying ahead of a server whose clock is slightly behind.
    const std::int64_t now_ms = clock.now().value;
    Json claims = Json::object();
    claims.set_all(given);
    claims.set("iat", Json::integer(now_ms / 1000));
    claims.set("exp", Json::integer(((now_ms + 999) / 1000) + lifetime));
    return fmt::format("{}.{}.", to_base64_url(as_bytes(R"({"alg":"none"})")),
                       to_base64_url(as_bytes(claims.to_string())));
  };
  return source;
}

// A setting takes precedence over the older JAAS option.
std::string setting_or_option(const Settings& settings, std::string_view key, const OAuthOptions& options,
                              std::string_view option) {
  const std::string value = settings.text(key);
  return value.empty() ? option_or(options, option) : value;
}

std::string form_field(std::string_view name, std::string_view value) {
  return value.empty() ? "" : fmt::format("&{}={}", name, form_encode(value));
}

// `form` is followed by the assertion as the field `field`.
Result<Grant> assertion_grant(std::string form, std::string field, const Settings& settings,
                              const Environment& environment) {
  AssertionSource assertion = TRY(open_assertion_source(settings, environment));
  return Grant(
      [form = std::move(form), field = std::move(field), assertion = std::move(assertion)]() -> Result<HttpQuery> {
        const std::string text = TRY(assertion());
        return HttpQuery{.form = form + form_field(field, text)};
      });
}

Result<Grant> jwt_bearer_grant(const Settings& settings, const Environment& environment) {
  return assertion_grant("grant_type=" + form_encode("urn:ietf:params:oauth:grant-type:jwt-bearer") +
                             form_field("scope", settings.text("sasl.oauthbearer.scope")),
                         "assertion", settings, environment);
}

Result<Grant> client_credentials_grant(const Settings& settings, const OAuthOptions& options,
                                       const Environment& environment) {
  std::string id = setting_or_option(settings, kClientIdKey, options, "clientId");
  const std::string scope = setting_or_option(settings, "sasl.oauthbearer.scope", options, "scope");
  const std::string form = "grant_type=client_credentials";
  if (has_assertion(settings)) {
    return assertion_grant(
        form + form_field("scope", scope) + form_field("client_id", id) +
            form_field("client_assertion_type", "urn:ietf:params:oauth:client-assertion-type:jwt-bearer"),
        "client_assertion", settings, environment);
  }
  std::string secret = setting_or_option(settings, kClientSecretKey, options, "clientSecret");
  if (id.empty()) return settings.error(kClientIdKey, "set it, or the JAAS option clientId");
  if (secret.empty()) return settings.error(kClientSecretKey, "set it, or the JAAS option clientSecret");
  const bool encodes = TRY(settings.flag("sasl.oauthbearer.header.urlencode", false));
  if (encodes) {
    id = form_encode(id);
    secret = form_encode(secret);
  }
  // Without that setting Kafka sends the scope as it is, so users may have encoded it themselves.
  const std::string scope_field = encodes || scope.empty() ? form_field("scope", scope) : "&scope=" + scope;
  const HttpQuery query{.form = form + scope_field, .authorization = "Basic " + to_base64(as_bytes(id + ":" + secret))};
  return Grant([query]() -> Result<HttpQuery> { return query; });
}

Result<std::string> token_of_response(const std::string& body, const std::string& url) {
  if (const Result<Json> response = Json::parse_object(body)) {
    for (const std::string_view member : {"access_token", "id_token"}) {
      const std::string_view token = java_trimmed((*response)[member].text().value_or(""));
      if (!token.empty()) return std::string(token);
    }
  }
  return Error{Errc::invalid, url + ": the response is not a JSON object with an access_token"};
}

Result<TokenSource> open_provider_source(const Settings& settings, const OAuthOptions& options,
                                         const Environment& environment) {
  const std::string_view retriever = TRY(kafka_class(
      settings, "sasl.oauthbearer.jwt.retriever.class",
      {"DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "JwtBearerJwtRetriever", "FileJwtRetriever"}));
  TRY(kafka_class(settings, "sasl.oauthbearer.jwt.validator.class",
                  {"DefaultJwtValidator", "ClientJwtValidator", "BrokerJwtValidator"}));
  const ProviderEndpoint endpoint = TRY(ProviderEndpoint::open(settings, kTokenUrlKey, options, environment));
  if (!retriever.empty() && retriever != "DefaultJwtRetriever" &&
      endpoint.is_file() != (retriever == "FileJwtRetriever")) {
    return settings.error(kTokenUrlKey, fmt::format("{} cannot use this kind of URL", retriever));
  }
  TokenSource source{.name = endpoint.describe()};
  source.subject_claim = TRY(required_setting(settings, "sasl.oauthbearer.sub.claim.name", "sub"));
  source.extensions = TRY(extensions_of(options, "extension_"));
  if (endpoint.is_file()) {
    source.fetch = [endpoint](const std::stop_token& stop) -> Result<std::string> {
      const std::string text = TRY(endpoint.read({}, stop));
      return std::string(trim_blanks(text));
    };
    return source;
  }
  const Backoff backoff = TRY(Backoff::from(settings, "sasl.login."));
  const Grant grant =
      TRY(retriever == "JwtBearerJwtRetriever" ? jwt_bearer_grant(settings, environment)
                                               : client_credentials_grant(settings, options, environment));
  source.fetch = [endpoint, backoff, grant](const std::stop_token& stop) -> Result<std::string> {
    const HttpQuery query = TRY(grant());
    const std::string body = TRY(endpoint.read_with_retries(query, backoff, stop));
    return token_of_response(body, endpoint.describe());
  };
  return source;
}

}  // namespace

Result<TokenSource> open_token_source(const Settings& settings, const OAuthOptions& options,
                                      const Environment& environment) {
  TRY(kafka_class(settings, "sasl.login.class", {"internals.OAuthBearerRefreshingLogin"}));
  TRY(kafka_class(settings, "sasl.client.callback.handler.class", {"internals.OAuthBearerSaslClientCallbackHandler"}));
  if (TRY(kafka_class(settings, kLoginHandlerKey, {kProviderLogin, kUnsecuredLogin})) == kProviderLogin) {
    return open_provider_source(settings, options, environment);
  }
  return open_unsecured_source(options, environment.clock);
}

}  // namespace cordwood::security::oauth
