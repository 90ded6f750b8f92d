#include "security/sasl/scram.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/text/base64.h"
#include "security/sasl/scram_messages.h"

namespace cordwood::security::scram_test {
namespace {

// The example in RFC 7677, section 3.
const std::string kClientNonce = "rOprNGfwEbeRWgbNEkqO";
const std::string kServerNonce = "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0";
const std::string kSalt = "W22ZaJ0SNY7soEsUEjb6gQ==";
const std::string kClientFirst = "n,,n=user,r=" + kClientNonce;
const std::string kServerFirst = "r=" + kClientNonce + kServerNonce + ",s=" + kSalt + ",i=4096";
const std::string kWithoutProof = "c=biws,r=" + kClientNonce + kServerNonce;
const std::string kClientFinal = kWithoutProof + ",p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=";
const std::string kServerFinal = "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=";

std::unique_ptr<SaslServer> example_server() {
  static const ScramCredential credential =
      derive_scram_credential(ScramMechanism::sha256, "pencil", from_base64(kSalt).value());
  const auto find = [](ScramMechanism, std::string_view) { return ScramAccount{credential, {.user = "user"}}; };
  return make_scram_server({.find_user = find, .make_nonce = [] { return kServerNonce; }})->begin();
}

std::unique_ptr<SaslClient> example_client() {
  static const auto login =
      make_scram_login({.user = "user", .password = "pencil", .make_nonce = [] { return kClientNonce; }});
  return login->begin(MayBlock::no).value();
}

std::string next_message(SaslClient& client, const std::string& reply) {
  const auto message = client.step(as_bytes(reply));
  if (!message) return message.error().what;
  return *message ? std::string(as_text(**message)) : "done";
}

Result<Identity> log_in(const SaslServerFactory& factory, SaslLogin& login) {
  const auto server = factory.begin();
  const auto client = TRY(login.begin(MayBlock::no));
  SaslServer::Step step;
  while (const auto message = TRY(client->step(step.reply))) step = TRY(server->step(*message));
  return step.identity.value();
}

TEST(Scram, ServerFollowsRfc7677) {
  const auto server = example_server();
  const auto first = server->step(as_bytes(kClientFirst)).value();
  EXPECT_EQ(as_text(first.reply), kServerFirst);
  EXPECT_FALSE(first.identity);
  const auto last = server->step(as_bytes(kClientFinal)).value();
  EXPECT_EQ(as_text(last.reply), kServerFinal);
  EXPECT_EQ(last.identity.value().user, "user");
  EXPECT_FALSE(server->step(as_bytes(kClientFinal)));
}

TEST(Scram, ClientFollowsRfc7677) {
  const auto client = example_client();
  EXPECT_EQ(next_message(*client, ""), kClientFirst);
  EXPECT_EQ(next_message(*client, kServerFirst), kClientFinal);
  EXPECT_EQ(next_message(*client, kServerFinal), "done");
}

TEST(Scram, ParsesTheExampleOfRfc5802) {
  const auto first = parse_scram_server_first("r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,s=QSXCR+Q6sek8bf92,i=4096");
  EXPECT_EQ(first.value().nonce, "fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j");
  EXPECT_EQ(first.value().salt.size(), 12U);
  EXPECT_EQ(parse_scram_server_final("v=rmF9pqV8S7suAoZWja4dJRkFsKQ=").value().signature.size(), 20U);
}

TEST(Scram, ServerRejectsEveryChangedFinalMessageAndGivesNoSecondTry) {
  std::vector<std::string> messages = {"", kWithoutProof, kWithoutProof + ",p=", kWithoutProof + ",p=AAAA"};
  for (std::size_t at = 0; at < kClientFinal.size(); ++at) {
    messages.push_back(kClientFinal);
    messages.back()[at] ^= 0x10;
  }
  for (const std::string& message : messages) {
    const auto server = example_server();
    ASSERT_TRUE(server->step(as_bytes(kClientFirst)));
    EXPECT_FALSE(server->step(as_bytes(message))) << message;
    EXPECT_FALSE(server->step(as_bytes(kClientFinal)));
  }
}

TEST(Scram, ServerRejectsMalformedFirstMessages) {
  for (const char* message : {"", "n", "n,,", "n,n=u,r=x", "n,,n=,r=x", "n,,n=u,r=", "n,,n=u", "n,,r=x,n=u",
                              "n,,n=u=,r=x", "n,,n=u=2c,r=x", "n,,n=u,r=a b", "n,,n=u,r=x,", "n,,n=u,r=x,1=2",
                              "n,,m=1,n=u,r=x", "n,a=,n=u,r=x", "y,,n=u,r=x", "n,,n=\u00E9,r=x"}) {
    EXPECT_FALSE(example_server()->step(as_bytes(message))) << message;
  }
  EXPECT_FALSE(example_server()->step(as_bytes("n,,n=u,r=" + std::string(200'000, 'x'))));
}

TEST(Scram, OnlyTheUserNameOfAFirstMessageMayBeLong) {
  const std::string long_text(5'000, 'x');
  EXPECT_TRUE(example_server()->step(as_bytes("n,,n=" + long_text + ",r=" + std::string(4'000, 'x'))));
  EXPECT_FALSE(example_server()->step(as_bytes("n,,n=u,r=" + long_text)));
  EXPECT_FALSE(example_server()->step(as_bytes("n,,n=u,r=x,a=" + long_text)));
}

TEST(Scram, ClientRejectsAServerThatProvesNothing) {
  const auto error_after = [](const std::string& first, const std::string& last = {}) {
    const auto client = example_client();
    next_message(*client, "");
    const std::string message = next_message(*client, first);
    return last.empty() ? message : next_message(*client, last);
  };
  const std::string up_to_iterations = kServerFirst.substr(0, kServerFirst.size() - 4);
  EXPECT_TRUE(error_after("r=other,s=AAAA,i=4096").contains("nonce is invalid"));
  EXPECT_TRUE(error_after(up_to_iterations + "1").contains("asks for 1 iterations"));
  EXPECT_TRUE(error_after(up_to_iterations + "2000000000").contains("asks for 2000000000 iterations"));
  EXPECT_TRUE(error_after(up_to_iterations + "-4096").contains("malformed"));
  EXPECT_TRUE(error_after(kServerFirst, "v=").contains("signature is wrong"));
  EXPECT_TRUE(error_after(kServerFirst, "v=7" + kServerFinal.substr(3)).contains("signature is wrong"));
  EXPECT_TRUE(error_after(kServerFirst, "e=invalid-proof").contains("\"invalid-proof\""));
}

TEST(Scram, TokensAndUsersAreSeparate) {
  constexpr ScramMechanism kMechanism = ScramMechanism::sha512;
  const std::string name = "a,b=c";
  const std::string secret = random_scram_text();
  const ScramCredential credential = derive_scram_credential(kMechanism, secret, as_bytes(random_scram_text()));
  const auto find_token = [&](ScramMechanism, std::string_view id) -> std::optional<ScramAccount> {
    if (id != name) return std::nullopt;
    return ScramAccount{credential, {"owner", true, TimestampMs{5}}};
  };
  const auto find_nobody = [](ScramMechanism, std::string_view) { return std::nullopt; };
  const auto server = make_scram_server({kMechanism, find_nobody, find_token});
  const auto token_login = make_scram_login({kMechanism, name, secret, true});
  const Identity identity = log_in(*server, *token_login).value();
  EXPECT_EQ(identity.user, "owner");
  EXPECT_TRUE(identity.is_token_authenticated);
  EXPECT_EQ(identity.expires, TimestampMs{5});
  EXPECT_FALSE(log_in(*server, *make_scram_login({kMechanism, name, secret, false})));
  EXPECT_FALSE(log_in(*make_scram_server({kMechanism, find_token, {}}), *token_login));
}

TEST(Scram, LoginNoticesANewSalt) {
  const std::string password = random_scram_text();
  const auto login = make_scram_login({.user = "u", .password = password});
  for (const std::string_view salt : {"one", "two"}) {
    ScramAccount account{derive_scram_credential(ScramMechanism::sha256, password, as_bytes(salt)), {.user = "u"}};
    EXPECT_TRUE(log_in(*make_scram_server({.find_user = [&](auto, auto) { return account; }}), *login)) << salt;
  }
}

}  // namespace
}  // namespace cordwood::security::scram_test
