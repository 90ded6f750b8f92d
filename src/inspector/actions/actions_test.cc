#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>

#include "broker/broker_testing.h"
#include "inspector/actions/empty_topic.h"
#include "inspector/actions/group_actions.h"
#include "inspector/actions/reset_target.h"
#include "inspector/sources/live_source.h"

namespace cordwood::inspector::actions_test {
namespace {

using testing::HasSubstr;

TEST(ResetTargetTest, ReadsATimeInAnyZone) {
  for (const char* text : {"2026-01-31T14:00:00Z", "2026-01-31T19:30:00+05:30", "2026-01-31t06:00:00.000-08:00"}) {
    EXPECT_EQ(parse_reset_target(text).value(), ResetTarget(TimestampMs{1'769'868'000'000})) << text;
  }
}

TEST(ResetTargetTest, ATimeBefore1970IsNotASpecialTimestamp) {
  EXPECT_EQ(parse_reset_target("1969-12-31T23:59:59.999Z").value(), ResetTarget(TimestampMs{0}));
}

TEST(ResetTargetTest, RejectsOtherText) {
  for (const char* text : {"", "-1", "5 ", "99999999999999999999", "2026-02-30T00:00:00Z", "yesterday"}) {
    EXPECT_THAT(parse_reset_target(text).error().message(), HasSubstr("to: must be")) << text;
  }
}

TEST(ResetTargetTest, StaysWithinTheLog) {
  const auto choose = [](std::string_view to, std::optional<Offset> at_time = std::nullopt) {
    return choose_reset_offset(parse_reset_target(to).value(), {Offset{10}, Offset{20}, at_time}).value;
  };
  EXPECT_EQ(choose("earliest"), 10);
  EXPECT_EQ(choose("latest"), 20);
  EXPECT_EQ(choose("3"), 10);
  EXPECT_EQ(choose("15"), 15);
  EXPECT_EQ(choose("21"), 20);
  EXPECT_EQ(choose("2026-01-31T14:00:00Z", Offset{12}), 12);
  EXPECT_EQ(choose("2026-01-31T14:00:00Z"), 20);
}

class RejectedActionTest : public testing::Test {
 protected:
  broker::TestBroker broker_;
  broker::View view_{*broker_};
  LiveSource source_{view_, broker_.clock(), TimestampMs{0}};
  ActionContext context_{source_, broker_.clock(), []() -> Result<client::ClusterOptions> {
                           ADD_FAILURE() << "a rejected action must send no request";
                           return Error{Errc::closed, "no client"};
                         }};
};

TEST_F(RejectedActionTest, EmptyingATopic) {
  broker_.create_topic("orders", 2);
  broker_.create_topic("latest", 1, {{"cleanup.policy", "compact"}});
  const auto error = [&](const std::string& topic, const api::RecordDeletion& deletion) {
    return delete_all_records(context_, topic, deletion).error().message();
  };
  EXPECT_THAT(error("orders", {.confirm = "order"}), HasSubstr("confirm: "));
  EXPECT_THAT(error("orders", {.confirm = "orders", .partition = 2}), HasSubstr("partition: "));
  EXPECT_THAT(error("orders", {.confirm = "orders", .partition = 1LL << 32}), HasSubstr("partition: "));
  EXPECT_THAT(error("absent", {.confirm = "absent"}), HasSubstr("there is no topic"));
  EXPECT_THAT(error("latest", {.confirm = "latest"}), HasSubstr("set cleanup.policy=compact,delete"));
  EXPECT_THAT(error("__consumer_offsets", {.confirm = "__consumer_offsets"}), HasSubstr("internal"));
}

TEST_F(RejectedActionTest, AnUnknownGroup) {
  EXPECT_EQ(delete_idle_group(context_, "g", {.confirm = "h"}).error().code, Errc::invalid);
  EXPECT_EQ(delete_idle_group(context_, "g", {.confirm = "g"}).error().code, Errc::not_found);
  EXPECT_EQ(preview_offset_reset(context_, "g", {.topic = "t", .to = "0"}).error().code, Errc::not_found);
}

}  // namespace
}  // namespace cordwood::inspector::actions_test
