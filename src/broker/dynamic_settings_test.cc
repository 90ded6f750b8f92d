#include "broker/dynamic_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "broker/configs/broker_configs.h"

namespace cordwood::broker::dynamic_settings_test {
namespace {

using metadata::Image;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

Image with(const std::string& broker, const metadata::ConfigValues& values, Image image = {}) {
  image.configs[{metadata::ResourceType::broker, broker}] = values;
  return image;
}

TEST(DynamicSettings, TheRateOfMovesBetweenLogDirectories) {
  const std::string key = "replica.alter.log.dirs.io.max.bytes.per.second";
  const Image cluster = with("", {{key, " 20"}});
  EXPECT_EQ(log_move_rate({}, {}), std::nullopt);
  EXPECT_EQ(log_move_rate({}, with("1", {{key, "30"}}, cluster)), 30);
  EXPECT_EQ(log_move_rate({}, with("1", {{key, "-1"}}, cluster)), 20);
  EXPECT_THAT(dynamic_setting_warnings({}, {}, cluster), IsEmpty());
}

TEST(DynamicSettings, ThisBrokerGoesBeforeTheClusterAndTheClusterBeforeTheFile) {
  Config config;
  config.max_connections = 10;
  EXPECT_EQ(connection_limit_settings(config, with("2", {{"max.connections", "40"}})).max_connections, 10);
  const Image cluster = with("", {{"max.connections", "20"}, {"producer.id.expiration.ms", "5"}});
  EXPECT_EQ(connection_limit_settings(config, cluster).max_connections, 20);
  EXPECT_EQ(connection_limit_settings(config, with("1", {{"max.connections", "30"}}, cluster)).max_connections, 30);
  EXPECT_EQ(connection_limit_settings(config, with("1", {{"max.connections", "x"}}, cluster)).max_connections, 20);
  EXPECT_EQ(producer_id_expiration(config, cluster), DurationMs{5});
  EXPECT_EQ(producer_id_expiration(config, {}), config.producer_id_expiration_ms);
}

TEST(DynamicSettings, ALimitThatLocksEverybodyOutIsSkipped) {
  for (const char* key : {"max.connections", "max.connections.per.ip"}) {
    const Image image = with("", {{key, "0"}});
    EXPECT_EQ(connection_limit_settings({}, image), ConnectionLimitSettings{});
    EXPECT_THAT(dynamic_setting_warnings({}, {}, image), ElementsAre(HasSubstr("lock out")));
  }
  const Image listed = with("", {{"max.connections.per.ip", "0"}, {"max.connections.per.ip.overrides", "127.0.0.1:5"}});
  EXPECT_EQ(connection_limit_settings({}, listed).max_connections_per_ip, 0);
  EXPECT_THAT(dynamic_setting_warnings({}, {}, listed), IsEmpty());
}

TEST(DynamicSettings, WarnsOncePerChangeAndShowsNoValue) {
  const std::string key = "listener.name.ext.ssl.keystore.password";
  const Image first = with("1", {{key, "secret"}, {"log.retention.ms", "1000"}, {"log.cleaner.threads", "2"}});
  const std::string warning =
      "dynamic setting '" + key + "' of broker 1 has no effect: the broker has no such listener that uses TLS";
  EXPECT_THAT(dynamic_setting_warnings({}, {}, first), ElementsAre(warning));
  EXPECT_THAT(dynamic_setting_warnings({}, first, first), IsEmpty());
  EXPECT_THAT(dynamic_setting_warnings({}, first, with("1", {{key, "other"}})), ElementsAre(warning));
  EXPECT_THAT(dynamic_setting_warnings({}, first, {}), IsEmpty());
  Config secured;
  secured.listeners = {{"EXT", "SSL", "", 1}};
  EXPECT_THAT(dynamic_setting_warnings(secured, {}, first), IsEmpty());
}

TEST(DynamicSettings, OnlyProvidersListenersAndThreadCountsNeedTheFile) {
  std::vector<std::string_view> only_from_file;
  for (const configs::BrokerKey& key : configs::broker_keys()) {
    if (key.scope == configs::Scope::read_only || key.effect != configs::Effect::acted) continue;
    if (key.name.starts_with("sasl.")) {
      EXPECT_FALSE(is_applied_dynamically(key.name)) << key.name;
      continue;
    }
    if (!is_applied_dynamically(key.name)) only_from_file.push_back(key.name);
  }
  EXPECT_THAT(only_from_file, ElementsAre("config.providers", "listeners", "listener.security.protocol.map",
                                          "num.network.threads", "num.recovery.threads.per.data.dir"));
}

}  // namespace
}  // namespace cordwood::broker::dynamic_settings_test
