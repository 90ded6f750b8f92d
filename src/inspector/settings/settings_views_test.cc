#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/log.h"
#include "base/random.h"
#include "inspector/settings/acl_view.h"
#include "inspector/settings/broker_settings_view.h"

namespace cordwood::inspector::settings_views_test {
namespace {

using broker::metadata::ResourceType;

class BrokerSettingsViewTest : public testing::Test {
 protected:
  void start(const std::vector<broker::Setting>& settings) {
    MemoryLogger logger;
    config_ = broker::Config::from_settings(settings, logger).value();
  }
  api::BrokerSetting row(const std::string& name) const {
    const std::vector<api::BrokerSetting> rows = view_broker_settings(config_, image_).rows;
    return rows.at(std::ranges::find(rows, name, &api::BrokerSetting::name) - rows.begin());
  }

  broker::Config config_;
  broker::metadata::Image image_;
};

TEST_F(BrokerSettingsViewTest, NamesTheSourceOfTheValueInEffect) {
  start(
      {{"node.id", "7"}, {"num.partitions", "3", "/etc/server.properties line 2"}, {"log.roll.ms", "9", "--override"}});
  image_.configs[{ResourceType::broker, "7"}]["log.roll.ms"] = "1000";
  image_.configs[{ResourceType::broker, ""}]["log.retention.ms"] = "2000";
  EXPECT_EQ(row("num.partitions").source, "server.properties");
  EXPECT_EQ(row("log.roll.ms").source, "dynamic broker");
  EXPECT_EQ(row("log.roll.ms").value, "1000");
  EXPECT_EQ(row("log.retention.ms").source, "dynamic default broker");
  EXPECT_TRUE(row("log.segment.bytes").is_default);
  EXPECT_FALSE(row("ssl.key.password").withheld) << "nothing is set";
  for (const api::BrokerSetting& stored : view_stored_broker_settings(config_, image_).rows) {
    EXPECT_FALSE(stored.is_default) << stored.name;
  }
}

TEST_F(BrokerSettingsViewTest, WithholdsWhatMayBeSecret) {
  const std::vector<std::pair<std::string, std::string>> secrets{
      {"ssl.key.password", "x"},
      {"sasl.jaas.config", "x"},
      {"listener.name.outer.plain.sasl.jaas.config", "x"},
      {"cordwood.inspector.token", "x"},
      {"plugin.api.key", "x"},
      {"sasl.oauthbearer.jwks.endpoint.url", "https://user:a/b@localhost/keys"},
      {"sasl.oauthbearer.token.endpoint.url", "https://localhost/token?key=x"},
      {"listener.name.outer.sasl.oauthbearer.jwks.endpoint.url", "user:x@localhost"},
  };
  for (const auto& [name, value] : secrets) {
    config_.given[name] = value;
    EXPECT_TRUE(row(name).withheld && !row(name).value) << name;
  }
  config_.given["sasl.oauthbearer.jwks.endpoint.url"] = "https://localhost/keys";
  EXPECT_EQ(row("sasl.oauthbearer.jwks.endpoint.url").value, "https://localhost/keys");
}

TEST_F(BrokerSettingsViewTest, WithholdsAValueFromAProviderUnlessItIsOverridden) {
  const broker::Setting provided{"broker.rack", "east", "f line 1", {{"${env:RACK}", "east"}}};
  start({provided});
  EXPECT_TRUE(row("broker.rack").withheld && !row("broker.rack").value);
  start({provided, {"broker.rack", "west", "--override"}});
  EXPECT_EQ(row("broker.rack").value, "west");
}

TEST(AclViewTest, SortsFiltersAndPages) {
  broker::metadata::Image image;
  SystemRandom random;
  image.acls[Uuid::random(random)] = {2, "orders", 3, "User:bob", "*", 4, 2};
  image.acls[Uuid::random(random)] = {2, "orders", 3, "User:alice", "*", 3, 3};
  image.acls[Uuid::random(random)] = {3, "bill", 4, "User:alice", "127.0.0.1", 99, 3};

  const api::AclPage first = view_acls(image, "", {.from = 0, .limit = 2});
  ASSERT_EQ(first.rows.size(), 2U);
  EXPECT_EQ(first.next, 2);
  EXPECT_EQ(first.rows[0].pattern_type, "PREFIXED");
  EXPECT_EQ(first.rows[0].operation, "UNKNOWN");
  EXPECT_EQ(first.rows[1].principal, "User:alice");

  const api::AclPage denied = view_acls(image, "deny", {});
  EXPECT_EQ(denied.total, 3);
  ASSERT_EQ(denied.matching, 1);
  EXPECT_EQ(denied.rows[0].operation, "WRITE");
  EXPECT_TRUE(view_acls(image, "", {.from = 9}).rows.empty());
}

}  // namespace
}  // namespace cordwood::inspector::settings_views_test
