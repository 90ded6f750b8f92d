#include "broker/configs/consumer_group_settings.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "broker/configs/broker_configs.h"
#include "broker/dynamic_settings.h"

namespace cordwood::broker::configs::consumer_group_settings_test {
namespace {

using metadata::ResourceType;
using testing::ElementsAre;
using testing::HasSubstr;

Result<Config> parse(const std::vector<std::pair<std::string, std::string>>& properties) {
  MemoryLogger logger;
  return Config::from_properties(properties, logger);
}

std::string error_of(const std::string& key, const std::string& value) {
  const Result<Config> config = parse({{key, value}});
  return config ? "accepted" : config.error().what;
}

TEST(ConsumerGroupSettings, TheMostSpecificValueWins) {
  const std::string key = "group.consumer.assignment.interval.ms";
  const Config config = parse({{key, "1"}}).value();
  metadata::Image image;
  const auto interval = [&](const char* group) {
    return consumer_group_settings(config, image, group).assignment_interval_ms.value;
  };
  EXPECT_EQ(interval("g"), 1);
  image.configs[{ResourceType::broker, ""}][key] = "2";
  EXPECT_EQ(interval("g"), 2);
  image.configs[{ResourceType::broker, "1"}][key] = "3";
  EXPECT_EQ(interval("g"), 3);
  image.configs[{ResourceType::group, "g"}]["consumer.assignment.interval.ms"] = "4";
  EXPECT_EQ(interval("g"), 4);
  EXPECT_EQ(interval("other"), 3);
}

TEST(ConsumerGroupSettings, StoredValuesAreClampedOrSkipped) {
  metadata::Image image;
  image.configs[{ResourceType::group, "g"}] = {
      {"consumer.session.timeout.ms", "900000"},   {"consumer.heartbeat.interval.ms", "1"},
      {"consumer.assignment.interval.ms", "soon"}, {"consumer.assignor.offload.enable", "false"},
      {"share.session.timeout.ms", "50000"},       {"consumer.unknown", "1"}};
  EXPECT_EQ(consumer_group_settings({}, image, "g"), (ConsumerGroupSettings{{60'000}, {5'000}, {1'000}, false}));
}

TEST(ConsumerGroupSettings, TheProtocolNeedsTheFeatureAndTheSetting) {
  metadata::Image image;
  EXPECT_FALSE(is_consumer_protocol_enabled({}, image));
  image.features["group.version"] = 1;
  EXPECT_TRUE(is_consumer_protocol_enabled({}, image));
  EXPECT_FALSE(
      is_consumer_protocol_enabled(parse({{"group.coordinator.rebalance.protocols", "classic"}}).value(), image));
}

TEST(ConsumerGroupSettings, BrokerSettingsAreCheckedAgainstEachOther) {
  EXPECT_EQ(error_of("group.consumer.session.timeout.ms", "10000"),
            "group.consumer.session.timeout.ms must be greater than or equal to group.consumer.min.session.timeout.ms");
  EXPECT_THAT(error_of("group.consumer.heartbeat.interval.ms", "15001"), HasSubstr("less than or equal to"));
  EXPECT_THAT(error_of("group.consumer.min.assignment.interval.ms", "15001"),
              testing::StartsWith("group.consumer.max.assignment.interval.ms must be greater"));
  EXPECT_FALSE(
      parse({{"group.consumer.min.session.timeout.ms", "5000"}, {"group.consumer.session.timeout.ms", "5000"}}));
  EXPECT_EQ(
      validate_dynamic_broker_configs({}, {}, {{"group.consumer.assignment.interval.ms", "15001"}}, true),
      "group.consumer.assignment.interval.ms must be less than or equal to group.consumer.max.assignment.interval.ms");
  EXPECT_EQ(validate_dynamic_broker_configs({}, {}, {{"group.consumer.assignment.interval.ms", "15000"}}, true),
            std::nullopt);
}

TEST(ConsumerGroupSettings, AssignorsAndPolicyAreParsed) {
  const std::string range = "org.apache.kafka.coordinator.group.assignor.RangeAssignor";
  const Config config =
      parse({{"group.consumer.assignors", range + ", uniform"}, {"group.consumer.migration.policy", "UpGrade"}})
          .value();
  EXPECT_THAT(config.group_consumer_assignors, ElementsAre("range", "uniform"));
  EXPECT_EQ(config.group_consumer_migration_policy, MigrationPolicy::upgrade);
  EXPECT_THAT(error_of("group.consumer.assignors", "com.example.Mine"), HasSubstr("cannot load Java classes"));
  EXPECT_THAT(error_of("group.consumer.assignors", range + ",range"), HasSubstr("already registered"));
}

TEST(PartitionVerificationSetting, IsDynamic) {
  metadata::Image image;
  EXPECT_TRUE(is_partition_verification_enabled({}, image));
  image.configs[{ResourceType::broker, ""}]["transaction.partition.verification.enable"] = "false";
  EXPECT_FALSE(is_partition_verification_enabled({}, image));
}

}  // namespace
}  // namespace cordwood::broker::configs::consumer_group_settings_test
