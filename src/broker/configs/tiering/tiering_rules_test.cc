#include "broker/configs/tiering/tiering_rules.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "broker/configs/broker_configs.h"
#include "broker/configs/config_bindings.h"
#include "broker/configs/tiering/plugin_settings.h"
#include "broker/configs/topic_configs.h"
#include "broker/dynamic_settings.h"

namespace cordwood::broker::configs::tiering_rules_test {
namespace {

using metadata::ConfigValues;
using metadata::ResourceType;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

class TieringSettings : public testing::Test {
 protected:
  Result<Config> load(std::vector<std::pair<std::string, std::string>> properties = {}) {
    properties.emplace_back("cordwood.remote.storage", "file:///remote");
    return Config::from_properties(properties, logger_);
  }

  MemoryLogger logger_;
  metadata::Image image_;
};

// The messages are those of Kafka 4.4.0's LogConfig.
TEST_F(TieringSettings, ATieredTopicFollowsKafkasRules) {
  const std::pair<ConfigValues, std::string> cases[] = {
      {{{"cleanup.policy", ""}, {"retention.ms", "-1"}, {"local.retention.ms", "-1"}}, ""},
      {{{"cleanup.policy", "compact,delete"}},
       "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list."},
      {{{"local.retention.ms", "-1"}},
       "Invalid value -1 for configuration local.retention.ms: Value must not be -1 as retention.ms value is set as "
       "604800000."},
      {{{"retention.bytes", "5"}, {"local.retention.bytes", "6"}, {"local.retention.ms", "-1"}},
       "Invalid value 6 for configuration local.retention.bytes: Value must not be more than retention.bytes property "
       "value: 5"},
      {{{"retention.ms", "5"}, {"remote.copy.lag.ms", "6"}},
       "Invalid value 6 for configuration remote.copy.lag.ms: Value must not exceed local.retention.ms (effective "
       "value: 5)"},
      {{{"remote.copy.lag.bytes", "6"}}, ""},
      {{{"remote.log.copy.disable", "true"}, {"retention.ms", "5"}, {"local.retention.ms", "5"}}, ""},
      {{{"remote.log.copy.disable", "true"}, {"local.retention.bytes", "5"}},
       "When `remote.log.copy.disable` is set to true, the `local.retention.bytes` and `retention.bytes` must be set "
       "to the identical value because there will be no more logs copied to the remote storage."},
  };
  const Config config = load().value();
  for (auto [overrides, message] : cases) {
    EXPECT_EQ(validate_topic_configs(config, image_, overrides), std::nullopt);
    overrides["remote.storage.enable"] = "true";
    EXPECT_EQ(validate_topic_configs(config, image_, overrides).value_or(""), message);
  }
}

TEST_F(TieringSettings, TieringEndsOnlyWithConsent) {
  const ConfigValues tiered{{"remote.storage.enable", "TRUE"}};
  EXPECT_TRUE(check_end_of_tiering(tiered, {}));
  EXPECT_TRUE(check_end_of_tiering(tiered, {{"remote.storage.enable", "false"}}));
  EXPECT_FALSE(check_end_of_tiering(tiered, {{"remote.log.delete.on.disable", "true"}}));
  EXPECT_FALSE(check_end_of_tiering({}, {{"remote.storage.enable", "false"}}));
}

TEST_F(TieringSettings, ACompactingDefaultSuspendsTieringButGivesNothingUp) {
  const ConfigValues overrides{{"remote.storage.enable", "true"}, {"remote.log.delete.on.disable", "true"}};
  const storage::LogConfig log = make_log_config(load({{"log.cleanup.policy", "compact"}}).value(), image_, overrides);
  EXPECT_FALSE(log.remote_storage_enable);
  EXPECT_FALSE(log.is_tiering_switched_off());
}

TEST_F(TieringSettings, TheMetadataTopicIsFlushedAndOutlivesTheBrokersRetention) {
  const Config config = load({{"log.retention.bytes", "1"}}).value();
  for (const std::string topic : {kRemoteLogMetadataTopic, "__consumer_offsets", "events"}) {
    image_.configs[{ResourceType::topic, topic}] = {{"remote.storage.enable", "true"}};
    EXPECT_EQ(make_log_config(config, image_, topic).remote_storage_enable, topic == "events");
  }
  const storage::LogConfig log = make_log_config(config, image_, std::string(kRemoteLogMetadataTopic));
  EXPECT_EQ(log.flush_messages, 1);
  EXPECT_EQ(log.retention_ms, DurationMs{-1});
  EXPECT_EQ(log.retention_bytes, ByteCount{-1});
}

TEST_F(TieringSettings, TheMetadataTopicIsNeverCompacted) {
  image_.configs[{ResourceType::topic, kRemoteLogMetadataTopic}] = {{"cleanup.policy", "compact"}};
  EXPECT_FALSE(make_log_config(load({}).value(), image_, std::string(kRemoteLogMetadataTopic)).cleanup_compact);
}

TEST_F(TieringSettings, TheDefaultsOfABrokerMustFitTogether) {
  EXPECT_THAT(load({{"log.retention.ms", "5"}, {"log.local.retention.ms", "6"}}).error().what,
              HasSubstr("log.local.retention.ms: Value must not be more than log.retention.ms property value: 5"));
  const Config config = load({{"log.local.retention.bytes", "5"}}).value();
  EXPECT_EQ(validate_dynamic_broker_configs(config, image_, {{"log.remote.copy.lag.bytes", "6"}}, true),
            "Invalid value org.apache.kafka.common.config.ConfigException: Invalid value 6 for configuration "
            "log.remote.copy.lag.bytes: Value must not exceed log.local.retention.bytes (effective value: 5) for "
            "configuration Invalid dynamic configuration");
  EXPECT_THAT(validate_dynamic_broker_configs(config, image_, {{"remote.log.reader.threads", "21"}}, false).value(),
              HasSubstr("double the current value 10"));
}

TEST_F(TieringSettings, TheFieldsHaveTheDefaultsOfTheirKeys) {
  Config config;
  for (const Binding& binding : remote_log_bindings()) {
    const BrokerKey& key = *find_broker_key(binding.key);
    binding.assign(config, read_config_value(key, key.default_value).value());
    EXPECT_EQ(config.remote_log, RemoteLogConfig()) << binding.key;
  }
}

TEST_F(TieringSettings, DynamicValuesReplaceStaticOnes) {
  const Config config =
      load({{"remote.log.reader.threads", "4"}, {"remote.log.manager.thread.pool.size", "5"}}).value();
  image_.configs[{ResourceType::broker, ""}] = {{"remote.log.reader.threads", "6"}, {"remote.fetch.max.wait.ms", "7"}};
  image_.configs[{ResourceType::broker, "1"}] = {{"remote.fetch.max.wait.ms", "8"}};
  const RemoteLogConfig settings = remote_log_settings(config, image_);
  EXPECT_EQ(settings.reader_threads, 6);
  EXPECT_EQ(settings.fetch_max_wait_ms, DurationMs{8});
  EXPECT_EQ(settings.manager_follower_thread_pool_size, 5);
  EXPECT_THAT(dynamic_setting_warnings(config, {}, image_), IsEmpty());
}

TEST_F(TieringSettings, TheMetadataTopicTakesItsSettingsUnderAnyPrefix) {
  Config config = load({{"remote.log.metadata.manager.impl.prefix", "own."},
                        {"own.remote.log.metadata.topic.replication.factor", "1"},
                        {"own.remote.log.metadata.topic.num.partitions", " 5"},
                        {"own.remote.log.metadata.common.client.security.protocol", "SSL"}})
                      .value();
  EXPECT_EQ(config.remote_log.metadata_topic_num_partitions, 5);
  EXPECT_THAT(logger_.lines(), ElementsAre(HasSubstr("over the inter-broker listener")));
  set_metadata_topic_defaults(config, 3, 2);
  EXPECT_EQ(config.remote_log.metadata_topic_replication_factor, 1);
  EXPECT_EQ(config.remote_log.metadata_topic_min_isr, 1);
  EXPECT_THAT(load({{"rlmm.config.remote.log.metadata.topic.num.partitions", "0"}}).error().what,
              HasSubstr("rlmm.config.remote.log.metadata.topic.num.partitions: Value must be at least 1"));
}

TEST_F(TieringSettings, PluginKeysWithoutAStoreGetAWarning) {
  EXPECT_FALSE(Config::from_properties({{"rsm.config.dir", "/remote"}}, logger_).value().remote_log.is_enabled);
  EXPECT_THAT(logger_.lines(), ElementsAre(HasSubstr("'rsm.config.dir' has no effect, because remote storage is not")));
}

}  // namespace
}  // namespace cordwood::broker::configs::tiering_rules_test
