#include "security/oauth/claim_rules.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/text/strings.h"
#include "security/oauth/oauth_settings.h"

namespace cordwood::security::oauth {
namespace {

constexpr std::string_view kAudienceKey = "sasl.oauthbearer.expected.audience";
constexpr std::string_view kIssuerKey = "sasl.oauthbearer.expected.issuer";

Error bad_token(std::string_view why) {
  return Error{Errc::invalid, fmt::format("the token {}", why)};
}

// Reads a claim that is a string or a list of strings.
Result<std::vector<std::string_view>> texts_of_claim(const Jwt& token, std::string_view claim) {
  const Json value = token.claims[claim];
  std::vector<std::string_view> texts;
  if (!value) return texts;
  for (const Json& item : value.is_array() ? value.items() : std::vector{value}) {
    const std::optional<std::string_view> text = item.text();
    if (!text) return bad_token(fmt::format("has something other than text in its {} claim", claim));
    texts.push_back(*text);
  }
  return texts;
}

Result<void> require_or_waive(const Settings& settings, std::string_view key, std::string_view claim) {
  const std::string waiver = fmt::format("sasl.oauthbearer.allow.unverified.{}", claim);
  if (TRY(settings.flag(waiver, false)) || !settings.list(key).empty()) return {};
  return settings.error(key, fmt::format("set it so that the {} of tokens is checked, or set {}=true", claim, waiver));
}

Result<TimestampMs> check_signed_times(const Jwt& token, TimestampMs now, DurationMs skew) {
  const TimestampMs expires = TRY(token.required_time("exp"));
  const TimestampMs issued = TRY(token.required_time("iat"));
  const TimestampMs starts = TRY(token.optional_time("nbf")).value_or(TimestampMs{0});
  if (now - skew >= expires) return bad_token("has expired");
  if (now + skew < starts) return bad_token("is not valid yet");
  if (expires < issued || expires < starts) return bad_token("expires before it begins");
  return expires;
}

// The broker does not use the scope, but Kafka rejects a blank or repeated one.
Result<void> check_signed_scope(const Jwt& token, std::string_view claim) {
  if (!token.claims[claim].text() && !token.claims[claim].is_array()) return {};
  std::set<std::string_view> seen;
  for (const std::string_view scope : TRY(texts_of_claim(token, claim))) {
    if (java_trimmed(scope).empty() || !seen.insert(java_trimmed(scope)).second) {
      return bad_token("has a blank or repeated scope");
    }
  }
  return {};
}

}  // namespace

Result<SignedClaimRules> SignedClaimRules::from(const Settings& settings) {
  TRY(require_or_waive(settings, kAudienceKey, "audience"));
  TRY(require_or_waive(settings, kIssuerKey, "issuer"));
  SignedClaimRules rules;
  rules.audiences = settings.list(kAudienceKey);
  if (std::string issuer = settings.text(kIssuerKey); !issuer.empty()) rules.issuer = std::move(issuer);
  rules.clock_skew.value =
      1000 * TRY(number_between(settings, "sasl.oauthbearer.clock.skew.seconds", 30, 0, INT32_MAX));
  rules.subject_claim = TRY(required_setting(settings, "sasl.oauthbearer.sub.claim.name", "sub"));
  rules.scope_claim = TRY(required_setting(settings, "sasl.oauthbearer.scope.claim.name", "scope"));
  return rules;
}

Result<Identity> SignedClaimRules::check(const Jwt& token, TimestampMs now) const {
  const TimestampMs expires = TRY(check_signed_times(token, now, clock_skew));
  if (!audiences.empty()) {
    const std::vector<std::string_view> named = TRY(texts_of_claim(token, "aud"));
    if (std::ranges::find_first_of(named, audiences) == named.end()) {
      return bad_token(fmt::format("has no audience that {} lists", kAudienceKey));
    }
  }
  if (issuer && token.claims["iss"].text() != issuer) {
    return bad_token(fmt::format("has another issuer than {}", kIssuerKey));
  }
  TRY(check_signed_scope(token, scope_claim));
  const std::string subject = TRY(token.required_text(subject_claim));
  return Identity{.user = std::string(java_trimmed(subject)), .expires = expires};
}

Result<UnsecuredClaimRules> UnsecuredClaimRules::from(const OAuthOptions& options) {
  constexpr std::string_view kScopeOption = "unsecuredValidatorRequiredScope";
  UnsecuredClaimRules rules;
  rules.subject_claim = option_or(options, "unsecuredValidatorPrincipalClaimName", "sub");
  rules.scope_claim = option_or(options, "unsecuredValidatorScopeClaimName", "scope");
  rules.clock_skew.value = TRY(number_option(options, "unsecuredValidatorAllowableClockSkewMs", 0));
  const std::string required = option_or(options, kScopeOption);
  if (!std::ranges::all_of(required, [](char c) { return c >= ' ' && c <= '~' && c != '"' && c != '\\'; })) {
    return option_error(kScopeOption, "a scope must be printable ASCII without quotes or backslashes");
  }
  for (const std::string_view scope : split_at(required, ' ')) {
    if (!scope.empty()) rules.required_scope.emplace_back(scope);
  }
  return rules;
}

Result<Identity> UnsecuredClaimRules::check(const Jwt& token, TimestampMs now) const {
  if (token.header["alg"].text() != "none" || !token.text.ends_with('.')) {
    return bad_token("is signed, but this listener accepts only unsecured tokens");
  }
  const TimestampMs expires = TRY(token.required_time("exp"));
  const std::optional<TimestampMs> issued = TRY(token.optional_time("iat"));
  std::string subject = TRY(token.required_text(subject_claim));
  std::vector<std::string_view> scopes = TRY(texts_of_claim(token, scope_claim));
  if (issued && *issued > now + clock_skew) return bad_token("was issued in the future");
  if (now - clock_skew >= expires) return bad_token("has expired");
  if (issued && expires <= *issued) return bad_token("expires before it begins");
  std::ranges::transform(scopes, scopes.begin(), java_trimmed);
  for (const std::string& scope : required_scope) {
    if (std::ranges::count(scopes, scope) == 0) return Error{Errc::limit, "the token lacks the scope " + scope};
  }
  return Identity{.user = std::move(subject), .expires = expires};
}

}  // namespace cordwood::security::oauth
