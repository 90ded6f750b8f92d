// What the user is told about a mistake in a setting, for each way in which a setting can arrive.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/configs/broker_configs.h"
#include "broker/configs/hints/key_suggestion.h"
#include "broker/configs/topic_config_keys.h"
#include "broker/configs/topic_configs.h"
#include "broker/preflight/directory_names.h"
#include "io/memory_file_system.h"
#include "server/settings/broker_settings.h"

namespace cordwood::server::setting_hints_test {
namespace {

namespace configs = broker::configs;
using testing::HasSubstr;
using testing::Not;

class SettingHints : public testing::Test {
 protected:
  Result<BrokerSettings> load(std::vector<std::pair<std::string, std::string>> overrides,
                              const Variables& variables = {}) {
    RunBroker command;
    command.overrides = std::move(overrides);
    return load_broker_settings(command, {fs_, variables}, std::nullopt, logger_);
  }
  // The error, or else the last warning.
  std::string message_for(const std::string& key, const std::string& value, const Variables& variables = {}) {
    const Result<BrokerSettings> loaded = load({{key, value}}, variables);
    if (!loaded) return loaded.error().what;
    return logger_.lines().empty() ? "" : logger_.lines().back();
  }
  static std::int64_t segment_ms(const Result<BrokerSettings>& loaded) {
    return configs::make_log_config(loaded.value().config, {}, std::string("t")).segment_ms.value;
  }

