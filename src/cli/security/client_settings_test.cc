#include "cli/security/client_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "command/session_testing.h"
#include "security/client_security.h"

namespace cordwood::cli::client_settings_test {
namespace {

using testing::HasSubstr;
using testing::Not;

class ClientSettings : public testing::Test {
 protected:
  ClientSettings() {
    test_.session.variable = [this](std::string_view name) {
      const auto found = variables_.find(std::string(name));
      return found == variables_.end() ? std::nullopt : std::optional(found->second);
    };
  }

  void write(const std::string& path, std::string_view text) {
    test_.files.open(path, io::OpenMode::truncate).value()->write_at(FilePosition{0}, as_bytes(text)).value();
  }
  static Properties with_providers(Properties properties) {
    properties.emplace_back("config.providers", "env,file");
    properties.emplace_back("config.providers.env.class",
                            "org.apache.kafka.common.config.provider.EnvVarConfigProvider");
    properties.emplace_back("config.providers.file.class",
                            "org.apache.kafka.common.config.provider.FileConfigProvider");
    return properties;
  }
  std::string error_of(const Properties& properties) {
    const auto opened = open_client_security(properties, test_.session);
    return opened ? "no error" : opened.error().message();
  }

  TestSession test_;
  std::map<std::string, std::string> variables_;
};

TEST_F(ClientSettings, LoadNothingForPlaintext) {
  EXPECT_EQ(open_client_security({{"ssl.truststore.location", "/missing"}}, test_.session).value(), nullptr);
}

TEST_F(ClientSettings, ResolveDeclaredProviders) {
  variables_["USER"] = "alice";
  write("/secrets", "word=${env:USER}\n");
  Properties properties = with_providers({{"a", "old"}, {"a", "${env:USER}/${file:/secrets:word}/${other:x}"}});
  ASSERT_TRUE(resolve_config_providers(properties, test_.session));
  EXPECT_EQ(property(properties, "a"), "alice/${env:USER}/${other:x}");
}

TEST_F(ClientSettings, KeepPlaceholdersWithoutADeclaration) {
  variables_["USER"] = "alice";
  Properties properties = {{"ssl.key.password", "${env:USER}"}};
  ASSERT_TRUE(resolve_config_providers(properties, test_.session));
  EXPECT_EQ(property(properties, "ssl.key.password"), "${env:USER}");
}

TEST_F(ClientSettings, RejectAnUnresolvedPlaceholderOnlyInASecurityProperty) {
  Properties unrelated = with_providers({{"database.url", "${env:UNSET}"}});
  EXPECT_TRUE(resolve_config_providers(unrelated, test_.session));
  Properties properties = with_providers({{"sasl.jaas.config", "hush ${env:UNSET}"}});
  const auto resolved = resolve_config_providers(properties, test_.session);
  ASSERT_FALSE(resolved);
  EXPECT_THAT(resolved.error().what, HasSubstr("${env:UNSET} for configuration sasl.jaas.config"));
  EXPECT_THAT(resolved.error().what, Not(HasSubstr("hush")));
}

TEST_F(ClientSettings, FindTheJaasFileInKafkaOpts) {
  const Properties properties = {{"security.protocol", " sasl_plaintext"}, {"sasl.mechanism", "PLAIN"}};
  EXPECT_THAT(error_of(properties), HasSubstr("sasl.jaas.config"));
  write("/client.jaas", R"(KafkaClient {
    org.apache.kafka.common.security.plain.PlainLoginModule required username="alice" password="unused"; };)");
  variables_["KAFKA_OPTS"] = "-Xmx1g -Djava.security.auth.login.config=/client.jaas";
  const auto opened = open_client_security(properties, test_.session);
  ASSERT_TRUE(opened) << opened.error().message();
  EXPECT_EQ((*opened)->sasl->mechanism(), "PLAIN");
  EXPECT_EQ((*opened)->tls, nullptr);
}

TEST_F(ClientSettings, RejectKerberosAndJavaClasses) {
  EXPECT_THAT(error_of({{"security.protocol", "SASL_PLAINTEXT"}}), HasSubstr("Kerberos"));
  EXPECT_THAT(error_of({{"security.protocol", "SSL"}, {"ssl.engine.factory.class", "com.example.Engines"}}),
              HasSubstr("ssl.engine.factory.class"));
}

TEST(WithoutSecret, HidesArgumentsThatSetOne) {
  for (const char* secret : {"SCRAM-SHA-256=[pasword=x]", "a=1,listener.name.a.ssl.key.password=x",
                             "--add-config=sasl.jaas.config=[x]", "ssl.keystore.key=x"}) {
    EXPECT_EQ(without_secret(secret), "[hidden]");
  }
  for (const char* harmless : {"retention.ms=5", "SCRAM-SHA-256", "--delete-config"}) {
    EXPECT_EQ(without_secret(harmless), harmless);
  }
}

}  // namespace
}  // namespace cordwood::cli::client_settings_test
