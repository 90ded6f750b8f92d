// Fuzz entry point: the first message of OAUTHBEARER, a token's header and claims, a key set, and a provider's URL.
#include <cstdint>
#include <span>
#include <string>

#include "base/bytes.h"
#include "base/check.h"
#include "base/text/base64.h"
#include "security/http/url.h"
#include "security/oauth/claim_rules.h"
#include "security/oauth/client_message.h"
#include "security/oauth/key_set.h"

namespace cordwood::security::oauth {
namespace {

// The generator of P-256 and a modulus of ones. Neither is anybody's key.
const KeySet& fixed_keys() {
  static const KeySet kKeys =
      *KeySet::parse(R"({"keys":[{"kty":"EC","crv":"P-256","x":"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY",)"
                     R"("y":"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU"},{"kty":"RSA","e":"AQAB","n":")" +
                     to_base64_url(as_bytes(std::string(256, '\xff'))) + R"("}]})");
  CHECK(kKeys.size() == 2, "only {} keys", kKeys.size());
  return kKeys;
}

void check_token(std::string_view text) {
  constexpr TimestampMs kNow{1'000'000};
  const Result<Jwt> token = Jwt::parse(text);
  if (!token) return;
  CHECK(!fixed_keys().verify(*token), "a token without a real signature was verified");
  const SignedClaimRules rules{.audiences = {"kafka"}, .issuer = "issuer"};
  for (const Result<Identity>& identity :
       {rules.check(*token, kNow), UnsecuredClaimRules{.required_scope = {"read"}}.check(*token, kNow)}) {
    if (!identity) continue;
    CHECK(!identity->user.empty() && !identity->user.contains('\0'), "an invalid user name");
    CHECK(identity->expires > kNow - rules.clock_skew, "an expired token was accepted");
  }
}

void check_input(std::string_view text) {
  if (const Result<ClientMessage> message = parse_client_message(text)) {
    CHECK(*parse_client_message(format_client_message(*message)) == *message, "the message has changed");
    check_token(message->token);
  }
  // The fuzzer cannot mutate JSON through Base64, so the input is also read as a header, a line feed and claims.
  if (const std::size_t end = text.find('\n'); end != std::string_view::npos) {
    const std::string start =
        to_base64_url(as_bytes(text.substr(0, end))) + "." + to_base64_url(as_bytes(text.substr(end + 1))) + ".";
    for (const std::size_t size : {0, 64, 256}) check_token(start + to_base64_url(as_bytes(std::string(size, 'x'))));
  }
  if (const Result<KeySet> keys = KeySet::parse(text)) {
    CHECK(keys->size() + keys->skipped().size() < text.size(), "more keys than bytes");
  }
  if (const Result<Url> url = Url::parse(text); url && url->scheme != Url::Scheme::file) {
    CHECK((url->authority() + url->target).find_first_of("\r\n ") == std::string::npos, "the URL breaks a request");
  }
}

}  // namespace
}  // namespace cordwood::security::oauth

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  cordwood::security::oauth::check_input(cordwood::as_text(std::as_bytes(std::span(data, size))));
  return 0;
}
