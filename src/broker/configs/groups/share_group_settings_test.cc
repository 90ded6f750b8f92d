#include "broker/configs/groups/share_group_settings.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

namespace cordwood::broker::configs::share_group_settings_test {
namespace {

using metadata::ResourceType;

std::string error_of(std::map<std::string, std::string> given) {
  Config config;
  config.given = std::move(given);
  const Result<void> checked = check_share_group_config(config);
  return checked ? "" : checked.error().what;
}

TEST(ShareGroupSettings, DefaultsAreThoseOfTheKeyTables) {
  EXPECT_EQ(share_group_settings(Config(), metadata::Image(), "g"), ShareGroupSettings());
  EXPECT_EQ(error_of({}), "");
}

TEST(ShareGroupSettings, AGroupConfigWinsWithinTheBoundsOfTheBroker) {
  Config config;
  config.given = {{"group.share.assignment.interval.ms", "10"}, {"group.share.max.delivery.count.limit", "7"}};
  metadata::Image image;
  EXPECT_EQ(share_group_settings(config, image, "g").assignment_interval_ms, DurationMs{10});
  image.configs[{ResourceType::broker, ""}] = {{"group.share.assignment.interval.ms", "20"}};
  image.configs[{ResourceType::group, "g"}] = {{"share.assignment.interval.ms", "30"},
                                               {"share.delivery.count.limit", "10"},
                                               {"share.record.lock.duration.ms", "1000"},
                                               {"share.session.timeout.ms", "invalid"},
                                               {"share.isolation.level", "read_committed"}};
  EXPECT_EQ(share_group_settings(config, image, "other").assignment_interval_ms, DurationMs{20});
  const ShareGroupSettings expected{.assignment_interval_ms{30},
                                    .record_lock_duration_ms{15'000},
                                    .delivery_count_limit = 7,
                                    .is_read_committed = true};
  EXPECT_EQ(share_group_settings(config, image, "g"), expected);
}

TEST(ShareGroupSettings, ReadsTheOffsetReset) {
  using Kind = ShareOffsetReset::Kind;
  const auto reset_of = [](const std::string& text) {
    metadata::Image image;
    image.configs[{ResourceType::group, "g"}] = {{"share.auto.offset.reset", text}};
    return share_group_settings(Config(), image, "g").auto_offset_reset;
  };
  EXPECT_EQ(reset_of("earliest").kind, Kind::earliest);
  EXPECT_EQ(reset_of("by_duration:P1DT2H3M4.5S"), (ShareOffsetReset{Kind::by_duration, DurationMs{93'784'500}}));
  EXPECT_EQ(reset_of("by_duration:P99999999999999999999D").duration, DurationMs{3'000'000'000'000'000});
}

TEST(ShareGroupSettings, ContradictionsGetTheMessagesOfKafka) {
  EXPECT_EQ(error_of({{"group.share.heartbeat.interval.ms", "100"}}),
            "group.share.heartbeat.interval.ms must be greater than or equal to group.share.min.heartbeat.interval.ms");
  EXPECT_EQ(error_of({{"group.share.partition.max.record.locks", "5000"}}),
            "group.share.max.partition.max.record.locks must be greater than or equal to "
            "group.share.partition.max.record.locks");
  EXPECT_EQ(error_of({{"group.share.max.share.sessions", "10"}}),
            "group.share.max.share.sessions must be greater than or equal to group.share.max.size");
}

}  // namespace
}  // namespace cordwood::broker::configs::share_group_settings_test
