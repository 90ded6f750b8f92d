#include "security/oauth/jwt.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>

#include "base/text/base64.h"
#include "base/text/strings.h"

namespace cordwood::security::oauth {
namespace {

Result<Json> decode_token_part(std::string_view part, std::string_view name) {
  if (const std::optional<ByteVector> bytes = from_base64(part, Base64Alphabet::either)) {
    if (Result<Json> value = Json::parse_object(as_text(*bytes))) return value;
  }
  return Error{Errc::invalid, fmt::format("the token's {} is not a JSON object in Base64", name)};
}

}  // namespace

Result<Jwt> Jwt::parse(std::string_view text) {
  if (text.size() > kMaxTokenBytes) return Error{Errc::invalid, "the token is larger than 128 KiB"};
  if (std::ranges::count(text, '.') != 2) return Error{Errc::invalid, "the token is not a JWT with three parts"};
  const std::vector<std::string_view> parts = split_at(text, '.');
  const std::optional<ByteVector> signature = from_base64(parts[2], Base64Alphabet::either);
  if (!signature) return Error{Errc::invalid, "the token's signature is not Base64"};
  Json header = TRY(decode_token_part(parts[0], "header"));
  Json claims = TRY(decode_token_part(parts[1], "payload"));
  return Jwt{std::string(text), std::move(header), std::move(claims), signature->size()};
}

Result<std::optional<TimestampMs>> Jwt::optional_time(std::string_view claim) const {
  // Over 100,000 years. Later times are cut to it, so that arithmetic on them cannot overflow.
  constexpr double kMaxSeconds = 4e12;
  const Json value = claims[claim];
  if (!value) return std::optional<TimestampMs>();
  const std::optional<double> seconds = value.number();
  if (!seconds || *seconds < 0) return Error{Errc::invalid, fmt::format("the token's {} claim is not a time", claim)};
  return std::optional(TimestampMs{std::llround(std::min(*seconds, kMaxSeconds) * 1000)});
}

Result<TimestampMs> Jwt::required_time(std::string_view claim) const {
  const std::optional<TimestampMs> value = TRY(optional_time(claim));
  if (!value) return Error{Errc::invalid, fmt::format("the token has no {} claim", claim)};
  return *value;
}

Result<std::string> Jwt::required_text(std::string_view claim) const {
  const std::string_view value = claims[claim].text().value_or("");
  if (java_trimmed(value).empty())
    return Error{Errc::invalid, fmt::format("the token has no text in its {} claim", claim)};
  if (value.size() > kMaxClaimTextBytes) {
    return Error{Errc::invalid, fmt::format("the token's {} claim is longer than 16 KiB", claim)};
  }
  return std::string(value);
}

}  // namespace cordwood::security::oauth
