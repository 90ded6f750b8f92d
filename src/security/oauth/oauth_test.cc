#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/executor.h"
#include "base/text/base64.h"
#include "io/memory_file_system.h"
#include "security/oauth/assertion.h"
#include "security/oauth/claim_rules.h"
#include "security/oauth/client_message.h"
#include "security/oauth/key_cache.h"
#include "security/oauth/oauth_settings.h"
#include "security/oauth/oauthbearer.h"
#include "security/oauth/refresh_policy.h"
#include "security/tls/keys_testing.h"

namespace cordwood::security::oauth::oauth_test {
namespace {

using testing::HasSubstr;
using Properties = std::vector<std::pair<std::string, std::string>>;

constexpr std::int64_t kNowSeconds = 1'700'000'000;

std::string token_with(std::string_view claims, std::string_view header = R"({"alg":"none"})") {
  return to_base64_url(as_bytes(header)) + "." + to_base64_url(as_bytes(claims)) + ".";
}

// Writes '|' for the field separator.
std::string fields(std::string text) {
  std::ranges::replace(text, '|', kFieldEnd);
  return text;
}

Settings settings_of(const Properties& properties) {
  Settings settings;
  for (const auto& [key, value] : properties) settings.set(key, value);
  return settings;
}

template <class T>
std::string error_of(const Result<T>& result) {
  return result ? "no error" : result.error().message();
}

class OAuth : public testing::Test {
 protected:
  void write(const std::string& path, std::string_view text) {
    ASSERT_TRUE(io::write_file_atomically(fs, path, as_bytes(text)));
  }

  // Returns the token that a new connection would send.
  static std::string token_of(SaslLogin& login) {
    Result<std::unique_ptr<SaslClient>> client = login.begin(MayBlock::yes);
    if (!client) return client.error().message();
    const ByteVector first = (*client)->step({}).value().value_or(ByteVector());
    return parse_client_message(as_text(first))->token;
  }

  static Properties provider_login(const std::string& url) {
    return {{"sasl.login.callback.handler.class", std::string(kOAuthPackage) + "OAuthBearerLoginCallbackHandler"},
            {"sasl.oauthbearer.token.endpoint.url", url}};
  }