  io::MemFileSystem fs_;
  MemoryLogger logger_;
};

TEST_F(SettingHints, ASuggestionKeepsTheUnitOrConvertsTheValue) {
  const std::vector<std::vector<std::string>> cases = {
      {"log.retention.days", "30", "'log.retention.hours=720'?"},
      {"log.retention.hrs", "30", "'log.retention.hours'?"},
      {"log.retention.huors", "30", "'log.retention.hours'?"},
      {"log.retention.mins", "30", "'log.retention.minutes'?"},
      {"log.retention.gb", "30", "'log.retention.bytes=32212254720'?"},
      {"log.retention.secs", "90", "'log.retention.ms=90000'?"},
      {"log.retention.seconds", "120", "'log.retention.minutes=2'?"},
      {"log.retention.weeks", "2", "'log.retention.hours=336'?"},
      {"log.retension.dyas", "1.5", "'log.retention.hours=36'?"},
      {"LOG_RETENTION_DAYS", "-1", "'log.retention.hours=-1'?"},
      {"log.retentionms", "5", "'log.retention.ms'?"},
      {"log.retention", "30", "'log.retention.hours'? Its value is in hours"},
      {"log.retention.days", "many", "'log.retention.hours'? Its value is in hours"},
      {"log.retention.days", "9223372036854775807", "'log.retention.hours'? Its value is in hours"},
      {"log.roll.days", "1", "'log.roll.hours=24'?"},
      {"log.segment.hours", "1", "'log.roll.hours'?"},
      {"log.segment.mb", "100", "'log.segment.bytes=104857600'?"},
      {"log.segment.gb", "5", "'log.segment.bytes'? Its value is in bytes"},
      {"offsets.retention.days", "7", "'offsets.retention.minutes=10080'?"},
      {"offsets.retention.ms", "60000", "'offsets.retention.minutes=1'?"},
      {"log.cleaner.dedupe.buffer.size.mb", "1", "'log.cleaner.dedupe.buffer.size=1048576'?"},
      {"retention.days", "2", "'log.retention.hours=48'?"},
  };
  for (const auto& each : cases) {
    EXPECT_THAT(message_for(each[0], each[1]), testing::EndsWith("did you mean " + each[2])) << each[0];
  }
}

TEST_F(SettingHints, ARateIsNotConvertedAsIfItWereATime) {
  EXPECT_THAT(message_for("cordwood.scrub.bytes.per.minute", "600"), Not(HasSubstr("did you mean")));
}

TEST_F(SettingHints, TheValueOfAPlaceholderIsNotShown) {
  EXPECT_THAT(message_for("log.retention.days", "${env:DAYS}", {{"DAYS", "30"}}), Not(HasSubstr("720")));
}

TEST_F(SettingHints, VariablesAndDynamicSettingsGetAKeyThatTheyCanUse) {
  ASSERT_TRUE(load({}, {{"KAFKA_LOG_RETENTION_DAYS", "30"}}));
  EXPECT_TRUE(logger_.contains("did you mean KAFKA_LOG_RETENTION_HOURS=720?"));
  const auto dynamic = configs::suggest_broker_key("log.retention.days", "30", configs::SettingTime::while_running);
  EXPECT_EQ(dynamic.value_or(configs::KeySuggestion{}).question(), "did you mean 'log.retention.ms=2592000000'?");
}

TEST_F(SettingHints, EveryTopicKeyLeadsToTheBrokersKey) {
  for (const configs::TopicKey& key : configs::topic_keys()) {
    if (key.broker_key == nullptr || key.name == key.broker_key) continue;
    EXPECT_THAT(message_for(std::string(key.name), "1"),
                HasSubstr(fmt::format("; did you mean '{}'?", key.broker_key)));
  }
}

TEST_F(SettingHints, SegmentMsIsAFallbackForRollMs) {
  EXPECT_EQ(segment_ms(load({{"log.segment.ms", "1"}, {"log.segment.ms", "60000"}})), 60'000);
  EXPECT_TRUE(logger_.contains("WARN key 'log.segment.ms' in --override is used as 'log.roll.ms'"));
  EXPECT_EQ(segment_ms(load({}, {{"KAFKA_LOG_SEGMENT_MS", "5"}})), 5);
  EXPECT_EQ(segment_ms(load({{"log.roll.ms", "7"}, {"log.segment.ms", "60000"}})), 7);
  EXPECT_TRUE(logger_.contains("is ignored, because Kafka's key 'log.roll.ms' is set"));
}

TEST_F(SettingHints, ARollTimeBelowOneIsNeverUsed) {
  for (const char* value : {"-1", "0", "soon", ""}) {
    EXPECT_EQ(segment_ms(load({{"log.segment.ms", value}})), 604'800'000) << value;
    EXPECT_THAT(logger_.lines().back(), HasSubstr("is ignored, because its value is not a positive number"));
    EXPECT_EQ(segment_ms(load({{"log.segment.ms", value}}, {{"KAFKA_LOG_ROLL_MS", "7"}})), 7);
    EXPECT_FALSE(load({{"log.roll.ms", value}})) << value;
    EXPECT_FALSE(load({{"log.roll.hours", value}})) << value;
  }
  EXPECT_EQ(message_for("log.roll.jitter.ms", "-1"),
            "log.roll.jitter.ms must be greater than or equal to 0; change it in --override");
}

TEST_F(SettingHints, AVariableThatAnotherKeyOverridesIsNamed) {
  for (const std::string name : {"KAFKA_LOG_SEGMENT_MS", "KAFKA_LOG_ROLL_MS"}) {
    EXPECT_EQ(segment_ms(load({{"log.roll.hours", "1"}}, {{name, "5000"}})), 3'600'000);
    EXPECT_TRUE(logger_.contains("WARN " + name + " is ignored, because the command line sets log.roll.hours"));
  }
}

TEST_F(SettingHints, ANewDirectoryWithAHashGetsAWarning) {
  fs_.create_directories("/old#1").value();
  for (const char* name : {"/data#fast", "/disk#1/my data", "/old#1/data"}) {
    MemoryLogger logger;
    EXPECT_TRUE(broker::preflight::check_new_directory_names(fs_, load({{"log.dirs", name}}).value().config, logger));
    EXPECT_EQ(logger.contains("WARN log.dirs names a new directory with #"), name[1] == 'd') << name;
  }
}

TEST_F(SettingHints, ANumberThatIsTooLargeGetsTheMaximum) {
  EXPECT_THAT(message_for("log.segment.bytes", "5368709120"), HasSubstr("(the maximum is 2147483647)"));
  EXPECT_THAT(message_for("offsets.topic.replication.factor", "40000"), HasSubstr("(the maximum is 32767)"));
  EXPECT_THAT(message_for("log.segment.bytes", "5"), Not(HasSubstr("maximum")));
}

TEST_F(SettingHints, OnlyANewDirectoryWithACommentOrQuotesIsRejected) {
  const auto is_accepted = [&](const char* name) {
    return broker::preflight::check_new_directory_name(fs_, name, "log.dirs", "").has_value();
  };
  fs_.create_directories("/disk #2/data").value();
  for (const char* name :
       {"/data  # fast", "/data\t#fast", "/data# fast", "/data ; old", "/data;", "/data // on /b", "\"/data\"", "'/a",
        "/b'", "\u201C/data\u201D", "#/data", "/data#the fast disk", "/disk #2/data # x"}) {
    EXPECT_FALSE(is_accepted(name)) << name;
  }
  for (const char* name : {"", "/", "/disk #2", "/disk #2/data/", "/disk #2/new", "/o'brien/my data", "/data#1"}) {
    EXPECT_TRUE(is_accepted(name)) << name;
  }
}

}  // namespace
}  // namespace cordwood::server::setting_hints_test
