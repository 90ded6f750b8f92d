#include "broker/configs/groups/streams_group_settings.h"

#include <gtest/gtest.h>

#include <string>

namespace cordwood::broker::configs::streams_group_settings_test {
namespace {

std::string startup_error(const std::string& name, const std::string& value) {
  Config config;
  config.given[name] = value;
  const Result<void> checked = check_streams_group_config(config);
  return checked ? "" : checked.error().message();
}

TEST(StreamsGroupSettingsTest, AreCheckedAtStartup) {
  EXPECT_EQ(startup_error("group.streams.num.standby.replicas", "2"), "");
  EXPECT_EQ(startup_error("group.streams.num.standby.replicas", "3"),
            "group.streams.num.standby.replicas must be less than or equal to group.streams.max.standby.replicas");
  EXPECT_EQ(startup_error("group.streams.session.timeout.ms", "1"),
            "group.streams.session.timeout.ms must be greater than or equal to group.streams.min.session.timeout.ms");
  EXPECT_TRUE(startup_error("group.streams.assignors", "com.example.Assignor").ends_with("Use sticky."));
}

TEST(StreamsGroupSettingsTest, AGroupOverridesTheBrokerWithinItsBounds) {
  Config config;
  config.given["group.streams.num.standby.replicas"] = "1";
  metadata::Image image;
  image.configs[{metadata::ResourceType::group, "g"}] = {{"streams.num.standby.replicas", "7"}};
  EXPECT_EQ(streams_group_settings(config, image, "g").num_standby_replicas, 2);
  EXPECT_EQ(streams_group_settings(config, image, "other").num_standby_replicas, 1);
}

}  // namespace
}  // namespace cordwood::broker::configs::streams_group_settings_test