  ManualClock clock{TimestampMs{kNowSeconds * 1000}};
  io::MemFileSystem fs{&clock};
  MemoryLogger logger;
  Environment environment{fs, clock, logger};
};

TEST(OAuthMessage, ParsesWhatItFormats) {
  const ClientMessage message{"a=2Cb", "ab.c-_~+/==", {{"one", "x=y z"}, {"two", "\t"}}};
  EXPECT_EQ(format_client_message(message), fields("n,a=a=2Cb,|auth=Bearer ab.c-_~+/==|one=x=y z|two=\t||"));
  EXPECT_EQ(*parse_client_message(format_client_message(message)), message);
  EXPECT_EQ(parse_client_message(fields("n,,|host=h|auth=bEARER   t||"))->token, "t");
}

TEST(OAuthMessage, RejectsMalformedMessages) {
  for (const char* text : {"",
                           "n",
                           "n,",
                           "n,,",
                           "n,,|",
                           "n,,||",
                           "n,a=,|auth=Bearer t||",
                           "n,x,|auth=Bearer t||",
                           "n,a=a=b,|auth=Bearer t||",
                           "p=x,,|auth=Bearer t||",
                           "n,,auth=Bearer t||",
                           "n,,|auth=Bearer t|",
                           "n,,|auth=Bearer t|||",
                           "n,,|auth=Bearer ||",
                           "n,,|auth=Basic t||",
                           "n,,|auth=Bearer t t||",
                           "n,,|auth=Bearer =||",
                           "n,,|auth=Bearer a=b||",
                           "n,,|auth=Bearer t|k=||",
                           "n,,|auth=Bearer t|k1=v||",
                           "n,,|k|auth=Bearer t||"}) {
    EXPECT_FALSE(parse_client_message(fields(text))) << text;
  }
}

TEST(OAuthMessage, LimitsTheNumberOfFields) {
  std::string text = "n,,|auth=Bearer t|";
  for (std::size_t count = 1; count < kMaxClientFields; ++count) text += "k=v|";
  EXPECT_TRUE(parse_client_message(fields(text + "|")));
  EXPECT_THAT(error_of(parse_client_message(fields(text + "k=v||"))), HasSubstr("more than 256 fields"));
}

TEST(OAuthJwt, BoundsWhatItReads) {
  EXPECT_THAT(error_of(Jwt::parse(std::string(kMaxTokenBytes + 1, '.'))), HasSubstr("128 KiB"));
  EXPECT_FALSE(Jwt::parse(token_with("{\"a\":" + std::string(50'000, '['))));
  EXPECT_FALSE(Jwt::parse(token_with(R"({"sub":"admin\u0000x"})")));
  EXPECT_FALSE(Jwt::parse(token_with("[]")));
  const Jwt token = *Jwt::parse(token_with(fmt::format(R"({{"exp":1e300,"iat":-1,"sub":"{:x<20000}"}})", "")));
  EXPECT_EQ(token.required_time("exp")->value, 4'000'000'000'000'000);
  EXPECT_FALSE(token.optional_time("iat"));
  EXPECT_FALSE(token.required_text("sub"));
}

TEST(OAuthClaims, TheSkewExtendsBothEnds) {
  const Jwt token = *Jwt::parse(token_with(R"({"sub":"a","iat":0,"nbf":100,"exp":200})"));
  const SignedClaimRules rules;
  EXPECT_FALSE(rules.check(token, {69'999}));
  EXPECT_EQ(rules.check(token, {70'000})->expires, TimestampMs{200'000});
  EXPECT_TRUE(rules.check(token, {229'999}));
  EXPECT_FALSE(rules.check(token, {230'000}));
}

TEST(OAuthClaims, AudienceAndIssuerAreRequiredUnlessWaived) {
  Settings settings;
  EXPECT_THAT(error_of(SignedClaimRules::from(settings)), HasSubstr("sasl.oauthbearer.expected.audience"));
  settings.set("sasl.oauthbearer.allow.unverified.audience", "true");
  EXPECT_THAT(error_of(SignedClaimRules::from(settings)), HasSubstr("sasl.oauthbearer.expected.issuer"));
  settings.set("sasl.oauthbearer.allow.unverified.issuer", "true");
  const Jwt token = *Jwt::parse(token_with(R"({"sub":"a","iat":0,"exp":200,"aud":"x"})"));
  EXPECT_TRUE(SignedClaimRules::from(settings)->check(token, {0}));
  settings.set("sasl.oauthbearer.expected.audience", "y");
  EXPECT_FALSE(SignedClaimRules::from(settings)->check(token, {0}));
}

TEST(OAuthKeys, SkipsUnusableKeys) {
  const KeySet set = *KeySet::parse(R"({"keys":[7, {"kty":"oct","k":"AA"}, {"kty":"RSA"}, {"kty":"EC"},
      {"kty":"EC","crv":"P-256"}, {"kty":"EC","crv":"P-256","x":"AQ","y":"AQ"}, {"kty":"RSA","use":"enc"}]})");
  EXPECT_EQ(set.size(), 0);
  EXPECT_EQ(set.skipped().size(), 6);
  EXPECT_THAT(error_of(KeySet::parse("{\n\"keys\": [,")), HasSubstr("line 2"));
  EXPECT_FALSE(KeySet::parse("{}"));
}

TEST(OAuthKeys, AKeyServesOnlyItsAlgorithm) {
  const std::string modulus = to_base64_url(as_bytes(std::string(256, '\xff')));
  const KeySet set =
      *KeySet::parse(fmt::format(R"({{"keys":[{{"kty":"RSA","alg":"PS256","e":"AQAB","n":"{}"}}]}})", modulus));
  EXPECT_EQ(set.verify(*Jwt::parse(token_with("{}", R"({"alg":"RS256"})"))).error().code, Errc::not_found);
  EXPECT_THAT(error_of(set.verify(*Jwt::parse(token_with("{}", R"({"alg":"PS256"})")))),
              HasSubstr("signature is wrong"));
}

TEST_F(OAuth, UnknownKeysCauseFewRefreshesAndFailuresAreRetried) {
  ManualExecutor executor(clock);
  int loads = 0;
  std::string text = R"({"keys":[]})";
  const auto load = [&]() -> Result<std::string> {
    ++loads;
    return text;
  };
  KeyCache cache({"keys", load, DurationMs{100'000}, Backoff{}}, executor, clock, logger);
  ASSERT_TRUE(cache.start(text));
  const auto loads_after = [&](std::int64_t ms) {
    clock.advance({ms});
    executor.run_ready();
    return loads;
  };
  const Jwt unknown = *Jwt::parse(token_with("{}", R"({"alg":"RS256","kid":"new"})"));
  EXPECT_EQ(loads_after(99'999), 0);
  EXPECT_EQ(loads_after(1), 1);
  for (int second = 0; second < 10; ++second) {
    EXPECT_FALSE(cache.verify(unknown));
    EXPECT_EQ(loads_after(999), 2);
  }
  EXPECT_EQ(loads_after(10), 3);

  text = "broken";
  EXPECT_EQ(loads_after(100'000), 4);
  EXPECT_EQ(loads_after(100), 5);
  EXPECT_EQ(loads_after(199), 5);
  EXPECT_EQ(loads_after(1), 6);
  EXPECT_EQ(std::ranges::count_if(logger.lines(), [](const std::string& line) { return line.starts_with("WARN"); }), 1);
}

TEST(OAuthRefresh, FollowsTheWindowWithinTheBuffers) {
  const RefreshPolicy policy;
  const auto seconds = [&](std::int64_t issued, std::int64_t expires, double jitter = 0) {
    return policy.refresh_time({issued * 1000}, {expires * 1000}, {0}, jitter).value / 1000;
  };
  EXPECT_EQ(seconds(0, 3600), 2880);
  EXPECT_EQ(seconds(0, 3600, 1), 3060);
  EXPECT_EQ(seconds(0, 1000), 700);
  EXPECT_EQ(seconds(-10'000, 1000), 60);
  EXPECT_EQ(seconds(0, 100), 80);
}

TEST_F(OAuth, AClientReplacesItsTokenBeforeItExpiresAndSurvivesAFailure) {
  const auto expiring_after = [](std::int64_t seconds) {
    return token_with(fmt::format(R"({{"sub":"a","exp":{}}})", kNowSeconds + seconds));
  };
  write("/token", expiring_after(100));
  const std::shared_ptr<SaslLogin> login =
      *open_oauthbearer_login(settings_of(provider_login("file:/token")), {}, environment);
  EXPECT_EQ(token_of(*login), expiring_after(100));
  write("/token", expiring_after(200));
  clock.advance({79'000});
  EXPECT_EQ(token_of(*login), expiring_after(100));
  clock.advance({7'000});
  EXPECT_EQ(token_of(*login), expiring_after(200));
  write("/token", "opaque");
  clock.advance({113'000});
  EXPECT_EQ(token_of(*login), expiring_after(200));
  EXPECT_TRUE(logger.contains("the current token stays in use"));
  clock.advance({1000});
  EXPECT_EQ(token_of(*login), "cannot get an OAuth token: /token: the token is not a JWT with three parts");
}

TEST_F(OAuth, ACallerThatMayNotBlockGetsTokensFromTheBackground) {
  const SystemClock real_clock;
  const auto token_for = [&](std::string_view user) {
    return token_with(fmt::format(R"({{"sub":"{}","exp":{}}})", user, (real_clock.now().value / 1000) + 1));
  };
  write("/token", token_for("first"));
  const std::shared_ptr<SaslLogin> login =
      *open_oauthbearer_login(settings_of(provider_login("file:/token")), {}, {fs, real_clock, logger});
  const auto wait_for_user = [&](std::string_view user) {
    const MonotonicNs deadline = real_clock.monotonic() + to_ns(DurationMs{120'000});
    for (; real_clock.monotonic() < deadline; std::this_thread::yield()) {
      Result<std::unique_ptr<SaslClient>> client = login->begin(MayBlock::no);
      if (!client) continue;
      const ByteVector first = (*client)->step({}).value().value_or(ByteVector());
      if (Jwt::parse(parse_client_message(as_text(first))->token)->claims["sub"].text() == user) return true;
    }
    return false;
  };
  ASSERT_TRUE(wait_for_user("first"));
  write("/token", token_for("second"));
  EXPECT_TRUE(wait_for_user("second"));
}

TEST_F(OAuth, AnEntryWithoutOptionsFailsOnlyWhenItLogsIn) {
  const std::shared_ptr<SaslLogin> login = open_oauthbearer_login({}, {}, environment).value();
  EXPECT_THAT(login->begin(MayBlock::no).error().what, HasSubstr("unsecuredLoginStringClaim_sub"));
}

TEST_F(OAuth, BothSidesCompleteALoginAndAFailure) {
  const OAuthOptions client_options = {{"unsecuredLoginStringClaim_sub", "a\"b"},
                                       {"unsecuredLoginLifetimeSeconds", "60"}};
  const std::shared_ptr<SaslLogin> login = *open_oauthbearer_login({}, client_options, environment);
  const auto factory = [&](const OAuthOptions& options) { return *open_oauthbearer_server({}, options, environment); };
  std::unique_ptr<SaslClient> client = *login->begin(MayBlock::no);
  const ByteVector first = client->step({}).value().value_or(ByteVector());
  const SaslServer::Step accepted = *factory({})->begin()->step(first);
  EXPECT_EQ(accepted.identity.value_or(Identity()).user, "a\"b");
  EXPECT_EQ(accepted.identity.value_or(Identity()).expires, clock.now() + DurationMs{60'000});
  EXPECT_EQ(*client->step(accepted.reply), std::nullopt);

  client = *login->begin(MayBlock::no);
  const std::unique_ptr<SaslServer> strict = factory({{"unsecuredValidatorRequiredScope", "x"}})->begin();
  const SaslServer::Step rejected = *strict->step(client->step({}).value().value_or(ByteVector()));
  EXPECT_FALSE(rejected.identity);
  EXPECT_EQ(*client->step(rejected.reply), ByteVector{std::byte{1}});
  EXPECT_FALSE(client->step({}));
  EXPECT_EQ(error_of(strict->step(first)), as_text(rejected.reply));
}

TEST_F(OAuth, ClientErrorsNameTheSetting) {
  const auto error_with = [&](const Properties& more, const OAuthOptions& options = {}) {
    Settings settings = settings_of(provider_login("http://127.0.0.1/token"));
    for (const auto& [key, value] : more) settings.set(key, value);
    return error_of(open_oauthbearer_login(settings, options, environment));
  };
  EXPECT_THAT(error_with({}), HasSubstr("client.id: set it"));
  EXPECT_THAT(error_with({}, {{"clientId", "a"}}), HasSubstr("client.secret: set it"));
  EXPECT_THAT(error_with({}, {{"extension_auth", "x"}}), HasSubstr("extension_auth"));
  EXPECT_THAT(error_with({{std::string(kAllowedUrlsKey), "http://127.0.0.1/"}}), HasSubstr("is not listed in"));
  EXPECT_THAT(error_with({{"sasl.oauthbearer.jwt.retriever.class", "my.Own"}}), HasSubstr("my.Own"));
  EXPECT_THAT(error_with({{"sasl.login.refresh.window.factor", "2"}}), HasSubstr("from 0.5 to 1"));
  EXPECT_THAT(error_with({{"sasl.login.callback.handler.class", ""}}, {{"clientId", "a"}}),
              HasSubstr("unsecuredLoginStringClaim_sub"));
}

TEST_F(OAuth, AnAssertionNeedsAKeyThatFits) {
  const std::string passphrase = random_test_password();
  write("/key.pem", TestCertificate::authority().key_pem(passphrase));
  Settings settings = settings_of({{"sasl.oauthbearer.assertion.private.key.file", "/key.pem"}});
  EXPECT_THAT(error_of(open_assertion_source(settings, environment)), HasSubstr("the passphrase is wrong"));
  settings.set("sasl.oauthbearer.assertion.private.key.passphrase", passphrase);
  EXPECT_THAT(error_of(open_assertion_source(settings, environment)), HasSubstr("does not fit"));
  settings.set("sasl.oauthbearer.assertion.algorithm", "es256");
  const Jwt assertion = *Jwt::parse(*open_assertion_source(settings, environment).value()());
  EXPECT_EQ(assertion.signature_bytes, 64);
  EXPECT_EQ(*assertion.required_time("iat"), clock.now());
  settings.set(std::string(kAllowedFilesKey), "/other.pem");
  EXPECT_THAT(error_of(open_assertion_source(settings, environment)), HasSubstr("is not listed in"));
}

}  // namespace
}  // namespace cordwood::security::oauth::oauth_test
