#include "broker/groups/consumer/regex_refresher.h"

#include <gtest/gtest.h>

#include <cstdint>

#include "broker/groups/consumer/consumer_group_testing.h"

namespace cordwood::broker::groups::consumer::regex_refresher_test {
namespace {

TEST(RegexRefresherTest, OnlyANewTopicStartsAnEarlyRefresh) {
  GroupTestBroker broker;
  broker.create_topic("other");
  HeartbeatRequest join = GroupTestBroker::join_request("a", {});
  join.subscribed_topic_regex = "t.*";
  std::int32_t epoch = broker.heartbeat(join).member_epoch;
  const auto is_refreshed = [&] {
    broker.step();
    const RegexResolution before = broker.group().resolutions().at("t.*");
    broker.elapse(RegexRefresher::kMinInterval + DurationMs{1});
    epoch = broker.heartbeat("a", epoch).member_epoch;
    broker.step();
    return broker.group().resolutions().at("t.*") != before;
  };
  broker.grow_topic("t", 5);
  broker.delete_topic("other");
  EXPECT_FALSE(is_refreshed());
  broker.create_topic("other");
  EXPECT_TRUE(is_refreshed());
  EXPECT_FALSE(is_refreshed());
  broker.create_topic("t2");
  broker.restart();
  EXPECT_TRUE(is_refreshed());
}

}  // namespace
}  // namespace cordwood::broker::groups::consumer::regex_refresher_test
