#include "broker/configs/security/security_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/configs/config_providers.h"
#include "broker/configs/security/listener_settings.h"
#include "io/memory_file_system.h"

namespace cordwood::broker::configs::security_settings_test {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

constexpr const char* kSaslListener =
    "listeners=CLIENT://:1\nlistener.security.protocol.map=CLIENT:SASL_SSL,C:SASL_SSL\nsasl.enabled.mechanisms=PLAIN\n";
constexpr const char* kMember = "process.roles=broker\ncontroller.quorum.bootstrap.servers=localhost:2\n";

class SecuritySettings : public testing::Test {
 protected:
  Result<Config> read(const std::string& text) { return Config::from_file(text, "s.properties", {}, logger_); }
  std::string error_of(const std::string& text) {
    const Result<Config> config = read(text);
    return config ? "accepted" : config.error().what;
  }

  MemoryLogger logger_;
};

TEST_F(SecuritySettings, ASecuredFileIsAcceptedWithoutWarnings) {
  const Config config = read(R"(
listeners=SSL://:1,CLIENT://:2,CONTROLLER://:3
listener.security.protocol.map=SSL:SSL,CLIENT:sasl_ssl,CONTROLLER:SASL_SSL
controller.listener.names=CONTROLLER
security.inter.broker.protocol=SSL
ssl.keystore.location=/k
listener.name.client.sasl.enabled.mechanisms=PLAIN,OAUTHBEARER
listener.name.client.plain.sasl.jaas.config=x
listener.name.client.oauthbearer.sasl.oauthbearer.expected.issuer=me
listener.name.controller.plain.sasl.jaas.config=x
principal.builder.class=org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder
authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer
super.users=User:admin
)")
                            .value();
  EXPECT_THAT(logger_.lines(), IsEmpty());
  EXPECT_EQ(config.listeners.at(1).protocol, "SASL_SSL");
  EXPECT_EQ(config.controller_listener.protocol, "SASL_SSL");
  EXPECT_EQ(config.inter_broker_listener_name, "SSL");
  EXPECT_EQ(config.origins.at("ssl.keystore.location"), "s.properties line 6");
}

TEST_F(SecuritySettings, TheProtocolMapSecuresTheDefaultListener) {
  EXPECT_EQ(read("listener.security.protocol.map=PLAINTEXT:SSL").value().listeners.at(0).protocol, "SSL");
}

TEST_F(SecuritySettings, RejectsWhatCannotBeHonoured) {
  const std::string sasl = kSaslListener;
  const std::string member = sasl + kMember + "inter.broker.listener.name=CLIENT\n";
  const std::pair<std::string, const char*> cases[] = {
      {"listeners=SASL_SSL://:1", "default is GSSAPI, and Cordwood does not support Kerberos"},
      {sasl + "sasl.enabled.mechanisms=PLAIN,GSSAPI", "GSSAPI (Kerberos)"},
      {sasl + "listener.name.client.sasl.enabled.mechanisms=plain", "does not support plain; choose from PLAIN"},
      {sasl + "sasl.enabled.mechanisms=", "is empty"},
      {sasl + "listener.name.client.ssl.client.auth=yes", "configuration listener.name.client.ssl.client.auth"},
      {sasl + "listener.name.client.ssl.client.atuh=required", "mean 'listener.name.client.ssl.client.auth'"},
      {sasl + "listener.name.client.plain.sasl.jaas.confg=x", "mean 'listener.name.client.plain.sasl.jaas.config'"},
      {sasl + "listener.name.client.principal.builder.class=a.B", "cannot run Java classes"},
      {sasl + "listener.name.CLIENT.ssl.client.auth=required", "only as listener.name.client.ssl.client.auth"},
      {sasl + "listener.name.client.ssl.require.certificates=true", "may ask for protection"},
      {"KAFKA_AUTHORIZER_CLASS_NAME=a.B", "only as authorizer.class.name; change it in s.properties line 1"},
      {"principal.builder.class=a.B", "change it in s.properties line 1"},
      {"client.quota.callback.class=a.B", "cannot run Java classes"},
      {"security.providers=a.B", "cannot run Java classes"},
      {member, "sasl.mechanism.inter.broker.protocol is not set"},
      {member + "sasl.mechanism.inter.broker.protocol=OAUTHBEARER", "must be included in sasl.enabled.mechanisms"},
      {member + "sasl.mechanism.inter.broker.protocol=PLAIN\ncontroller.listener.names=C",
       "sasl.mechanism.controller.protocol is not set"},
      {std::string(kMember) + "listeners=SSL://a:1\ncontroller.listener.names=C", "No security protocol defined"},
  };
  for (const auto& [text, message] : cases) EXPECT_THAT(error_of(text), HasSubstr(message)) << text;
}

TEST_F(SecuritySettings, WarnsAboutProtectionThatIsNotInForce) {
  const std::string sasl = kSaslListener;
  const std::pair<std::string, const char*> cases[] = {
      {"ssl.client.auth=required", "no listener uses SSL or SASL_SSL"},
      {"sasl.enabled.mechanisms=PLAIN", "no listener uses SASL"},
      {"super.users=User:a", "authorizer.class.name is not set"},
      {"listener.name.plaintext.ssl.client.auth=required", "the listener uses PLAINTEXT"},
      {sasl + "ssl.client.auth=required", "set listener.name.client.ssl.client.auth"},
      {sasl + "listener.name.other.ssl.client.auth=required", "belongs to no listener"},
  };
  for (const auto& [text, message] : cases) {
    MemoryLogger logger;
    ASSERT_TRUE(Config::from_file(text, "s.properties", {}, logger)) << text;
    EXPECT_THAT(logger.lines(), ElementsAre(HasSubstr(message))) << text;
  }
}

TEST_F(SecuritySettings, TheLinesOfABrokenSecretAppearNowhere) {
  const Config config =
      read("listeners=SSL://:1\nssl.keystore.key=first\nLineTwo\nLineThree=\nnum.partitions=2").value();
  EXPECT_THAT(logger_.lines(), ElementsAre(testing::AllOf(HasSubstr("line 3"), Not(HasSubstr("LineTwo")))));
  EXPECT_THAT(config.given,
              ElementsAre(testing::Key("listeners"), testing::Key("num.partitions"), testing::Key("ssl.keystore.key")));
}

TEST_F(SecuritySettings, ASecuredListenerNeedsItsPlaceholdersResolved) {
  io::MemFileSystem fs;
  const ProviderSources sources{fs, [](std::string_view) { return std::optional<std::string>(); }};
  for (const char* key : {"ssl.key.password", "listener.name.ssl.plain.sasl.jaas.config"}) {
    std::vector<Setting> settings = {{key, "${env:NONE}"}};
    EXPECT_TRUE(resolve_placeholders(settings, sources)) << key;
    settings.push_back({"listeners", "SSL://:1"});
    EXPECT_FALSE(resolve_placeholders(settings, sources)) << key;
  }
}

TEST_F(SecuritySettings, DescribeConfigsHidesWhatKafkaHides) {
  Config config;
  const std::vector<std::string> hidden = {"super.users", "allow.everyone.if.no.acl.found",
                                           "listener.name.a.plain.sasl.jaas.config", "listener.name.a.ssl.keystore.key",
                                           "listener.name.a.my.secret"};
  for (const std::string& name : hidden) config.given[name] = "1";
  config.given["listener.name.a.plain.connections.max.reauth.ms"] = "1";
  config.given["listener.name.a.ssl.keystore.location"] = "1";
  std::size_t seen = 0;
  for (const ConfigEntry& entry : describe_broker_configs(config, {})) {
    if (!config.given.contains(entry.name)) continue;
    ++seen;
    const bool is_hidden = std::ranges::count(hidden, entry.name) > 0;
    EXPECT_EQ(entry.sensitive, is_hidden) << entry.name;
    EXPECT_EQ(entry.value.has_value(), !is_hidden) << entry.name;
    EXPECT_EQ(entry.synonyms.at(0).value.has_value(), !is_hidden) << entry.name;
  }
  EXPECT_EQ(seen, config.given.size());
}

TEST_F(SecuritySettings, AListenerSeesItsOwnKeysFirstAndNoDynamicSystemProperty) {
  Config config = read(std::string(kSaslListener) +
                       "ssl.client.auth=required\nssl.keystore.type=JKS\nlistener.name.client.ssl.keystore.type=PEM\n")
                      .value();
  config.java_options = "-Xmx1g -Djava.security.auth.login.config=/static";
  metadata::Image image;
  image.configs[{metadata::ResourceType::broker, "1"}] = {{"listener.name.client.ssl.keystore.location", "/new"},
                                                          {"java.security.auth.login.config", "/dynamic"},
                                                          {"plain.sasl.jaas.config", "x"}};
  const security::Settings settings = listener_settings(config, &image, "CLIENT");
  EXPECT_EQ(settings.describe("ssl.keystore.type"), "listener.name.client.ssl.keystore.type (s.properties line 6)");
  EXPECT_EQ(settings.text("ssl.keystore.location"), "/new");
  EXPECT_EQ(settings.text("java.security.auth.login.config"), "/static");
  EXPECT_FALSE(settings.find("ssl.client.auth"));
  EXPECT_FALSE(settings.find("plain.sasl.jaas.config"));
  config.given["cordwood.sasl.jaas.file"] = "/own";
  EXPECT_EQ(listener_settings(config, nullptr, "CLIENT").text("java.security.auth.login.config"), "/own");
}

TEST_F(SecuritySettings, DynamicValuesAreCheckedToo) {
  EXPECT_THAT(validate_dynamic_broker_configs({}, {}, {{"listener.name.a.principal.builder.class", "a.B"}}, false),
              testing::Optional(HasSubstr("cannot run Java classes")));
  EXPECT_EQ(validate_dynamic_broker_configs({}, {}, {{"listener.name.a.max.connections", "5"}}, true), std::nullopt);
}

}  // namespace
}  // namespace cordwood::broker::configs::security_settings_test
