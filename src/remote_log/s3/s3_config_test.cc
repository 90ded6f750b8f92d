#include "remote_log/s3/s3_config.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>

#include "remote_log/s3/aws_sources.h"
#include "remote_log/s3/s3_testing.h"

namespace cordwood::remote_log::s3::s3_config_test {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

// No test contacts an endpoint that it names.
class S3ConfigTest : public S3Test {
 protected:
  S3ConfigTest() { settings.variables.erase("AWS_ENDPOINT_URL"); }

  Result<S3Config> config() {
    const security::Settings sources = TRY(gather_sources(settings, fs));
    return resolve_s3_config(settings, sources, {fs, clock, logger});
  }
  std::string url() { return config()->endpoint.route.url.describe(); }
  std::string sts_url() {
    const auto endpoint = resolve_sts_endpoint(*config(), *gather_sources(settings, fs), {fs, clock, logger});
    return endpoint ? endpoint->route.url.describe() : endpoint.error().what;
  }
};

TEST_F(S3ConfigTest, DerivesTheEndpointsOfAwsFromTheRegion) {
  EXPECT_EQ(url(), "https://archive.s3.us-east-1.amazonaws.com/");
  settings.variables["AWS_DEFAULT_REGION"] = "cn-north-1";
  EXPECT_EQ(url(), "https://archive.s3.cn-north-1.amazonaws.com.cn/");
  settings.variables["AWS_REGION"] = "eu-west-1";
  EXPECT_EQ(sts_url(), "https://sts.eu-west-1.amazonaws.com/");
  set("s3.region", "us-west-2");
  settings.bucket = "with.dots";
  EXPECT_EQ(url(), "https://s3.us-west-2.amazonaws.com/with.dots/");
  settings.variables["AWS_USE_FIPS_ENDPOINT"] = "true";
  settings.variables["AWS_USE_DUALSTACK_ENDPOINT"] = "true";
  EXPECT_EQ(url(), "https://s3-fips.dualstack.us-west-2.amazonaws.com/with.dots/");
  EXPECT_EQ(sts_url(), "https://sts-fips.us-west-2.api.aws/");
}

TEST_F(S3ConfigTest, TakesTheEndpointFromTheFirstSource) {
  write_file("/home/.aws/config", "[default]\nendpoint_url = http://profile.invalid\n");
  EXPECT_EQ(url(), "http://profile.invalid/archive/");
  EXPECT_EQ(sts_url(), "http://profile.invalid/");
  write_file("/home/.aws/config",
             "[default]\nendpoint_url = http://profile.invalid\nservices = own\ns3 =\n  addressing_style = virtual\n"
             "[services own]\ns3 =\n  endpoint_url = http://services.invalid\n");
  EXPECT_EQ(url(), "http://archive.services.invalid/");
  write_file("/home/.aws/config", "");
  settings.variables["AWS_ENDPOINT_URL"] = "http://all.invalid:9000/base";
  EXPECT_EQ(url(), "http://all.invalid:9000/base/archive/");
  settings.variables["AWS_ENDPOINT_URL_S3"] = "http://s3.invalid";
  EXPECT_EQ(url(), "http://s3.invalid/archive/");
  set("s3.endpoint.url", "http://setting.invalid");
  EXPECT_EQ(url(), "http://archive.setting.invalid/");
  set("s3.path.style.access.enabled", "true");
  EXPECT_EQ(url(), "http://setting.invalid/archive/");
}

TEST_F(S3ConfigTest, NeverPutsTheBucketBeforeAnAddressOrABareName) {
  set("s3.endpoint.url", "http://localhost:9000");
  EXPECT_EQ(url(), "http://localhost:9000/archive/");
  set("s3.path.style.access.enabled", "false");
  set("s3.endpoint.url", "http://[::1]:9000");
  EXPECT_EQ(url(), "http://[::1]:9000/archive/");
}

TEST_F(S3ConfigTest, NeverSendsAnotherProvidersTokenToAws) {
  set("s3.endpoint.url", "http://127.0.0.1:9000");
  EXPECT_THAT(sts_url(), HasSubstr("needs AWS_ENDPOINT_URL_STS"));
}

TEST_F(S3ConfigTest, NamesABadSettingWithItsLine) {
  const S3Settings good = settings;
  const std::pair<std::string, std::string> cases[] = {
      {"s3.region", "eu/west"},
      {"s3.endpoint.url", "localhost:9000"},
      {"s3.endpoint.url", "http://user:" + secret + "@localhost"},
      {"s3.endpoint.url", "http://localhost:0"},
      {"s3.path.style.access.enabled", "yes"},
      {"s3.storage.class", "standard"},
      {"s3.multipart.upload.part.size", "5242879"},
      {"s3.api.call.timeout", "0"},
      {"s3.api.call.attempt.timeout", "1s"},
  };
  for (const auto& [key, value] : cases) {
    settings = good;
    set(key, value);
    EXPECT_THAT(config().error().what, AllOf(HasSubstr(key + " (server.properties line 7): "), Not(HasSubstr(secret))));
  }
  settings = good;
  settings.bucket = "a/b";
  EXPECT_THAT(config().error().what, HasSubstr("s3.bucket.name"));
  settings = good;
  settings.variables["AWS_CA_BUNDLE"] = "/missing.pem";
  EXPECT_THAT(config().error().what, AllOf(HasSubstr("AWS_CA_BUNDLE"), HasSubstr("/missing.pem")));
}

TEST_F(S3ConfigTest, ReadsProfilesAsPeopleSaveThem) {
  const std::string text =
      "# mine\r\n[ profile  prod ] ; live\r\n  Region=eu-west-1 # Ireland\r\n  output =\r\n  max_attempts = 9";
  std::string utf16 = "\xFF\xFE";
  for (const char c : text) utf16 += {c, '\0'};
  settings.variables["AWS_PROFILE"] = "prod";
  settings.variables["AWS_CONFIG_FILE"] = "~/other";
  set("s3.endpoint.url", "http://127.0.0.1:9000");
  for (const std::string& saved : {text, "\xEF\xBB\xBF" + text, utf16}) {
    write_file("/home/other", saved);
    EXPECT_EQ(config()->region.value, "eu-west-1");
    EXPECT_EQ(config()->region.origin, "region (/home/other line 3)");
    EXPECT_EQ(config()->max_attempts, 9);
  }
}

TEST_F(S3ConfigTest, NamesTheLineOfABadProfileWithoutQuotingIt) {
  write_file("/home/.aws/credentials", "[default]\n" + secret + "\n");
  EXPECT_EQ(config().error().what, "/home/.aws/credentials line 2: expected [section] or key = value");
  write_file("/home/.aws/credentials", "[default]\n");
  settings.variables["AWS_PROFILE"] = "typo";
  EXPECT_THAT(config().error().what, AllOf(HasSubstr("AWS_PROFILE"), HasSubstr("\"typo\"")));
}

TEST_F(S3ConfigTest, ReachesAVirtualHostThroughTheProxyOfTheJvm) {
  set("s3.endpoint.url", "http://store.invalid");
  settings.properties.set("-Dhttp.proxyHost", "127.0.0.1");
  settings.properties.set("-Dhttp.proxyPort", std::to_string(server.url().port));
  const auto request = probe();
  EXPECT_EQ(request.line(), "DELETE http://archive.store.invalid/k");
  EXPECT_EQ(request.header("host"), "archive.store.invalid");
}

}  // namespace
}  // namespace cordwood::remote_log::s3::s3_config_test
