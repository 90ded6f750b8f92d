#include "remote_log/s3/credential_chain.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <thread>

#include "remote_log/s3/s3_testing.h"

namespace cordwood::remote_log::s3::credential_chain_test {
namespace {

using security::response_text;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class CredentialChainTest : public S3Test {
 protected:
  // The access key that signs the next request.
  std::string signer() {
    const std::string header = probe().header("authorization");
    const std::size_t start = header.find('=') + 1;
    return header.substr(start, header.find('/') - start);
  }
  std::string signer_after_restart() {
    opened_store.reset();
    return signer();
  }
  std::string profile(std::string_view section, std::string_view id) const {
    return fmt::format("[{}]\naws_access_key_id = {}\naws_secret_access_key = {}#\n", section, id, secret);
  }
  void write_aiven_file(std::string_view id) {
    write_file("/keys", fmt::format("rsm.config.storage.aws.access.key.id={}\r\naws.secret.access.key={}\r\n"
                                    "aws.session.token=token-{}\r\n",
                                    id, secret, id));
  }
};

TEST_F(CredentialChainTest, TakesTheFirstSource) {
  write_file("/home/.aws/config", profile("default", "config") + profile("profile prod", "prod"));
  set("aws.access.key.id", "setting");
  set("aws.secret.access.key", secret);
  EXPECT_EQ(signer_after_restart(), "setting");
  settings.properties = {};
  settings.variables["AWS_SESSION_TOKEN"] = "session";
  EXPECT_EQ(signer_after_restart(), key_id);
  EXPECT_EQ(server.requests().back().header("x-amz-security-token"), "session");
  forget_key();
  EXPECT_EQ(signer_after_restart(), "config");
  EXPECT_EQ(server.requests().back().header("x-amz-security-token"), "");
  write_file("/home/.aws/credentials", profile("default", "shared"));
  EXPECT_EQ(signer_after_restart(), "shared");
  settings.variables["AWS_PROFILE"] = "prod";
  EXPECT_EQ(signer_after_restart(), "prod");
}

TEST_F(CredentialChainTest, RejectsUnsupportedSourcesAtTheStart) {
  forget_key();
  EXPECT_THAT(open_error(), AllOf(HasSubstr("instance roles"), HasSubstr("AWS_ACCESS_KEY_ID")));
  settings.variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = server.url().describe();
  EXPECT_THAT(open_error(), HasSubstr("AWS_CONTAINER_CREDENTIALS_FULL_URI: Cordwood does not support"));
  for (const std::string key : {"credential_process", "sso_account_id", "role_arn"}) {
    write_file("/home/.aws/config", "[default]\n" + key + " = x\n");
    EXPECT_THAT(open_error(), HasSubstr(key + " (/home/.aws/config line 2): Cordwood does not support"));
  }
  set("aws.credentials.provider.class", "software.amazon.awssdk.auth.credentials.InstanceProfileCredentialsProvider");
  EXPECT_THAT(open_error(), HasSubstr("provider.class (server.properties line 7)"));
  EXPECT_THAT(server.requests(), IsEmpty());
}

TEST_F(CredentialChainTest, RejectsAnIncompleteOrMalformedKeyWithoutShowingIt) {
  set("aws.secret.access.key", secret);
  EXPECT_THAT(open_error(), AllOf(HasSubstr("access.key.id must be set too"), Not(HasSubstr(secret))));
  set("aws.access.key.id", key_id + "\r\nX: y");
  EXPECT_THAT(open_error(), AllOf(HasSubstr("contains a blank"), Not(HasSubstr(key_id))));
  settings.properties = {};
  set("aws.credentials.file", "/keys");
  EXPECT_THAT(open_error(), HasSubstr("cannot use /keys"));
  write_file("/keys", "aws.secret.access.key=" + secret + "\\uZZ");
  EXPECT_THAT(open_error(), AllOf(HasSubstr("escape"), Not(HasSubstr(secret))));
}

TEST_F(CredentialChainTest, RereadsAivensFileAndSurvivesAHalfWrittenOne) {
  set("aws.credentials.file", "/keys");
  write_aiven_file("first");
  EXPECT_EQ(signer(), "first");
  write_aiven_file("second");
  EXPECT_EQ(signer(), "first");
  clock.advance({10'000});
  EXPECT_EQ(probe().header("x-amz-security-token"), "token-second");
  write_file("/keys", "");
  for (int round = 0; round < 2; ++round) {
    clock.advance({10'000});
    EXPECT_EQ(signer(), "second");
  }
  EXPECT_THAT(logger.lines(), ElementsAre(HasSubstr("the previous ones stay in use")));
}

TEST_F(CredentialChainTest, RereadsAProfileWhenItsKeyIsRejected) {
  forget_key();
  write_file("/home/.aws/credentials", profile("default", "old"));
  EXPECT_EQ(signer(), "old");
  write_file("/home/.aws/credentials", profile("default", "new"));
  server.add(error_response(400, "ExpiredToken"));
  EXPECT_EQ(signer(), "new");
}

class WebIdentityTest : public CredentialChainTest {
 protected:
  WebIdentityTest() {
    forget_key();
    settings.variables["AWS_ENDPOINT_URL_STS"] = sts.url().describe();
    settings.variables["AWS_ROLE_ARN"] = "arn:aws:iam::1:role/a";
    settings.variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/token";
    write_file("/token", token + "\n");
  }

  // The lifetime is an hour, by a clock that differs from ours.
  void grant(std::string_view id) {
    sts.add(response_text(
        200,
        fmt::format("<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
                    "<AccessKeyId>{}</AccessKeyId><SecretAccessKey>{}</SecretAccessKey><SessionToken>t</SessionToken>"
                    "<Expiration>2020-02-03T05:00:00Z</Expiration>"
                    "</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>",
                    id, secret),
        "Date: Mon, 03 Feb 2020 04:00:00 GMT\r\n"));
  }
  void pass_minutes(std::int64_t minutes) { clock.advance({minutes * 60'000}); }
  void deny(int status, std::string_view code) {
    sts.add(response_text(status, fmt::format("<ErrorResponse><Error><Code>{}</Code><Message>{}</Message></Error>"
                                              "</ErrorResponse>",
                                              code, token)));
  }

  security::ScriptedServer sts;
  const std::string token = throwaway("token");
};

TEST_F(WebIdentityTest, ExchangesTheCurrentTokenOnFirstUseAndBeforeTheExpiry) {
  store();
  EXPECT_THAT(sts.requests(), IsEmpty());
  deny(400, "IDPCommunicationError");
  grant("first");
  EXPECT_EQ(signer(), "first");
  EXPECT_EQ(sts.requests().at(1).body,
            "Action=AssumeRoleWithWebIdentity&Version=2011-06-15&RoleArn=arn%3Aaws%3Aiam%3A%3A1"
            "%3Arole%2Fa&RoleSessionName=cordwood&WebIdentityToken=" +
                token);
  pass_minutes(54);
  EXPECT_EQ(signer(), "first");
  clock.advance({60'000});
  write_file("/token", "rotated");
  grant("second");
  EXPECT_EQ(signer(), "second");
  EXPECT_THAT(sts.requests().at(2).body, HasSubstr("WebIdentityToken=rotated"));
  server.add(error_response(400, "ExpiredToken"));
  grant("third");
  EXPECT_EQ(signer(), "third");
}

TEST_F(WebIdentityTest, UsesItsCredentialsUntilTheyExpireIfStsRejectsTheToken) {
  grant("first");
  EXPECT_EQ(signer(), "first");
  pass_minutes(56);
  deny(400, "InvalidIdentityToken");
  EXPECT_EQ(signer(), "first");
  EXPECT_EQ(signer(), "first");
  pass_minutes(5);
  deny(400, "InvalidIdentityToken");
  const Error error = store().remove("k", {}).error();
  EXPECT_EQ(error.code, Errc::invalid);
  EXPECT_THAT(error.what, AllOf(HasSubstr("InvalidIdentityToken; check AWS_ROLE_ARN"), Not(HasSubstr(token))));
  EXPECT_FALSE(logger.contains(token));
}

TEST_F(WebIdentityTest, AHungRenewalDelaysOnlyItsOwnRequest) {
  grant("first");
  EXPECT_EQ(signer(), "first");
  pass_minutes(56);
  sts.add("");
  const std::jthread renewer(
      [this](const std::stop_token& stop) { EXPECT_EQ(store().remove("k", stop).error().code, Errc::closed); });
  sts.wait_for_requests(2);
  EXPECT_EQ(signer(), "first");
}

TEST_F(WebIdentityTest, NeedsARoleAndATokenAtTheStart) {
  write_file("/token", "\n");
  EXPECT_EQ(open_error(), "AWS_WEB_IDENTITY_TOKEN_FILE: /token is empty");
  settings.variables.erase("AWS_ROLE_ARN");
  EXPECT_EQ(open_error(), "AWS_WEB_IDENTITY_TOKEN_FILE: AWS_ROLE_ARN must be set too");
}

}  // namespace
}  // namespace cordwood::remote_log::s3::credential_chain_test
