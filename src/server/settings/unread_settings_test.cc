#include "server/settings/unread_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "io/memory_file_system.h"
#include "server/settings/container_defaults.h"

namespace cordwood::server::unread_settings_test {
namespace {

using testing::HasSubstr;
using testing::Not;

constexpr const char* kStarts = "starts";

class UnreadSettings : public testing::Test {
 protected:
  void write(const io::Path& path, std::string_view text) {
    fs_.create_directories(io::Path(io::parent_of(path))).value();
    io::write_file_atomically(fs_, path, as_bytes(text)).value();
  }
  std::string outside(const Variables& variables, const RunBroker& command = {}) {
    const Result<BrokerSettings> loaded = load_broker_settings(command, {fs_, variables}, std::nullopt, logger_);
    return loaded ? kStarts : loaded.error().what;
  }
  std::string inside(Variables variables, const RunBroker& command = {}) {
    variables["CORDWOOD_CONTAINER"] = "1";
    return outside(variables, command);
  }
  // The listeners are SSL-EXT with TLS, and SASL_INT with TLS and SASL.
  std::string secured(Variables variables) {
    variables.insert({{"KAFKA_LISTENERS", "SSL-EXT://:1,SASL_INT://:2,CONTROLLER://:3"},
                      {"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "SSL-EXT:SSL,SASL_INT:SASL_SSL,CONTROLLER:SSL"},
                      {"KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER"},
                      {"KAFKA_SASL_ENABLED_MECHANISMS", "PLAIN,OAUTHBEARER"}});
    return inside(variables);
  }

  io::MemFileSystem fs_;
  MemoryLogger logger_;
};

struct Request {
  const char* name;
  const char* value;
  const char* right_name;
};

TEST_F(UnreadSettings, AMisspelledRequestStopsAnOpenBroker) {
  const std::vector<Request> requests = {
      {"KAFKA_AUTHORIZER_CLASS", "a.B", "KAFKA_AUTHORIZER_CLASS_NAME"},
      {"KAFKA_AUTHORISER_CLASS_NAME", "a.B", "KAFKA_AUTHORIZER_CLASS_NAME"},
      {"KAFKA_AUTHORIZER__CLASS___NAME", "a.B", "KAFKA_AUTHORIZER_CLASS_NAME"},
      {"kafka_authorizer_class_name", "a.B", "KAFKA_AUTHORIZER_CLASS_NAME"},
      {"KAFKA-AUTHORIZER-CLASS-NAME", "a.B", "KAFKA_AUTHORIZER_CLASS_NAME"},
      {"KAFKA_CFG_AUTHORIZER_CLASS_NAME", "a.B", "KAFKA_AUTHORIZER_CLASS_NAME"},
      {"KAFKA_CFG_LISTENERS", "SASL_PLAINTEXT://:9092", "KAFKA_LISTENERS"},
      {"KAFKA_LISTENER", "PLAINTEXT://:1, ssl://:2", "KAFKA_LISTENERS"},
      {"KAFKA_LISTENERS_SECURITY_PROTOCOL_MAP", "PLAINTEXT:SSL", "KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"},
      {"KAFKA_TLS_CLIENT_AUTH", "required", "KAFKA_SSL_CLIENT_AUTH"},
      {"KAFKA_CORDWOOD_INSPECTOR_TOKENS", "the-value", "KAFKA_CORDWOOD_INSPECTOR_TOKEN"},
  };
  for (const auto& [name, value, right_name] : requests) {
    for (const std::string& error : {outside({{name, value}}), inside({{name, value}})}) {
      EXPECT_THAT(error, testing::AllOf(HasSubstr(name), HasSubstr(std::string("to ") + right_name)));
      EXPECT_THAT(error, Not(HasSubstr(value)));
    }
    EXPECT_EQ(outside({{name, value}}, {.ephemeral = true}), kStarts) << name;
    EXPECT_EQ(inside({{name, ""}}), kStarts) << name;
  }
}

TEST_F(UnreadSettings, AMisspelledRequestStopsASecuredBroker) {
  constexpr const char* kCertificates = "KAFKA_LISTENER_NAME_SSL___EXT_SSL_CLIENT_AUTH";
  const std::vector<Request> requests = {
      {"KAFKA_SSL_CLIENT_AUTHENTICATION", "true", "KAFKA_SSL_CLIENT_AUTH"},
      {"KAFKA_SSL_CLEINT_AUTH", "requested", "KAFKA_SSL_CLIENT_AUTH"},
      {"ssl.client.auth", "required", "KAFKA_SSL_CLIENT_AUTH"},
      {"KAFKA_SSL_ENABLED_PROTOCOL", "TLSv1.3", "KAFKA_SSL_ENABLED_PROTOCOLS"},
      {"KAFKA_LISTENER_NAME_SSL_EXT_SSL_CLIENT_AUTH", "required", kCertificates},
      {"KAFKA_LISTENER_NAME_SSL__EXT_SSL_CLIENT_AUTH", "required", kCertificates},
      {"KAFKA_LISTENER_NAME_SSL-ETX_SSL_CLIENT_AUTH", "required", kCertificates},
      {"KAFKA_LISTENER_NAME_SSL-EXT_CLIENT_AUTH", "required", kCertificates},
      {"KAFKA_LISTENER_NAME_SSL-EXT_PLAIN_SSL_CLIENT_AUTH", "required", kCertificates},
      {"KAFKA_LISTENER_NAME_PUBLIC_SSL_CLIENT_AUTH", "required", kCertificates},
      {"KAFKA_LISTENERS_SSL-EXT_SSL_CLIENT_AUTH", "required", kCertificates},
      {"KAFKA_TLS_SSL-EXT_CLIENT_AUTH", "required", kCertificates},
      {"KAFKA_LISTENER_NAME_SSL-EXT_SSL_NEED_CERTIFICATE", "true", "corrected or removed"},
      {"KAFKA_LISTENER_NAME_SASL_INT_SASL_ENABLED_MECHANISMS", "PLAIN", "NAME_SASL__INT_SASL_ENABLED_MECHANISMS"},
      {"KAFKA_LISTENER_NAME_SASL_INT_OAUTHBEARER_SASL_SERVER_CALLBACK_HANDLER_CLASS", "a.B",
       "NAME_SASL__INT_OAUTHBEARER_SASL_SERVER_CALLBACK_HANDLER_CLASS"},
  };
  for (const auto& [name, value, right_name] : requests) {
    EXPECT_THAT(secured({{name, value}}), testing::AllOf(HasSubstr(name), HasSubstr(right_name)));
  }
  EXPECT_THAT(secured({{"KAFKA_SSL_CLIENT_AUTH", "required"}, {"KAFKA_SSL_TRUSTSTORE_LOCATON", "/ca"}}),
              HasSubstr("rename it to KAFKA_SSL_TRUSTSTORE_LOCATION"));
  EXPECT_THAT(secured({{"KAFKA_SSL_CLIENT_AUTH", "required"}, {"KAFKA_ssl_client_auth", "none"}}),
              HasSubstr("KAFKA_ssl_client_auth takes precedence"));
}

TEST_F(UnreadSettings, TheVariablesOfOtherProgramsDoNotStopTheStart) {
  const Variables others = {{"KAFKA_PORT", "tcp://10.0.0.1:9092"},
                            {"KAFKA_CFG_PORT", "tcp://10.0.0.1:80"},
                            {"KAFKA_CFG_SERVICE_HOST", "10.0.0.1"},
                            {"KAFKA_SSL_PORT_9093_TCP_PROTO", "tcp"},
                            {"KAFKA_SERVICE_PORT_SSL_CLIENT_AUTH", "9093"},
                            {"KAFKA_AUTHORIZER_SERVICE_HOST", "10.0.0.1"},
                            {"KAFKA_SECURITY_PROTOCOL", "SASL_SSL"},
                            {"KAFKA_SASL_MECHANISM", "PLAIN"},
                            {"KAFKA_SASL_PASSWORD", "x"},
                            {"KAFKA_SSL_CLIENT_CRT", "/c"},
                            {"KAFKA_SSL_CLIENT_PATH", "/c"},
                            {"KAFKA_SSL_TRUSTSTORE_FILE", "/t"},
                            {"KAFKA_TLS_CLIENT_AUTH", "none"},
                            {"SCHEMA_REGISTRY_LISTENERS", "SSL://:1"},
                            {"ALLOW_PLAINTEXT_LISTENER", "yes"}};
  EXPECT_EQ(outside(others), kStarts);
  EXPECT_EQ(inside(others), kStarts);
  EXPECT_EQ(secured(others), kStarts);
}

TEST_F(UnreadSettings, ARequestThatIsMetOrIdleDoesNotStopTheStart) {
  EXPECT_EQ(secured({{"KAFKA_SSL_CLIENT_AUTH", "required"},
                     {"KAFKA_TLS_CLIENT_AUTH", "requested"},
                     {"KAFKA_CLIENT_USERS", "alice"},
                     {"KAFKA_LISTENER_NAME_SSL_EXT_SSL_CLIENT_AUTH", "required"},
                     {"KAFKA_LISTENER_NAME_REMOVED_SSL_CLIENT_AUTH", "required"},
                     {"KAFKA_LISTENER_NAME_SASL_INT_SASL_ENABLED_MECHANISMS", "PLAIN, OAUTHBEARER"},
                     {"KAFKA_LISTENER_NAME_SASL_INT_PLAIN_SASL_JAAS_CONFIG", "x"},
                     {"KAFKA_LISTENER_NAME_SASL__INT_SASL_MECHANISM", "PLAIN"}}),
            kStarts);
  EXPECT_EQ(secured({{"KAFKA_LISTENER_NAME_CONTROLLER_SSL_CLIENT_AUTH", "required"}}), kStarts);
  EXPECT_EQ(inside({{"KAFKA_LISTENERS", "SSL://:1,TLS://:2"},
                    {"KAFKA_LISTENER_SECURITY_PROTOCOL_MAP", "SSL:SSL,TLS:SSL,UNUSED:SASL_SSL"},
                    {"KAFKA_LISTENER_NAME_TLS_SSL_CLIENT_AUTH", "required"}}),
            kStarts);
  const RunBroker replaced{.overrides = {{"listeners", "PLAINTEXT://:1"}, {"authorizer.class.name", ""}}};
  EXPECT_EQ(outside({{"KAFKA_ADVERTISED_LISTENERS", "SSL://a:1"}, {"KAFKA_AUTHORIZER_CLASS_NAME", "a.B"}}, replaced),
            kStarts);
}

TEST_F(UnreadSettings, BitnamisVariablesStopOnlyAContainer) {
  for (const char* name : {"KAFKA_CFG_LOG_RETENTION_HOURS", "KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS_FILE",
                           "KAFKA_CERTIFICATE_PASSWORD", "ALLOW_PLAINTEXT_LISTENER", "CORDWOOD_INSPECTOR_TOKEN"}) {
    EXPECT_THAT(inside({{name, "no"}}), HasSubstr(name));
    EXPECT_EQ(outside({{name, "no"}}), kStarts) << name;
  }
  EXPECT_EQ(inside({{"KAFKA_CFG_NODE_ID", "2"}, {"KAFKA_NODE_ID", "2"}}), kStarts);
  EXPECT_THAT(inside({{"KAFKA_CFG_LISTENERS", "SSL://:1"}, {"KAFKA_LISTENERS", "PLAINTEXT://:1"}}),
              HasSubstr("KAFKA_LISTENERS takes precedence"));
}

TEST_F(UnreadSettings, AFileArgumentInAContainerMustMeetTheVariables) {
  const RunBroker command{.properties_file = "/s.properties"};
  const Variables variables = {{"KAFKA_AUTHORIZER_CLASS_NAME", "a.B"}, {"KAFKA_NUM_PARTITIONS", "2"}};
  write("/s.properties", "");
  EXPECT_EQ(outside(variables, command), kStarts);
  EXPECT_THAT(inside(variables, command), HasSubstr("set authorizer.class.name in /s.properties"));
  write("/s.properties", "authorizer.class.name=${env:KAFKA_AUTHORIZER_CLASS_NAME}");
  EXPECT_EQ(inside(variables, command), kStarts);
}

TEST_F(UnreadSettings, AnEmptyValueCannotTurnProtectionOff) {
  EXPECT_THAT(inside({{"KAFKA_AUTHORIZER_CLASS_NAME", "\na.B"}}), HasSubstr("on one line"));
  EXPECT_EQ(inside({{"KAFKA_AUTHORIZER_CLASS_NAME", ""}}), kStarts);
  write(kMountedPropertiesFile, "authorizer.class.name=a.B");
  EXPECT_EQ(inside({}), kStarts);
  EXPECT_THAT(inside({{"KAFKA_AUTHORIZER_CLASS_NAME", ""}}), HasSubstr("KAFKA_AUTHORIZER_CLASS_NAME is empty"));
}

TEST_F(UnreadSettings, ASecuredFileAtAnotherPathStopsAContainer) {
  write("/bitnami/kafka/config/server.properties", "num.partitions=2\nlisteners=SSL://:1");
  EXPECT_THAT(inside({}), HasSubstr("/bitnami/kafka/config/server.properties line 2"));
  EXPECT_EQ(inside({{"KAFKA_LISTENERS", "SSL://:2"}}), kStarts);
  EXPECT_EQ(outside({}), kStarts);
  write(kFallbackPropertiesFile, "listeners=SSL://:1\nauthorizer.class.name=a.B");
  EXPECT_EQ(inside({}), kStarts);
  EXPECT_THAT(inside({{"KAFKA_NODE_ID", "2"}}), HasSubstr("mount it at /mnt/shared/config/server.properties"));
}

}  // namespace
}  // namespace cordwood::server::unread_settings_test
